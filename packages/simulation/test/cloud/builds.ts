/**
 * A workload of builds: a unique index, with or without a new `expires`, under writes. Some
 * meet a duplicate.
 */
import { Client, Collection } from "@distri/core"
import * as IndexBuilds from "@distri/database/collection/IndexBuilds"
import type { UserOperation } from "@distri/store/command/Command"
import type { Collection as StoredCollection, Index } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import assert from "node:assert/strict"
import { isExpected } from "./outcomes.ts"

export class Items extends Collection.make("items", {
  document: Schema.Struct({
    _id: Schema.String,
    code: Schema.Int,
    until: Schema.Date,
    visits: Schema.Int
  })
}) {}

const { collection } = Items
const never = DateTime.makeUnsafe("3000-01-01")
/** These documents stay, and fill four steps of a build. The writes go before, between and after them. */
const lasting = Array.from({ length: 100 }, (_, code) => ({ _id: `${100 + code}`, code }))
const changingIds = ["0", "11", "12", "14", "17", "2"] as const

export const drawItemId = Random.choice(changingIds)

const insist = <A, E extends { readonly _tag: string }, R>(call: Effect.Effect<A, E, R>) =>
  Effect.retry(call, {
    while: isExpected,
    schedule: Schedule.spaced("500 millis")
  })

/** Fills the collection. Returns a round, which waits for `begin` before it starts its build. */
export const makeRound = Effect.fnUntraced(function* () {
  const { documents } = yield* Client
  let [writes, visits, codes] = [0, 0, lasting.length]
  const write = (operation: UserOperation) =>
    Effect.suspend(() =>
      insist(documents.execute(operation, { idempotencyKey: `items/${writes++}`, timeout: 3_000 }))
    )
  const upsertOf = (id: string, code: number, until = never) =>
    ({
      _tag: "UpdateDocument",
      collection,
      id,
      replace: { code, until: DateTime.toDate(until), visits: 0 },
      upsert: true
    }) as const

  const drawChange = Effect.gen(function* () {
    const id = yield* drawItemId
    const milliseconds = yield* Random.nextIntBetween(0, 5_000)
    return upsertOf(id, codes++, DateTime.add(yield* DateTime.now, { milliseconds }))
  })
  const change = Effect.gen(function* () {
    const removal = {
      _tag: "DeleteDocuments",
      collection,
      filter: { _id: yield* drawItemId }
    } as const
    const { _id: id } = lasting[visits++ % 16]!
    const visit = { _tag: "UpdateDocument", collection, id, inc: { visits: 1 } } as const
    yield* write({
      _tag: "Batch",
      operations: [visit, removal, yield* drawChange, yield* drawChange]
    })
  })
  /** Returns whether a unique index let it in. */
  const addDuplicate = Effect.gen(function* () {
    const code = yield* Random.nextIntBetween(0, lasting.length - 1)
    yield* write(upsertOf(`${yield* drawItemId} duplicate`, code))
    return true
  }).pipe(Effect.catchTag("DuplicateKey", () => Effect.succeed(false)))

  yield* insist(documents.execute({ _tag: "CreateCollection", collection })).pipe(
    Effect.catchTag("CollectionExists", () => Effect.void)
  )
  yield* write({ _tag: "Batch", operations: lasting.map(({ _id, code }) => upsertOf(_id, code)) })

  return Effect.fnUntraced(function* (begin: Effect.Effect<void>) {
    const duplicate = yield* Random.choice(["none", "none", "before", "during"] as const)
    const index = { name: `code${writes}`, keys: ["code"], unique: true }
    const definition = {
      indexes: [index],
      ...((yield* Random.nextBoolean) && { expires: "until" })
    }
    if (duplicate === "before") yield* addDuplicate
    yield* begin
    const operation = { _tag: "AlterCollection", collection, ...definition } as const
    // With `write`, no attempt that was given up can take effect in a later round.
    const build = insist(IndexBuilds.run({ ...documents, execute: write }, operation)).pipe(
      Effect.as("built"),
      Effect.catchTag("DuplicateKey", () => Effect.succeed("failed"))
    )
    // About as many round trips as the build takes.
    const writing = Effect.replicateEffect(change, yield* Random.nextIntBetween(1, 6)).pipe(
      Effect.andThen(
        duplicate === "during" ? addDuplicate : Effect.succeed(duplicate === "before")
      ),
      Effect.tap(Effect.replicateEffect(change, 3))
    )
    const [outcome, hasDuplicate] = yield* Effect.all([build, writing], { concurrency: 2 })
    assert.equal(outcome, hasDuplicate ? "failed" : "built", `duplicate: ${duplicate}`)
    const stored = yield* insist(documents.describe!(collection))
    assert.deepEqual(stored, hasDuplicate ? { indexes: [] } : definition)
    // Through the new index, if there is one.
    const query = { collection, filter: { code: { $lt: lasting.length } } }
    const { found } = yield* insist(documents.read(query, { limit: 1_000 }))
    const counted = found.reduce((sum, { document }) => sum + Number(document["visits"]), 0)
    assert.equal(counted, visits, "a write during the build is lost")
    // Long enough for the nodes to be checked, and for some documents to expire.
    yield* Effect.sleep("2 seconds")
    yield* write({ _tag: "AlterCollection", collection })
    yield* write({
      _tag: "DeleteDocuments",
      collection,
      filter: { _id: { $in: changingIds.map((id) => `${id} duplicate`) } }
    })
  })
})

/** Compares an index, entry by entry, with a sort of the documents that knows nothing of its keys. */
export const findWrongEntry = (
  { documents, options }: StoredCollection,
  { entries, keys: [path], name, unique }: Index
): string | undefined => {
  const expected = Array.from(Tree.entries(documents), ([, stored]) => ({
    value: Number(stored.document[path!]),
    stored
  }))
    // The sort is stable, so the ids stay in order.
    .toSorted((a, b) => a.value - b.value)
  if (entries.size !== expected.length)
    return `the index ${name} has ${entries.size} entries, and a scan finds ${expected.length}`
  let at = 0
  for (const [, { document, expiresMs, rev }] of Tree.entries(entries)) {
    const { stored, value } = expected[at++]!
    if (document._id !== stored.document._id || rev !== stored.rev)
      return `the index ${name} has ${document._id} at ${rev} for ${value}, and a scan finds ${stored.document._id} at ${stored.rev}`
    if (unique && expected[at]?.value === value)
      return `the unique index ${name} has ${value} twice`
    const dueMs = options.expires === undefined ? Infinity : Number(document[options.expires])
    if (expiresMs !== dueMs || stored.expiresMs !== dueMs)
      return `${document._id} expires at ${stored.expiresMs}, and in the index ${name} at ${expiresMs}, not at ${dueMs}`
  }
  return undefined
}

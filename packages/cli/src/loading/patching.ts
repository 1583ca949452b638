/**
 * Updates some fields of many documents, for `restore --field` and `import --on-conflict update` (BK31, CM30).
 *
 * Each batch is compared with the cloud's documents just before it is written. The writes name only the fields that
 * differ, so they never undo a concurrent write to another field, and a repeated command continues where it stopped.
 */
import { Client } from "@distri/core"
import type { Edit } from "@distri/features/admin/services/EditServices"
import type { StoredType } from "@distri/features/admin/services/StoredTypes"
import { batchMax } from "@distri/store/command/Limits"
import type { Document } from "@distri/store/value/Value"
import { groupBy } from "effect/Array"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { failCommand, type UserError } from "../terminal/Program.ts"
import * as Progress from "../terminal/Progress.ts"
import { getAll } from "./plan.ts"
import * as Upgrading from "./upgrading.ts"
import type { Checked } from "../db/dataPath.ts"
import * as Loading from "./loading.ts"

/** Reads a collection in the form that its writes see: upgraded on the data path, and otherwise as stored. */
export const open = Effect.fnUntraced(function* (checked: Checked, collection: string) {
  const client = yield* Client
  const upgrade = checked.has(collection) ? yield* Upgrading.make : Upgrading.none
  /** Pairs each item with the document that the cloud has under its id. */
  const lookUp = <A extends Loading.Item>(batch: ReadonlyArray<A>, { asStored = false } = {}) =>
    getAll(
      { upgrade: asStored ? Upgrading.none : upgrade },
      collection,
      batch.flatMap((item) => idOf(item) ?? [])
    ).pipe(
      Effect.map((byId) => batch.map((item) => ({ item, current: byId.get(idOf(item) ?? "") }))),
      Effect.catch(({ message }) => failCommand(message)),
      Effect.provideService(Client, client)
    )
  const withCurrent = <A extends Loading.Item>(items: Stream.Stream<A, UserError>) =>
    inBatches(items).pipe(
      Stream.mapEffect((batch) => lookUp(batch)),
      Stream.flattenIterable
    )
  return { checked, collection, lookUp, upgrade, withCurrent }
})
export type Target = Effect.Success<ReturnType<typeof open>>

export interface Input<A> {
  /** No two have the same id. */
  readonly items: Stream.Stream<A, UserError>
  /** Undefined if there is nothing to write. A string is the reason to refuse the item. */
  readonly toEdit: (item: A, current: Document | undefined) => Edit | string | undefined
  readonly danglingAdvice?: string
  /** Whether a removed field that is required gets its constructor default. */
  readonly resets?: boolean
  /** The upgrades that the edits rely on. */
  readonly earlier?: StoredType | undefined
}

/** Fails at the first write that `db` would refuse. Of the `edits`, `unchanged` would have no effect. */
export const prepare = Effect.fnUntraced(function* <A extends Loading.Item>(
  { checked, collection, lookUp }: Target,
  { danglingAdvice = "", earlier, items, resets = false, toEdit }: Input<A>
) {
  const editsOf = (batch: ReadonlyArray<A>) =>
    Effect.flatMap(lookUp(batch), (pairs) => {
      const due: Array<A & { readonly operation: Edit }> = []
      for (const { current, item } of pairs) {
        const operation = toEdit(item, current)
        if (typeof operation === "string")
          return failCommand(`${Loading.subjectOf(collection, item)}: ${operation}`)
        if (operation !== undefined) due.push({ ...item, operation })
      }
      return Effect.succeed(due)
    })
  const edits = inBatches(items).pipe(Stream.mapEffect(editsOf), Stream.flattenIterable)
  const inputs = [{ name: collection, items: edits, danglingAdvice }]
  // The result mixes two states, so even a restore needs the checks of an import, such as for the last owner (AC45).
  const how = {
    origin: "import",
    onConflict: "replace",
    resets,
    ...(earlier && { earlier })
  } as const
  const { clashes, documents, unchanged } = yield* Loading.prepare(checked, inputs, how)
  const ordered = yield* holdersFirst(collection, items, clashes)

  const counts = { added: 0, updated: 0 }
  const write = Effect.fnUntraced(function* (batch: ReadonlyArray<A>) {
    for (let attempt = 1; ; attempt++) {
      const due = yield* editsOf(batch)
      if (due.length === 0) return
      const operations = due.map(({ operation }) => operation)
      const result = yield* Effect.result(
        documents.execute({ _tag: "Batch", operations }, { timeout: "1 minute" })
      )
      if (result._tag === "Success") {
        const added = operations.filter(({ _tag }) => _tag === "AddDocument").length
        counts.added += added
        counts.updated += result.success.modified - added
        return
      }
      const { failure } = result
      if (failure._tag !== "BatchRefused") return yield* failCommand(failure.message)
      // Another writer may have added or deleted the document since it was read.
      if (attempt < 3) continue
      const subject = Loading.subjectOf(collection, due[failure.position]!)
      return yield* failCommand(`${subject}: ${failure.reason.message}`)
    }
  })
  const writeAll = (total: number) =>
    Stream.runForEach(inBatches(Progress.ofItems(ordered, "updating", total)), write).pipe(
      Effect.catch(({ message }) =>
        failCommand(
          `${message}\nother documents may already be updated; fix that, then repeat the command`
        )
      ),
      Effect.as(counts)
    )
  return { edits, unchanged, write: writeAll }
})

const idOf = ({ document }: Loading.Item) => document["_id"] as string | undefined

export const inBatches = <A extends Loading.Item, E, R>(items: Stream.Stream<A, E, R>) =>
  Stream.flatMap(Stream.grouped(items, batchMax), (group) =>
    Stream.fromArray(Upgrading.inRequests(group, ({ document }) => document))
  )

/**
 * Moves each item that needs a unique key behind the document that gives the key up. A cycle is refused: `bulkLoad`
 * breaks it by deleting a document, but here the input could not bring that document back after a crash.
 */
const holdersFirst = Effect.fnUntraced(function* <A extends Loading.Item>(
  collection: string,
  items: Stream.Stream<A, UserError>,
  clashes: ReadonlyArray<Loading.Clash>
) {
  if (clashes.length === 0) return items
  const claimants = new Set(clashes.map(({ claimant }) => claimant))
  const byHolder = new Map<unknown, ReadonlyArray<Loading.Clash>>(
    Object.entries(groupBy(clashes, ({ id }) => id))
  )
  const order = new Set(clashes.filter(({ id }) => !claimants.has(id)))
  for (const { claimant } of order) for (const next of byHolder.get(claimant) ?? []) order.add(next)
  const stuck = clashes.find((clash) => !order.has(clash))
  if (stuck !== undefined)
    return yield* failCommand(
      `${stuck.subject} needs the key of "${stuck.id}" in the unique index "${stuck.index}", and documents of ${collection} have swapped such keys\nnothing was written; give "${stuck.id}" a temporary value with distri db update, then repeat the command`
    )
  const waits = (item: A) => claimants.has(idOf(item))
  const waiting = yield* Stream.runCollect(Stream.filter(items, waits))
  const byId = new Map<unknown, A>(waiting.map((item) => [idOf(item), item]))
  return Stream.concat(
    Stream.filter(items, (item) => !waits(item)),
    Stream.fromArray(Array.from(order, ({ claimant }) => byId.get(claimant)!))
  )
})

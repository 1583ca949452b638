/** What triggers see in an operator's edits, and in the dry runs that precede them. */
// @module-tag long
import { assert, it } from "@effect/vitest"
import { Collection, db } from "@distri/core"
import { PostgresEngine } from "@distri/postgres"
import { Effect, Schema } from "effect"
import { program } from "../../harness/orders.ts"
import { withSharedServer } from "../../harness/postgres/sharedServer.ts"
import { startNode } from "./inProcess.ts"

it.live("[TG17] an edit that does not match the schema fails before any trigger runs", () =>
  Effect.gen(function* () {
    const { collections, layers } = program()
    const { error, succeed } = yield* startNode({ collections }, layers)
    yield* succeed(`db add shops {"_id":"s"}`)
    yield* succeed(`db add orders {"_id":"a","shop":"s","cents":1}`)
    for (const line of [`a {"cents":1.5}`, `{"$mul":{"cents":1.5}} --filter {} --yes`]) {
      const message = yield* error(`db update orders ${line}`)
      assert.match(message, /cents.*Expected an integer/)
      assert.notInclude(message, "trigger")
    }
  }).pipe(Effect.scoped)
)

const Folders = Collection.make("folders", {
  document: Schema.Struct({
    _id: Schema.String,
    parent: Schema.NullOr(Schema.String),
    depth: Schema.optionalKey(Schema.Int),
    note: Schema.optionalKey(Schema.String)
  }),
  triggers: [{ name: "depth", on: ["add"] }]
})
const depth = Folders.trigger("depth", function* ({ after, id }) {
  const parent = after!.parent === null ? undefined : yield* db(Folders).getOrFail(after!.parent)
  if (parent?.depth === 249) return yield* Effect.fail(new Error("too deep"))
  yield* db(Folders).update(id, { set: { depth: parent ? parent.depth! + 1 : 0 } })
})

/** Each folder is the parent of the next. */
const chainOf = (length: number, note = "") => ({
  stdin: Array.from({ length }, (_, at) =>
    JSON.stringify({ _id: `f${at}`, parent: at === 0 ? null : `f${at - 1}`, note })
  ).join("\n")
})

const importChains = Effect.fnUntraced(function* (options: Parameters<typeof startNode>[0]) {
  const all = { collections: [Folders], ...options }
  const { address, error, json, succeed, text } = yield* startNode(all, depth)
  // A batch that went to another node would not find the earlier ones.
  for (const name of ["beta", "gamma"]) yield* startNode({ ...all, name, seeds: [address] }, depth)
  assert.match(yield* error("db import folders -", chainOf(251)), /"f250".*too deep/)
  assert.equal(yield* text("db find folders --count"), "0")
  yield* succeed("db import folders -", chainOf(250))
  assert.equal((yield* json("db get folders f249"))[0].depth, 249)
}, Effect.scoped)

it.live("[TG18] the triggers of a dry run see its earlier batches, with what triggers wrote", () =>
  importChains({})
)

withSharedServer()("[TG18] they see them on PostgreSQL too", function* ({ url }) {
  yield* importChains({
    engine: PostgresEngine.layer({ url, schema: "dry_runs" }) as never,
    log: undefined as never
  })
})

it.live("[TG18] a dry run that is too large to keep refuses no valid file", () =>
  Effect.gen(function* () {
    const { succeed, text } = yield* startNode({ collections: [Folders] }, depth)
    yield* succeed("db import folders -", chainOf(150, "x".repeat(40_000)))
    assert.equal(yield* text("db find folders --count"), "150")
  }).pipe(Effect.scoped)
)

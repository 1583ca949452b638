/** What triggers see in an operator's edits, and in the dry runs that precede them. */
// @module-tag long
import { assert, it } from "@effect/vitest"
import { Collection, db } from "@distri/core"
import { PostgresEngine } from "@distri/postgres"
import { Effect, Schema } from "effect"
import { newFolder } from "../../harness/newFolder.ts"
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

const idAt = (at: number) => `f${String(at).padStart(3, "0")}`

/** Each folder is the parent of the next. */
const chainOf = (length: number, note = "") => ({
  stdin: Array.from({ length }, (_, at) =>
    JSON.stringify({ _id: idAt(at), parent: at === 0 ? null : idAt(at - 1), note })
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

it.live("[TG18] a dry run that is too large to keep says so, and refuses no valid file", () =>
  Effect.gen(function* () {
    const { error, succeed, text } = yield* startNode({ collections: [Folders] }, depth)
    const small = yield* succeed("db import folders - --dry-run", chainOf(150))
    assert.notInclude(small.stderr, "cannot judge")
    const { stderr } = yield* succeed("db import folders -", chainOf(150, "x".repeat(80_000)))
    assert.include(stderr, "cannot judge")
    assert.equal(yield* text("db find folders --count"), "150")
    const file = `${yield* newFolder}/backup`
    yield* Effect.andThen(succeed(`backup ${file}`), succeed("db drop folders --yes"))
    const restore = `restore ${file} --collection folders`
    assert.match(yield* error(restore), /cannot judge.*--run-trigger folders.depth/s)
    yield* succeed(`${restore} --run-trigger folders.depth`)
    assert.equal(yield* text("db find folders --count"), "150")
  }).pipe(Effect.scoped)
)

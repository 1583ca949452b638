/** A transformation changes its input in place. */
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as SchemaGetter from "effect/SchemaGetter"
import { Base, startClient, startNode } from "../../../harness/cloud.ts"
import { simulated } from "../../../harness/simulated.ts"
import { findIssues } from "@distri/features/admin/data/misfits"
import * as DocumentCodec from "@distri/database/collection/schema/documentCodec"
import { Collection } from "../../src/index.ts"

const toCount = Schema.decodeTo<typeof Schema.Int, Schema.Codec<any, Array<string>>>(Schema.Int, {
  decode: SchemaGetter.transform((items: unknown) => (items as Array<string>).push("added") - 1),
  encode: SchemaGetter.transform((count: number): unknown => Array<string>(count).fill("item"))
})

const fields = { _id: Schema.String, count: toCount(Schema.Any) }
const Lists = Collection.make("lists", { document: Schema.Struct(fields) })

it.effect("[FN65] checking an operator's document changes neither it nor a default", () =>
  Effect.gen(function* () {
    const byDefault: Array<string> = []
    const other = Schema.Any.pipe(Schema.withDecodingDefaultKey(Effect.succeed(byDefault)), toCount)
    const definition = Collection.make("lists", { document: Schema.Struct({ ...fields, other }) })
    const document = { _id: "a", count: ["item"] }
    assert.isEmpty(yield* findIssues(definition, document, {}))
    assert.deepStrictEqual([document.count, byDefault], [["item"], []])
  })
)

it.effect("[FN65] a document that needs an upgrade is transformed once", () =>
  Effect.gen(function* () {
    const definition = Collection.make("lists", {
      document: Schema.Struct({ ...fields, name: Schema.String }),
      upgrades: [(stored) => Effect.succeed({ ...stored, name: "new" })]
    })
    const stored = { document: { _id: "a", count: ["item"] }, rev: 1 as never }
    assert.strictEqual((yield* DocumentCodec.make(definition).decode(stored)).document.count, 1)
  })
)

simulated("[FN65] checking an update does not change what it stores", () =>
  Effect.gen(function* () {
    yield* startNode(7401, [], { collections: [Lists] })
    const client = yield* startClient([7401])
    yield* client.collection(Lists).update("a", { set: { count: ["item"] } }, { upsert: true })
    const found = yield* client.documents.get("lists", "a")
    assert.deepStrictEqual(found._tag === "Some" && found.value.document["count"], ["item"])
  }).pipe(Effect.scoped, Effect.provide(Base), Effect.orDie)
)

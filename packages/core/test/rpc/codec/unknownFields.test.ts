import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { builtInServices } from "../../../src/cloud/builtInServices.ts"
import { Mutation, Query, Service } from "../../../src/index.ts"
import { tolerant } from "@distri/rpc/codec/json/TolerantCodec"
import {
  refusesUnknownFields,
  strictBytesDecoder,
  strictTolerant
} from "@distri/rpc/service/unknownFields"

const { Array: List, Int, Struct, TaggedStruct, Union } = Schema
const A = Struct({ a: Int })
class Named extends Schema.Class<Named>("Named")(A.fields) {}
const Renamed = A.pipe(Schema.encodeKeys({ a: "first" }))
const Tagged = Union([TaggedStruct("A", { a: Int }), TaggedStruct("B", { b: Int })])

/** A schema, a value that it declares, one with an unknown field, and the path of that field. */
const cases: Array<[Schema.Top, Schema.Json, Schema.Json, string]> = [
  [A, { a: 1 }, { a: 1, b: null }, "b"],
  [Named, { a: 1 }, { a: 1, constructor: 2 }, "constructor"],
  [Renamed, { first: 1 }, { first: 1, b: 2 }, "b"],
  [Tagged, { _tag: "B", b: 1 }, { _tag: "B", b: 1, a: 1 }, "a"],
  [
    Struct({ list: List(A) }),
    { list: [{ a: 1 }] },
    { list: [{ a: 1 }, { a: 1, b: 2 }] },
    "list[1].b"
  ],
  [Schema.Record(Schema.String, A), { x: { a: 1 } }, { x: { a: 1, b: 2 } }, "x.b"],
  [Struct({ any: Schema.Unknown }), { any: { b: [{ c: 1 }] } }, { any: 1, b: 2 }, "b"],
  [
    Struct({ some: Schema.OptionFromNullOr(A) }),
    { some: { a: 1 } },
    { some: { a: 1, b: 2 } },
    "some.b"
  ],
  [Schema.Void, {}, { b: 2 }, "b"],
  [Struct({}), {}, { b: 2 }, "b"]
]

const asJson = (schema: Schema.Top, value: unknown) =>
  strictBytesDecoder(schema)(Buffer.from(JSON.stringify(value)), [])
const asTolerant = (schema: Schema.Top, value: unknown) =>
  Effect.flatMap(
    tolerant(Schema.Unknown, "payload").encode(value),
    strictTolerant(schema, "payload").decode
  )

it.effect.each(cases)(
  "[SC5] JSON and the tolerant encoding name an unknown field: %#",
  ([schema, known, unknown, path]) =>
    Effect.gen(function* () {
      yield* Effect.all([asJson(schema, known), asTolerant(schema, known)])
      assert.include(yield* Effect.flip(asJson(schema, unknown)), `no field "${path}"`)
      assert.deepInclude(yield* Effect.flip(asTolerant(schema, unknown)), {
        path: `payload.${path}`
      })
    })
)

it("[SC5] queries, Distri's own services and those that ask for it drop unknown fields", () => {
  const strict = [
    Service.make("Plain"),
    Service.make("Inner", { access: "internal" }),
    Mutation.make("Write")
  ]
  const others = [
    Query.make("Read"),
    Mutation.make("Hook", { unknownFields: "ignore" }),
    ...builtInServices.requests.values()
  ]
  const all = [...strict, ...others] as ReadonlyArray<Service.Any>
  assert.deepStrictEqual(
    all.filter(refusesUnknownFields).map(({ _tag }) => _tag),
    ["Plain", "Inner", "Write"]
  )
})

import { assert, describe, it } from "@effect/vitest"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as SchemaTransformation from "effect/SchemaTransformation"
import * as fc from "fast-check"
import { date } from "@distri/store/value/Compare"
import { Service } from "../../../src/index.ts"
import { codecsByMode } from "@distri/rpc/wire/bodies"
import { orderedBinary, schemaBinary } from "@distri/rpc/codec/binary/CompactCodec"
import { jsonText } from "@distri/rpc/codec/json/jsonText"
import { exitOf, failure, forEachValue, success } from "../codecs.ts"

const Points = Schema.Record(Schema.String, Schema.Int)
const ranking = () => ({ zoe: 30, max: 20, ada: 10 })

class Board extends Schema.Class<Board>("Board")({ points: Points }) {}
class Box {
  readonly points: object
  constructor(points: object) {
    this.points = points
  }
}
const BoxSchema = Schema.instanceOf(Box, {
  toCodecJson: () =>
    Schema.link<Box>()(
      Points,
      SchemaTransformation.transform({
        decode: (points) => new Box(points),
        encode: (box) => box.points as never
      })
    )
})
const Nested: Schema.Codec<unknown> = Schema.Record(
  Schema.String,
  Schema.Union([Schema.Int, Schema.suspend(() => Nested)])
)

const cases: Record<string, readonly [Schema.Top, unknown]> = {
  "a record": [Points, ranking()],
  "an optional record": [Schema.optional(Points), ranking()],
  "a list of records": [Schema.Array(Points), [ranking(), { a: 1, b: 2 }, {}, ranking()]],
  "records in rows": [
    Schema.Array(Schema.Struct({ points: Points })),
    [{ points: ranking() }, { points: { ada: 1, zoe: 2, max: 3 } }]
  ],
  "a record in a union": [Schema.Union([Schema.String, Schema.Array(Points), Points]), ranking()],
  "a record in a class": [Board, new Board({ points: ranking() })],
  "a record in a decoded class": [Schema.toType(Board), new Board({ points: ranking() })],
  "a record in the application's own type": [BoxSchema, new Box(ranking())],
  "a record in an option": [Schema.Option(Points), Option.some(ranking())],
  "a record in a map": [Schema.ReadonlyMap(Schema.String, Points), new Map([["a", ranking()]])],
  "a record in JSON text": [
    Schema.fromJsonString(Schema.Struct({ points: Points })),
    { points: ranking() }
  ],
  "a recursive record": [Nested, { z: { y: 1, x: ranking() }, a: 1 }],
  "a record with checks": [Points.check(Schema.isMaxProperties(3)), ranking()],
  "a record with patterned keys": [
    Schema.Record(
      Schema.Union([Schema.TemplateLiteral(["z", Schema.String]), Schema.Number]),
      Schema.Int
    ),
    { 9: 1, 10: 2, zoe: 3, za: 4 }
  ],
  "a struct with more keys": [
    Schema.StructWithRest(Schema.Struct({ total: Schema.Int }), [Points]),
    { total: 60, ...ranking() }
  ],
  "keys that UTF-8 sorts differently": [Points, { "😀": 1, "～": 2 }],
  "the key __proto__": [Points, JSON.parse('{"z":1,"__proto__":2,"A":3}')],
  JSON: [Schema.Json, { z: ranking(), a: [ranking()] }],
  "an untyped value": [Schema.Unknown, { z: ranking(), a: [ranking()] }]
}

/** Shows the order of all keys. */
const show = (value: unknown) =>
  JSON.stringify(value, (_, each) => (each instanceof Map ? [...each] : each))

describe("[WI6] a call keeps the order of keys", () => {
  for (const [name, [field, value]] of Object.entries(cases))
    it(`in ${name}`, () => {
      const payload = Schema.Struct({ field, day: Schema.Date }) as never as Schema.Codec<unknown>
      const sent = { field: value, day: date(0) }
      for (const mode of ["compact", "tolerant"] as const) {
        const { decode, encode } = codecsByMode[mode](Service.make("S", { payload })).payload
        const received = success(decode(success(encode(sent)))) as typeof sent
        assert.deepStrictEqual(received, sent, mode)
        assert.strictEqual(show(received.field), show(value), mode)
      }
      // The releases without the order read these bytes, and write bytes that are read here.
      const [earlier, current] = [schemaBinary(payload), orderedBinary(payload)]
      assert.deepStrictEqual(success(earlier.decode(success(current.encode(sent)))), sent)
      assert.deepStrictEqual(success(current.decode(success(earlier.encode(sent)))), sent)
    })
})

it("[WI6] any keys keep their order", () => {
  const { decode, encode } = orderedBinary(Points)
  const keys = fc.uniqueArray(fc.oneof(fc.string({ unit: "binary" }), fc.nat(20).map(String)))
  const property = fc.property(keys, (names) => {
    const sent = Object.fromEntries(names.map((name, at) => [name, at]))
    assert.strictEqual(show(success(decode(success(encode(sent))))), show(sent))
  })
  fc.assert(property, { seed: Number(process.env["SEED"] ?? 1) })
})

it.effect("[WI6] the order changes no value, whichever release reads or writes it", () =>
  forEachValue((schema, value) => {
    const [earlier, current] = [schemaBinary(schema), orderedBinary(schema)]
    const expected = exitOf(earlier.decode(success(earlier.encode(value))))
    // No release carries two keys that differ only in half of a character.
    if (expected._tag === "Failure") return
    for (const [writer, reader] of [
      [current, current],
      [current, earlier],
      [earlier, current]
    ] as const)
      assert.deepStrictEqual(success(reader.decode(success(writer.encode(value)))), expected.value)
  })
)

const hex = (codec: typeof orderedBinary, value: object) =>
  Buffer.from(success(codec(Points).encode(value))).toString("hex")

it("[WI6] sorted keys take no more bytes, and the bytes of others are fixed", () => {
  assert.strictEqual(hex(orderedBinary, { a: 1, b: 2 }), hex(schemaBinary, { a: 1, b: 2 }))
  assert.strictEqual(hex(orderedBinary, { b: 2, a: 1 }), "1220000609610209620490d6e9fe7e03020200")
})

it("[WI6] a forged order loses and adds no key", () => {
  const Forged = Schema.Struct({ "\ud800order": Schema.Array(Schema.Int) })
  const Writer = Schema.StructWithRest(Forged, [
    Schema.Record(Schema.TemplateLiteral(["k", Schema.String]), Schema.Int)
  ])
  for (const order of [[], [0, 0], [7, -1], [1, 0, 2]]) {
    const bytes = success(schemaBinary(Writer).encode({ "\ud800order": order, k1: 1, k2: 2 }))
    assert.deepStrictEqual(success(orderedBinary(Points).decode(bytes)), { k1: 1, k2: 2 })
  }
})

it("[WI6] JSON keeps the order beside half of a character", () => {
  const { encode } = jsonText(Schema.Struct({ points: Points, text: Schema.String }))
  assert.include(Result.getOrThrow(encode({ points: ranking(), text: "\ud800" })), show(ranking()))
})

it("an invalid record has the error of its schema", () => {
  const schema = Schema.Struct({ points: Schema.NullOr(Points) })
  for (const points of [1, { zoe: 1, ada: "ten" }])
    assert.strictEqual(
      failure(orderedBinary(schema).encode({ points })),
      failure(schemaBinary(schema).encode({ points }))
    )
})

import { assert, it } from "@effect/vitest"
import { Option, Result, Schema } from "effect"
import * as JsonMarks from "../../src/codec/json/jsonMarks.ts"
import { strictJson } from "../../src/service/strictJson.ts"

const read = (writer: Schema.Top, reader: Schema.Top, value: unknown) => {
  const text = JsonMarks.stringify(Schema.encodeSync(strictJson(writer))(value))
  return Schema.decodeResult(strictJson(reader))(JsonMarks.parse(text))
}

const Narrow = Schema.Struct({ a: Schema.Int })
const Wide = Schema.Struct({ a: Schema.Int, b: Schema.Int })
const wide = { a: 1, b: 2 }

it.each<[string, (item: Schema.Top) => Schema.Top, unknown]>([
  ["b", (item) => item, wide],
  ["items[0].b", (item) => Schema.Struct({ items: Schema.Array(item) }), { items: [wide] }],
  ["key.b", (item) => Schema.Record(Schema.String, item), { key: wide }],
  ["value.b", (item) => Schema.Option(item), Option.some(wide)],
  ["[0][1].b", (item) => Schema.ReadonlyMap(Schema.Int, item), new Map([[1, wide]])],
  ["[1].b", (item) => Schema.Tuple([Schema.NullishOr(item), item]), [undefined, wide]]
])("[WF135] refuses the unknown field %s", (path, around, value) => {
  assert.deepEqual(read(around(Wide), around(Wide), value), Result.succeed(value))
  const refused = Result.getOrThrow(Result.flip(read(around(Wide), around(Narrow), value)))
  assert.include(refused.message, `the field "${path}" is unknown`)
})

it("[WF135] reads a renamed field, and the field of a later member of a union", () => {
  const Renamed = Narrow.pipe(Schema.encodeKeys({ a: "stored" }))
  assert.deepEqual(read(Renamed, Renamed, { a: 1 }), Result.succeed({ a: 1 }))
  const Either = Schema.Union([
    Schema.Struct({ at: Schema.Date }),
    Schema.Struct({ at: Schema.String, renamed: Renamed })
  ])
  const value = { at: "1970-01-01T00:00:00.000Z", renamed: { a: 1 } }
  assert.deepEqual(read(Either, Either, value), Result.succeed(value))
})

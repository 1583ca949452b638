/** The stored format of marks, and schemas that differ. `packages/distri/test/values.test.ts` has the property. */
/* eslint-disable no-restricted-globals -- dates are among the values under test */
import { assert, it } from "@effect/vitest"
import { Effect, Result, Schema } from "effect"
import { jsonText } from "../../src/codec/json/jsonText.ts"
import { plainJson } from "../../src/codec/json/plainJson.ts"

const { Array: List, NullishOr, NullOr, optional, String: Text, Struct, Union } = Schema
const write = (schema: Schema.Top, value: unknown) => Result.merge(jsonText(schema).encode(value))
const read = (schema: Schema.Top, text: string) => Result.merge(jsonText(schema).decode(text))

const Change = Struct({ a: optional(NullOr(Text)) })
const Dated = (at: Schema.Top) => Struct({ at })
const day = "2030-01-02T00:00:00.000Z"

it.each<[Schema.Top, unknown, string]>([
  [Change, { a: null }, '{"a":null}'],
  [Change, { a: undefined }, '{"a":null}\t\r\t\r'],
  [Struct({ a: optional(Text) }), { a: undefined }, '{"a":null}'],
  [List(NullishOr(Text)), [undefined, null, undefined], "[null,null,null]\t\r\t\r\t \r\t\r"],
  [Union([Text, Schema.BigInt]), "1", '"1" \r\t\t\r'],
  [Union([Dated(Text), Dated(Schema.Date)]), { at: new Date(day) }, `{"at":"${day}"} \r\t    \r`],
  [Union([Schema.Void, Schema.Boolean]), true, "true"],
  [Union([Text, Schema.Date], { mode: "oneOf" }), day, `"${day}" \r\t\t\r`],
  [Schema.Number, -0, "0 \r \r"]
])("[FN31] marks keep their stored format: %#", (schema, value, text) => {
  assert.strictEqual(write(schema, value), text)
  assert.deepStrictEqual(read(schema, text), value)
})

it.each<[string, Schema.Top, unknown]>([
  ["another order", optional(Union([Schema.Null, Schema.Int, Text])), undefined],
  ["no null", optional(Text), undefined],
  ["no undefined", NullOr(Text), null],
  ["no type", Schema.Any, null],
  ["a struct", NullOr(Struct({ b: optional(Text) })), null]
])("[FN31] a reader whose field has %s makes the most of a mark", (_, a, expected) => {
  assert.deepStrictEqual(read(Struct({ a }), write(Change, { a: undefined })), { a: expected })
})

it.each(["\r", "\r\n", " \r", "\t\r\t\t\t\t\t\r", "\t\t\t\r\t\r", "\n\r\n\r", "\t\r \r"])(
  "[FN31] white space that is no mark is ignored: %j",
  (space) => assert.deepStrictEqual(read(Change, `{"a":null}${space}`), { a: null })
)

it("[FN30] a value that its reader would miss is refused when it is written", () => {
  assert.include(write(Struct({ a: Schema.Any }), { a: undefined }), "JSON would lose undefined")
})

it("[FN31] a deep field that the schema lacks is dropped or refused, and never overflows the stack", () => {
  const text = `{"a":null,"b":${"[".repeat(30_000)}${"]".repeat(30_000)}}`
  assert.deepStrictEqual(read(Change, text), { a: null })
  assert.include(read(Change, `${text}\t\r\t\r`), "deep")
})

it("[FN30] the members of a recursive union are not each tried in depth", () => {
  const inner = Schema.suspend((): Schema.Codec<unknown> => Tree)
  const branch = (type: string) => Struct({ inner, type: Schema.Literal(type) })
  const Tree = Union([branch("a"), branch("b"), Schema.Null, Schema.Undefined])
  let value: unknown
  for (let depth = 0; depth < 40; depth++) value = { inner: value, type: "b" }
  assert.deepStrictEqual(read(Tree, write(Tree, value)), value)
})

it("[FN33] plain JSON leaves out an optional field that is undefined, and has no marks", () => {
  const schema = Struct({
    ...Change.fields,
    b: optional(Text),
    c: List(Change),
    d: NullishOr(Text)
  })
  const value = { a: undefined, b: undefined, c: [{ a: null }, { a: undefined }], d: undefined }
  assert.strictEqual(Effect.runSync(plainJson(schema)(value)), '{"c":[{"a":null},{}],"d":null}')
})

import { assert, it } from "@effect/vitest"
import { DateTime, Effect, Exit, Schema, SchemaGetter } from "effect"
import { parseDate } from "../../src/codec/json/isoDates.ts"
import { fromSchemas } from "../../src/codec/json/JsonCodec.ts"
import { jsonText } from "../../src/codec/json/jsonText.ts"

it.each([
  ["2024-02-29", "2024-02-29T00:00:00.000Z"],
  ["2026-01-31T10:20", "2026-01-31T10:20:00.000Z"],
  ["2026-01-31 10:20:30.123456+01", "2026-01-31T09:20:30.123Z"],
  ["2026-01-31t10:20:30-0530", "2026-01-31T15:50:30.000Z"],
  ["+275760-09-13T00:00:00.000Z", "+275760-09-13T00:00:00.000Z"],
  ...["2026-02-30", "2026-13-01", "2026-01-31T25:00", "2026-01-31T10:20+25:00"].map((t) => [t]),
  ...["2026-01-31 junk", "01/02/2026", "room 7", "7", "2026", ""].map((text) => [text])
])("[GW17] the date %s", (text, expected?: string) =>
  assert.strictEqual(parseDate(text!)?.toJSON(), expected)
)

it("a date is written as toISOString writes it", () => {
  const edges = [
    "0999-12-31T23:59:59.999Z",
    "1000-01-01",
    "9999-12-31T23:59:59.999Z",
    "+010000-01-01"
  ]
  const spread = Array.from({ length: 2000 }, (_, n) => (n - 500) * 150_000_123_457)
  for (const date of [...edges, ...spread].map((time) =>
    DateTime.toDateUtc(DateTime.makeUnsafe(time))
  ))
    assert.deepInclude(jsonText(Schema.Date).encode(date), { success: `"${date.toISOString()}"` })
})

class Stay extends Schema.Class<Stay>("Stay")({ from: Schema.optionalKey(Schema.Date) }) {}
const Tree: Schema.Codec<unknown> = Schema.Union([
  Schema.Date,
  Schema.Array(Schema.suspend(() => Tree))
])
const decodes = (schema: Schema.Top, json: unknown) => {
  const text = JSON.stringify(json)
  const byName = fromSchemas(schema, Schema.Void).decode(new TextEncoder().encode(text), [])
  return [Exit.isSuccess(Effect.runSyncExit(byName)), jsonText(schema).decode(text)._tag]
}

it("[GW17] every date of a JSON payload is read strictly, wherever it is", () => {
  const cases: ReadonlyArray<readonly [Schema.Top, (day: string) => unknown]> = [
    [Schema.Date, String],
    [Schema.DateFromString, String],
    [Schema.DateTimeUtc, String],
    [Schema.DateTimeUtcFromString, String],
    [Schema.DateTimeUtcFromDate, String],
    [Schema.DateTimeZoned, (day) => `${day}T10:00:00+01:00[Europe/Berlin]`],
    [Schema.Struct({ a: Stay, b: Stay }), (from) => ({ a: {}, b: { from } })],
    [Schema.Option(Schema.Date), (value) => ({ _tag: "Some", value })],
    [Schema.ReadonlyMap(Schema.String, Schema.NullOr(Schema.Date)), (day) => [["a", day]]],
    [Schema.fromJsonString(Schema.DateFromString), (day) => JSON.stringify(day)],
    [Tree, (day) => [[day]]]
  ]
  for (const [at, [schema, jsonOf]] of cases.entries()) {
    assert.deepEqual(decodes(schema, jsonOf("2026-02-28")), [true, "Success"], `case ${at}`)
    assert.deepEqual(decodes(schema, jsonOf("2026-02-30")), [false, "Failure"], `case ${at}`)
  }
})

it("a schema with a format of its own keeps it", () => {
  const Year = Schema.String.pipe(
    Schema.decodeTo(Schema.Date, { decode: SchemaGetter.Date(), encode: SchemaGetter.String() })
  )
  assert.deepEqual(decodes(Year, "2026"), [true, "Success"])
})

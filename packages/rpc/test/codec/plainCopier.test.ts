/** The shortcut for plain schemas must agree with Effect wherever it gives a result. */
import { assert, it } from "@effect/vitest"
import { DateTime, Effect, Result, Schema } from "effect"
import * as fc from "fast-check"
import { compiledJson, plainReader, plainWriter } from "../../src/codec/json/compiledJson.ts"
import { jsonText } from "../../src/codec/json/jsonText.ts"
import { plainCopier } from "../../src/codec/values/plainCopier.ts"
import { plainJson } from "../../src/codec/json/plainJson.ts"

const dateAt = (ms: number) => DateTime.toDateUtc(DateTime.makeUnsafe(ms))
const invalidDate = dateAt(0)
invalidDate.setTime(NaN)

const odd = fc.constantFrom<unknown>(
  undefined,
  null,
  NaN,
  -0,
  1.5,
  "",
  "\ud800",
  [],
  {},
  invalidDate
)

/** A schema, and values that mostly fit it. */
type Case = readonly [Schema.Top, fc.Arbitrary<unknown>]

const orOdd = ([schema, values]: Case): Case => [
  schema,
  fc.oneof({ arbitrary: values, weight: 8 }, odd)
]

const leaves: ReadonlyArray<Case> = [
  [Schema.String, fc.string()],
  [Schema.NonEmptyString, fc.string({ maxLength: 2 })],
  [Schema.Number, fc.double()],
  [Schema.Natural, fc.integer({ min: -1, max: 9 })],
  [Schema.Boolean, fc.boolean()],
  [Schema.Null, fc.constant(null)],
  [Schema.Literals(["a", 1]), fc.constantFrom("a", 1, "b")],
  [Schema.Date, fc.date()],
  [Schema.Trim, fc.constantFrom("a", " a")]
]

const names = fc.constantFrom("a", "b", "c", "1", "toString", "'\"\\\u2028`${x}")
const modifiers = fc.constantFrom<(schema: Schema.Top) => Schema.Top>(
  (schema) => schema,
  Schema.optionalKey,
  Schema.optional
)

const cases = fc.letrec<{ any: Case }>((tie) => {
  const any = tie("any")
  const struct = fc
    .array(fc.tuple(names, any, modifiers), { minLength: 1, maxLength: 4 })
    .map((fields): Case => [
      Schema.Struct(
        Object.fromEntries(fields.map(([name, [schema], modify]) => [name, modify(schema)]))
      ),
      fc.record(
        {
          excess: fc.nat(),
          ...Object.fromEntries(fields.map(([name, [, values]]) => [name, values]))
        },
        { requiredKeys: [] }
      )
    ])
  const list = any.map(([schema, values]): Case => [
    Schema.Array(schema),
    fc.array(values, { maxLength: 3 })
  ])
  const shortList = list.map(([schema, values]): Case => [
    schema.check(Schema.isMaxLength(1) as never),
    values
  ])
  const union = fc
    .tuple(any, any)
    .map(([a, b]): Case => [Schema.Union([a[0], b[0]]), fc.oneof(a[1], b[1])])
  return {
    any: fc
      .oneof({ maxDepth: 3 }, fc.constantFrom(...leaves), struct, list, shortList, union)
      .map(orOdd)
  }
}).any

const objectsIn = (value: unknown): Array<unknown> =>
  typeof value === "object" && value !== null
    ? [value, ...Object.values(value).flatMap(objectsIn)]
    : []

const forEachSample = (check: (schema: Schema.Top, values: Array<unknown>) => number) => {
  const seed = Number(process.env["SEED"] ?? 1)
  const numRuns = Number(process.env["RUNS"] ?? 150)
  let shortcuts = 0
  for (const [schema, values] of fc.sample(cases, { numRuns, seed }))
    shortcuts += check(schema, fc.sample(values, { numRuns: 12, seed }))
  assert.isAbove(shortcuts, 2 * numRuns)
}

it("[FN20] a copy equals what Effect decodes, and shares no object with the value", () =>
  forEachSample((schema, values) => {
    const copy = plainCopier(schema.ast, structuredClone)
    const accepted = values.filter((value) => copy(value) !== undefined)
    for (const value of accepted) {
      assert.deepStrictEqual(copy(value), Schema.decodeUnknownSync(schema as never)(value))
      for (const part of objectsIn(copy(value))) assert.notInclude(objectsIn(value), part)
    }
    return accepted.length
  }))

/** Of a copy, because `compiledJson` changes that of the schema itself. */
const generalOf = ({ ast }: Schema.Top) => jsonText(Schema.make<Schema.Top>(ast))

it("[FN31] the JSON of a plain value is that of the general encoders", () =>
  forEachSample((schema, values) => {
    const write = plainWriter(schema)
    const accepted = values.filter((value) => write(value) !== undefined)
    const general = generalOf(schema)
    for (const value of accepted) {
      assert.equal(write(value), Effect.runSync(plainJson(schema)(value)))
      assert.deepEqual(compiledJson(schema).encode(value), general.encode(value))
    }
    return accepted.length
  }))

it("[FN31] plain JSON is read as by the general decoder", () =>
  forEachSample((schema, values) => {
    const [read, general] = [plainReader(schema), generalOf(schema)]
    const texts = [...values, "NaN", null].map((value) => String(JSON.stringify(value)))
    const accepted = texts.filter((text) => read(text) !== undefined)
    for (const text of accepted)
      assert.deepStrictEqual(read(text), Result.getOrThrow(general.decode(text)))
    return accepted.length
  }))

it.each([
  [Schema.Date, Schema.String, '"1970-01-01T00:00:00.000Z"'],
  [Schema.Number, Schema.String, '"NaN"'],
  [Schema.Number, Schema.Literal("NaN"), '"NaN"'],
  [Schema.Undefined, Schema.Null, "null"]
])(
  "[FN31] JSON that two members of a union take is left to the general decoder: %#",
  (a, b, text) => assert.isUndefined(plainReader(Schema.Union([a, b]))(text))
)

it("a document with a date and a list takes the shortcut", () => {
  const schema = Schema.Struct({
    at: Schema.Date,
    tags: Schema.Array(Schema.String),
    n: Schema.Int
  })
  assert.equal(
    plainWriter(schema)({ n: 1, tags: ["a"], at: dateAt(0), secret: true }),
    '{"at":"1970-01-01T00:00:00.000Z","tags":["a"],"n":1}'
  )
})

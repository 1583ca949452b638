/** The scan has to follow every message that Effect's `SchemaBinary` writes, or it would miss an excess. */
import { assert, it } from "@effect/vitest"
import * as Arbitrary from "effect/Arbitrary"
import * as Effect from "effect/Effect"
import * as SchemaBinary from "effect/encoding/SchemaBinary"
import * as Exit from "effect/Exit"
import { format } from "effect/Formatter"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { long } from "../../../../harness/tags.ts"
import * as BinaryLayout from "@distri/rpc/codec/binary/binaryLayout"
import { measurerOf, Scan } from "@distri/rpc/codec/binary/binaryScan"
import { profileOf, tooManyDigits } from "@distri/rpc/codec/values/ValueLimits"
import { forEachValue } from "../codecs.ts"

const encode = (schema: Schema.Top, value: unknown) =>
  Schema.encodeUnknownSync(SchemaBinary.toCodec(schema as Schema.Codec<unknown>))(value)

const assertFollows = (schema: Schema.Top, value: unknown) => {
  const scan = new Scan(encode(schema, value), profileOf(schema.ast), Infinity)
  scan.frame(BinaryLayout.make(schema.ast))
  if (scan.isMalformed) assert.fail(`lost its way in ${format(value)}`)
}

long(it.effect)("follows random values of random schemas", () => forEachValue(assertFollows))

class Point extends Schema.Class<Point>("Point")({ x: Schema.Number, at: Schema.Date }) {}
class Late extends Schema.TaggedError<Late>()("Late", { by: Schema.Duration }) {}
const Tree: Schema.Codec<unknown> = Schema.Union([
  Schema.Int,
  Schema.Array(Schema.suspend(() => Tree))
])

const special: ReadonlyArray<Schema.Top> = [
  Schema.BigInt,
  Schema.BigDecimal,
  Schema.Duration,
  Schema.DateTimeUtc,
  Schema.DateTimeZoned,
  Schema.URL,
  Schema.Json,
  SchemaBinary.int32,
  SchemaBinary.int64,
  Schema.Enum({ a: 1, b: "two" }),
  Schema.Literals([true, false]),
  Schema.Option(Schema.Int),
  Schema.Result(Point, Schema.String),
  Schema.ReadonlyMap(Schema.String, Point),
  Schema.ReadonlySet(Schema.Int),
  Schema.Union([Point, Late, Schema.Null]),
  Schema.Union([Schema.Tuple([Schema.Literal("é"), Schema.Int]), Schema.Boolean]),
  Schema.Tuple([Schema.Null, Schema.optionalKey(Schema.Int)]),
  Schema.TupleWithRest(Schema.Tuple([Schema.Int]), [Schema.Null, Schema.String]),
  Schema.Struct({ id: Schema.String.pipe(SchemaBinary.fieldId(7)) }),
  Schema.Struct({ tags: Schema.Array(Schema.Literals(["a", "b"])) }),
  Tree
]

it.effect("follows the types that have no compact form, alone and in rows", () =>
  Effect.gen(function* () {
    for (const one of special) {
      const schema = Schema.Tuple([one, Schema.Array(one), Schema.Array(Schema.Struct({ one }))])
      const arbitrary = Arbitrary.schema(schema as unknown as Schema.Codec<unknown>)
      for (const value of yield* Arbitrary.sampleEffect(arbitrary, { count: 8, size: 5, seed: 1 }))
        assertFollows(schema, value)
    }
  })
)

const { BigInt: Big, Struct } = Schema
const row = (n: bigint) => ({ name: "same", tags: ["a", "a"], byKey: { key: n } })
const Row = Struct({
  name: Schema.String,
  tags: Schema.Array(Schema.String),
  byKey: Schema.Record(Schema.String, Big)
})

it.each<[string, Schema.Top, (n: bigint) => unknown]>([
  ["rows that repeat texts and keys", Schema.Array(Row), (n) => [row(1n), row(2n), row(n)]],
  [
    "a variant with two literals",
    Schema.Union([Struct({ z: Schema.tag(1), a: Schema.tag("a"), n: Big }), Schema.Null]),
    (n) => ({ z: 1, a: "a", n })
  ],
  ["an Option", Schema.Option(Big), Option.some],
  ["the cause of an Exit", Schema.Exit(Schema.Void, Big, Schema.Defect()), Exit.fail],
  ["a Map", Schema.ReadonlyMap(Schema.String, Big), (n) => new Map([["a", n]])],
  [
    "the second index signature",
    Schema.StructWithRest(Struct({}), [
      Schema.Record(Schema.TemplateLiteral(["a", Schema.String]), Schema.String),
      Schema.Record(Schema.TemplateLiteral(["b", Schema.String]), Big)
    ]),
    (n) => ({ a1: "text", b1: n })
  ]
])("[LI30] finds a long number in %s", (_, schema, valueWith) => {
  assertFollows(schema, valueWith(10n ** 4999n))
  assert.isNumber(measurerOf(schema.ast)(encode(schema, valueWith(10n ** 4999n))))
  assert.strictEqual(measurerOf(schema.ast)(encode(schema, valueWith(10n ** 5010n))), tooManyDigits)
})

const sizeOf = (schema: Schema.Top, value: unknown) =>
  measurerOf(schema.ast)(encode(schema, value)) as number

it("[LI31] counts what a few bytes expand to", () => {
  assert.isAbove(sizeOf(Schema.Array(Schema.Null), Array(100_000).fill(null)), 800_000)
  const rows = Array.from({ length: 100 }, () => ({ text: "x".repeat(10_000) }))
  assert.isAbove(sizeOf(Schema.Array(Struct({ text: Schema.String })), rows), 1_000_000)
})

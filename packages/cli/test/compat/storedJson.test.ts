import { assert, it } from "@effect/vitest"
import { DateTime, Duration, Effect, Exit, Option, Redacted, Schema } from "effect"
import { compareStored } from "../../src/compat/storedJson.ts"

type Codec = Schema.Codec<unknown, unknown>
const { Array: List, optional, optionalKey, String: Text, Struct } = Schema

class Named extends Schema.Class<Named>("Named")({ a: Text }) {}
class Declined extends Schema.TaggedError<Declined>()("Declined", {}) {}
class Lost extends Schema.TaggedError<Lost>()("Lost", {}) {}
const treeOf = (leaf: Codec) => {
  const tree: Codec = Struct({ leaf, next: Schema.Option(Schema.suspend(() => tree)) })
  return tree
}
const twoLevels = (leaf: unknown) => ({ leaf, next: Option.some({ leaf, next: Option.none() }) })
const withDefault = Text.pipe(Schema.withDecodingDefaultKey(Effect.succeed("x")))
const renamed = Struct({ b: Text }).pipe(Schema.encodeKeys({ b: "a" }))

/** Each schema, with values that cover what it can write. */
const types: Record<string, readonly [Codec, ...Array<unknown>]> = {
  never: [Schema.Never],
  void: [Schema.Void, undefined],
  null: [Schema.Null, null],
  boolean: [Schema.Boolean, true],
  string: [Text, "", "a", "long text"],
  nonEmptyString: [Schema.NonEmptyString, "a", "long text"],
  nullable: [Schema.NullOr(Text), null, "", "a"],
  undefinable: [Schema.UndefinedOr(Text), undefined, "", "a"],
  literal: [Schema.Literal("a"), "a"],
  literals: [Schema.Literals(["a", "b"]), "a", "b"],
  number: [Schema.Number, 1, 0.5, Infinity],
  finite: [Schema.Finite, 1, 0.5],
  integer: [Schema.Int, 1, -1],
  natural: [Schema.Natural, 1],
  bigint: [Schema.BigInt, 1n],
  date: [Schema.Date, new Date(0)],
  millis: [Schema.DateTimeUtcFromMillis, DateTime.makeUnsafe(-1)],
  bytes: [Schema.Uint8Array, Uint8Array.of(1)],
  duration: [Schema.Duration, Duration.seconds(1), Duration.infinity],
  secret: [Schema.Redacted(Text), Redacted.make(""), Redacted.make("a")],
  unknown: [Schema.Unknown, null, "a", 1, [1], { a: 1 }, { a: [] }],
  json: [Schema.Json, null, "a", 1, [1], { a: 1 }, { a: [] }],
  list: [List(Text), [], ["a", "a"]],
  nonEmptyList: [Schema.NonEmptyArray(Text), ["a"], ["a", "a"]],
  tuple: [Schema.Tuple([Text]), ["a"]],
  set: [Schema.ReadonlySet(Text), new Set(), new Set(["a", "b"])],
  setOfDates: [Schema.ReadonlySet(Schema.Date), new Set(), new Set([new Date(0), new Date(1)])],
  option: [Schema.Option(Text), Option.none(), Option.some("a")],
  parsedOption: [Schema.Option(Schema.FiniteFromString), Option.none(), Option.some(1)],
  record: [Schema.Record(Text, Text), {}, { a: "a" }, { b: "a" }],
  struct: [Struct({ a: Text }), { a: "a" }],
  class: [Named, new Named({ a: "a" })],
  renamed: [renamed, { b: "a" }],
  wider: [Struct({ a: Text, b: Text }), { a: "a", b: "a" }],
  optionalKey: [Struct({ a: optionalKey(Text) }), {}, { a: "a" }],
  optional: [Struct({ a: optional(Text) }), {}, { a: undefined }, { a: "a" }],
  optionalDate: [Struct({ a: optionalKey(Schema.Date) }), {}, { a: new Date(0) }],
  optionalAny: [Struct({ a: optionalKey(Schema.Unknown) }), {}, { a: 1 }, { a: [] }],
  optionalSet: [Struct({ a: optionalKey(Schema.ReadonlySet(Text)) }), {}, { a: new Set(["a"]) }],
  undefinableField: [Struct({ a: Schema.UndefinedOr(Text) }), { a: undefined }, { a: "a" }],
  defaulted: [Struct({ a: withDefault }), { a: "a" }],
  error: [Declined, new Declined()],
  errors: [Schema.Union([Declined, Lost]), new Declined(), new Lost()],
  tree: [treeOf(Text), twoLevels("a")],
  treeOfDates: [treeOf(Schema.Date), twoLevels(new Date(0))]
}

const isReadable = (writer: string, reader: string) => {
  const [schema, ...values] = types[writer]!
  const encode = Schema.encodeUnknownSync(Schema.toCodecJson(schema))
  const decode = Schema.decodeUnknownExit(Schema.toCodecJson(types[reader]![0]))
  return values.every((value) => Exit.isSuccess(decode(JSON.parse(JSON.stringify(encode(value))))))
}

const isJudgedReadable = (writer: string, reader: string) =>
  compareStored(types[writer]![0], types[reader]![0]).every(({ isDropped }) => isDropped)

const names = Object.keys(types)
const pairsWhere = (holds: (writer: string, reader: string) => boolean) =>
  names.flatMap((writer) =>
    names.filter((reader) => holds(writer, reader)).map((reader) => `${writer} -> ${reader}`)
  )

it("[CM15] no pair of schemas passes if the JSON decoder rejects a stored value", () => {
  assert.deepEqual(
    pairsWhere((writer, reader) => isJudgedReadable(writer, reader) && !isReadable(writer, reader)),
    []
  )
})

it(
  "[CM15] a pair that the JSON decoder accepts passes, but for those that types cannot decide",
  { tags: "long" },
  () => {
    assert.deepEqual(
      pairsWhere(
        (writer, reader) => !isJudgedReadable(writer, reader) && isReadable(writer, reader)
      ),
      [
        // A check would have to be run.
        ...["literal", "literals", "bigint"].map((writer) => `${writer} -> nonEmptyString`),
        "bigint -> date",
        ...["date", "bytes"].map((writer) => `${writer} -> nonEmptyString`),
        // The default suggests that a still older release has stored values without the field.
        ...["struct", "class", "renamed", "undefinableField"].map(
          (reader) => `defaulted -> ${reader}`
        )
      ]
    )
  }
)

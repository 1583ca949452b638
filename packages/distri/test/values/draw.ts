/** Draws schemas, and values for them that JSON is likely to confuse. */
/* eslint-disable no-restricted-globals -- dates are among the values under test */
import { Duration, Effect, Option, Redacted, Result, Schema } from "effect"
import { SchemaBinary } from "effect/encoding"
import { Random } from "../../../simulation/src/random/Random.ts"

export type Codec = Schema.Codec<any, any>

interface Drawn {
  readonly name: string
  readonly schema: Codec
  readonly value: () => unknown
}

export const day = "2030-01-02T00:00:00.000Z"
const texts = ["", "a", "1", "NaN", "null", day, "AQI=", "a\0b", "\ud800", "\\ud800", "😀", " \t\r"]
const keys = ["a", "b", "$date", "a.b", "__proto__", "_tag", "marks", "1", "\udc00"]
const numbers = [0, -0, 1, 1.5, NaN, Infinity, -Infinity, 1e21]
const json = [null, 1, -0, "a", "\ud800", [], [null], { $date: day }, { a: { "a.b": [-0] } }]
const beyondJson = [undefined, new Date(day), { a: undefined }, NaN, new Map([[1, 2]])]

/** Keeps `__proto__` as a key. */
const objectOf = Object.fromEntries<unknown>
const absent = Symbol("absent")

/** For a schema that a call itself cannot tell from the other members of a union. */
const inField = ({ name, schema, value }: Drawn): Drawn => ({
  name: `{${name}}`,
  schema: Schema.Struct({ _tag: Schema.Literal(name), value: schema }),
  value: () => objectOf([["_tag", name] as const, ["value", value()] as const].filter(isPresent))
})

const leavesOf = (random: Random): ReadonlyArray<Drawn> => {
  const leaf = (name: keyof typeof Schema, ...values: ReadonlyArray<unknown>) => ({
    name,
    schema: Reflect.get(Schema, name) as Codec,
    value: () => random.pick(values)
  })
  return [
    leaf("String", ...texts),
    leaf("String", ...texts),
    leaf("Number", ...numbers),
    leaf("Finite", 0, -0, 7),
    leaf("Boolean", true, false),
    leaf("Null", null),
    leaf("Undefined", undefined),
    leaf("BigInt", 1n, -(2n ** 70n)),
    leaf("Date", new Date(day), new Date(-1e14)),
    leaf("Uint8Array", new Uint8Array([1, 2]), new Uint8Array()),
    leaf("Duration", Duration.nanos(1n), Duration.infinity),
    leaf("URL", new URL("http://a.example/")),
    leaf("FiniteFromString", 1, 0.5),
    leaf("DateFromString", new Date(day)),
    inField(leaf("Json", ...json)),
    inField(leaf("Unknown", ...json, ...beyondJson)),
    inField(random.pick(fields)(random, () => leaf("Unknown", ...json))),
    inField(leaf("Any", ...json, ...beyondJson)),
    inField(leaf("Void", undefined)),
    { name: "Literals", schema: Schema.Literals(["1", 1n]), value: () => random.pick(["1", 1n]) }
  ]
}

type Make = (random: Random, draw: () => Drawn) => Drawn

const some = <A>(random: Random, make: () => A) => Array.from({ length: random.below(3) }, make)

/** A schema of one parameter. `others` are its values beside those that `from` makes. */
const around =
  (
    name: string,
    wrap: (inner: Codec) => Schema.Top,
    from: (value: () => unknown, random: Random) => unknown,
    ...others: ReadonlyArray<unknown>
  ): Make =>
  (random, draw) => {
    const inner = draw()
    return {
      name: `${name}(${inner.name})`,
      schema: wrap(inner.schema) as Codec,
      value: () =>
        others.length > 0 && random.chance(0.5) ? random.pick(others) : from(inner.value, random)
    }
  }

const itself = (value: () => unknown) => value()
const list = (value: () => unknown, random: Random) => some(random, value)
const entries = (value: () => unknown, random: Random) =>
  some(random, () => [random.pick(keys), value()] as const)
const option = (value: () => unknown) => Option.some(value())
const withDefault = (inner: Codec) =>
  Schema.NullOr(inner).pipe(Schema.withDecodingDefault(Effect.succeed(null)))

const fields: ReadonlyArray<Make> = [
  (_, draw) => draw(),
  around("optional", Schema.optional, itself, undefined, absent),
  around("optionalKey", Schema.optionalKey, itself, absent),
  around("optionalNull", (s) => Schema.optional(Schema.NullOr(s)), itself, undefined, null, absent),
  around("withDefault", withDefault, itself, null),
  around("OptionFromOptionalKey", Schema.OptionFromOptionalKey, option, Option.none())
]

const struct = (random: Random, draw: () => Drawn, names = keys.slice(0, 5)) => {
  const parts = random
    .sample(names, 1 + random.below(2))
    .map((key) => [key, random.pick(fields)(random, draw)] as const)
  return {
    name: `{${parts.map(([key, { name }]) => `${key}: ${name}`).join(", ")}}`,
    schema: Schema.Struct(Object.fromEntries(parts.map(([key, { schema }]) => [key, schema]))),
    value: () =>
      objectOf(parts.map(([key, { value }]) => [key, value()] as const).filter(isPresent))
  }
}

const isPresent = ([, value]: readonly [string, unknown]) => value !== absent

const instances =
  (name: string, classOf: (fields: Record<string, Codec>) => Schema.Top): Make =>
  (random, draw) => {
    const own = struct(random, draw, ["a", "b"])
    const schema = classOf(own.schema.fields) as Codec
    return { name: name + own.name, schema, value: () => schema.make(own.value()) }
  }

/** As a struct without a required field does, even in a call, or in the constructor of a message. */
const takesAnyObject = (schema: Codec) =>
  Option.isSome(Schema.decodeUnknownOption(schema)({})) || Option.isSome(schema.makeOption({}))

const union: Make = (random, draw) => {
  const members = [draw(), draw(), ...some(random, draw)].map((member) =>
    takesAnyObject(member.schema) ? inField(member) : member
  )
  return {
    name: `Union(${members.map(({ name }) => name).join(", ")})`,
    schema: Schema.Union(members.map(({ schema }) => schema)),
    // Effect's own parser takes the first member that accepts a value, even if that drops a part of it.
    value: () => {
      const at = random.below(members.length)
      const value = members[at]!.value()
      const isHidden = members.slice(0, at).some(({ schema }) => Schema.is(schema)(value))
      return isHidden ? members[0]!.value() : value
    }
  }
}

const tuple: Make = (random, draw) => {
  const [first, second] = [draw(), draw()]
  return {
    name: `Tuple(${first.name}, ${second.name}?)`,
    schema: Schema.Tuple([first.schema, Schema.optionalKey(second.schema)]),
    value: () => [first.value(), second.value()].slice(0, 1 + random.below(2))
  }
}

const recursive = (inner: Codec) => {
  const tree: Codec = Schema.Struct({ inner, more: Schema.Array(Schema.suspend(() => tree)) })
  return tree
}

const redacted = around("Redacted", Schema.Redacted, (value) => Redacted.make(value()))

const composites: ReadonlyArray<Make> = [
  union,
  union,
  union,
  struct,
  struct,
  tuple,
  around("NullOr", Schema.NullOr, itself, null),
  around("UndefinedOr", Schema.UndefinedOr, itself, undefined),
  around("NullishOr", Schema.NullishOr, itself, null, undefined),
  around("Option", Schema.Option, option, Option.none()),
  around("OptionFromNullOr", Schema.OptionFromNullOr, option, Option.none()),
  around("Array", Schema.Array, list),
  around("Set", Schema.ReadonlySet, (value, random) => new Set(list(value, random))),
  around(
    "Map",
    (inner) => Schema.ReadonlyMap(Schema.String, inner),
    (value, random) => new Map(entries(value, random))
  ),
  around(
    "Record",
    (inner) => Schema.Record(Schema.String, inner),
    (value, random) => objectOf(entries(value, random))
  ),
  (random, draw) => inField(redacted(random, draw)),
  around("Tree", recursive, (value) => ({ inner: value(), more: [{ inner: value(), more: [] }] })),
  instances("Class", (own) => class extends Schema.Class<object>("Class")(own) {}),
  instances("Error", (own) => class extends Schema.TaggedError<object>()("Error", own) {})
]

/** A schema, and the values to send. */
export interface Case {
  readonly name: string
  readonly schema: Codec
  readonly values: ReadonlyArray<unknown>
}

/** Effect refuses some unions when a service is served. */
const isServable = ({ schema }: Drawn) =>
  Result.isSuccess(Result.try(() => SchemaBinary.toCodec(schema)))

export const drawCases = (seed: number, count: number): ReadonlyArray<Case> => {
  const random = new Random(seed, "values")
  const leaves = leavesOf(random)
  const draw = (depth: number): Drawn =>
    random.chance([0.05, 0.5, 0.8, 1][depth]!)
      ? random.pick(leaves)
      : random.pick(composites)(random, () => draw(depth + 1))
  return Array.from({ length: count }, () => draw(0))
    .filter(isServable)
    .map(({ name, schema, value }) => ({ name, schema, values: Array.from({ length: 3 }, value) }))
}

/** A text that differs for any two values that a program can tell apart, except by the order of fields. */
export const show = (value: unknown): string => {
  if (typeof value === "string") return JSON.stringify(value)
  if (typeof value === "bigint") return `${value}n`
  if (typeof value !== "object" || value === null) return Object.is(value, -0) ? "-0" : `${value}`
  if (Redacted.isRedacted(value)) return `Redacted(${show(Redacted.value(value))})`
  if (Option.isOption(value)) return `Option(${Option.toArray(value).map(show)})`
  if (value instanceof Date) return `Date(${value.getTime()})`
  if (value instanceof URL) return `URL(${value})`
  if (Duration.isDuration(value)) return `Duration(${Duration.toMillis(value)})`
  if (value instanceof Uint8Array) return `Bytes(${value.join()})`
  const { name } = Object.getPrototypeOf(value).constructor
  if (Symbol.iterator in value && !(value instanceof Error))
    return `${name}[${Array.from(value as Iterable<unknown>, show)}]`
  const shown = Object.entries(value).map(([key, each]) => `${show(key)}: ${show(each)}`)
  return `${value instanceof Error ? "Error" : name}{${shown.toSorted().join(", ")}}`
}

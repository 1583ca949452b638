/** Runs codecs in tests, on chosen values and on random ones of random schemas. */
import { assert } from "@effect/vitest"
import * as Arbitrary from "effect/Arbitrary"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Schema from "effect/Schema"
import * as fc from "fast-check"
import * as CompactCodec from "@distri/rpc/codec/binary/CompactCodec"

const seed = Number(process.env["SEED"] ?? 1)
const numRuns = Number(process.env["RUNS"] ?? 100)

export const compact = (schema: Schema.Top) => {
  const codec = CompactCodec.compact(schema)
  assert.isDefined(codec)
  return codec
}

export const exitOf = <A, E>(effect: Effect.Effect<A, E>): Exit.Exit<A, E> =>
  Exit.isExit(effect) ? (effect as Exit.Exit<A, E>) : Effect.runSyncExit(effect)

export const success = <A, E>(effect: Effect.Effect<A, E>): A => {
  const exit = exitOf(effect)
  if (Exit.isSuccess(exit)) return exit.value
  throw new Error(`failed: ${String(exit.cause)}`)
}

export const failure = (effect: Effect.Effect<unknown, Schema.SchemaError, never>): string => {
  const exit = exitOf(effect)
  assert.isTrue(Exit.isFailure(exit))
  const [reason] = (exit as Exit.Failure<unknown, Schema.SchemaError>).cause.reasons
  assert.strictEqual(reason?._tag, "Fail")
  const error = (reason as unknown as { readonly error: Schema.SchemaError }).error
  assert.isTrue(Schema.isSchemaError(error))
  return error.message
}

const modifiers: Record<string, (schema: Schema.Top) => Schema.Top> = {
  required: (schema) => schema,
  optionalKey: Schema.optionalKey,
  optional: Schema.optional,
  NullOr: Schema.NullOr,
  UndefinedOr: Schema.UndefinedOr
}

const names = ["a", "b", "constructor", "toString", "1", "ä b", "'\"\\\u2028`${x}"]

const field = (schema: fc.Arbitrary<Schema.Top>) =>
  fc
    .tuple(fc.constantFrom(...names), schema, fc.constantFrom(...Object.keys(modifiers)))
    .map(([name, schema, how]): readonly [string, Schema.Top] => [
      name,
      // Every object inherits these names, so the schema never finds them missing.
      name in {} && how.startsWith("optional") ? schema : modifiers[how]!(schema)
    ])

/** Random schemas that have a compact form. */
export const schemas = fc.letrec<{ readonly any: Schema.Top }>((tie) => {
  const any = tie("any")
  const leaf = fc.constantFrom<Schema.Top>(
    Schema.Number,
    Schema.String,
    Schema.Boolean,
    Schema.Null,
    Schema.Uint8Array,
    Schema.NumberFromString,
    Schema.Number.check(Schema.isInt()),
    Schema.String.check(Schema.isMinLength(2))
  )
  const tagged = fc
    .tuple(any, any)
    .map(([a, b]) =>
      Schema.Union([
        Schema.Struct({ _tag: Schema.tag("A"), a }),
        Schema.Struct({ _tag: Schema.tag("B"), b }),
        Schema.String
      ])
    )
  const all: ReadonlyArray<fc.Arbitrary<Schema.Top>> = [
    leaf,
    fc.uniqueArray(fc.constantFrom("x", "y", 1, 2.5, true), { minLength: 1 }).map(Schema.Literals),
    any.map(Schema.Array),
    any.map(Schema.NonEmptyArray),
    any.map((value) => Schema.Record(Schema.String, value)),
    fc.array(any, { maxLength: 3 }).map(Schema.Tuple),
    fc
      .uniqueArray(field(any), { minLength: 1, maxLength: 5, selector: ([name]) => name })
      .map((fields) => Schema.Struct(Object.fromEntries(fields))),
    tagged
  ]
  return { any: fc.oneof({ depthSize: "small" }, ...all) }
}).any

/** Checks random values of random schemas. `SEED` selects others, `RUNS` says how many schemas. */
export const forEachValue = Effect.fnUntraced(function* (
  check: (schema: Schema.Top, value: unknown) => void
) {
  for (const schema of fc.sample(schemas, { numRuns, seed })) {
    const arbitrary = Arbitrary.schema(schema as Schema.Codec<unknown>)
    const values = yield* Arbitrary.sampleEffect(arbitrary, { count: 10, size: 5, seed })
    for (const value of values) check(schema, value)
  }
})

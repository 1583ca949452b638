import { assert, it } from "@effect/vitest"
import * as Arbitrary from "effect/Arbitrary"
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as fc from "fast-check"
import { long } from "../../../../harness/tags.ts"
import { schemaBinary } from "@distri/rpc/codec/binary/CompactCodec"
import { tolerant } from "@distri/rpc/codec/json/TolerantCodec"
import { compare } from "@distri/rpc/codec/Compatibility"
import * as Service from "@distri/rpc/service/Service"
import * as Shape from "@distri/rpc/codec/Shape"
import { compact, exitOf, forEachValue, schemas, success } from "../codecs.ts"

const codecOf = memoize((schema: Schema.Top) => tolerant(schema, "it"))
const through = (written: Schema.Top, read: Schema.Top, value: unknown) =>
  Effect.flatMap(codecOf(written).encode(value), codecOf(read).decode)

long(it.effect)("[SC1] a value arrives as it does in the compact form", () =>
  forEachValue((schema, value) => {
    const { decode, encode } = compact(schema)
    // Both refuse keys that become equal in UTF-8.
    assert.deepStrictEqual(
      success(Effect.option(through(schema, schema, value))),
      success(Effect.option(Effect.flatMap(encode(value), decode)))
    )
  })
)

class Cat extends Schema.Class<Cat>("Cat")({
  kittens: Schema.Array(Schema.suspend((): Schema.Codec<Cat> => Cat))
}) {}
const date = Schema.decodeSync(Schema.DateFromMillis)(5)

it.each<readonly [Schema.Top, unknown]>([
  [Schema.Array(Schema.NullishOr(Schema.BigInt)), [null, undefined, 2n ** 70n]],
  [Schema.Array(Schema.Union([Schema.String, Schema.Date])), [date, date.toJSON()]],
  [
    Schema.ReadonlyMap(Schema.String, Schema.Option(Schema.Uint8Array)),
    new Map([["a", Option.some(Uint8Array.of(1))]])
  ],
  [
    Schema.Struct({ any: Schema.Unknown, none: Schema.optionalKey(Schema.Unknown) }),
    { any: { date } }
  ],
  [
    Schema.Option(Schema.Array(Schema.NullishOr(Schema.Union([Schema.String, Schema.BigInt])))),
    Option.some([undefined, null, "12", 12n])
  ],
  [
    Schema.Array(Schema.Union([Schema.String, Schema.DateTimeUtc])),
    [DateTime.makeUnsafe(5), date.toJSON()]
  ],
  [
    Schema.Array(
      Schema.Struct({
        url: Schema.optionalKey(Schema.URL),
        any: Schema.optional(Schema.Option(Schema.Unknown))
      })
    ),
    [{}, { url: new URL("https://example.org"), any: Option.some(date) }]
  ],
  [Cat, new Cat({ kittens: [new Cat({ kittens: [] })] })]
])("[SC1] a value arrives as it does in the general form: %#", (schema, value) => {
  const { decode, encode } = schemaBinary(schema)
  assert.deepStrictEqual(
    success(through(schema, schema, value)),
    success(Effect.flatMap(encode(value), decode))
  )
})

it("[SC1] a new field with a default gets it", () => {
  const size = Schema.Number.pipe(Schema.withDecodingDefaultKey(Effect.succeed(10)))
  const [before, after] = [
    Schema.Struct({ q: Schema.String }),
    Schema.Struct({ q: Schema.String, size })
  ]
  assert.deepStrictEqual(success(through(before, after, { q: "" })), { q: "", size: 10 })
  assert.isEmpty(severities(before, after))
})

it("[SC2] a mismatch reports its path, and does not quote arbitrary strings", () => {
  const misfit = through(Schema.Json, Schema.Array(Schema.Struct({ pin: Schema.Int })), [
    { pin: "secret" }
  ])
  assert.deepInclude(success(Effect.flip(misfit)), {
    path: "it[0].pin",
    writerType: "string",
    readerType: "number"
  })
})

const shapeOf = memoize((payload: Schema.Top) => Shape.of(Service.make("Any", { payload })))
const severities = (written: Schema.Top, read: Schema.Top) =>
  compare(shapeOf(written), shapeOf(read)).map(({ severity }) => severity)

long(it.effect)(
  "[SC3] decoding agrees with `compare` when it reports that all or no values match",
  () =>
    Effect.gen(function* () {
      const all = fc.sample(schemas, { numRuns: Number(process.env["RUNS"] ?? 40), seed: 1 })
      for (const written of all) {
        const arbitrary = Arbitrary.schema(written as Schema.Codec<unknown>)
        const values = yield* Arbitrary.sampleEffect(arbitrary, { count: 4, size: 3, seed: 1 })
        // A schema accepts an empty `Uint8Array` as an object without fields, but `compare` does not.
        const hasBytes = shapeOf(written).types.some(({ kind }) => kind === "Uint8Array")
        for (const read of all) {
          const found = severities(written, read)
          if (found.includes("all") ? hasBytes : found.includes("some")) continue
          for (const value of values)
            assert.strictEqual(
              exitOf(through(written, read, value))._tag,
              found.includes("all") ? "Failure" : "Success",
              `schema ${all.indexOf(written)} read by ${all.indexOf(read)}`
            )
        }
      }
    })
)

import { assert, describe, it } from "@effect/vitest"
import * as BigDecimal from "effect/BigDecimal"
import * as Effect from "effect/Effect"
import * as SchemaBinary from "effect/encoding/SchemaBinary"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { type Codec, compact, schemaBinary } from "@distri/rpc/codec/binary/CompactCodec"
import * as JsonCodec from "@distri/rpc/codec/json/JsonCodec"
import { lossCheckOf } from "@distri/rpc/codec/json/jsonLoss"
import { jsonText } from "@distri/rpc/codec/json/jsonText"
import { tolerant } from "@distri/rpc/codec/json/TolerantCodec"
import { depthMax, digitsMax } from "@distri/rpc/codec/values/ValueLimits"
import { binaryCodec } from "@distri/rpc/wire/binaryCodec"
import { success } from "../codecs.ts"

const Nest: Schema.Codec<unknown> = Schema.Array(Schema.suspend(() => Nest))
const nested = (depth: number) =>
  Array.from({ length: depth - 1 }).reduce<unknown>((inner) => [inner], [])
const nestedJson = (depth: number) => "[".repeat(depth) + "]".repeat(depth)
const utf8 = (text: string) => new TextEncoder().encode(text)

/** Fails the test on a defect. */
const refusal = (effect: Effect.Effect<unknown, unknown>) => String(success(Effect.flip(effect)))

/** As a release without the limits would send it. */
const unchecked = (schema: Schema.Top, value: unknown) =>
  Schema.encodeUnknownSync(SchemaBinary.toCodec(schema as Schema.Codec<unknown>))(value)

const json = (schema: Schema.Top): Codec<unknown> => {
  const { decode, encode } = JsonCodec.fromSchemas(schema, schema)
  return { encode: encode as never, decode: (bytes) => decode(bytes, []) }
}
const text = (schema: Schema.Top): Codec<unknown> => ({
  encode: (value) => Effect.map(Effect.fromResult(jsonText(schema).encode(value)), utf8) as never,
  decode: (bytes) => Effect.fromResult(jsonText(schema).decode(new TextDecoder().decode(bytes)))
})
const selfDescribing = (schema: Schema.Top) => tolerant(schema, "payload")

describe.each([
  ["SchemaBinary", schemaBinary, depthMax],
  // Effect counts the union around each level as a level too.
  ["tolerant", selfDescribing, 255],
  ["JSON bytes", json, depthMax],
  ["JSON text", text, depthMax]
] as const)("%s", (_, codecOf, deepest) => {
  it("[LI30] carries values at the limits, and its sender refuses those past them", () => {
    const largest = 10n ** BigInt(digitsMax) - 1n
    for (const [schema, within, past, words] of [
      [Nest, nested(deepest), nested(depthMax + 1), "500 levels"],
      [Schema.Unknown, nested(deepest), nested(100_000), "500 levels"],
      [Schema.BigInt, -largest, largest + 1n, "5000 digits"],
      [Schema.BigIntFromString, largest, -largest - 1n, "5000 digits"]
    ] as const) {
      const { decode, encode } = codecOf(schema) as Codec<unknown>
      assert.deepStrictEqual(success(decode(success(encode(within)))), within)
      assert.include(refusal(encode(past)), words)
    }
  })
})

it("[LI30] a receiver refuses what is past the limits before it builds it", () => {
  const digits = "9".repeat(2_000_000)
  const deepText = nestedJson(100_000)
  const textCodec = compact(Schema.String)!
  for (const [codec, bytes, words] of [
    [schemaBinary(Nest), unchecked(Nest, nested(depthMax + 1)), "500 levels"],
    [schemaBinary(Schema.Unknown), unchecked(Schema.String, deepText), "500 levels"],
    [json(Nest), utf8(nestedJson(depthMax + 1)), "500 levels"],
    [json(Schema.Unknown), utf8(deepText), "500 levels"],
    [text(Schema.Json), utf8(nestedJson(depthMax + 1)), "500 levels"],
    [compact(Schema.fromJsonString(Nest))!, success(textCodec.encode(deepText)), "500 levels"],
    [schemaBinary(Schema.BigInt), longVarint, "5000 digits"],
    [schemaBinary(Schema.Int), longVarint, "5000 digits"],
    [schemaBinary(Schema.BigInt), unchecked(Schema.BigInt, 10n ** 5000n), "5000 digits"],
    [json(Schema.BigInt), utf8(`"${digits}"`), "5000 digits"],
    [json(Schema.BigDecimal), utf8(`"0.${digits}"`), "5000 digits"],
    [text(Schema.BigInt), utf8(`"1${"0".repeat(digitsMax)}"`), "5000 digits"],
    [compact(Schema.BigIntFromString)!, success(textCodec.encode(digits)), "5000 digits"],
    // The value 1 with the scale 2^34.
    [schemaBinary(Schema.BigDecimal), Uint8Array.of(8, 32, 2, 128, 128, 128, 128, 128, 1), "10000"]
  ] as const)
    assert.include(refusal((codec as Codec<unknown>).decode(bytes)), words)
  const head = binaryCodec(Schema.Int).decode(longVarint)
  assert.include(String(Result.merge(head)), "5000 digits")
})

/** Effect's decoder would take minutes. */
const longVarint = unchecked(Schema.Uint8Array, new Uint8Array(1_000_000).fill(255))

it("the limits leave alone what a schema does not read as a number or a level", () => {
  const digits = "9".repeat(100_000)
  assert.strictEqual(success(json(Schema.String).decode(utf8(`"${digits}"`))), digits)
  const brackets = `\\"${"[".repeat(1000)}\\`
  assert.strictEqual(success(json(Schema.Json).decode(utf8(JSON.stringify(brackets)))), brackets)
  const account = { cents: 1n, rate: BigDecimal.normalize(BigDecimal.make(10n, 1)), owner: {} }
  account.owner = { accounts: [account] }
  success(schemaBinary(Schema.Struct({ cents: Schema.BigInt })).encode(account))
  const stored = jsonText(Schema.Unknown).decodeStored(nestedJson(depthMax + 1))
  assert.isTrue(Result.isSuccess(stored))
})

it("the check for lost data leaves a deep value to the encoder", () => {
  success(lossCheckOf(Schema.Unknown)(nested(100_000)))
})

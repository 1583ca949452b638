import { assert, describe, it } from "@effect/vitest"
import * as Arbitrary from "effect/Arbitrary"
import * as Effect from "effect/Effect"
import * as Hex from "effect/encoding/Hex"
import * as Exit from "effect/Exit"
import * as Schema from "effect/Schema"
import { execFileSync } from "node:child_process"
import { long } from "../../../../harness/tags.ts"
import * as CompactCodec from "@distri/rpc/codec/binary/CompactCodec"
import { generated, interpreted } from "@distri/rpc/codec/binary/structLayout"
import { compact, exitOf, failure, forEachValue, success } from "../codecs.ts"

describe("CompactCodec", () => {
  it("the bytes of both forms never change", () => {
    const Person = Schema.Struct({
      id: Schema.Number,
      name: Schema.String,
      active: Schema.Boolean,
      height: Schema.optionalKey(Schema.Number),
      tags: Schema.Array(Schema.Literals(["a", "b"])),
      note: Schema.NullOr(Schema.String)
    })
    const person = { id: 300, name: "Ada", active: true, height: 1.5, tags: ["b"], note: null }
    const hex = ({ encode }: CompactCodec.Codec) => Hex.encode(success(encode(person)))
    assert.strictEqual(hex(compact(Person)), "fd012c030101ff3ff800000000000001010141646103")
    assert.strictEqual(
      hex(CompactCodec.schemaBinary(Person)),
      "2d2081ae8dce1bd804b0deb7ce4603416461e8c3c1e648010295b4b7ef6a1e01fc92b3dd6c80badd857a03010162"
    )
  })

  long(it.effect)("both forms decode to the same value", () =>
    forEachValue((schema, value) => {
      const [read, expected] = [compact(schema), CompactCodec.schemaBinary(schema)].map(
        ({ decode, encode }) => exitOf(decode(success(encode(value))))
      )
      // Keys that differ only in lone surrogates become the same key: both forms reject that.
      if (Exit.isFailure(expected!)) failure(read!)
      else assert.deepStrictEqual(read, expected)
    })
  )

  it.effect("generated code and the loop agree on the bytes", () =>
    forEachValue((schema, value) => {
      const [code, loop] = [generated, interpreted].map((objectCode) =>
        CompactCodec.compactWith(schema, objectCode)
      )
      const bytes = success(code!.encode(value))
      assert.deepStrictEqual(success(loop!.encode(value)), bytes)
      assert.deepStrictEqual(exitOf(loop!.decode(bytes)), exitOf(code!.decode(bytes)))
    })
  )

  it("truncated messages and trailing bytes are errors", () => {
    const { decode, encode } = compact(Schema.Struct({ id: Schema.Number, name: Schema.String }))
    const bytes = success(encode({ id: 300, name: "Ada Lovelace" }))
    for (let length = 0; length < bytes.length; length++) {
      assert.match(failure(decode(bytes.subarray(0, length))), /compact form/)
    }
    assert.match(failure(decode(Uint8Array.of(...bytes, 0))), /compact form/)
  })

  long(it.effect)("malformed messages decode to a valid value or fail with a SchemaError", () =>
    forEachValue((schema, value) => {
      const { decode, encode } = compact(schema)
      const bytes = success(encode(value))
      const check = (malformed: Uint8Array) => {
        const exit = exitOf(decode(malformed))
        if (Exit.isSuccess(exit)) success(encode(exit.value))
        else failure(exit)
      }
      for (let at = 0; at < bytes.length; at += 1 + (at >> 3)) {
        check(bytes.with(at, changes[at % changes.length]!))
        check(bytes.subarray(0, at))
      }
      check(Uint8Array.of(...bytes, 0))
    })
  )

  it("an array cannot announce more items than the message has bytes", () => {
    const items = [
      Schema.Number,
      Schema.Null,
      Schema.Void,
      Schema.Tuple([]),
      Schema.Struct({ _tag: Schema.tag("A") })
    ]
    for (const item of items) {
      const { decode, encode } = compact(Schema.Array(item))
      for (const count of [3, 1e3, 1e6, 2 ** 31, 2 ** 53, Infinity, -1, 0.5, NaN]) {
        const bytes = success(
          compact(Schema.Tuple([Schema.Number, Schema.Number])).encode([count, 0])
        )
        failure(decode(bytes))
      }
      assert.isAtLeast(
        success(encode(Array.from({ length: 100 }, () => valueOf(item)))).length,
        100
      )
    }
  })

  it("strings, numbers and keys survive unchanged", () => {
    const texts = [
      "",
      "a",
      "ä",
      "\ufeffa",
      "€".repeat(84),
      "€".repeat(85),
      "a".repeat(70_000),
      "ä".repeat(70_000),
      ...Array.from({ length: 300 }, (_, at) => "€ä".repeat(at % 30) + at)
    ]
    const numbers = [
      0,
      -0,
      252,
      253,
      65535,
      65536,
      -1,
      2 ** 31,
      -(2 ** 31),
      0.1,
      NaN,
      -Infinity,
      2 ** 53
    ]
    const value = { texts, numbers, record: JSON.parse('{"__proto__":{"a":1},"1":{}}') }
    const { decode, encode } = compact(
      Schema.Struct({
        texts: Schema.Array(Schema.String),
        numbers: Schema.Array(Schema.Number),
        record: Schema.Record(Schema.String, Schema.Record(Schema.String, Schema.Number))
      })
    )
    assert.deepStrictEqual(success(decode(success(encode(value)))), value)
    // UTF-8 has no lone surrogates.
    const lone = { ...value, texts: ["\ud800", "\udfff" + "a".repeat(100)] }
    const read = success(decode(success(encode(lone)))) as typeof lone
    assert.deepStrictEqual(read.texts, ["\ufffd", "\ufffd" + "a".repeat(100)])
  })

  it("an empty string after a long string loses no characters", () => {
    const { decode, encode } = compact(Schema.Array(Schema.String))
    for (const texts of [["a".repeat(2000), ""], ["", "ä".repeat(5000), "", ""], ["next"]])
      assert.deepStrictEqual(success(decode(success(encode(texts)))), texts)
  })

  it(
    "without `Buffer` and generated code, the bytes and values are the same",
    { tags: "long" },
    () => {
      const schema = Schema.Struct({ a: Schema.Array(Schema.String) })
      const value = { a: ["a", "\ufeffä", "a".repeat(30), "ä".repeat(30)] }
      const printed = execFileSync(process.execPath, [
        "--disallow-code-generation-from-strings",
        `${import.meta.dirname}/withoutBuffer.ts`,
        JSON.stringify(value)
      ])
      const bytes = [...success(compact(schema).encode(value))]
      assert.deepStrictEqual(JSON.parse(String(printed)), { bytes, read: value })
    }
  )

  it("encoding a message does not change earlier ones, nor an outer one", () => {
    const { decode, encode } = compact(Schema.Array(Schema.String))
    const Outer = Schema.Tuple([
      Schema.String.check(Schema.makeFilter((text) => success(encode([text, text])).length > 0)),
      Schema.String
    ])
    const outer = compact(Outer)
    const messages = Array.from({ length: 500 }, (_, i) => {
      const text = String(i).repeat(i)
      return [text, success(encode([text])), success(outer.encode([text, "b"]))] as const
    })
    for (const [text, message, nested] of messages) {
      assert.deepStrictEqual(success(decode(message)), [text])
      assert.deepStrictEqual(success(outer.decode(nested)), [text, "b"])
    }
  })
})

/** Replaces `Function` to simulate a content security policy that forbids generated code. */
const changes = [0, 1, 2, 127, 252, 253, 254, 255]

const valueOf = (schema: Schema.Top): unknown =>
  Effect.runSync(Arbitrary.sampleEffect(Arbitrary.schema(schema as Schema.Codec<unknown>)))[0]

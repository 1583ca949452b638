/** Which schemas have a compact form, and what their checks and transformations do to it. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Schema from "effect/Schema"
import * as SchemaGetter from "effect/SchemaGetter"
import { ConditionFailed } from "@distri/store/command/Refusal"
import { long } from "../../../../harness/tags.ts"
import { ExecuteAll } from "@distri/database/node/DatabaseServices"
import * as CompactLayout from "@distri/rpc/codec/binary/compactLayout"
import { structLayout } from "@distri/rpc/codec/binary/structLayout"
import * as CompactCodec from "@distri/rpc/codec/binary/CompactCodec"
import { generated, interpreted } from "@distri/rpc/codec/binary/structLayout"
import * as Fingerprint from "@distri/rpc/service/Fingerprint"
import type * as Service from "@distri/rpc/service/Service"
import { compact, failure, forEachValue, success } from "../codecs.ts"

describe("the schemas of CompactCodec", () => {
  it.each([
    ["generated code", generated],
    ["the loop", interpreted]
  ])("errors are those of the schema's own codec: %s", (_, objectCode) => {
    const loose = Schema.Struct({
      name: Schema.String,
      age: Schema.optionalKey(Schema.Number),
      nick: Schema.UndefinedOr(Schema.String),
      even: Schema.Array(Schema.Number)
    })
    const strict = Schema.Struct({
      name: Schema.String.check(Schema.isMinLength(2)),
      age: Schema.optionalKey(
        Schema.Number.check(Schema.isInt(), Schema.isBetween({ minimum: 0, maximum: 150 }))
      ),
      nick: Schema.UndefinedOr(Schema.String),
      even: Schema.Array(Schema.Number).check(
        Schema.makeFilter((all) => all.length % 2 === 0 || "not even")
      )
    })
    const good = { name: "Ada", age: 36, nick: undefined, even: [] }
    const { decode, encode } = CompactCodec.compactWith(strict, objectCode)!
    assert.deepStrictEqual(success(decode(success(encode({ ...good, more: 1 })))), good)
    const invalid = [
      { ...good, name: "A" },
      { ...good, age: 1.5 },
      { ...good, age: 151 },
      { ...good, even: [1] }
    ]
    for (const value of invalid) {
      const expected = failure(Schema.decodeUnknownEffect(strict)(value))
      assert.strictEqual(failure(decode(success(compact(loose).encode(value)))), expected)
    }
    const { nick: _nick, ...withoutNick } = good
    const malformed = [null, [], "text", {}, withoutNick, { ...good, age: undefined }]
    for (const value of [...invalid, ...malformed, { ...good, even: [1, "2"] }]) {
      const expected = failure(Schema.encodeUnknownEffect(strict)(value))
      assert.strictEqual(failure(encode(value)), expected)
    }
  })

  it("schemas with the same fingerprint have the same layout", () => {
    class Point extends Schema.Class<Point>("Point")({ x: Schema.Number, y: Schema.Number }) {}
    const plain = Schema.Struct({ x: Schema.Number, y: Schema.Number })
    const alike: ReadonlyArray<readonly [Schema.Top, unknown, Schema.Top, unknown]> = [
      [plain, { x: 1, y: 2 }, Point, new Point({ x: 1, y: 2 })],
      [plain, { x: 1, y: 2 }, plain.annotate({ title: "A point" }), { x: 1, y: 2 }],
      [plain, { x: 1, y: 2 }, plain.check(Schema.makeFilter(({ x, y }) => x < y)), { x: 1, y: 2 }],
      [Schema.Number, 7, Schema.Number.check(Schema.isInt()), 7],
      [Schema.String, "7", Schema.NumberFromString, 7]
    ]
    for (const [one, value, other, otherValue] of alike) {
      assert.deepStrictEqual(
        success(compact(one).encode(value)),
        success(compact(other).encode(otherValue))
      )
      assert.strictEqual(fingerprint(one), fingerprint(other))
    }
  })

  long(it.effect)("a schema and its encoded side have the same layout", () =>
    forEachValue((schema, value) => {
      const encoded = Schema.toEncoded(schema)
      const encodedValue = success(
        Schema.encodeUnknownEffect(schema as Schema.Codec<unknown>)(value)
      )
      assert.strictEqual(fingerprint(encoded), fingerprint(schema))
      assert.deepStrictEqual(
        success(compact(encoded).encode(encodedValue)),
        success(compact(schema).encode(value))
      )
    })
  )

  it("unsupported and ambiguous schemas have no compact form", () => {
    interface Tree {
      readonly children: ReadonlyArray<Tree>
    }
    const Tree = Schema.Struct({
      children: Schema.Array(Schema.suspend((): Schema.Codec<Tree> => Tree))
    })
    const unknown: ReadonlyArray<Schema.Top> = [
      Schema.Unknown,
      Schema.BigInt,
      Schema.Date,
      Schema.Struct({}),
      Schema.Struct({ ["__proto__"]: Schema.String }),
      Schema.Union([Schema.String, Schema.String.check(Schema.isMinLength(2))]),
      Schema.Union([Schema.Struct({ a: Schema.String }), Schema.Struct({ b: Schema.String })]),
      Schema.Union([Schema.Struct({ length: Schema.Number }), Schema.Uint8Array]),
      Schema.Union([Schema.String, Schema.Literal("a")], { mode: "oneOf" }),
      Tree
    ]
    for (const schema of unknown) {
      assert.isUndefined(CompactCodec.compact(schema))
      assert.isUndefined(CompactCodec.compact(Schema.Struct({ a: Schema.optional(schema) })))
    }
  })

  it("nested unions are flattened", () => {
    const inner = Schema.Union([Schema.Struct({ tag: Schema.Literal("b") }), Schema.Null])
    const grouped = Schema.Union([Schema.Struct({ tag: Schema.Literal("a") }), inner])
    const even = Schema.Array(
      inner.check(Schema.makeFilter((value) => value === null || "not null"))
    )
    for (const value of [{ tag: "a" }, { tag: "b" }, null]) {
      const { decode, encode } = compact(grouped)
      assert.deepStrictEqual(success(decode(success(encode(value)))), value)
    }
    assert.deepStrictEqual(success(compact(even).encode([null])), Uint8Array.of(1, 1))
    assert.match(failure(compact(even).encode([{ tag: "b" }])), /not null/)
  })

  it("transformations run around the compact form", () => {
    class Point extends Schema.Class<Point>("Point")({ x: Schema.Number, y: Schema.Number }) {}
    class Lost extends Schema.TaggedError<Lost>()("Lost", { at: Point }) {}
    const Value = Schema.Struct({
      point: Point,
      error: Schema.Union([Lost, Schema.Null]),
      text: Schema.NumberFromString,
      limit: Schema.Number.pipe(Schema.withDecodingDefaultKey(Effect.succeed(10)))
    })
    const point = new Point({ x: 1, y: 2 })
    const value = { point, error: new Lost({ at: point }), text: 7, limit: 3 }
    const { decode, encode } = compact(Value)
    const read = success(decode(success(encode(value)))) as typeof value
    assert.deepStrictEqual(read, value)
    assert.instanceOf(read.error, Lost)
    const { limit: _, ...encoded } = success(Schema.encodeUnknownEffect(Value)(value))
    const bytes = success(compact(Schema.toEncoded(Value)).encode(encoded))
    assert.deepStrictEqual(success(decode(bytes)), { ...value, limit: 10 })
    assert.strictEqual(
      failure(encode({ ...value, point: { x: 1, y: 2 } })),
      failure(Schema.encodeUnknownEffect(Value)({ ...value, point: { x: 1, y: 2 } }))
    )
  })

  it.effect("transformations may be asynchronous", () =>
    Effect.gen(function* () {
      const Slow = Schema.String.pipe(
        Schema.decodeTo(Schema.String, {
          decode: SchemaGetter.transformEffect((text: string) =>
            Effect.as(Effect.yieldNow, `${text}!`)
          ),
          encode: SchemaGetter.transformEffect((text: string) =>
            Effect.as(Effect.yieldNow, text.slice(0, -1))
          )
        })
      )
      const { decode, encode } = compact(Schema.Struct({ a: Slow }))
      const bytes = yield* encode({ a: "a!" })
      assert.deepStrictEqual(bytes, success(compact(Schema.String).encode("a")))
      assert.deepStrictEqual(yield* decode(bytes), { a: "a!" })
    })
  )
})

const fingerprint = (schema: Schema.Top) =>
  Fingerprint.of({
    payloadSchema: schema,
    successSchema: Schema.Void,
    errorSchema: Schema.Never
  } as unknown as Service.Any)

class Refused extends Schema.TaggedError<Refused>()("Refused", { why: Schema.String }) {}

it.effect("a union of plain values and classes has the bytes of its encoded side", () =>
  Effect.gen(function* () {
    const Done = Schema.TaggedStruct("Done", { at: Schema.Natural })
    const schema = Schema.Array(Schema.Union([Done, Refused]))
    const codec = CompactCodec.compact(schema)!
    const ofEncoded = CompactCodec.compact(Schema.toEncoded(schema))!
    const done = { _tag: "Done", at: 3 } as const
    const refused = new Refused({ why: "no" })
    for (const value of [[done], [refused], [done, refused, done], []]) {
      const bytes = (yield* codec.encode(value)).slice()
      const plain = yield* Schema.encodeEffect(schema)(value)
      assert.deepStrictEqual(bytes, (yield* ofEncoded.encode(plain)).slice())
      const decoded = (yield* codec.decode(bytes)) as typeof value
      assert.deepStrictEqual(decoded, value)
      assert.strictEqual(
        decoded.findIndex((one) => one instanceof Refused),
        value.indexOf(refused)
      )
    }
    // A plain object with the same fields is not an instance.
    assert.isTrue(
      Exit.isFailure(yield* Effect.exit(codec.encode([{ _tag: "Refused", why: "no" }])))
    )
    assert.isTrue(Exit.isFailure(yield* Effect.exit(codec.encode([{ ...done, at: -1 }]))))
  })
)

it.effect("the results of writes take one pass, although one of their errors is transformed", () =>
  Effect.gen(function* () {
    const schema = ExecuteAll.successSchema
    assert.isDefined(CompactLayout.make(schema.ast, { structLayout, checks: "included" }))
    const { decode, encode } = CompactCodec.compact(schema)!
    const results = [
      { _tag: "Written", version: 1, matched: 0, modified: 1 },
      new ConditionFailed({ issue: "no" })
    ]
    assert.deepStrictEqual(yield* decode(yield* encode(results)), results)
  })
)

it.effect("only ZeroCopyBytes share memory with the message", () =>
  Effect.gen(function* () {
    const { decode, encode } = CompactCodec.compact(
      Schema.Tuple([Schema.Uint8Array, CompactCodec.ZeroCopyBytes])
    )!
    const message = yield* encode([Uint8Array.of(1), Uint8Array.of(2)])
    const decoded = yield* decode(message)
    message.fill(0)
    assert.deepStrictEqual(decoded, [Uint8Array.of(1), Uint8Array.of(0)])
  })
)

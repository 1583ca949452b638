import { assert, describe, it } from "@effect/vitest"
import * as Chunk from "effect/Chunk"
import * as Effect from "effect/Effect"
import * as HashMap from "effect/HashMap"
import * as Option from "effect/Option"
import * as Redacted from "effect/Redacted"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as SchemaGetter from "effect/SchemaGetter"
import { date } from "@distri/store/value/Compare"
import { Collection, Service } from "../../../src/index.ts"
import * as DocumentCodec from "@distri/database/collection/schema/documentCodec"
import { packed } from "@distri/database/protocol/Packed"
import { codecsByMode } from "@distri/rpc/wire/bodies"
import { compiledJson } from "@distri/rpc/codec/json/compiledJson"
import { exactJson } from "@distri/rpc/codec/json/exactJson"
import { jsonDecoder } from "@distri/rpc/codec/json/JsonCodec"
import { jsonText } from "@distri/rpc/codec/json/jsonText"
import { unshared } from "@distri/rpc/codec/values/unshared"
import { success } from "../codecs.ts"

const json = () => ({ deep: [{ list: [1] }] })

class Settings extends Schema.Class<Settings>("Settings")({ free: Schema.Json }) {
  readonly #free = this.free
  get captured() {
    return this.#free
  }
}

class Cart {
  readonly items: Array<string>
  constructor(items: ReadonlyArray<string>) {
    this.items = [...items]
  }
}
const CartFromList = Schema.Array(Schema.String).pipe(
  Schema.decodeTo(Schema.instanceOf(Cart), {
    decode: SchemaGetter.transform((items) => new Cart(items)),
    encode: SchemaGetter.transform((cart: Cart) => cart.items)
  })
)

const Tree: Schema.Codec<unknown> = Schema.Struct({
  day: Schema.Date,
  children: Schema.Array(Schema.suspend(() => Tree))
})

const isObject = (value: unknown): value is object => typeof value === "object" && value !== null

const byDefault = (schema: any, value: unknown) =>
  schema.pipe(Schema.withDecodingDefaultKey(Effect.succeed(value)))
const byTypeDefault = (schema: any, value: unknown) =>
  schema.pipe(Schema.withDecodingDefaultType(Effect.succeed(value)))
/** Decodes every name to `value`, as a lookup table or a cache does. */
const byName = (schema: any, value: unknown, decode: any = SchemaGetter.transform(() => value)) =>
  Schema.String.pipe(
    Schema.decodeTo(schema, { decode, encode: SchemaGetter.transform(() => "name") } as never)
  )

const defaults: Record<string, Schema.Top> = {
  JSON: byDefault(Schema.MutableJson, json()),
  "an untyped value": byDefault(Schema.Unknown, json()),
  "a date": byDefault(Schema.Date, date(1)),
  bytes: byDefault(Schema.Uint8Array, Buffer.from([1])),
  "a record of lists": byDefault(Schema.Record(Schema.String, Schema.Array(Schema.Int)), {
    a: [1]
  }),
  "a date in a struct": byDefault(Schema.Struct({ day: Schema.Date }), { day: date(1) }),
  "a recursive value": byDefault(Tree, {
    day: date(1),
    children: [{ day: date(2), children: [] }]
  }),
  "the fields of a class": byDefault(Settings, { free: json() }),
  "an instance as the fields of its class": byDefault(Settings, new Settings({ free: json() })),
  "an instance of a class": byTypeDefault(Settings, new Settings({ free: json() })),
  "an instance of the application's own class": byTypeDefault(CartFromList, new Cart(["a"])),
  "an instance for a missing name": (() => {
    const settings = new Settings({ free: json() })
    return Schema.optionalKey(Schema.String).pipe(
      Schema.decodeTo(Schema.toType(Settings), {
        decode: SchemaGetter.transformOptional(() => Option.some(settings)),
        encode: SchemaGetter.transform(() => "name")
      })
    )
  })(),
  "a decoded date": byTypeDefault(Schema.DateFromString, date(1)),
  "an option": byTypeDefault(Schema.OptionFromNullOr(Schema.Json), Option.some(json())),
  "data under the application's own guard": byDefault(
    Schema.declare(isObject, { toCodecJson: () => undefined }),
    json()
  ),
  "a shallowly frozen object": byDefault(Schema.Json, Object.freeze(json()))
}

const transformations: Record<string, Schema.Top> = {
  JSON: byName(Schema.Json, json()),
  "a date": byName(Schema.Date, date(1)),
  "a URL": byName(Schema.URL, new URL("https://example.com/")),
  "a class": byName(Schema.toType(Settings), new Settings({ free: json() })),
  "a regular expression": byName(Schema.RegExp, /a/g),
  "untyped buffers": byName(Schema.Any, [Float32Array.of(1), new ArrayBuffer(1)]),
  "an untyped map": byName(Schema.Any, new Map([["a", new Set([json()])]])),
  "a map": byName(Schema.ReadonlyMap(Schema.String, Schema.Json), new Map([["a", json()]])),
  "a set": byName(Schema.ReadonlySet(Schema.String), new Set(["a"])),
  "a hash map": byName(Schema.HashMap(Schema.String, Schema.Date), HashMap.make(["a", date(1)])),
  "a chunk": byName(Schema.Chunk(Schema.Json), Chunk.make(json())),
  "a result": byName(Schema.Result(Schema.Json, Schema.String), Result.succeed(json())),
  "the fallback of a failure": (() => {
    const fallback = Option.some(json())
    return byName(Schema.Json, undefined).pipe(Schema.catchDecoding(() => Effect.succeed(fallback)))
  })()
}

type Decode = (field: Schema.Top, sent: object) => unknown
const structOf = (field: Schema.Top) => Schema.Struct({ _id: Schema.String, field }) as any
const Sent = structOf(Schema.optionalKey(Schema.String))

const inMode =
  (mode: keyof typeof codecsByMode): Decode =>
  (field, sent) => {
    const payloadOf = (payload: any) => codecsByMode[mode](Service.make("S", { payload })).payload
    const writer = mode === "tolerant" ? Sent : Schema.toEncoded(structOf(field))
    return success(payloadOf(structOf(field)).decode(success(payloadOf(writer).encode(sent))))
  }

/** Each way in which a value reaches a program. */
const decoders: Record<string, Decode> = {
  "a call": inMode("compact"),
  "a call in SchemaBinary": inMode("typed"),
  "a call with other schemas": inMode("tolerant"),
  HTTP: (field, sent) => {
    const data = new TextEncoder().encode(JSON.stringify(sent))
    return success(jsonDecoder(structOf(field), String)({ data }))
  },
  "a user, an event or a live result": (field, sent) =>
    Result.getOrThrow(jsonText(structOf(field)).decode(JSON.stringify(sent))),
  "compiled JSON": (field, sent) =>
    Result.getOrThrow(compiledJson(structOf(field)).decode(JSON.stringify(sent))),
  "a job, a workflow or a cache": (field, sent) =>
    Schema.decodeUnknownSync(exactJson(structOf(field)))(sent),
  "a document": (field, sent) => {
    const codec = DocumentCodec.make(Collection.make("things", { document: structOf(field) }))
    return success(codec.decode({ document: sent as never, rev: 1 as never })).document
  }
}

/** The objects in `value` that a program can change. */
const objectsIn = (value: unknown, found = new Set<object>()): Set<object> => {
  if (!isObject(value) || found.has(value)) return found
  if (!Object.isFrozen(value) && !Option.isOption(value)) found.add(value)
  if (value instanceof Uint8Array) return found.add(value.buffer)
  const members = Symbol.iterator in value && !Option.isOption(value) && !Result.isResult(value)
  for (const member of members ? (value as Iterable<unknown>) : Object.values(value))
    objectsIn(member, found)
  return value instanceof Settings ? objectsIn(value.captured, found) : found
}

const assertUnshared = (field: Schema.Top, sent: object) => {
  const expected = Schema.decodeUnknownSync(structOf(field))(sent)
  for (const [way, decode] of Object.entries(decoders)) {
    const [first, second] = [decode(field, sent), decode(field, sent)]
    assert.deepStrictEqual(first, expected, way)
    const seen = objectsIn(first)
    assert.isAbove(seen.size, 1)
    assert.isEmpty(
      [...objectsIn(second)].filter((each) => seen.has(each)),
      way
    )
  }
}

describe("[FN65] two decoded values share nothing", () => {
  for (const [name, field] of Object.entries(defaults))
    it(`with ${name} as a default`, () => assertUnshared(field, { _id: "a" }))
  for (const [name, field] of Object.entries(transformations))
    it(`with a transformation to ${name}`, () => assertUnshared(field, { _id: "a", field: "name" }))

  it("with an asynchronous transformation", async () => {
    const value = json()
    const later = SchemaGetter.transformEffect(() => Effect.as(Effect.yieldNow, value))
    const decoded = await Schema.decodePromise(unshared(byName(Schema.Json, value, later)))("name")
    assert.deepStrictEqual(decoded, value)
    assert.notStrictEqual(decoded, value)
  })
})

const decodeName = (schema: Schema.Top) => Schema.decodeSync(unshared(schema))("name") as any

it("[FN65] a later transformation cannot change a default", () => {
  const appending = byDefault(Schema.MutableJson, []).pipe(
    Schema.decodeTo(Schema.Int, {
      decode: SchemaGetter.transform((list: any) => list.push("one more")),
      encode: SchemaGetter.transform(() => [])
    })
  )
  const decode = () => Schema.decodeSync(unshared(structOf(appending)))({ _id: "a" }).field
  assert.deepStrictEqual([decode(), decode()], [1, 1])
})

it("[FN65] a constant keeps its identity if it is deeply frozen, or has the application's own type", () => {
  const frozen = Object.freeze({ limits: Object.freeze([1]) })
  assert.strictEqual(decodeName(byName(Schema.Any, frozen)), frozen)
  const plan = { name: "free" }
  const Plan = Schema.declare((value): value is object => value === plan)
  const beside = { plan, free: json() }
  const decoded = decodeName(byName(Schema.Struct({ plan: Plan, free: Schema.Json }), beside))
  assert.strictEqual(decoded.plan, plan)
  assert.notStrictEqual(decoded.free, beside.free)
  const withDefault = unshared(structOf(byTypeDefault(byName(Plan, plan), plan)))
  assert.strictEqual(Schema.decodeSync(withDefault)({ _id: "a" }).field, plan)
})

it("[FN65] a redacted value is copied, with its label", () => {
  const secret = Redacted.make(json(), { label: "key" })
  for (const schema of [Schema.Redacted(Schema.Json, { label: "key" }), Schema.Any]) {
    const decoded = decodeName(byName(schema, secret))
    assert.deepStrictEqual([Redacted.value(decoded), decoded.label], [json(), "key"])
    assert.notStrictEqual(Redacted.value(decoded), Redacted.value(secret))
  }
})

it("[FN65] a value with a cycle is copied", () => {
  const parent = { children: [] as Array<object> }
  parent.children.push({ parent })
  const decoded = decodeName(byName(Schema.Any, parent))
  assert.notStrictEqual(decoded, parent)
  assert.strictEqual(decoded.children[0].parent, decoded)
})

it("a schema that can share nothing is decoded as it is", () => {
  const schema = Schema.Struct({
    settings: Settings,
    count: Schema.FiniteFromString,
    day: Schema.DateFromString,
    time: Schema.DateTimeUtcFromMillis,
    note: Schema.OptionFromNullOr(Schema.String),
    tags: byDefault(Schema.Array(Schema.String), []),
    documents: packed(Schema.Json)
  })
  assert.strictEqual<unknown>(unshared(schema), schema)
})

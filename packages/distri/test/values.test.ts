/** Sends drawn values down every path, and compares each with a call. `SEED` draws others, `RUNS` more schemas. */
/* eslint-disable no-restricted-globals -- dates are among the values under test, and HTTP among the paths */
// @module-tag long
import { ClusterDistri } from "@distri/cluster"
import {
  Client,
  CloudNode,
  Load,
  MemoryTransport,
  PersistenceDistri,
  type Service
} from "@distri/core"
import * as CompactCodec from "@distri/rpc/codec/binary/CompactCodec"
import { withIsoDates } from "@distri/rpc/codec/json/isoDates"
import { jsonText } from "@distri/rpc/codec/json/jsonText"
import { Gateway } from "@distri/gateway"
import * as GatewayClient from "@distri/gateway/GatewayClient"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Exit, Layer, Logger, Result, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { SeededRandom } from "../../harness/seededRandom.ts"
import { tagged, tagsOfSeed } from "../../harness/tags.ts"
import { simulated } from "../../harness/simulated.ts"
import { type Case, type Codec, day, drawCases, show } from "./values/draw.ts"
import * as Paths from "./values/paths.ts"

const { Any, BigInt, NullishOr, NullOr, Number, optional, String: Text, Struct, Union } = Schema
const seed = +(process.env["SEED"] ?? 1)
const runs = +(process.env["RUNS"] ?? 60)

const known = (schema: Schema.Top, ...values: ReadonlyArray<unknown>): Case => ({
  name: "a known case",
  schema: schema as Codec,
  values
})

/** One of each way in which JSON would change a value. */
const allAtOnce = known(
  Struct({
    assignee: optional(NullOr(Text)),
    list: Schema.Array(Union([Text, Schema.Date, BigInt, Number, Schema.Null, Schema.Undefined])),
    untyped: Schema.Unknown
  }),
  {
    assignee: undefined,
    list: [undefined, null, day, new Date(day), "1", 1n, "NaN", NaN, -0, "\ud800"],
    untyped: [-0, "\ud800"]
  }
)

const knownCases = [
  allAtOnce,
  known(NullishOr(Text), undefined, null),
  known(NullishOr(Any), undefined, null, new Date(day)),
  known(Schema.Unknown, null, { $date: day }, new Date(day))
]

const listen = "127.0.0.1:7400"

type Family = (bench: Paths.Bench, schema: Codec, name: string) => Paths.Paths

/** Starts a node that has the paths of `families` for each case. */
const start = Effect.fnUntraced(function* (
  cases: ReadonlyArray<Case>,
  families: ReadonlyArray<Family>,
  extras: Layer.Layer<never, unknown, any> = Layer.empty
) {
  const bench = new Paths.Bench()
  const byCase = cases.map(({ schema }, at) => families.map((of) => of(bench, schema, `N${at}`)))
  const all = byCase.flat()
  const services = all.flatMap((each) => each.services)
  const context = yield* Client.layer({ seeds: [listen] }).pipe(
    Layer.provideMerge(Layer.mergeAll(Layer.empty, ...all.map(({ workers }) => workers))),
    Layer.provideMerge(extras),
    Layer.provideMerge(CloudNode.layer(RpcGroup.make(Paths.Do, ...services), { listen })),
    Layer.provide([
      Paths.Do.toLayer(() => Effect.asVoid(bench.step) as Effect.Effect<void>),
      ...all.map(({ handlers }) => handlers)
    ]),
    Layer.build
  )
  return { bench, byCase, context, services }
})

/** Effect's JSON refuses an untyped part that is not JSON, and so does a call for some of them. */
const mayBeRefused = (schema: Codec, value: unknown) =>
  Result.isFailure(Schema.encodeUnknownResult(Schema.toCodecJson(schema))(value)) ||
  /"Any".*(undefined|NaN|Map\[)/.test(show(value))

/** A path that never delivers has refused too late, and ends the test by its timeout. */
const compare = Effect.fnUntraced(function* (
  cases: ReadonlyArray<Case>,
  { bench, byCase }: Pick<Effect.Success<ReturnType<typeof start>>, "bench" | "byCase">
) {
  for (const [at, { name, schema, values }] of cases.entries())
    for (const [nth, value] of values.entries()) {
      let reference: string | undefined
      for (const [path, send] of byCase[at]!.flatMap(({ paths }) => Object.entries(paths))) {
        Object.assign(bench, { value, id: `${at} ${nth} ${path}`.padEnd(20, ".") })
        const exit = yield* Effect.exit(Effect.timeout(send(), "20 seconds"))
        const where = `${path}, with ${show(value)} as ${name}`
        assert.notInclude(String(exit), "TimeoutError", where)
        if (Exit.isSuccess(exit))
          assert.strictEqual(show(exit.value), (reference ??= show(exit.value)), where)
        else assert.isTrue(mayBeRefused(schema, value), `${where}: ${exit}`)
        // A value that no call carries has no reference.
        if (reference === undefined) break
      }
    }
})

const withPlatform = (test: Effect.Effect<unknown, unknown, any>) =>
  test.pipe(
    Effect.scoped,
    Effect.provide([MemoryTransport.layer, Load.layerNoop, SeededRandom, Logger.layer([])])
  ) as Effect.Effect<void>

const inCloud = (cases: ReadonlyArray<Case>) =>
  Effect.gen(function* () {
    const families = [Paths.ofFunctions, Paths.ofNode, Paths.ofMessages, Paths.ofWorkflows]
    const sharding = { shardsPerGroup: 2 }
    const cluster = ClusterDistri.layer({ sharding })
    const cloud = yield* start(cases, families, Layer.merge(cluster, PersistenceDistri.layer()))
    // It owns no entity, so its messages go through the network.
    const sender = ClusterDistri.layer({ sharding: { ...sharding, assignedShardGroups: [] } }).pipe(
      Layer.provide(CloudNode.layer(RpcGroup.make(), { listen: "127.0.0.1:7401", seeds: [listen] }))
    )
    yield* compare(cases, cloud).pipe(Effect.provide(sender), Effect.provideContext(cloud.context))
  }).pipe(withPlatform)

/** Plain JSON cannot tell all values apart. So HTTP must give what its JSON says of the value that a call gives. */
const ofHttp =
  (gateway: () => Gateway["Service"]): Family =>
  (bench, schema, name) => {
    const { Give, ...functions } = Paths.ofFunctions(bench, schema, name)
    const codec = Schema.toCodecJson(schema)
    const plain = (value: unknown) => JSON.stringify(Schema.encodeUnknownSync(codec)(value) ?? null)
    const meaning = (text: string) => plain(Schema.decodeUnknownSync(codec)(JSON.parse(text)))
    const check = (path: string, init: RequestInit, pattern: RegExp) =>
      Effect.fnUntraced(function* () {
        const value = yield* functions.paths["result of a call"]()
        const text = yield* Effect.promise(() => read(gateway().url + path, init, pattern))
        assert.strictEqual(text, JSON.stringify(JSON.parse(text)))
        assert.deepEqual(withoutNulls(meaning(text)), withoutNulls(meaning(plain(value))))
        return value
      })
    const post = check(`/call/${Give._tag}`, { method: "POST" }, /^(.*)$/s)
    const follow = check(`/live/${Give._tag}`, {}, /data: \{"value":(.*),"version":\d+\}\n/s)
    const paths = { ...functions.paths, HTTP: post, "events over HTTP": follow }
    return { ...functions, paths }
  }

/** The group of `pattern`, as soon as the body has it. Small bodies arrive at once. */
const read = async (url: string, init: RequestInit, pattern: RegExp) => {
  const { body, status } = await fetch(url, init)
  assert.strictEqual(status, 200)
  let text = ""
  for await (const chunk of body!.pipeThrough(new TextDecoderStream()))
    if (pattern.test((text += chunk))) break
  return pattern.exec(text)![1]!
}

/** A field that is `undefined` is left out, where Effect's JSON has `null`. */
const withoutNulls = (text: string): unknown => JSON.parse(text, (_, value) => value ?? undefined)

const throughGateway = (cases: ReadonlyArray<Case>) =>
  Effect.gen(function* () {
    const cloud = yield* start(cases, [ofHttp(() => gateway)])
    const services = cloud.services as ReadonlyArray<Service.Any>
    const options = { listen: "127.0.0.1:0", stopDelay: 0, services }
    const built = Layer.build(Gateway.layer(options)).pipe(Effect.provideContext(cloud.context))
    const gateway: Gateway["Service"] = Context.get(yield* built, Gateway)
    yield* Effect.provide(compare(cases, cloud), GatewayClient.layer({ url: gateway.url }))
  }).pipe(withPlatform)

it("[FN30] [FN31] the JSON of a value is read as a call reads it, and by release 0.1.0 as before", () => {
  for (const { name, schema, values } of drawCases(seed, runs * 2)) {
    const call = CompactCodec.compact(schema) ?? CompactCodec.schemaBinary(schema)
    const released = Schema.fromJsonString(withIsoDates(Schema.toCodecJson(schema)) as Codec)
    const { decode, encode } = jsonText(schema)
    for (const value of values.filter((each) => !mayBeRefused(schema, each))) {
      const where = `${show(value)} as ${name}`
      const called = Effect.runSync(Effect.flatMap(call.encode(value), call.decode))
      const text = Result.getOrThrow(encode(value))
      assert.strictEqual(show(Result.getOrThrow(decode(text))), show(called), where)
      const stored = Schema.encodeSync(released)(called)
      assert.strictEqual(Result.getOrThrow(encode(called)).trimEnd(), stored, where)
      const before = Result.map(Schema.decodeResult(released)(stored), show)
      assert.deepEqual(
        Result.getSuccess(Result.map(decode(stored), show)),
        Result.getSuccess(before)
      )
    }
  }
})

simulated("[FN30] each path in a cloud gives the value that a call gives", () =>
  inCloud([allAtOnce])
)

it.live("[FN30] [FN33] each path through a gateway gives the value that a call gives", () =>
  throughGateway([allAtOnce, ...drawCases(seed, 2)])
)

const batches = [
  { batch: "known", tags: [], cases: () => knownCases },
  ...Array.from({ length: Math.ceil(runs / 10) }, (_, at) => ({
    batch: `seed ${seed + 1 + at}`,
    tags: tagsOfSeed(at),
    cases: () => drawCases(seed + 1 + at, 10)
  }))
]

for (const { batch, cases, tags } of batches) {
  tagged(tags, simulated)(`[FN30] in a cloud: ${batch}`, () => inCloud(cases()))
  tagged(tags, it.live)(`[FN30] [FN33] through a gateway: ${batch}`, () => throughGateway(cases()))
}

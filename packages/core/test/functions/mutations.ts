/** A cloud whose mutations run whatever a test gives them. */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { identity } from "effect/Function"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Tracer from "effect/Tracer"
import { Disk } from "@distri/log/storage/Disk"
import type { CallOptions } from "../../../rpc/src/calls/CallOptions.ts"
import type { CloudNodeOptions } from "../../src/cloud/options/CloudNodeOptions.ts"
import { Collection, db, DuplicateKey, Mutation, Query } from "../../src/index.ts"
import { DiskImage } from "../../../simulation/src/disk/DiskImage.ts"
import * as SimDisk from "../../../simulation/src/disk/SimDisk.ts"
import { Base, NodeServices, Services, startClient } from "../../../harness/cloud.ts"
import { leaderOf, makeNetwork } from "../../../harness/network.ts"
import { simulated } from "../../../harness/simulated.ts"

const { String: Text } = Schema

export class Items extends Collection.make("items", {
  document: Schema.Struct({
    _id: Text,
    count: Schema.Natural,
    shelf: Schema.optionalKey(Text),
    code: Schema.optionalKey(Text),
    text: Schema.optionalKey(Text)
  }),
  indexes: [{ name: "code", keys: ["code"], unique: true }]
}) {}
export const items = db(Items)

export class Denied extends Schema.TaggedError<Denied>()("Denied", {}) {}

const definition = {
  payload: Schema.Int,
  success: Schema.Json,
  error: Schema.Union([Denied, DuplicateKey]),
  concurrency: 1000
}
export class Run extends Mutation.make("Run", definition) {}
export class RunToo extends Mutation.make("RunToo", definition) {}
export class Look extends Query.make("Look", definition) {}

/** Its guard runs the body too. */
export class Guarded extends Query.make("Guarded", definition) {}

export type Body = () => Generator<any, unknown, any>

export const bodyOf = (step: Effect.Effect<unknown, unknown, unknown>): Body =>
  function* () {
    return yield* step
  }

/** `layers` are provided to each node, beside its handlers. */
type Options = Partial<CloudNodeOptions> & { readonly layers?: Layer.Layer<never> }

/** For a single node that a test restarts. */
export const onDisk = { data: "/a", log: { segmentBytes: 65_536 }, leaveOnStop: false }

const withLayers = <A, E, R>(effect: Effect.Effect<A, E, R>, given: Layer.Layer<never>) =>
  given === Layer.empty ? effect : Effect.provide(effect, given)

const start = Effect.fnUntraced(function* (
  size: number,
  { layers = Layer.empty, ...options }: Options,
  logged: Array<string>,
  spans: ReadonlyArray<Tracer.NativeSpan>
) {
  const bodies: Array<Body> = []
  const handler = (at: number) =>
    Effect.map(Effect.gen(bodies[at]!), (value) => value ?? null) as Effect.Effect<Schema.Json>
  const handlers = Layer.mergeAll(
    Run.toLayer(handler),
    RunToo.toLayer(handler),
    Look.toLayer(handler),
    Guarded.toLayer((at) => Effect.as(handler(at), true), handler)
  )
  const ports = [7401, 7402, 7403].slice(0, size)
  const network = yield* makeNetwork
  const withHandlers = Effect.provideContext(
    Context.add(
      yield* Layer.build(handlers),
      NodeServices,
      Services.add(Run, RunToo, Look, Guarded) as never
    )
  )
  const nodes = yield* withHandlers(withLayers(network.startAll(ports, options), layers))
  const leader = yield* leaderOf(nodes)
  const client = yield* startClient(ports, size)
  const stored = client.collection(Items)
  yield* stored.create
  /** The payload that runs `body`. */
  const payloadOf = (body: Body) =>
    bodies.includes(body) ? bodies.indexOf(body) : bodies.push(body) - 1
  return {
    client,
    leader,
    network,
    nodes,
    payloadOf,
    spans,
    /** Starts a node without the options of the test. */
    start: (port: number, { layers = Layer.empty, ...own }: Options = {}) =>
      withHandlers(withLayers(network.start(port, ports, own), layers)),
    stored,
    /** Runs `body` as a mutation. Returns its result, or the tag of its error. */
    run: (body: Body, callOptions?: CallOptions) =>
      tagOf(client.call(Run, payloadOf(body), callOptions)),
    countOf: (id: string) =>
      Effect.map(stored.get(id), (found) => Option.getOrUndefined(found)?.document.count),
    /** What the nodes have logged since the last call. */
    takeLog: () => logged.splice(0).join("\n")
  }
})
export type Cloud = Effect.Success<ReturnType<typeof start>>

export const test = (
  name: string,
  body: (cloud: Cloud) => Generator<any, void, any>,
  { size = 1, ...options }: Options & { readonly size?: number } = {}
) =>
  simulated(name, () => {
    const logged: Array<string> = []
    const spans: Array<Tracer.NativeSpan> = []
    const tracer = Tracer.make({
      span: (fields) => spans[spans.push(new Tracer.NativeSpan(fields)) - 1]!
    })
    const logger = Logger.make(({ cause, message }) => {
      logged.push(`${String(message)} ${Cause.pretty(cause)}`)
    })
    return Effect.flatMap(start(size, options, logged, spans), (cloud) =>
      Effect.gen(() => body(cloud))
    ).pipe(
      Effect.scoped,
      options.data ? Effect.provideService(Disk, SimDisk.make(new DiskImage())) : identity,
      Effect.withTracer(tracer),
      Effect.provide(Logger.layer([logger])),
      Effect.provide(Base)
    ) as Effect.Effect<void>
  })

export const tagOf = <A, E extends { readonly _tag: string }, R>(effect: Effect.Effect<A, E, R>) =>
  effect.pipe(Effect.catch(({ _tag }) => Effect.succeed(_tag)))

/** Runs `body` as a query. */
export const look = ({ client, payloadOf }: Cloud, body: Body) =>
  tagOf(client.call(Look, payloadOf(body)))

export const many = <A, E, R>(count: number, effect: Effect.Effect<A, E, R>) =>
  Effect.replicateEffect(effect, count, { concurrency: "unbounded" })

/** Runs `write` outside the mutation, the first time only: a write that comes between its reads and its commit. */
export const once = (write: Effect.Effect<unknown, unknown>) =>
  Effect.flatMap(Effect.context<never>(), (outside) =>
    Effect.cached(Effect.setContext(Effect.orDie(write), outside))
  )

/** The queries of the tests of live queries, and nodes in memory that serve them. */
import * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Metric from "effect/Metric"
import * as Option from "effect/Option"
import * as Random from "effect/Random"
import * as Result from "effect/Result"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as RpcMiddleware from "effect/rpc/RpcMiddleware"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { LiveLimits } from "@distri/functions/live/Quotas"
import {
  Client,
  Collection,
  db,
  type FullClient,
  Prometheus,
  Query,
  type Service,
  User
} from "../../src/index.ts"
import { address, Base, NodeServices } from "../../../harness/cloud.ts"
import { makeNetwork } from "../../../harness/network.ts"
import { simulated } from "../../../harness/simulated.ts"

const { Int, String: Text } = Schema

export class Me extends User.make("Me", Schema.Struct({ id: Text, role: Text }), {
  trust: ["gateway"]
}) {}
export const as = (id: string, role = "guest") => Effect.provideService(Me, { id, role })

export class Denied extends Schema.TaggedError<Denied>()("Denied", {}) {}
/** Waits for the header `wait`, in ms, and refuses while `probe.isClosed`. */
class Door extends RpcMiddleware.Service<Door>()("Door", { error: Denied }) {}

export class Items extends Collection.make("items", {
  document: Schema.Struct({
    _id: Text,
    shelf: Text,
    count: Int,
    until: Schema.optionalKey(Schema.Date)
  }),
  expires: "until",
  open: true
}) {}
const items = db(Items)

const shelf = { payload: Text, success: Schema.Array(Text), error: Denied }
/** The ids of the two items of a shelf with the highest counts. */
export class Top extends Query.make("Top", shelf) {}
/** The same, for users who have the item `pass/ID`. */
export class Guarded extends Query.make("Guarded", { ...shelf, user: Me }) {}
/** Reads the count of an item `ms` after its run has begun. */
const paused = { payload: Schema.Struct({ id: Text, ms: Int }), success: Int }
export class Count extends Query.make("Count", paused) {}
/** The same, behind a guard that is as slow, and needs an even count of the item `door`. */
export class EvenCount extends Query.make("EvenCount", { ...paused, error: Denied }) {}
export class Role extends Query.make("Role", { success: Text, user: Me }) {}
export class Behind extends Query.make("Behind", {
  payload: Text,
  success: Text,
  middleware: [Door]
}) {}
export class ForShop extends Query.make("ForShop", {
  success: Text,
  callers: (caller) => (caller._tag === "Client" && caller.name === "shop" ? true : "no shop")
}) {}
export class Totals extends Query.make("Totals", { payload: Text, success: Int }) {}
/** Takes the last tag out of its payload. */
export class Pop extends Query.make("Pop", {
  payload: Schema.Struct({ tags: Schema.mutable(Schema.Array(Text)) }),
  success: Text
}) {}
export class Odd extends Query.make("Odd", { payload: Text, success: Text }) {}

export const Queries = RpcGroup.make(
  Top,
  Guarded,
  Count,
  EvenCount,
  Role,
  Behind,
  ForShop,
  Totals,
  Pop,
  Odd
)

const makeProbe = () => ({
  /** The runs that have begun, in their order. */
  runs: [] as Array<string>,
  logs: [] as Array<string>,
  isClosed: false,
  hangs: true
})
type Probe = ReturnType<typeof makeProbe>

const countOf = (id: string) =>
  Effect.map(items.get(id), (item) => Option.getOrUndefined(item)?.count ?? 0)

const odd = (probe: Probe) =>
  Odd.toLayer(function* (how) {
    probe.runs.push("odd")
    if (how === "time") yield* Clock.currentTimeMillis
    if (how === "random") yield* Random.next
    if (how === "never" && probe.hangs) yield* Effect.never
    if (how === "unfit") return 1 as never
    if (how.startsWith("all")) return String(yield* items.count())
    if (how.startsWith("wide")) return String(yield* items.count()).repeat(700_000)
    return how === "large" ? "x".repeat(yield* countOf("size")) : how.slice(0, 10)
  })

const makeHandlers = (probe: Probe, clock: Clock.Clock) => {
  const pause = (ms: number) => (ms === 0 ? Effect.void : clock.sleep(Duration.millis(ms)))
  const top = Effect.fnUntraced(function* (name: string) {
    probe.runs.push("top")
    const found = yield* items.find({ filter: { shelf: name }, sort: [["count", -1]], limit: 2 })
    return found.map(({ _id }) => _id)
  })
  const count = ({ id, ms }: typeof paused.payload.Type) => {
    probe.runs.push(`count ${id}`)
    return Effect.andThen(pause(ms), countOf(id))
  }
  return Layer.mergeAll(
    Layer.succeed(Door, (effect, { headers }) =>
      Effect.andThen(pause(Number(headers["wait"] ?? 0)), probe.isClosed ? new Denied() : effect)
    ),
    Top.toLayer(top),
    Guarded.toLayer(function* () {
      probe.runs.push("guard")
      if (Option.isNone(yield* items.get(`pass/${(yield* Me).id}`))) return yield* new Denied()
      return true
    }, top),
    Count.toLayer(count),
    EvenCount.toLayer(function* ({ ms }) {
      if ((yield* count({ id: "door", ms })) % 2 === 1) return yield* new Denied()
      return true
    }, count),
    Role.toLayer(() => Me.useSync(({ role }) => (probe.runs.push("role"), role))),
    Behind.toLayer(Effect.succeed),
    ForShop.toLayer(() => Effect.succeed("open")),
    Totals.toLayer(function* (how) {
      if (how === "count") return yield* items.count()
      if (how === "get") return yield* countOf("x")
      const [all] = yield* items.aggregate({ fields: { total: { $sum: "count" } } })
      return all?.total ?? 0
    }),
    Pop.toLayer(({ tags }) => Effect.as(countOf("x"), tags.pop() ?? "none")),
    odd(probe)
  )
}

export const connect = (ports: ReadonlyArray<number> = [1], warm = 1) =>
  Effect.flatMap(Layer.build(Client.layer({ seeds: ports.map(address), warm })), (context) =>
    Effect.provide(Client, context)
  )

const start = Effect.fnUntraced(function* (probe: Probe, { ports = [1], tick = 20 }: Options) {
  const network = yield* makeNetwork
  const nodes = yield* network.startAll(ports, { log: { tick }, database: () => true })
  const client = yield* connect(ports)
  const stored = client.collection(Items)
  yield* stored.create
  const set = (id: string, count: number) =>
    stored.update(id, { set: { count, shelf: "counts" } }, { upsert: true })
  const runsOf = (name: string) => probe.runs.filter((each) => each === name).length
  return { client, network, nodes, probe, runsOf, set, stored }
})
export type Cloud = Effect.Success<ReturnType<typeof start>>

interface Options {
  readonly ports?: ReadonlyArray<number>
  /** Of the log, in ms. */
  readonly tick?: number
  readonly limits?: Partial<LiveLimits>
  readonly layer?: Layer.Layer<never>
}

type Step = Effect.Effect<unknown, unknown, Layer.Success<typeof Base> | Scope.Scope>

export const test = (
  name: string,
  body: (cloud: Cloud) => Generator<Step, void, never>,
  { layer = Layer.empty, limits, ...options }: Options = {}
) =>
  simulated(name, () =>
    Effect.gen(function* () {
      const probe = makeProbe()
      const logger = Logger.make(({ cause, message }) => probe.logs.push(`${message} ${cause}`))
      const Services = Layer.mergeAll(
        makeHandlers(probe, yield* Clock.Clock),
        Layer.succeed(NodeServices, Queries as never),
        Layer.succeed(LiveLimits, { ...(yield* LiveLimits), ...limits }),
        Layer.sync(Metric.MetricRegistry, () => new Map()),
        Logger.layer([logger]),
        layer
      )
      yield* Effect.flatMap(start(probe, options), (cloud) => Effect.gen(() => body(cloud))).pipe(
        Effect.scoped,
        Effect.provide(Services)
      )
    }).pipe(Effect.provide(Base))
  )

/** The value of a result, or the tag of its error. */
export const shown = (result: Result.Result<Query.Result<unknown>, unknown> | undefined) =>
  result && (Result.isSuccess(result) ? result.success.value : (result.failure as Denied)._tag)

/** Collects what a subscription shows. */
export const follow = <Q extends Query.Any>(
  client: FullClient,
  query: Q,
  payload: Service.Payload<Q>
) =>
  Effect.suspend(() => {
    const seen: Array<unknown> = []
    return Effect.as(
      client.subscribe(query, payload, (result) => seen.push(shown(result))),
      seen
    )
  })

/** Long enough for any result in simulated time. A test on a real server awaits `client.synced` instead. */
export const settle = Effect.sleep(100)

export const values = <A, E>(results: Stream.Stream<Query.Result<A>, E>) =>
  Stream.map(results, ({ value }) => value)

/** The values of the series whose lines contain all `parts`. */
export const scrape = (...parts: ReadonlyArray<string>) =>
  Effect.map(Prometheus.text, (text) =>
    text
      .split("\n")
      .filter((line) => !line.startsWith("#") && parts.every((part) => line.includes(part)))
      .map((line) => Number(line.split(" ").at(-1)))
  )

/** A cloud on PostgreSQL whose functions run whatever a test gives them, and whose engine the test can disturb. */
import { Ambiguous, CloudNode, type CloudNodeOptions, Database } from "@distri/core"
import { LogEngine } from "@distri/log/protocol/LogEngine"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schedule from "effect/Schedule"
import type * as Schema from "effect/Schema"
import { address, Base, startClient } from "../../harness/cloud.ts"
import { shown } from "../../core/test/functions/liveCloud.ts"
import { type Body, Items, Look, Run, tagOf } from "../../core/test/functions/mutations.ts"
import type { ExternalSlot, SerialOrder } from "../../log/src/protocol/ExternalDocuments.ts"
import type { Unavailable } from "../../log/src/protocol/ReplicatedLog.ts"
import type { Overloaded } from "../../rpc/src/request/RpcError.ts"
import { PostgresEngine } from "../src/index.ts"
import type { Postgres } from "../../harness/postgres/Postgres.ts"
import { makePacedClock } from "./pacedClock.ts"

interface Faults {
  /** Runs before each read of documents. */
  beforeRead: Effect.Effect<void, Unavailable | Overloaded>
  /** Runs before each read of a slot that misses the cache. */
  beforeLoad: Effect.Effect<void>
  /** So many appends commit, and then report an unknown outcome. */
  repliesToLose: number
}

/** What has happened to the mutations in slots. */
const noCounts = () => ({ loads: 0, committed: 0, lost: 0 })
type Counts = ReturnType<typeof noCounts>

const disturbedSlot = (slot: ExternalSlot, faults: Faults, counts: Counts): ExternalSlot => ({
  ...slot,
  run: (begin) => {
    if (faults.beforeRead !== Effect.void)
      return Effect.flatMap(faults.beforeRead, () => slot.run(begin))
    const running = slot.run(begin)
    if (Exit.isExit(running)) return running
    counts.loads += 1
    return Effect.andThen(faults.beforeLoad, running)
  },
  append: (...args) =>
    slot.append(...args)?.pipe(
      Effect.map((isCommitted) => {
        counts[isCommitted ? "committed" : "lost"] += 1
        return isCommitted && faults.repliesToLose-- <= 0
      })
    )
})

const disturbed = (
  engine: LogEngine["Service"],
  faults: Faults,
  counts: Counts
): LogEngine["Service"] => {
  const { log } = engine
  const { appendAll, documents } = log as Required<typeof log>
  const run: NonNullable<typeof documents>["run"] = (begin) =>
    Effect.suspend(() => Effect.andThen(faults.beforeRead, documents!.run(begin)))
  const losing: typeof appendAll = (entries, timeout) =>
    Effect.map(appendAll!(entries, timeout)!, (outcomes) =>
      faults.repliesToLose-- > 0 ? entries.map(({ id }) => new Ambiguous({ id })) : outcomes
    )
  const awaitSlot = (...args: Parameters<SerialOrder["awaitSlot"]>) =>
    Effect.map(
      documents!.serial!.awaitSlot(...args),
      (slot) => slot && disturbedSlot(slot, faults, counts)
    )
  const serial = { ...documents!.serial!, awaitSlot }
  return {
    ...engine,
    log: { ...log, appendAll: losing, documents: { ...documents!, run, serial } }
  }
}

let shops = 0

const start = Effect.fnUntraced(function* (
  { url }: Postgres,
  { resident = [], size = 1, ...options }: Options
) {
  const faults: Faults = { beforeRead: Effect.void, beforeLoad: Effect.void, repliesToLose: 0 }
  const counts = noCounts()
  const schema = `shop_${++shops}`
  const engine = Layer.effect(
    LogEngine,
    LogEngine.useSync((real) => disturbed(real, faults, counts))
  ).pipe(Layer.provide(Layer.orDie(PostgresEngine.layer({ url, schema, resident }))))
  const bodies: Array<Body> = []
  const handler = (at: number) =>
    Effect.map(Effect.gen(bodies[at]!), (value) => value ?? null) as Effect.Effect<Schema.Json>
  const logged: Array<string> = []
  const logger = Logger.make(({ cause, message }) => logged.push(`${message} ${cause}`))
  const { clock, paced } = yield* makePacedClock(url)
  const ports = [1, 2, 3].slice(0, size)
  const nodes = yield* Effect.forEach(ports, (port) =>
    CloudNode.layer(RpcGroup.make(Run, Look), {
      listen: address(port),
      seeds: ports.map(address),
      engine,
      drainTimeout: 0,
      ...options
    }).pipe(
      Layer.provide([Run.toLayer(handler), Look.toLayer(handler)]),
      Layer.provideMerge(Logger.layer([logger])),
      Layer.provide(Layer.succeed(Clock.Clock, clock)),
      Layer.build
    )
  )
  const client = yield* startClient(ports, size)
  const stored = client.collection(Items)
  yield* stored.create
  const payloadOf = (body: Body) =>
    bodies.includes(body) ? bodies.indexOf(body) : bodies.push(body) - 1
  type CallOptions = Parameters<typeof client.call>[2]
  return {
    client,
    counts,
    faults,
    schema,
    logged,
    nodes,
    paced,
    stored,
    database: Context.get(nodes[0]!, Database),
    /** These return the result, or the tag of the error. */
    mutate: (body: Body, given?: CallOptions) => tagOf(client.call(Run, payloadOf(body), given)),
    query: (body: Body, given?: CallOptions) => tagOf(client.call(Look, payloadOf(body), given)),
    /** Collects what a live query shows. */
    follow: (body: Body) => {
      const seen: Array<unknown> = []
      return Effect.as(
        client.subscribe!(Look, payloadOf(body), (each) => seen.push(shown(each))),
        seen
      )
    }
  }
})

export type Shop = Effect.Success<ReturnType<typeof start>>
type Options = Pick<CloudNodeOptions, "collections" | "databaseLimits"> & {
  readonly size?: number
  readonly resident?: ReadonlyArray<string>
}

export const inShop = (
  body: (shop: Shop, server: Postgres) => Generator<any, void, any>,
  options: Options = {}
) =>
  function* (server: Postgres) {
    const test = Effect.flatMap(start(server, options), (shop) =>
      Effect.gen(() => body(shop, server))
    )
    yield* Effect.provide(Effect.scoped(test), Base) as Effect.Effect<void>
  }

export const until = <E = never, R = never>(
  holds: Effect.Effect<boolean, E, R> | (() => boolean)
) =>
  Effect.repeat(Effect.isEffect(holds) ? holds : Effect.sync(holds), {
    until: (isSo) => isSo,
    schedule: Schedule.spaced(10)
  })

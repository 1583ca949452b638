/** A test cloud whose nodes can be partitioned and killed. */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Schedule from "effect/Schedule"
import * as Scope from "effect/Scope"
import type { Client } from "../core/src/Client.ts"
import type { CloudNode } from "../core/src/CloudNode.ts"
import type { CloudNodeOptions } from "../core/src/cloud/options/CloudNodeOptions.ts"
import type { Stats } from "../features/src/monitoring/Stats.ts"
import { MemoryNetwork } from "../rpc/src/transport/MemoryTransport.ts"
import { DialFailed, Transport } from "../rpc/src/transport/Transport.ts"
import { address, startNode } from "./cloud.ts"

/** A node, and the ways it may end. */
export interface Running {
  readonly port: number
  readonly node: CloudNode["Service"]
  /** As on SIGTERM. */
  readonly stop: Effect.Effect<void>
  /** As on SIGKILL: the node immediately stops sending. */
  readonly crash: Effect.Effect<void>
}

/** A connection that one node has dialled to another. */
interface Way {
  readonly from: number
  readonly to: number
  readonly close: Effect.Effect<void>
}

type Blocked = (from: number, to: number) => boolean

const nobody: Blocked = () => false

/** A short tick makes elections short, and with them the load that runs meanwhile. */
const tick = "20 millis"

/** Starts nodes on a network that can be partitioned. Clients reach all nodes. */
export const makeNetwork = Effect.gen(function* () {
  const transport = yield* Transport
  const network = yield* MemoryNetwork
  const ways = new Set<Way>()
  const running = new Set<Scope.Closeable>()
  const end = (own: Scope.Closeable) =>
    Effect.suspend(() => (running.delete(own) ? Scope.close(own, Exit.void) : Effect.void))
  // Stops all nodes together. Stopped in turn, the last would wait for another to restart.
  yield* Effect.addFinalizer(() =>
    Effect.forEach([...running], end, { concurrency: "unbounded", discard: true })
  )
  let isBlocked = nobody

  /** Nodes that are cut off from each other lose their connections, and get no new ones. */
  const block = (blocked: Blocked) =>
    Effect.suspend(() => {
      isBlocked = blocked
      return Effect.forEach(
        [...ways].filter(({ from, to }) => blocked(from, to)),
        ({ close }) => close,
        { concurrency: "unbounded", discard: true }
      )
    })

  const transportOf = (from: number) =>
    Transport.of({
      listen: transport.listen,
      dial: Effect.fnUntraced(function* (address) {
        const to = Number(address.slice(address.lastIndexOf(":") + 1))
        if (isBlocked(from, to)) return yield* new DialFailed({ address, reason: "cut off" })
        const connection = yield* transport.dial(address)
        const way: Way = { from, to, close: connection.close }
        ways.add(way)
        yield* Effect.addFinalizer(() => Effect.sync(() => ways.delete(way)))
        return connection
      })
    })

  /** Drops the messages of the node at `port`, and then ends it with `stop`. */
  const crash = Effect.fnUntraced(function* (port: number, stop: Effect.Effect<void>) {
    const before = isBlocked
    isBlocked = (from, to) => from === port || to === port || before(from, to)
    const there = new Set([port, ...Array.from(ways, ({ to }) => to)])
    yield* Effect.forEach(there, (at) => network.cut(address(at)), { discard: true })
    yield* stop
    isBlocked = before
  })

  const start = Effect.fnUntraced(function* (
    port: number,
    others: ReadonlyArray<number>,
    options: Partial<CloudNodeOptions> = {}
  ) {
    const own = yield* Scope.make()
    running.add(own)
    const node = yield* startNode(port, others, {
      ...options,
      log: { tick, ...options.log }
    }).pipe(Effect.provideService(Transport, transportOf(port)), Scope.provide(own))
    const stop = end(own)
    return { port, node, stop, crash: crash(port, stop) } satisfies Running
  })

  /** Starts nodes that have each other as seeds. */
  const startAll = (ports: ReadonlyArray<number>, options?: Partial<CloudNodeOptions>) =>
    Effect.forEach(
      ports,
      (port) =>
        start(
          port,
          ports.filter((other) => other !== port),
          options
        ),
      {
        concurrency: "unbounded"
      }
    )

  return { block, crash, start, startAll }
})

/** Waits until the Stats of `node` satisfy `holds`. */
export const until = ({ node }: Running, holds: (stats: Stats) => boolean) =>
  Effect.repeat(node.stats, { until: holds, schedule: Schedule.spaced("10 millis") })

/** Waits for a node that reports itself as leader. */
export const leaderOf = (nodes: ReadonlyArray<Running>) =>
  Effect.forEach(nodes, ({ node }) => node.stats).pipe(
    Effect.map((all) => nodes[all.findIndex(({ role }) => role === "leader")]),
    Effect.repeat({
      until: (found): found is Running => found !== undefined,
      schedule: Schedule.spaced("10 millis")
    })
  ) as Effect.Effect<Running>

/**
 * Counts up documents of the collection `load`, each by one fiber, from now until `finish`. None of
 * these requests may fail, and `finish` returns when every increment has taken effect once.
 */
export const countUp = Effect.fnUntraced(function* (client: Client["Service"], counters: number) {
  const { documents } = client
  yield* documents.execute({ _tag: "CreateCollection", collection: "load" })
  const ids = Array.from({ length: counters }, (_, at) => `counter-${at}`)
  const done = new Map<string, number>()
  const isOver = yield* Deferred.make<void>()
  const fiber = yield* Effect.forEach(
    ids,
    (id) =>
      documents
        .execute({
          _tag: "UpdateDocument",
          collection: "load",
          id,
          inc: { n: 1 },
          upsert: true
        })
        .pipe(
          Effect.andThen(Effect.sync(() => void done.set(id, (done.get(id) ?? 0) + 1))),
          Effect.andThen(Effect.sleep("1 millis")),
          Effect.repeat({ until: () => Deferred.isDoneUnsafe(isOver) })
        ),
    { concurrency: "unbounded", discard: true }
  ).pipe(Effect.forkChild)

  const total = () => [...done.values()].reduce((sum, n) => sum + n, 0)
  return {
    /** Waits until the given number of further increments is acknowledged. */
    goesOn: (more: number) =>
      Effect.suspend(() => {
        const from = total()
        const waited = Effect.repeat(Effect.sync(total), {
          until: (now) => now >= from + more,
          schedule: Schedule.spaced("5 millis")
        })
        return Effect.raceFirst(Effect.asVoid(waited), Fiber.join(fiber))
      }),
    /** The acknowledged counts and the stored counts. */
    finish: Effect.gen(function* () {
      yield* Deferred.succeed(isOver, undefined)
      yield* Fiber.join(fiber)
      const { found } = yield* documents.read({ collection: "load" }, { limit: 1000 })
      const there = new Map(found.map(({ document }) => [document["_id"], document["n"]]))
      return { acknowledged: done, there }
    })
  }
})

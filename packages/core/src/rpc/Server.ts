/**
 * Serves all services of a node: admits, runs and answers requests.
 *
 * The rules are in `pure/Admission.ts`. This module is its shell: it turns frames, clock ticks and
 * ends of handlers into events, and carries out what the machine decides. A handler that has to wait
 * for something runs in a fiber of its own.
 */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import * as Schedule from "effect/Schedule"
import * as SecureRandom from "effect/crypto/SecureRandom"
import type * as Rpc from "effect/rpc/Rpc"
import type * as RpcGroup from "effect/rpc/RpcGroup"
import { Load } from "./Load.ts"
import type { ServiceInfo } from "./UpdateInfo.ts"
import { Halt } from "../Halt.ts"
import { memoryShares } from "../memoryShares.ts"
import { pause } from "../sharedTimer.ts"
import * as Endpoint from "./Endpoint.ts"
import { type Arrive, makeArrive, offered, RequestTable } from "./internal/requestTable.ts"
import * as Admission from "./pure/Admission.ts"
import * as Histogram from "./pure/Histogram.ts"
import type { Principal, Callers } from "./Access.ts"
import * as Service from "./Service.ts"
import type { ConnectionLimits } from "./Handshake.ts"
import type { LoadHead } from "./Wire.ts"

/** Who asks, how an answer goes back, and how a request is taken. @category models */
export type { Arrive, Caller, Open, Respond } from "./internal/requestTable.ts"

/** Where requests stand, for Stats. @category models */
export interface RequestStats {
  readonly counters: Readonly<Admission.Counters>
  readonly queued: number
  readonly running: number
  /** Those of `running` that only wait for something to happen: they are no load. */
  readonly waiting: number
  readonly services: ReadonlyArray<{
    readonly name: string
    readonly completed: number
    readonly p50Ms: number
    readonly p99Ms: number
  }>
}

/**
 * Limits of admission. Each field of `Admission.Limits` says its unit and default.
 *
 * @category configuration
 * @since 0.1.0
 */
export const ServiceLimits = Context.Reference<Admission.Limits>(
  "@distri/core/service/ServiceLimits",
  { defaultValue: () => Admission.defaultLimits }
)

/**
 * Which version of which log this node's database has. A reply tells its caller, so that the
 * caller's next read, on any node, waits until that node has it too. It is asked for each reply, so what
 * it returns should be an `Exit`.
 *
 * @category references
 * @since 0.1.0
 */
export const DatabaseVersion = Context.Reference<() => Effect.Effect<LogVersion>>(
  "@distri/core/service/DatabaseVersion",
  {
    defaultValue: () => () => Exit.succeed(unknownVersion)
  }
)

type LogVersion = Pick<LoadHead, "log" | "version">
const unknownVersion: LogVersion = { log: "", version: 0 }

/**
 * @category services
 * @since 0.1.0
 */
export class Server extends Context.Service<
  Server,
  {
    /**
     * Takes or refuses a request by its head. A taken one holds its bytes until it is answered;
     * `start` runs it once its body is here.
     */
    readonly arrive: Arrive
    /** `wholeMs`: when the body was whole, if not now. */
    readonly start: (id: number, body: Uint8Array, wholeMs?: number) => void
    /** A part of the body has come, or of the answer has left. A transfer that stands still is ended. */
    readonly progress: (id: number) => void
    /** The caller has gone. Nothing it caused goes on running (CL13). */
    readonly cancel: (id: number) => void
    readonly load: (service: string) => Effect.Effect<LoadHead>
    /** What it takes at once from one connection. */
    readonly connectionLimits: ConnectionLimits
    readonly services: () => ReadonlyArray<ServiceInfo>
    /** Whether `caller` may call the service of that name. */
    readonly mayCall: (service: string, caller: Principal) => boolean
    readonly requestStats: () => RequestStats
    /** From now on requests are taken. */
    readonly open: Effect.Effect<void>
    /** Takes no more requests, and hands back those that wait. */
    readonly drain: Effect.Effect<void>
    /** Ends when no request runs and every answer has left. */
    readonly idle: Effect.Effect<void>
    /** Interrupts what still runs. */
    readonly stop: Effect.Effect<void>
  }
>()("@distri/core/rpc/Server") {
  /**
   * Serves the services of `group`. `node` names this node in refusals. Requires a handler for
   * each service: `TheService.toLayer(handler)`, or the group's `toLayer`. `callers`: another rule than that
   * of the service itself, for the services that have one there.
   */
  static readonly layer = <Rpcs extends Rpc.Any>(
    group: RpcGroup.RpcGroup<Rpcs>,
    node: string,
    callers: ReadonlyMap<string, Callers> = new Map()
  ): Layer.Layer<Server, never, Rpc.ToHandler<Rpcs> | Halt | Load | SecureRandom.SecureRandom> =>
    Layer.effect(Server, make(group.requests, node, callers))
}

const make = Effect.fnUntraced(function* (
  services: ReadonlyMap<string, Rpc.Any>,
  node: string,
  callers: ReadonlyMap<string, Callers>
) {
  const halt = yield* Halt
  const loadOfNode = yield* Load
  const random = yield* SecureRandom.SecureRandom
  const version = yield* DatabaseVersion
  const clock = yield* Clock.Clock
  const context = yield* Effect.context<never>()
  const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  const fork = Effect.runForkWith(context)

  const endpoints = new Map(
    Array.from(services, ([name, service]) => [
      name,
      Endpoint.make(service as Service.Any, node, context, random)
    ])
  )
  const state = Admission.make(lanes(endpoints, loadOfNode), yield* ServiceLimits)
  const times = new Map(Array.from(endpoints.keys(), (name) => [name, Histogram.make()]))
  const load = (service: string) =>
    Effect.map(version(), (version) => loadOf(state, service, version))
  const table = new RequestTable({
    node,
    state,
    nowMs,
    load: (service) => loadOf(state, service, versionNow(version(), fork)),
    times,
    fork: (effect) => fork(halt.guard(effect))
  })
  yield* Effect.addFinalizer(() => table.interruptAll)

  const hasRequests = yield* endOverdue(state, table, nowMs)
  const pressure = yield* sampled(loadOfNode.sample, state)
  const { arrive, mayCall } = makeArrive({
    node,
    state,
    endpoints,
    callers: ({ name, options }) => callers.get(name) ?? Service.callersOf(options),
    broken: (service, defect) =>
      fork(Effect.logError(`the rule for the callers of ${service} is broken`, defect)),
    table,
    nowMs,
    pressure
  })

  return Server.of({
    arrive: (...request) => {
      hasRequests.openUnsafe()
      return arrive(...request)
    },
    progress: (id) => Admission.progressed(state, id, nowMs()),
    start: (id, body, wholeMs) => table.start(id, body, wholeMs),
    cancel: (id) => table.cancel(id),
    load,
    connectionLimits: {
      requests: state.limits.connectionMax,
      bytes: state.limits.connectionBytesMax
    },
    services: () => infosOf(endpoints, state),
    mayCall,
    requestStats: () => requestStats(state, times),
    open: Effect.sync(() => Admission.open(state)),
    drain: Effect.sync(() => table.drain()),
    idle: idle(state),
    stop: Effect.sync(() => table.obey(Admission.stop(state)))
  })
})

/** What `version` gives without waiting. */
const versionNow = (
  version: Effect.Effect<LogVersion>,
  fork: (version: Effect.Effect<LogVersion>) => Fiber.Fiber<LogVersion>
): LogVersion => {
  if (Exit.isExit(version) && Exit.isSuccess(version)) return version.value as LogVersion
  const exit = fork(version).pollUnsafe()
  return exit?._tag === "Success" ? exit.value : unknownVersion
}

/** The services as the node reports them. */
const infosOf = (endpoints: ReadonlyMap<string, Endpoint.Endpoint>, { lanes }: Admission.State) =>
  offered(endpoints).map(({ fingerprint, name, options: { repeat } }) => ({
    name,
    fingerprint,
    repeat,
    // Each digit stands in every report, for each service.
    meanMs: Number((lanes.get(name)?.meanMs ?? 0).toPrecision(3))
  }))

/** Ends requests whose time is over. Returns what is to be opened when one has come. */
const endOverdue = Effect.fnUntraced(function* (
  state: Admission.State,
  table: RequestTable,
  nowMs: () => number
) {
  const { guard } = yield* Halt
  const hasRequests = Latch.makeUnsafe(false)
  yield* Effect.andThen(hasRequests.await, () => {
    table.obey(Admission.tick(state, nowMs()))
    if (state.tickets.size === 0) hasRequests.closeUnsafe()
    return Effect.sleep(deadlineCheckEveryMs)
  }).pipe(Effect.forever({ disableYield: true }), guard, Effect.forkScoped)
  return hasRequests
})

/** The load of the node, as it was a moment ago. */
const sampled = Effect.fnUntraced(function* <A>(
  sample: Effect.Effect<A>,
  { tickets }: Admission.State
) {
  let last = yield* sample
  // Without requests the shared timer is soon enough, and the process wakes less often.
  yield* Effect.suspend(() => (tickets.size > 0 ? Effect.sleep : pause)(pressureCheckEveryMs)).pipe(
    Effect.andThen(sample),
    Effect.map((now) => (last = now)),
    Effect.forever({ disableYield: true }),
    Effect.forkScoped
  )
  return () => last
})

const lanes = (
  endpoints: ReadonlyMap<string, Endpoint.Endpoint>,
  { cores, memory }: Load["Service"]
) =>
  Array.from(
    endpoints.values(),
    ({ flow, name, options: { access, always, bodyBytesMax, concurrency, waits } }) => ({
      service: name,
      concurrency: concurrency === "cores" ? cores : concurrency,
      counted: !always,
      decodingBytesMax:
        access === "database" ? memoryShares(memory?.heapBytes).decoding : undefined,
      waits: waits || flow !== undefined,
      streams: flow !== undefined,
      bodyBytesMax
    })
  )

const deadlineCheckEveryMs = 25
const pressureCheckEveryMs = 250

const idle = (state: Admission.State) =>
  Effect.sync(() => Admission.isIdle(state)).pipe(
    Effect.repeat({ until: (idle) => idle, schedule: Schedule.spaced("10 millis") }),
    Effect.asVoid
  )

const loadOf = (
  { lanes, queued, running, waiting }: Admission.State,
  service: string,
  version: Pick<LoadHead, "log" | "version">
): LoadHead => ({
  inFlight: running - waiting,
  queued,
  meanMs: lanes.get(service)?.meanMs ?? 0,
  ...version
})

const requestStats = (
  { counters, lanes, queued, running, waiting }: Admission.State,
  times: ReadonlyMap<string, Histogram.Histogram>
): RequestStats => ({
  counters,
  queued,
  running,
  waiting,
  services: Array.from(lanes.values())
    .filter(({ counted }) => counted)
    .map(({ completed, service }) => ({
      name: service,
      completed,
      p50Ms: Histogram.percentile(times.get(service)!, 0.5),
      p99Ms: Histogram.percentile(times.get(service)!, 0.99)
    }))
})

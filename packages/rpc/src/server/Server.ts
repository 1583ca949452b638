/**
 * Serves all services of a node: admits, runs and answers requests.
 *
 * The state machine in `admission/pure/Admission.ts` makes the decisions. This module feeds it requests and clock
 * ticks, and `requestTable.ts` executes its commands. An asynchronous handler runs in its own fiber.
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
import { monotonicMsOf } from "../base/monotonicMs.ts"
import * as ServerTelemetry from "./serverTelemetry.ts"
import { budgetIn } from "../codec/values/ServerBudget.ts"
import { Load } from "../base/Load.ts"
import type { ServiceInfo } from "../wire/UpdateInfo.ts"
import { Halt } from "../base/Halt.ts"
import { memoryBudgets } from "../base/memoryBudgets.ts"
import { coarseSleep } from "../base/sharedTimer.ts"
import * as Endpoint from "./Endpoint.ts"
import { sinkIn } from "../request/FailureSink.ts"
import { type Admit, advertisedEndpoints, makeAdmit } from "./admit.ts"
import { TimeSlice } from "../admission/timeSlice.ts"
import { RequestTable } from "./requestTable.ts"
import { SlotsByService } from "../admission/slotsByService.ts"
import * as Admission from "../admission/pure/Admission.ts"
import type { Callers, Principal } from "../request/Access.ts"
import * as Service from "../service/Service.ts"
import type { ConnectionLimits } from "../wire/Handshake.ts"
import type { LoadHead } from "../wire/Wire.ts"
import { background, CurrentTimeshare, partyOfCaller, setTask, Task } from "../admission/task.ts"
import { isSuccessExit } from "../codec/values/Parts.ts"

const deadlineCheckEveryMs = 25
const loadSampleEveryMs = 250

/** Request counts and handler latencies, for the service `Stats`. */
export interface RequestStats {
  readonly counters: Readonly<Admission.Counters>
  readonly queued: number
  readonly running: number
  /**
   * How many of `running` are long polls (handlers that wait for an event) or streams, which do not count as
   * load.
   */
  readonly longLived: number
  /** Measured since the server started. Omits services that are never shed (the option `always`). */
  readonly services: ReadonlyArray<{
    readonly name: string
    readonly completed: number
    readonly p50Ms: number
    readonly p99Ms: number
  }>
}

/** The limits of admission control. See `Admission.Limits` for units and defaults. */
export const ServiceLimits = Context.Reference<Admission.Limits>(
  "@distri/core/service/ServiceLimits",
  { defaultValue: () => Admission.defaultLimits }
)

/**
 * Returns the id of this node's log, and its database version. Every reply includes them, so that the
 * caller's next read, on any node, can wait for that version. The function is called for every reply, so it
 * should return an `Exit`, which needs no fiber. If the effect suspends, a handler's reply does not wait for
 * it, and carries no version.
 */
export const DatabaseVersion = Context.Reference<() => Effect.Effect<LogVersion>>(
  "@distri/core/service/DatabaseVersion",
  {
    defaultValue: () => () => Exit.succeed(unknownVersion)
  }
)

type LogVersion = Pick<LoadHead, "log" | "version">
const unknownVersion: LogVersion = { log: "", version: 0 }

export class Server extends Context.Service<
  Server,
  {
    /**
     * Accepts or rejects a request from its head alone. An accepted request reserves memory for its body
     * until the reply is sent. Call `start` when the body has arrived.
     */
    readonly admit: Admit
    /**
     * Runs or queues the request for which `admit` returned `id`. `receivedMs` is the monotonic time at
     * which the body was complete, by default now.
     */
    readonly start: (id: number, body: Uint8Array, receivedMs?: number) => void
    /**
     * Records that a chunk of a large body was received or sent, so that the transfer is not aborted as
     * stalled.
     */
    readonly recordProgress: (id: number) => void
    /** Removes a queued request, or interrupts its handler (CL13). */
    readonly cancel: (id: number) => void
    /** The load and database version that a reply of `service` carries. */
    readonly load: (service: string) => Effect.Effect<LoadHead>
    /** How much one connection may have in flight. */
    readonly connectionLimits: ConnectionLimits
    /** The services that this node advertises in its reports. */
    readonly services: () => ReadonlyArray<ServiceInfo>
    /** Whether `caller` may call the service of that name. */
    readonly mayCall: (service: string, caller: Principal) => boolean
    readonly requestStats: () => RequestStats
    /** The latency of each service over the last 30 to 60 s. */
    readonly recentLatencies: () => ReadonlyArray<ServerTelemetry.Latency>
    /** The errors of each service since the start, by type. */
    readonly errorCounts: () => ReadonlyArray<ServerTelemetry.ErrorCount>
    /** Starts accepting requests. */
    readonly open: Effect.Effect<void>
    /** Stops accepting requests, and fails queued requests and long polls with `Draining`. */
    readonly drain: Effect.Effect<void>
    /** Completes when no request is running and every reply has been sent. */
    readonly awaitIdle: Effect.Effect<void>
    /** Interrupts the handlers that are still running. */
    readonly stop: Effect.Effect<void>
  }
>()("@distri/core/rpc/Server") {
  /**
   * Serves the services of `group`. Requires a handler for each service: `TheService.toLayer(handler)`, or
   * the group's `toLayer`. `node` is this node's name in errors. `callers` overrides the authorization rules,
   * by service name. The operator may call the services in `forOperator`, whatever their rules.
   */
  static readonly layer = <Rpcs extends Rpc.Any>(
    group: RpcGroup.RpcGroup<Rpcs>,
    node: string,
    callers: ReadonlyMap<string, Callers> = new Map(),
    forOperator: ReadonlySet<string> = new Set()
  ): Layer.Layer<Server, never, Rpc.ToHandler<Rpcs> | Halt | Load | SecureRandom.SecureRandom> =>
    Layer.effect(Server, make(group.requests, node, callers, forOperator))
}

/** Whether a caller that this node does not admit to the database should ask another node (LM31). @internal */
export const DefersAccess = Context.Reference<boolean>("@distri/core/rpc/DefersAccess", {
  defaultValue: () => false
})

const make = Effect.fnUntraced(function* (
  services: ReadonlyMap<string, Rpc.Any>,
  node: string,
  callerOverrides: ReadonlyMap<string, Callers>,
  forOperator: ReadonlySet<string>
) {
  const halt = yield* Halt
  const loadMonitor = yield* Load
  const random = yield* SecureRandom.SecureRandom
  const getVersion = yield* DatabaseVersion
  const clock = yield* Clock.Clock
  const context = yield* Effect.context<never>()
  const nowMs = () => monotonicMsOf(clock)
  const fork = Effect.runForkWith(context)

  const endpoints = yield* makeEndpoints(services, nowMs, (service) =>
    shared(Endpoint.make(service, node, context, random), context)
  )
  const state = Admission.make(bulkheadsOf(endpoints, loadMonitor, context), yield* ServiceLimits)
  const kindOf = (name: string) => endpoints.get(name)?.options.kind
  const telemetry = yield* ServerTelemetry.make(node, endpoints.keys(), kindOf)
  const table = new RequestTable({
    node,
    state,
    nowMs,
    load: (service) => loadHeadOf(state, service, versionNow(getVersion(), fork)),
    telemetry,
    failures: sinkIn(context),
    fork: (effect) => fork(halt.guard(effect))
  })
  yield* Effect.addFinalizer(() => table.interruptAll)

  const hasRequests = yield* forkDeadlineLoop(state, table, nowMs)
  const latestSample = yield* forkLoadSampler(loadMonitor, state, nowMs)
  const { admit, mayCall } = makeAdmit({
    node,
    state,
    endpoints,
    callers: ({ name, options }) => callerOverrides.get(name) ?? Service.callersOf(options),
    forOperator,
    defersAccess: Context.get(context, DefersAccess),
    onCallersDefect: (service, defect) =>
      fork(Effect.logError(`the callers function of ${service} failed`, defect)),
    failures: sinkIn(context),
    table,
    nowMs,
    processLoad: latestSample
  })

  return Server.of({
    admit: (...request) => {
      hasRequests.openUnsafe()
      return admit(...request)
    },
    recordProgress: (id) => Admission.recordProgress(state, id, nowMs()),
    start: (id, body, receivedMs) => table.completeUpload(id, body, receivedMs),
    cancel: (id) => table.cancel(id),
    load: (service) => Effect.map(getVersion(), (version) => loadHeadOf(state, service, version)),
    connectionLimits: {
      requests: state.limits.connectionMax,
      bytes: state.limits.connectionBytesMax
    },
    services: () => serviceInfosOf(endpoints, state),
    mayCall,
    requestStats: () => requestStatsOf(state, telemetry),
    recentLatencies: () => telemetry.recentLatencies(nowMs()),
    errorCounts: telemetry.errorCounts,
    open: Effect.sync(() => Admission.open(state)),
    drain: Effect.sync(() => table.drain()),
    awaitIdle: awaitIdle(state),
    stop: Effect.sync(() => table.execute(Admission.stop(state)))
  })
})

/** Building the codecs of all services takes too long for one step. */
const makeEndpoints = Effect.fnUntraced(function* (
  services: ReadonlyMap<string, Rpc.Any>,
  nowMs: () => number,
  makeEndpoint: (service: Service.Any) => Endpoint.Endpoint
) {
  const endpoints = new Map<string, Endpoint.Endpoint>()
  const slice = new TimeSlice(nowMs)
  for (const [name, service] of services) {
    endpoints.set(name, makeEndpoint(service as Service.Any))
    const pause = slice.afterItem()
    if (pause !== undefined) yield* pause
  }
  return endpoints
})

/** Evaluates `version` synchronously. Returns `unknownVersion` if the effect suspends. */
const versionNow = (
  version: Effect.Effect<LogVersion>,
  fork: (version: Effect.Effect<LogVersion>) => Fiber.Fiber<LogVersion>
): LogVersion => {
  if (isSuccessExit(version)) return version.value
  const exit = fork(version).pollUnsafe()
  return exit?._tag === "Success" ? exit.value : unknownVersion
}

const serviceInfosOf = (
  endpoints: ReadonlyMap<string, Endpoint.Endpoint>,
  { bulkheads }: Admission.State
) =>
  advertisedEndpoints(endpoints).map(({ fingerprint, name, options: { repeat } }) => ({
    name,
    fingerprint,
    repeat,
    // Rounded to keep reports small.
    meanMs: Number((bulkheads.get(name)?.meanMs ?? 0).toPrecision(3))
  }))

/** Forks the loop that enforces deadlines. The loop sleeps while idle: open the returned latch to wake it. */
const forkDeadlineLoop = Effect.fnUntraced(function* (
  state: Admission.State,
  table: RequestTable,
  nowMs: () => number
) {
  const { guard } = yield* Halt
  const hasRequests = Latch.makeUnsafe(false)
  yield* Effect.andThen(hasRequests.await, () => {
    table.execute(Admission.tick(state, nowMs()))
    if (state.requests.size === 0) hasRequests.closeUnsafe()
    return Effect.sleep(deadlineCheckEveryMs)
  }).pipe(Effect.forever({ disableYield: true }), guard, Effect.forkScoped)
  return hasRequests
})

/** Samples the load of the process periodically. Returns a getter for the latest sample. */
const forkLoadSampler = Effect.fnUntraced(function* (
  { sample }: Load["Service"],
  { requests }: Admission.State,
  nowMs: () => number
) {
  const { turns } = budgetIn(yield* Effect.context<never>())
  const sampleWithCause = Effect.map(sample, (load) => ({
    ...load,
    isDelayedByLarge: turns?.hasStalled(nowMs()) ?? false
  }))
  let latest = yield* sampleWithCause
  // While idle, use the coarser shared timer so that the process wakes less often.
  yield* Effect.suspend(() =>
    (requests.size > 0 ? Effect.sleep : coarseSleep)(loadSampleEveryMs)
  ).pipe(
    Effect.andThen(sampleWithCause),
    Effect.map((value) => (latest = value)),
    Effect.forever({ disableYield: true }),
    Effect.forkScoped
  )
  return () => latest
})

/** `Admission` keeps a bulkhead for each service: its own queue and concurrency limit. */
const bulkheadsOf = (
  endpoints: ReadonlyMap<string, Endpoint.Endpoint>,
  { cores, memory }: Load["Service"],
  context: Context.Context<never>
) => {
  const slotsByService = Context.get(context, SlotsByService)
  return Array.from(
    endpoints.values(),
    ({ streamKind, name, options: { access, always, bodyBytesMax, concurrency, waits } }) => ({
      service: name,
      concurrency: Math.min(
        concurrency === "cores" ? cores : concurrency,
        slotsByService.get(name)?.size ?? Infinity
      ),
      slots: slotsByService.get(name),
      isSheddable: !always,
      // Limits the total body bytes of the running requests of a database service.
      decodingBytesMax:
        access === "database" ? memoryBudgets(memory?.heapBytes).decoding : undefined,
      isLongLived: waits || streamKind !== undefined,
      isStream: streamKind !== undefined,
      bodyBytesMax
    })
  )
}

const awaitIdle = (state: Admission.State) =>
  Effect.sync(() => Admission.isIdle(state)).pipe(
    Effect.repeat({ until: (idle) => idle, schedule: Schedule.spaced("10 millis") }),
    Effect.asVoid
  )

const loadHeadOf = (
  { bulkheads, queued, running, longLived }: Admission.State,
  service: string,
  { log, version }: LogVersion
): LoadHead => ({
  inFlight: running - longLived,
  queued,
  meanMs: bulkheads.get(service)?.meanMs ?? 0,
  log,
  version
})

const requestStatsOf = (
  { counters, bulkheads, queued, running, longLived }: Admission.State,
  { percentile }: ServerTelemetry.ServerTelemetry
): RequestStats => ({
  counters,
  queued,
  running,
  longLived,
  // Lazy, because the load is sampled from these stats several times a second.
  get services() {
    return Array.from(bulkheads.values())
      .filter(({ isSheddable }) => isSheddable)
      .map(({ completed, service }) => ({
        name: service,
        completed,
        p50Ms: percentile(service, 0.5),
        p99Ms: percentile(service, 0.99)
      }))
  }
})

/**
 * Runs each request of an endpoint as a task of the node's thread, which starts in its turn (`timeshare.ts`).
 *
 * A peer shares nothing.
 */
const shared = (
  endpoint: Endpoint.Endpoint,
  context: Context.Context<never>
): Endpoint.Endpoint => {
  const timeshare = Context.getOrUndefined(context, CurrentTimeshare)
  if (timeshare === undefined) return endpoint
  const { name, options, streamKind } = endpoint
  // The others keep the cloud going, or mostly wait. The direct writes of a session keep their order.
  const takesTurns = !options.always && !options.waits && streamKind === undefined
  const mayStartLate = takesTurns && options.access !== "database"
  // Once it has begun, a mutation may hold keys that others wait for.
  const restsOnlyAtStart = options.kind === "mutation"

  const start: Endpoint.Endpoint["start"] = (
    target,
    body,
    request,
    identity,
    onEnd,
    stream,
    span
  ) => {
    const party = options.always ? background : (request.party ?? partyOfCaller(identity))
    const task = new Task(party, name)
    setTask(request, task)
    const nowMs = timeshare.nowMs()
    if (takesTurns) timeshare.ask(party, nowMs)
    let turn = mayStartLate && party !== background ? timeshare.turnOf(task, nowMs) : undefined
    if (restsOnlyAtStart) {
      if (turn === undefined) task.mayRest = false
      else turn = Effect.map(turn, () => void (task.mayRest = false))
    }
    const begin = () => endpoint.start(target, body, request, identity, onEnd, stream, span, turn)
    const fiber = timeshare.run(task, begin, /* isChosen */ false, nowMs)
    if (fiber !== undefined) timeshare.follow(fiber, task)
    return fiber
  }
  return { ...endpoint, start }
}

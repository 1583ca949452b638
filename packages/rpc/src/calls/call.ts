/**
 * Starts the calls of a client: validates each call, sets its deadline and idempotency key, and passes it to
 * `attempts.ts`, which sends and retries it. One shared timer enforces the deadlines of all calls.
 */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Random from "effect/Random"
import * as SubscriptionRef from "effect/SubscriptionRef"
import * as Tracer from "effect/Tracer"
import { transientRefusals } from "@distri/store/command/retries"
import { refuseCall } from "./isolation.ts"
import { isWrite } from "./serviceNames.ts"
import { ConnectionPool } from "../nodes/ConnectionPool.ts"
import { NodeTable, type NodeView } from "../nodes/NodeTable.ts"
import { PreferredNode } from "../nodes/Placement.ts"
import * as NodeStats from "../nodes/pure/NodeStats.ts"
import type { Repeat } from "../request/Access.ts"
import { headersLength } from "../request/Claims.ts"
import type { Reply, Request } from "../wire/ClientConnection.ts"
import { InvalidPayload } from "../request/InvalidPayload.ts"
import type { EncodedRequest, ServiceCodec } from "../wire/ServiceCodec.ts"
import { isTraced } from "../service/rpcFeatures.ts"
import { CurrentRequest } from "../request/RequestContext.ts"
import type * as Service from "../service/Service.ts"
import * as Tracing from "../wire/Tracing.ts"
import type { NodeId } from "../wire/UpdateInfo.ts"
import { nameMaxLength, paramsMaxLength } from "../wire/Wire.ts"
import type { CallError } from "./CallError.ts"
import { Interceptor } from "./Interceptor.ts"
import * as RetryBudget from "./pure/RetryBudget.ts"
import * as SeenVersion from "./pure/SeenVersion.ts"
import { timeoutOf } from "./timeouts.ts"
import { Call, type SharedState } from "./attempts.ts"
import type { Caller } from "./caller.ts"
import { recordDuration } from "./clientTelemetry.ts"
import { makeNodeSelector } from "./nodeSelector.ts"
import * as GeneratedKey from "../request/GeneratedKey.ts"
import { withChannels } from "./channels.ts"
import type { CallOptions } from "./CallOptions.ts"

/** The allowance for each parameter's framing in an encoded head, such as its length prefix. */
const paramOverhead = 4

/** What to send: the encoded request, with the codecs for its reply. */
export interface CallSpec extends Pick<Request, "countsTowardLimits" | "onOpen"> {
  readonly request: EncodedRequest
  /**
   * Whether the service is safe to retry. Absent in an untyped call (`sendData`), which takes it from the
   * nodes' service lists.
   */
  readonly repeat?: Repeat | undefined
  /** In a typed call, encodes `payload` again for a node that needs a different encoding. */
  readonly codec?: ServiceCodec
  readonly payload?: unknown
  /** The user and the headers, if the call has any. */
  readonly caller?: Caller | undefined
  /** The definition of the service, in a typed call. */
  readonly service?: Service.Any
  /** In a call that a handler makes: the database version that the handler's caller has seen. */
  readonly seen?: Pick<SeenVersion.SeenVersion, "log" | "version">
}

/**
 * Converts a reply into the result of the call. `request` has the encoding of the last attempt. If an earlier
 * attempt may have run, `unknownOutcome` is the error of that attempt.
 */
export type DecodeReply<A, E> = (
  reply: Reply,
  request: EncodedRequest,
  unknownOutcome: CallError | undefined
) => Effect.Effect<A, E>

/**
 * Runs a call and returns its decoded reply. The timeout starts when this function is called. `context` is
 * the context of the calling fiber.
 */
export type RunCall = <A, E>(
  context: Context.Context<never>,
  spec: CallSpec,
  options: CallOptions | undefined,
  decode: DecodeReply<A, E>
) => Effect.Effect<A, E | CallError>

const makeSharedState = Effect.gen(function* () {
  const prng = yield* Random.Random
  const clock = yield* Clock.Clock
  const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  const shared: SharedState = {
    selector: yield* makeNodeSelector,
    deadlines: yield* makeDeadlines(nowMs),
    budget: RetryBudget.make(),
    nowMs,
    random: () => prng.nextDoubleUnsafe(),
    seen: SeenVersion.initial,
    ownNode: (yield* PreferredNode)?.node,
    shedding: undefined
  }
  return shared
})

export const makeRunCall = Effect.gen(function* () {
  const pool = yield* ConnectionPool
  const { nodes } = yield* NodeTable
  const secureRandom = yield* SecureRandom.SecureRandom
  const shared = yield* makeSharedState
  // As an idempotency key, a random prefix per client plus a counter is as unique as a random key per call.
  const keyPrefix = yield* secureRandom.uuidV7()
  let keyCounter = 0

  const reportedRepeat = (service: string) => repeatOf(SubscriptionRef.getUnsafe(nodes), service)
  /** Connects to a node if none is connected: its first report lists the services that it offers. */
  const ensureConnection = Effect.suspend(() =>
    pool.connected().size === 0 ? Effect.ignore(pool.connectToAnother(new Set())) : Effect.void
  )

  const startCall = <A, E>(
    context: Context.Context<never>,
    spec: CallSpec,
    { idempotencyKey, node }: CallOptions,
    repeat: Repeat,
    startMs: number,
    timeoutMs: number,
    decode: DecodeReply<A, E>
  ): Effect.Effect<A, E | CallError> =>
    Effect.callback((resume) => {
      const refusal = refuseCall(context, spec.request.target.service, repeat)
      if (refusal !== undefined) return resume(refusal)
      // Inside a handler, the deadline of the request being handled also limits the call.
      const { deadlineMs: handlerDeadlineMs, party } = Context.get(context, CurrentRequest)
      const callParams = {
        service: spec.request.target.service,
        repeat,
        spec,
        idempotencyKey:
          idempotencyKey ??
          (repeat === "keyed" ? `${keyPrefix}-${(++keyCounter).toString(36)}` : undefined),
        isKeyGenerated:
          repeat === "keyed" &&
          (idempotencyKey === undefined ||
            idempotencyKey === Context.get(context, GeneratedKey.Derived)),
        node,
        // A program's own route may have found out who its visitor is.
        party: spec.caller?.user && party?.startsWith("address ") ? undefined : party,
        span: spanFor(context, spec),
        startMs,
        deadlineMs: Math.min(startMs + timeoutMs, handlerDeadlineMs)
      }
      const call = new Call(shared, callParams, context, decode, resume)
      call.start()
      return Effect.sync(() => call.interrupt())
    })

  const runCall: RunCall = (context, spec, options = noOptions, decode) => {
    const { idempotencyKey, timeout } = options
    const { request } = spec
    const error = checkHead(spec, idempotencyKey)
    if (error !== undefined) return Effect.fail(error)
    const startMs = shared.nowMs()
    const timeoutMs = timeoutOf(timeout)
    const { service } = request.target
    const repeat = spec.repeat ?? reportedRepeat(service)
    if (repeat !== undefined)
      return startCall(context, spec, options, repeat, startMs, timeoutMs, decode)
    // No known node lists the service. If that is still so after connecting, assume that a retry is unsafe.
    return Effect.flatMap(Effect.timeoutOption(ensureConnection, timeoutMs), () => {
      const repeatOrDefault = reportedRepeat(service) ?? "once"
      return startCall(context, spec, options, repeatOrDefault, startMs, timeoutMs, decode)
    })
  }
  // Channels are stored, and must not give away `keyPrefix`, which salts the hashes of `nestedCall.ts` (SE25).
  return withSpans(withChannels((yield* Interceptor)(runCall), yield* secureRandom.uuidV7()))
})

const hasSpan = ({ service }: CallSpec) => service === undefined || isTraced(service, "client")

/** The span that a call passes on. Without one of its own, that is its caller's, which it must not annotate. */
const spanFor = (context: Context.Context<never>, spec: CallSpec) => {
  const span = Tracing.spanOf(context)
  return span === undefined || hasSpan(spec) ? span : Tracer.externalSpan(span)
}

/** Runs a traced call in a client span. A stream (a call with `onOpen`) gets its span in `streaming.ts`. */
const withSpans =
  (runCall: RunCall): RunCall =>
  (context, spec, options, decode) =>
    Tracing.spanOf(context) === undefined || spec.onOpen !== undefined || !hasSpan(spec)
      ? runCall(context, spec, options, decode)
      : Tracing.withCallSpan(
          Effect.withFiber(({ context }) => runCall(context, spec, options, decode)),
          spec.request.target.service
        )

/** Records a call's duration, unless it is exempt from a node's limits, like a stream or a long poll. */
export const withDurations =
  (runCall: RunCall, { nodes }: NodeTable["Service"]): RunCall =>
  (context, spec, options, decode) => {
    const result = runCall(context, spec, options, decode)
    if (!spec.countsTowardLimits) return result
    const { service } = spec.request.target
    // The name in an untyped call may be user input, so only a known service gets its own metric label.
    return recordDuration(result, () => {
      const repeat = spec.repeat ?? repeatOf(SubscriptionRef.getUnsafe(nodes), service)
      const isKnownService = repeat !== undefined
      return isKnownService ? service : Tracing.other
    })
  }

const noOptions: CallOptions = {}

/** The service's idempotency level, if a known node reports that service. */
export const repeatOf = (
  nodes: ReadonlyMap<NodeId, NodeView>,
  service: string
): Repeat | undefined => {
  for (const { info } of nodes.values()) {
    const serviceInfo = NodeStats.findService(info.services, service)
    if (serviceInfo !== undefined) return serviceInfo.repeat
  }
  return undefined
}

/**
 * Rejects a request whose head (service name, idempotency key and parameters) exceeds the protocol's limits,
 * without contacting a node.
 */
const checkHead = (
  { caller, request }: CallSpec,
  key: string | undefined
): InvalidPayload | undefined => {
  const { params, service } = request.target
  const claimsLength = caller ? (caller.user?.length ?? 0) + headersLength(caller.headers) : 0
  const paramsLength = params ? params.join("").length + params.length * paramOverhead : 0
  const issue =
    service.length > nameMaxLength || (key?.length ?? 0) > nameMaxLength
      ? `the service name and the idempotency key may each have at most ${nameMaxLength} characters`
      : paramsLength + claimsLength > paramsMaxLength
        ? `the parameters${caller ? ", user and headers together" : ""} may have at most ${paramsMaxLength} characters; put the rest into the data`
        : undefined
  return issue === undefined
    ? undefined
    : new InvalidPayload({ service: service.slice(0, nameMaxLength), issue })
}

/**
 * The errors of a write that apply to one attempt only. The database stores any other result, and returns it
 * to every retry.
 */
const attemptErrorTags: ReadonlyArray<string> = [
  "Unavailable",
  "Overloaded",
  "DatabaseFull",
  "CollectionFull",
  ...transientRefusals
]

/**
 * Chooses the error to report if a node rejects a write after an earlier attempt may have run.
 *
 * A rejection such as "no leader", "full" or "session expired" applies only to the attempt that the node
 * received. The earlier attempt may still be in the log, so this function returns `unknownOutcome` for those
 * rejections, and `error` otherwise.
 */
export const resolveUnknownOutcome = <E>(
  service: string,
  unknownOutcome: CallError | undefined,
  error: E
): E | CallError => {
  const { _tag, reason } = (error ?? {}) as { _tag?: string; reason?: { _tag: string } }
  const tag = _tag === "BatchRefused" ? reason?._tag : _tag
  const isAttemptError = tag !== undefined && attemptErrorTags.includes(tag) && isWrite(service)
  return unknownOutcome !== undefined && isAttemptError ? unknownOutcome : error
}

export interface Expirable {
  readonly deadlineMs: number
  /** The position in the `entries` of `makeDeadlines`, or -1 if not scheduled. */
  timerIndex: number
  expire(): void
}

export interface Deadlines {
  readonly add: (entry: Expirable) => void
  readonly delete: (entry: Expirable) => void
}

/**
 * Expires calls at their deadlines, with one fiber and one timer for the whole client. The fiber sleeps until
 * the earliest deadline. Nearly all calls have ended by then, so scanning the remaining ones is cheap.
 */
export const makeDeadlines = Effect.fnUntraced(function* (nowMs: () => number) {
  // An array, because a `Set` that changes this often retains deleted entries and slows garbage collection.
  const entries: Array<Expirable> = []
  const wakeUp = Latch.makeUnsafe(false)
  let wakeAtMs = Infinity

  const remove = (entry: Expirable) => {
    const last = entries.pop()!
    if (last !== entry) {
      entries[entry.timerIndex] = last
      last.timerIndex = entry.timerIndex
    }
    entry.timerIndex = -1
  }

  /** Returns the milliseconds until the next deadline, or `Infinity` if there is none. */
  const expireDue = () => {
    const now = nowMs()
    wakeAtMs = Infinity
    for (const entry of entries.slice()) {
      // Expiring an earlier entry may have removed this one.
      if (entry.timerIndex < 0) continue
      if (entry.deadlineMs > now) wakeAtMs = Math.min(wakeAtMs, entry.deadlineMs)
      else {
        remove(entry)
        entry.expire()
      }
    }
    return wakeAtMs - now
  }

  const timerLoop = Effect.suspend(() => {
    wakeUp.closeUnsafe()
    const waitMs = expireDue()
    return waitMs === Infinity ? wakeUp.await : Effect.raceFirst(Effect.sleep(waitMs), wakeUp.await)
  }).pipe(Effect.forever({ disableYield: true }))
  const fork = Effect.runForkWith(yield* Effect.context<never>())
  let isClosed = false
  // Calls can still run after the client has closed, so the loop restarts outside the scope. While there are
  // no calls, the loop holds no timer and does not keep the process alive.
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      isClosed = true
      fork(timerLoop)
    })
  )
  yield* Effect.forkScoped(timerLoop, { startImmediately: true })

  return {
    add: (entry) => {
      entry.timerIndex = entries.push(entry) - 1
      if (entry.deadlineMs >= wakeAtMs) return
      wakeAtMs = entry.deadlineMs
      wakeUp.openUnsafe()
    },
    delete: (entry) => {
      if (entry.timerIndex < 0) return
      remove(entry)
      // Wake the loop, so that it drops its timer and the process can exit.
      if (isClosed && entries.length === 0) wakeUp.openUnsafe()
    }
  } satisfies Deadlines
})

/**
 * Makes the calls of a client. What becomes of one is in `call.ts`.
 */
import { unremembered } from "@distri/store/apply/deduplication"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as SecureRandom from "effect/crypto/SecureRandom"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Random from "effect/Random"
import * as SubscriptionRef from "effect/SubscriptionRef"
import { isWrite } from "../../database/DatabaseServices.ts"
import { millisOf } from "../../millisOf.ts"
import { ConnectionPool } from "../../nodes/ConnectionPool.ts"
import { NodeTable, type NodeView } from "../../nodes/NodeTable.ts"
import * as NodeStats from "../../nodes/pure/NodeStats.ts"
import type { Repeat } from "../../rpc/Access.ts"
import type { Reply, Request } from "../../rpc/ClientConnection.ts"
import { InvalidPayload } from "../../rpc/codec/JsonCodec.ts"
import type { Form, Typed } from "../../rpc/codec/ServiceCodec.ts"
import { CurrentRequest } from "../../rpc/RequestContext.ts"
import type { NodeId } from "../../rpc/UpdateInfo.ts"
import { nameMaxLength, paramsMaxLength } from "../../rpc/Wire.ts"
import type { Address } from "../../transport/Address.ts"
import type { CallError } from "../CallError.ts"
import * as RetryBudget from "../pure/RetryBudget.ts"
import * as SeenVersion from "../pure/SeenVersion.ts"
import { Call, type ClientState } from "./attempts.ts"
import { makeNodeSelector } from "./nodeSelector.ts"

const defaultTimeoutMs = 30_000
const timeoutMaxMs = 600_000

/** A call as it is asked for. */
export interface CallSpec extends Pick<Request, "isLoad" | "opened"> {
  readonly form: Form
  /** Absent: the call is by name, and the nodes say. */
  readonly repeat?: Repeat | undefined
  /** Encodes `payload` for a node that takes another form. */
  readonly typed?: Typed
  readonly payload?: unknown
}

/**
 * Makes the result of an answer, which has the form of its request. `unknownOutcome`: why an earlier attempt may have
 * run, if one may.
 */
export type DecodeReply<A, E> = (
  reply: Reply,
  form: Form,
  unknownOutcome: CallError | undefined
) => Effect.Effect<A, E>

/** See `CallOptions`. */
interface Options {
  readonly timeout?: Duration.Input
  readonly idempotencyKey?: string
  readonly node?: Address
}

/**
 * Carries a call out, and gives what `decode` makes of its answer. The time of the call begins now. `context`:
 * that of the fiber that makes it.
 */
export type RunCall = <A, E>(
  context: Context.Context<never>,
  call: CallSpec,
  options: Options | undefined,
  decode: DecodeReply<A, E>
) => Effect.Effect<A, E | CallError>

export const makeRunCall = Effect.gen(function* () {
  const pool = yield* ConnectionPool
  const { nodes } = yield* NodeTable
  const random = yield* SecureRandom.SecureRandom
  const generator = yield* Random.Random
  const clock = yield* Clock.Clock
  const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  const shared: ClientState = {
    selector: yield* makeNodeSelector,
    deadlines: yield* makeDeadlines(nowMs),
    budget: RetryBudget.make(),
    nowMs,
    random: () => generator.nextDoubleUnsafe(),
    seen: SeenVersion.initial
  }
  // A random number for each client and a count are as unique as a random number for each call.
  const keyPrefix = yield* random.uuidV7()
  let lastKey = 0

  const reportedRepeat = (service: string) => repeatOf(SubscriptionRef.getUnsafe(nodes), service)
  /** Once a node is connected, it has said what it offers. */
  const ensureConnection = Effect.suspend(() =>
    pool.connected().size === 0 ? Effect.ignore(pool.another(new Set())) : Effect.void
  )

  const begin = <A, E>(
    context: Context.Context<never>,
    spec: CallSpec,
    { idempotencyKey, node }: Options,
    repeat: Repeat,
    startMs: number,
    timeoutMs: number,
    decode: DecodeReply<A, E>
  ): Effect.Effect<A, E | CallError> =>
    Effect.callback((resume) => {
      const { deadlineMs } = Context.get(context, CurrentRequest)
      const plan = {
        service: spec.form.target.service,
        repeat,
        call: spec,
        idempotencyKey:
          idempotencyKey ??
          (repeat === "keyed" ? `${keyPrefix}-${(++lastKey).toString(36)}` : undefined),
        node,
        startMs,
        deadlineMs: Math.min(startMs + timeoutMs, deadlineMs)
      }
      const call = new Call(shared, plan, context, decode, resume)
      call.begin()
      return Effect.sync(() => call.interrupt())
    })

  const runCall: RunCall = (context, call, options = noOptions, decode) => {
    const { idempotencyKey, timeout } = options
    const { form } = call
    const invalid = checkHead(form, idempotencyKey)
    if (invalid !== undefined) return Effect.fail(invalid)
    const startMs = nowMs()
    const timeoutMs =
      timeout === undefined ? defaultTimeoutMs : Math.min(millisOf(timeout), timeoutMaxMs)
    const { service } = form.target
    const known = call.repeat ?? reportedRepeat(service)
    if (known !== undefined) return begin(context, call, options, known, startMs, timeoutMs, decode)
    return Effect.flatMap(Effect.timeoutOption(ensureConnection, timeoutMs), () =>
      begin(context, call, options, reportedRepeat(service) ?? "once", startMs, timeoutMs, decode)
    )
  }
  return runCall
})

const noOptions: Options = {}

/** What the nodes say of a service that is called by name, as far as they are known. */
const repeatOf = (nodes: ReadonlyMap<NodeId, NodeView>, service: string): Repeat | undefined => {
  for (const { info } of nodes.values()) {
    const offered = NodeStats.offered(info.services, service)
    if (offered !== undefined) return offered.repeat
  }
  return undefined
}

/** What no node would take, said without asking one. */
const checkHead = (
  { target: { params = [], service } }: Form,
  key: string | undefined
): InvalidPayload | undefined => {
  const issue =
    service.length > nameMaxLength || (key?.length ?? 0) > nameMaxLength
      ? `its name and its idempotency key have at most ${nameMaxLength} characters`
      : params.join("").length + params.length * 4 > paramsMaxLength
        ? `its parameters have at most ${paramsMaxLength} characters; put the rest into the data`
        : undefined
  return issue === undefined
    ? undefined
    : new InvalidPayload({ service: service.slice(0, nameMaxLength), issue })
}

/** Typed errors of writes that are about the attempt, and not about the write. */
const attemptErrors: ReadonlyArray<string> = [
  "Unavailable",
  "Overloaded",
  "DatabaseFull",
  ...unremembered
]

/** `error`, unless nobody knows whether the call ran. */
export const resolveUnknownOutcome = <E>(
  service: string,
  unknownOutcome: CallError | undefined,
  error: E
): E | CallError => {
  const { _tag: tag } = (error ?? {}) as { readonly _tag?: string }
  const isAttemptError = tag !== undefined && attemptErrors.includes(tag) && isWrite(service)
  return unknownOutcome !== undefined && isAttemptError ? unknownOutcome : error
}

export interface Expirable {
  readonly deadlineMs: number
  /** Where it stands among all. -1: nowhere. */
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
  // Not a `Set`: one that changes as often keeps what was in it alive, and the garbage collector busy.
  const entries: Array<Expirable> = []
  const wakeUp = Latch.makeUnsafe(false)
  let wakeMs = Infinity

  const remove = (entry: Expirable) => {
    const last = entries.pop()!
    if (last !== entry) {
      entries[entry.timerIndex] = last
      last.timerIndex = entry.timerIndex
    }
    entry.timerIndex = -1
  }

  const expireDue = () => {
    const now = nowMs()
    wakeMs = Infinity
    for (const entry of entries.slice()) {
      // The end of one before it may have ended this one.
      if (entry.timerIndex < 0) continue
      if (entry.deadlineMs > now) wakeMs = Math.min(wakeMs, entry.deadlineMs)
      else {
        remove(entry)
        entry.expire()
      }
    }
    return wakeMs - now
  }

  const timerLoop = Effect.suspend(() => {
    wakeUp.closeUnsafe()
    const waitMs = expireDue()
    return waitMs === Infinity ? wakeUp.await : Effect.raceFirst(Effect.sleep(waitMs), wakeUp.await)
  }).pipe(Effect.forever({ disableYield: true }))
  const fork = Effect.runForkWith(yield* Effect.context<never>())
  let isClosed = false
  // A call may outlast its client, or begin after it. Without calls, that fiber holds no timer.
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
      if (entry.deadlineMs >= wakeMs) return
      wakeMs = entry.deadlineMs
      wakeUp.openUnsafe()
    },
    delete: (entry) => {
      if (entry.timerIndex < 0) return
      remove(entry)
      if (isClosed && entries.length === 0) wakeUp.openUnsafe()
    }
  } satisfies Deadlines
})

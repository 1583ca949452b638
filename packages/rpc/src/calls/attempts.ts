/**
 * Runs the attempts of one call until a node replies, `RetryPolicy` gives up, or the deadline passes.
 *
 * ```
 *   start ──▶ selectNode ──▶ attempt ──▶ onReply ───▶ result
 *                 ▲             ▼
 *                 └─────── retryOrFail ──▶ error
 * ```
 *
 * The steps are synchronous method calls, so a call that only waits for its reply needs no extra fiber. Slow
 * steps (a load probe, a dial, a backoff) run in a fiber of their own.
 */
import type * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Fiber from "effect/Fiber"
import type * as Tracer from "effect/Tracer"
import { databaseKindOf } from "./serviceNames.ts"
import type { Ticket as PlacementTicket } from "../nodes/Placement.ts"
import type { Repeat } from "../request/Access.ts"
import {
  type ClientConnection,
  type Reply,
  type Request,
  RequestLost
} from "../wire/ClientConnection.ts"
import type { EncodedRequest } from "../wire/ServiceCodec.ts"
import { DeadlineExceeded, type RpcError } from "../request/RpcError.ts"
import { toTraceparent } from "../wire/Tracing.ts"
import type { NodeId } from "../wire/UpdateInfo.ts"
import type { RequestHead } from "../wire/Wire.ts"
import type { Address } from "../transport/Address.ts"
import { type CallError, CloudUnreachable, UnknownOutcome } from "./CallError.ts"
import { isLackOfRoom } from "../request/refusedValues.ts"
import * as RetryBudget from "./pure/RetryBudget.ts"
import * as RetryPolicy from "./pure/RetryPolicy.ts"
import * as SeenVersion from "./pure/SeenVersion.ts"
import type { CallSpec, Deadlines, Expirable, DecodeReply } from "./call.ts"
import { recordFailedAttempt } from "./clientTelemetry.ts"
import type { NodeSelector, Selection } from "./nodeSelector.ts"

/** The state that all calls of a client share. */
export interface SharedState {
  readonly selector: NodeSelector
  readonly deadlines: Deadlines
  readonly budget: RetryBudget.RetryBudget
  readonly nowMs: () => number
  /** Returns a number in [0, 1), for jitter. */
  readonly random: () => number
  /** The highest database version in any reply so far. */
  seen: SeenVersion.SeenVersion
  /** The node in this process, if the client belongs to one. */
  readonly ownNode: NodeId | undefined
  /** The latest refusal by `ownNode` because its event loop lags, and when that expires. */
  shedding: { readonly error: CallError; readonly untilMs: number } | undefined
}

/** The parameters of a call, which are the same for all its attempts. */
export interface CallParams {
  readonly service: string
  readonly repeat: Repeat
  /** What to send. */
  readonly spec: CallSpec
  readonly idempotencyKey: string | undefined
  readonly isKeyGenerated?: boolean
  /** If set, the call goes to this node only and is not retried. */
  readonly node: Address | undefined
  /** That of the request for which the call is made. */
  readonly party?: string | undefined
  readonly span: Tracer.AnySpan | undefined
  readonly startMs: number
  readonly deadlineMs: number
}

/** If the client has never reached a node, a call gives up after this long, even before its deadline. */
const unreachableMaxMs = 5000
/** Extra wait after the deadline for the node's timeout reply, which says whether the handler started. */
const replyGraceMs = 100

export class Call<A, E> implements Request, Expirable {
  readonly countsTowardLimits: boolean
  readonly party: string | undefined
  readonly onOpen: Request["onOpen"]
  /** When the timer expires this call. Starts as `params.deadlineMs`; `expire` may add `replyGraceMs`. */
  deadlineMs: number
  /** This call's position in `Deadlines`, which maintains it. */
  timerIndex = -1
  body: Uint8Array
  readonly #shared: SharedState
  readonly #params: CallParams
  readonly #context: Context.Context<never>
  readonly #decodeReply: DecodeReply<A, E>
  readonly #resume: (effect: Effect.Effect<A, E | CallError>) => void
  #retryState: RetryPolicy.State
  /** The encoded request, as it was last sent. */
  #request: EncodedRequest
  /** The connection of the current attempt, until the node replies. */
  #connection: ClientConnection | undefined
  /** Placement counts the attempt as in flight until `done` is called. */
  #placementTicket: PlacementTicket | undefined
  #requestId = 0
  /** False while the request is queued in the connection, which calls `head` at the moment it sends. */
  #isSent = false
  /** The slow step in progress, if any. */
  #fiber: Fiber.Fiber<unknown, unknown> | undefined
  /**
   * Set once an attempt may have run. The call then fails with this error even if a later attempt is
   * refused, because a refusal would imply that the call never ran.
   */
  #unknownOutcome: CallError | undefined
  /** The error of the latest failed attempt, not counting those that found no node for now. */
  #lastError: CallError | undefined
  #firstLostNode: NodeId | undefined
  #isDone = false

  constructor(
    shared: SharedState,
    params: CallParams,
    context: Context.Context<never>,
    decodeReply: DecodeReply<A, E>,
    resume: (effect: Effect.Effect<A, E | CallError>) => void
  ) {
    this.#shared = shared
    this.#params = params
    this.#context = context
    this.#decodeReply = decodeReply
    this.#resume = resume
    this.countsTowardLimits = params.spec.countsTowardLimits
    this.party = params.party ?? params.spec.caller?.user
    this.onOpen = params.spec.onOpen
    this.deadlineMs = params.deadlineMs
    this.#retryState = RetryPolicy.initial(params.repeat, {
      isDatabase: databaseKindOf(params.service) !== undefined
    })
    this.#request = params.spec.request
    this.body = this.#request.body
  }

  start(): void {
    const { budget, deadlines, selector } = this.#shared
    const { node, service, startMs } = this.#params
    if (this.deadlineMs <= startMs) return this.#end(Effect.fail(this.#deadlineExceeded()))
    RetryBudget.recordCall(budget, startMs)
    deadlines.add(this)
    if (node !== undefined)
      return this.#fork(selector.connectTo(service, node), (selection) => this.#attempt(selection))
    const selection = selector.selectNow(service, startMs, this.#isMutation)
    if (selection === undefined) this.#selectNode()
    else this.#attempt(selection)
  }

  /** Cancels the call when the calling fiber is interrupted. */
  interrupt(): void {
    if (this.#isDone) return
    this.#markDone()
    this.#cancelAttempt()
  }

  get #isMutation(): boolean {
    return this.#params.spec.codec?.prefersLeader === true
  }

  #selectNode(): void {
    const { selector } = this.#shared
    const { service } = this.#params
    const select = selector.select(service, this.#retryState.exclude, this.#isMutation)
    this.#fork(select, (selection) => this.#attempt(selection))
  }

  /** Forks `effect` and passes its value to `next`. A failure retries or ends the call. */
  #fork<B>(effect: Effect.Effect<B, AttemptFailed | CallError>, next: (value: B) => void): void {
    const fiber = Effect.runForkWith(this.#context)(effect)
    this.#fiber = fiber
    fiber.addObserver((exit) => {
      this.#fiber = undefined
      if (exit._tag === "Success") return next(exit.value)
      if (this.#isDone) return
      const reason = exit.cause.reasons[0]
      if (reason?._tag !== "Fail") return this.#end(Effect.failCause(exit.cause as never))
      if (reason.error instanceof AttemptFailed) this.#retryOrFail(reason.error)
      else this.#end(Effect.fail(reason.error))
    })
  }

  #attempt({ ticket, connection }: Selection): void {
    if (this.#isDone) return ticket?.done(unmeasuredOutcome)
    this.#placementTicket = ticket
    const { request, payload, codec } = this.#params.spec
    // `request` is already encoded in the compact format. If the node does not accept that, encode it again.
    if (codec === undefined || codec.acceptsCompact(connection))
      return this.#send(connection, request)
    this.#fork(Effect.result(codec.encode(payload, connection)), (encoded) => {
      if (this.#isDone) return
      if (encoded._tag === "Success") this.#send(connection, encoded.success)
      else this.#failAttempt(fromRefusal(connection.node, this.#callIdentity(), encoded.failure))
    })
  }

  #send(connection: ClientConnection, request: EncodedRequest): void {
    this.#request = request
    this.body = request.body
    this.#connection = connection
    this.#isSent = false
    if (this.#params.span?._tag === "Span")
      this.#params.span.attribute("distri.node", connection.node)
    const id = connection.send(this)
    if (id === undefined) this.onLost(new RequestLost({ node: connection.node, started: false }))
    else this.#requestId = id
  }

  // The `Request` interface, which ClientConnection calls.

  /** The connection abandons a silent node only if this function is defined and returns true. */
  get canRetryElsewhere(): (() => boolean) | undefined {
    return this.#placementTicket !== undefined && RetryPolicy.abandonsSilentNode(this.#retryState)
      ? this.#shared.selector.hasAlternativeNode
      : undefined
  }

  head(): RequestHead {
    const { nowMs, seen: own } = this.#shared
    const { caller, seen: inherited = own } = this.#params.spec
    const seen = inherited.version > own.version ? inherited : own
    this.#isSent = true
    return {
      target: this.#request.target,
      size: this.body.length,
      remainingMs: Math.max(0, this.#params.deadlineMs - nowMs()),
      log: seen.log,
      seen: seen.version,
      idempotencyKey: this.#params.idempotencyKey,
      traceparent: toTraceparent(this.#params.span),
      user: caller?.user,
      headers: caller?.headers,
      party: this.#params.party,
      isKeyGenerated: this.#params.isKeyGenerated
    }
  }

  onReply(reply: Reply): void {
    const shared = this.#shared
    const { load, refusal } = reply.head
    if (refusal !== undefined && !this.#isDone) return this.#onRefusal(reply, refusal)
    if (load.version !== shared.seen.version || load.log !== shared.seen.log)
      shared.seen = SeenVersion.update(shared.seen, load, shared.nowMs())
    // A stream gets a second reply when it ends. The first reply has already completed this call.
    if (this.#isDone) return
    this.#placementTicket?.done(
      answeredOutcome,
      load.meanMs === undefined ? undefined : { load, meanMs: load.meanMs }
    )
    this.#connection = undefined
    this.#end(this.#decode(reply))
  }

  #onRefusal(reply: Reply, refusal: RpcError): void {
    const connection = this.#connection!
    this.#connection = undefined
    // If the refusal shows that the node needs another encoding, resend to the same node.
    if (this.#params.spec.codec?.renegotiate(connection, this.#request, reply) === true)
      this.#attempt({ connection, ticket: this.#placementTicket })
    else this.#failAttempt(fromRefusal(connection.node, this.#callIdentity(), refusal))
  }

  onLost({ started }: RequestLost): void {
    const connection = this.#connection!
    // If the connection has abandoned a silent node, the request is still pending there.
    connection.cancel(this.#requestId)
    this.#failAttempt(fromLostConnection(connection.node, this.#callIdentity(), started))
  }

  // The `Expirable` interface, which the deadline timer calls.

  expire(): void {
    const isGraceUnused = this.deadlineMs === this.#params.deadlineMs
    if (this.#isAwaitingReply() && isGraceUnused) {
      this.deadlineMs += replyGraceMs
      return this.#shared.deadlines.add(this)
    }
    const error = this.#deadlineExceeded()
    this.#markDone()
    this.#cancelAttempt()
    this.#resume(Effect.fail(error))
  }

  /** Reports the failure to Placement. An `RpcError` is final: it ends the call without a retry. */
  #failAttempt(failure: NodeFailure | RpcError): void {
    const ticket = this.#placementTicket
    this.#connection = undefined
    this.#placementTicket = undefined
    if (failure instanceof AttemptFailed) {
      ticket?.done(this.party && isOfParty(failure.error) ? unmeasuredOutcome : failure.outcome)
      return this.#retryOrFail(failure)
    }
    const isHandlerFailure = failure._tag === "ServiceFailed"
    const isTimeout = failure._tag === "DeadlineExceeded" && failure.conflicts === undefined
    const isNodeAtFault = isHandlerFailure || isTimeout
    ticket?.done(isNodeAtFault ? penalizedOutcome : unmeasuredOutcome)
    // A lack of room leaves the key unused, so an earlier attempt may still commit (FN70).
    const isOutcome = isHandlerFailure && !isLackOfRoom(failure.code)
    this.#end(Effect.fail(isOutcome ? failure : (this.#unknownOutcome ?? failure)))
  }

  #retryOrFail({ error, node, outcome }: AttemptFailed): void {
    const { budget, nowMs, selector, random } = this.#shared
    recordFailedAttempt(this.#context, node, error)
    if (outcome._tag === "Failed" && outcome.reason !== "NotSent") this.#unknownOutcome ??= error
    // A refusal by a node that has left since would hide `ServiceNotFound` (CL30).
    if (outcome._tag !== "NoNodeAvailable" || error._tag === "ServiceNotFound")
      this.#lastError = error
    // The caller chose the node, so there is no other node to try.
    if (this.#params.node !== undefined) return this.#end(Effect.fail(error))
    const now = nowMs()
    if (
      node === this.#shared.ownNode &&
      error._tag === "Overloaded" &&
      error.reason === "eventLoop"
    )
      this.#shared.shedding = { error, untilMs: now + error.retryAfterMs }
    const giveUpAtMs = selector.hasReachedCloud()
      ? Infinity
      : this.#params.startMs + unreachableMaxMs
    const [state, decision] = RetryPolicy.step(this.#retryState, node, outcome, {
      remainingMs: Math.min(this.#params.deadlineMs, giveUpAtMs) - now,
      random: random(),
      tryWithdraw: () => RetryBudget.tryWithdraw(budget, now)
    })
    this.#retryState = state
    const lostNode = outcome._tag === "Failed" && outcome.reason === "NodeLost" ? node : undefined
    this.#firstLostNode ??= lostNode
    switch (decision._tag) {
      case "GiveUp":
        return this.#end(Effect.fail(this.#unknownOutcome ?? this.#lastError ?? error))
      case "Ambiguous":
        return this.#end(
          Effect.fail(this.#secondLossError(lostNode) ?? this.#unknownOutcome ?? error)
        )
      case "Wait":
        return this.#retryAfter(decision.ms, now)
      case "TryAnotherNode":
        return this.#selectNode()
    }
  }

  /** Retries run on the very thread that lags. So a call waits only once for its own node to stop shedding (CL35). */
  #retryAfter(waitMs: number, nowMs: number): void {
    const { shedding } = this.#shared
    if (shedding !== undefined && nowMs < shedding.untilMs && this.#retryState.backoffs > 1)
      return this.#end(Effect.fail(this.#unknownOutcome ?? shedding.error))
    this.#fork(Effect.sleep(waitMs), () => {
      if (!this.#isDone) this.#selectNode()
    })
  }

  /** If `node` is the second node lost during this call, returns an error that names both. */
  #secondLossError(node: NodeId | undefined): CallError | undefined {
    const firstNode = this.#firstLostNode
    return firstNode !== undefined && node !== undefined && firstNode !== node
      ? new UnknownOutcome({ ...this.#callIdentity(), node, before: firstNode })
      : undefined
  }

  #cancelAttempt(): void {
    this.#connection?.cancel(this.#requestId)
    this.#connection = undefined
    this.#placementTicket?.done(unmeasuredOutcome)
    this.#fiber?.interruptUnsafe()
  }

  #markDone(): void {
    this.#isDone = true
    this.#shared.deadlines.delete(this)
  }

  #end(result: Effect.Effect<A, E | CallError>): void {
    this.#markDone()
    this.#resume(result)
  }

  /** An exception while decoding must fail this call only, not the connection's read loop. */
  #decode(reply: Reply): Effect.Effect<A, E> {
    try {
      return this.#decodeReply(reply, this.#request, this.#unknownOutcome)
    } catch (defect) {
      return Effect.die(defect)
    }
  }

  #callIdentity(): CallIdentity {
    const { idempotencyKey, service } = this.#params
    return idempotencyKey === undefined ? { service } : { service, idempotencyKey }
  }

  #isAwaitingReply(): boolean {
    return this.#connection !== undefined && this.#isSent
  }

  #deadlineExceeded(): DeadlineExceeded {
    const started = this.#unknownOutcome !== undefined || this.#isAwaitingReply()
    return new DeadlineExceeded({ ...this.#callIdentity(), started })
  }
}

// These outcomes end the call, so `RetryPolicy` never gets them. Placement records, respectively, the node's
// latency, a penalty, or nothing.
const answeredOutcome = { _tag: "Answered" } as const
const penalizedOutcome = { _tag: "Failed" } as const
const unmeasuredOutcome = { _tag: "Refused" } as const

/** The node may have room for other parties, so Placement must not avoid it for them (FA21). */
const isOfParty = (error: CallError) =>
  error._tag === "Overloaded" && (error.reason === "connection" || error.reason === "deadline")

/** The failure of one attempt. `RetryPolicy` defines the outcomes, and decides by them whether to retry. */
export class AttemptFailed<O extends RetryPolicy.Outcome = RetryPolicy.Outcome> {
  readonly node: NodeId | undefined
  readonly outcome: O
  /** The error of the call if it is not retried. */
  readonly error: CallError

  constructor(node: NodeId | undefined, outcome: O, error: CallError) {
    this.node = node
    this.outcome = outcome
    this.error = error
  }
}

type NodeFailure = AttemptFailed<RetryPolicy.NodeOutcome>

/** Identifies the call in an error. */
interface CallIdentity {
  readonly service: string
  readonly idempotencyKey?: string
}

/** Classifies a node's refusal, or a failure to encode for it. A final error is returned unchanged. */
const fromRefusal = (
  node: NodeId,
  call: CallIdentity,
  refusal: RpcError
): NodeFailure | RpcError => {
  switch (refusal._tag) {
    case "NotReady":
      return refusal.started === true
        ? new AttemptFailed(
            node,
            { _tag: "Failed", reason: "Aborted" },
            new UnknownOutcome({ ...call, node, why: refusal.state })
          )
        : new AttemptFailed(node, { _tag: "Refused", permanent: false }, refusal)
    case "Draining":
      return new AttemptFailed(node, { _tag: "Refused", permanent: false }, refusal)
    case "Overloaded":
      return new AttemptFailed(
        node,
        { _tag: "Overloaded", retryAfterMs: refusal.retryAfterMs },
        refusal
      )
    case "VersionMismatch":
    case "ServiceNotFound":
      return new AttemptFailed(node, { _tag: "Refused", permanent: true }, refusal)
    default:
      return refusal
  }
}

const fromLostConnection = (node: NodeId, call: CallIdentity, started: boolean): NodeFailure =>
  new AttemptFailed(
    node,
    { _tag: "Failed", reason: started ? "NodeLost" : "NotSent" },
    started
      ? new UnknownOutcome({ ...call, node })
      : new CloudUnreachable({
          service: call.service,
          tried: [{ node, why: "the connection was lost before the request was sent" }]
        })
  )

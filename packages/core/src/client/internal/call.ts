/**
 * One call on its way: through its attempts, within its deadline, to one answer.
 *
 * ```
 *   begin ──▶ place ──▶ attempt ──▶ answered ──▶ the caller
 *               ▲          │
 *               │          ▼
 *               └─────── missed ──▶ the caller, when the rules say that there is no use
 * ```
 *
 * Each step is a plain call, so that a call costs no fiber where nothing has to be waited for but the
 * answer. What takes time (a probe, a dial, a pause) runs in a fiber of its own. The rules are in
 * `../pure/Attempts.ts`.
 */
import type * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Fiber from "effect/Fiber"
import type { Ticket } from "../../nodes/Placement.ts"
import type { NodeId } from "../../rpc/UpdateInfo.ts"
import {
  type ClientConnection,
  type Reply,
  type Request,
  RequestLost
} from "../../rpc/ClientConnection.ts"
import type { RequestHead } from "../../rpc/Wire.ts"
import type { Repeat } from "../../rpc/Access.ts"
import { DatabaseServices } from "../../database/DatabaseServices.ts"
import { DeadlineExceeded, type Refusal } from "../../rpc/RpcError.ts"
import type { Address } from "../../transport/Address.ts"
import { type CallError, UnknownOutcome } from "../CallError.ts"
import * as RetryPolicy from "../pure/RetryPolicy.ts"
import * as RetryBudget from "../pure/RetryBudget.ts"
import * as SeenVersion from "../pure/SeenVersion.ts"
import type { Deadlines, Due } from "./deadlines.ts"
import * as Missed from "./missed.ts"
import type { Place, Places } from "./place.ts"
import type { Form, Typed } from "../../rpc/codec/ServiceCodec.ts"

/** What all calls of a client share. */
export interface Shared {
  readonly places: Places
  readonly deadlines: Deadlines
  readonly budget: RetryBudget.RetryBudget
  readonly nowMs: () => number
  /** From 0 to 1. */
  readonly random: () => number
  seen: SeenVersion.Seen
}

/** A call as it is asked for. */
export interface ToCall extends Pick<Request, "isLoad" | "opened"> {
  readonly form: Form
  /** Absent: the call is by name, and the nodes say. */
  readonly repeat?: Repeat | undefined
  /** Encodes `payload` for a node that takes another form. */
  readonly typed?: Typed
  readonly payload?: unknown
}

/** What the caller wants done. */
export interface Wanted {
  readonly service: string
  readonly repeat: Repeat
  readonly call: ToCall
  readonly idempotencyKey: string | undefined
  /** The one node that is asked. */
  readonly node: Address | undefined
  readonly startMs: number
  readonly deadlineMs: number
}

/**
 * Makes the result of an answer, which has the form of its request. `doubt`: why an earlier attempt may have
 * run, if one may.
 */
export type Finish<A, E> = (
  reply: Reply,
  form: Form,
  doubt: CallError | undefined
) => Effect.Effect<A, E>

/** Where nothing was ever there, nothing is waited for as long as for a cloud that is busy. */
const unreachableMaxMs = 5000
/** The node ends what it has as well, and knows whether it had begun: so long its word is waited for. */
const lastWordMs = 100

export class Call<A, E> implements Request, Due {
  readonly isLoad: boolean
  readonly opened: Request["opened"]
  deadlineMs: number
  place = -1
  body: Uint8Array
  readonly #shared: Shared
  readonly #wanted: Wanted
  readonly #context: Context.Context<never>
  readonly #finish: Finish<A, E>
  readonly #resume: (effect: Effect.Effect<A, E | CallError>) => void
  #state: RetryPolicy.State
  #form: Form
  /** The node that is asked, while it has not answered. */
  #at: ClientConnection | undefined
  #ticket: Ticket | undefined
  #id = 0
  /** Whether the request has left, or still waits for room. */
  #hasLeft = false
  /** What is waited for beside an answer. */
  #fiber: Fiber.Fiber<unknown, unknown> | undefined
  /** Once an attempt may have run, no later refusal says that the call did not start. */
  #doubt: CallError | undefined
  #last: CallError | undefined
  #lostNode: NodeId | undefined
  #isOver = false

  constructor(
    shared: Shared,
    wanted: Wanted,
    context: Context.Context<never>,
    finish: Finish<A, E>,
    resume: (effect: Effect.Effect<A, E | CallError>) => void
  ) {
    this.#shared = shared
    this.#wanted = wanted
    this.#context = context
    this.#finish = finish
    this.#resume = resume
    this.isLoad = wanted.call.isLoad
    this.opened = wanted.call.opened
    this.deadlineMs = wanted.deadlineMs
    this.#state = RetryPolicy.initial(wanted.repeat, {
      isOwn: DatabaseServices.requests.has(wanted.service)
    })
    this.#form = wanted.call.form
    this.body = this.#form.body
  }

  begin(): void {
    const { budget, deadlines, places } = this.#shared
    const { node, service, startMs } = this.#wanted
    if (this.deadlineMs <= startMs) return this.#end(Effect.fail(this.#late()))
    RetryBudget.called(budget, startMs)
    deadlines.add(this)
    if (node !== undefined)
      return this.#await(places.at(service, node), (place) => this.#attempt(place))
    const place = places.now(service, startMs)
    if (place === undefined) this.#place()
    else this.#attempt(place)
  }

  /** The caller has gone. */
  interrupt(): void {
    if (this.#isOver) return
    this.#close()
    this.#letGo()
  }

  #place(): void {
    const { places } = this.#shared
    const place = places.later(this.#wanted.service, this.#state.exclude)
    this.#await(place, (place) => this.#attempt(place))
  }

  /** Goes on with what `effect` gives, or with why there is none. */
  #await<B>(effect: Effect.Effect<B, Missed.Missed | CallError>, next: (value: B) => void): void {
    const fiber = Effect.runForkWith(this.#context)(effect)
    this.#fiber = fiber
    fiber.addObserver((exit) => {
      this.#fiber = undefined
      if (exit._tag === "Success") return next(exit.value)
      if (this.#isOver) return
      const reason = exit.cause.reasons[0]
      if (reason?._tag !== "Fail") return this.#end(Effect.failCause(exit.cause as never))
      if (reason.error instanceof Missed.Missed) this.#missed(reason.error)
      else this.#end(Effect.fail(reason.error))
    })
  }

  #attempt({ ticket, to }: Place): void {
    if (this.#isOver) return ticket?.done({ _tag: "Refused" })
    this.#ticket = ticket
    const { form, payload, typed } = this.#wanted.call
    if (typed === undefined || typed.takesCompact(to)) return this.#send(to, form)
    this.#await(Effect.result(typed.encode(payload, to)), (encoded) => {
      if (this.#isOver) return
      if (encoded._tag === "Success") this.#send(to, encoded.success)
      else this.#miss(Missed.refused(to.node, this.#named(), encoded.failure))
    })
  }

  #send(to: ClientConnection, form: Form): void {
    this.#form = form
    this.body = form.body
    this.#at = to
    this.#hasLeft = false
    const id = to.send(this)
    if (id === undefined) this.failed(new RequestLost({ node: to.node, started: false }))
    else this.#id = id
  }

  // As a request of a connection.

  get mayLeave(): (() => boolean) | undefined {
    // Who has nowhere else to go waits for a node that only pauses.
    return this.#ticket !== undefined && RetryPolicy.leavesSilent(this.#state)
      ? this.#shared.places.hasChoice
      : undefined
  }

  head(): RequestHead {
    const { nowMs, seen } = this.#shared
    this.#hasLeft = true
    return {
      target: this.#form.target,
      size: this.body.length,
      remainingMs: Math.max(0, this.#wanted.deadlineMs - nowMs()),
      log: seen.log,
      seen: seen.version,
      idempotencyKey: this.#wanted.idempotencyKey
    }
  }

  answered(reply: Reply): void {
    const shared = this.#shared
    const { load, refusal } = reply.head
    if (refusal !== undefined && !this.#isOver) return this.#refused(reply, refusal)
    if (load.version !== shared.seen.version || load.log !== shared.seen.log)
      shared.seen = SeenVersion.later(shared.seen, load, shared.nowMs())
    // The last reply of a stream.
    if (this.#isOver) return
    this.#ticket?.done(
      answered,
      load.meanMs === undefined ? undefined : { load, meanMs: load.meanMs }
    )
    this.#at = undefined
    this.#end(this.#finished(reply))
  }

  #refused(reply: Reply, refusal: Refusal): void {
    const to = this.#at!
    this.#at = undefined
    if (this.#wanted.call.typed?.learn(to, this.#form, reply) === true)
      this.#attempt({ to, ticket: this.#ticket })
    else this.#miss(Missed.refused(to.node, this.#named(), refusal))
  }

  failed({ started }: RequestLost): void {
    const at = this.#at!
    at.cancel(this.#id)
    this.#miss(Missed.lost(at.node, this.#named(), started))
  }

  // As one of those that have a deadline.

  expire(): void {
    if (this.#at !== undefined && this.#hasLeft && this.deadlineMs === this.#wanted.deadlineMs) {
      this.deadlineMs += lastWordMs
      return this.#shared.deadlines.add(this)
    }
    const late = this.#late()
    this.#close()
    this.#letGo()
    this.#resume(Effect.fail(late))
  }

  /** An attempt brought no answer: the node is told apart from the call. */
  #miss(missed: Missed.Missed | Refusal): void {
    this.#at = undefined
    this.#ticket?.done(Missed.verdict(missed))
    this.#ticket = undefined
    this.#missed(missed)
  }

  #missed(missed: Missed.Missed | Refusal): void {
    if (!(missed instanceof Missed.Missed)) {
      const ran = missed._tag === "ServiceFailed"
      return this.#end(Effect.fail(ran ? missed : (this.#doubt ?? missed)))
    }
    const { budget, nowMs, places, random } = this.#shared
    const { error, node, outcome } = missed
    if (outcome._tag === "Unknown" || outcome._tag === "Lost") this.#doubt ??= error
    if (outcome._tag !== "NobodyLeft") this.#last = error
    // It has nowhere else to go.
    if (this.#wanted.node !== undefined) return this.#end(Effect.fail(error))
    const now = nowMs()
    const graceMs = places.isReached() ? Infinity : this.#wanted.startMs + unreachableMaxMs
    const [state, decision] = RetryPolicy.step(this.#state, node, outcome, {
      remainingMs: Math.min(this.#wanted.deadlineMs, graceMs) - now,
      random: random(),
      spend: () => RetryBudget.spend(budget, now)
    })
    this.#state = state
    if (outcome._tag === "Lost") this.#lostNode ??= node
    switch (decision._tag) {
      case "GiveUp":
        return this.#end(Effect.fail(this.#doubt ?? this.#last ?? error))
      case "Ambiguous":
        return this.#end(Effect.fail(this.#lostTwice(missed) ?? this.#doubt ?? error))
      case "Wait":
        return this.#await(Effect.sleep(decision.ms), () => this.#isOver || this.#place())
      case "Elsewhere":
        return this.#place()
    }
  }

  /** Why the call goes to no third node, if two were lost while they had it. */
  #lostTwice({ node, outcome }: Missed.Missed): CallError | undefined {
    const before = this.#lostNode
    return outcome._tag === "Lost" && before !== undefined && node !== undefined && before !== node
      ? new UnknownOutcome({ ...this.#named(), node, before })
      : undefined
  }

  /** Stops what is under way. */
  #letGo(): void {
    this.#at?.cancel(this.#id)
    this.#at = undefined
    this.#ticket?.done({ _tag: "Refused" })
    this.#fiber?.interruptUnsafe()
  }

  #close(): void {
    this.#isOver = true
    this.#shared.deadlines.delete(this)
  }

  #end(result: Effect.Effect<A, E | CallError>): void {
    this.#close()
    this.#resume(result)
  }

  /** A defect is its caller's, and not that of the connection. */
  #finished(reply: Reply): Effect.Effect<A, E> {
    try {
      return this.#finish(reply, this.#form, this.#doubt)
    } catch (defect) {
      return Effect.die(defect)
    }
  }

  #named(): Missed.Named {
    const { idempotencyKey, service } = this.#wanted
    return idempotencyKey === undefined ? { service } : { service, idempotencyKey }
  }

  #late(): DeadlineExceeded {
    const started = this.#doubt !== undefined || (this.#at !== undefined && this.#hasLeft)
    return new DeadlineExceeded({ ...this.#named(), started })
  }
}

const answered = { _tag: "Answered" } as const

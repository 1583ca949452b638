/**
 * The requests that a node has taken: carries out what `Admission` decides about them.
 *
 * A request that starts runs its handler. When that has ended, `Admission` hears of it, the answer is sent,
 * and only then is given back what the request held.
 */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import type { Asking } from "../Access.ts"
import type { Answer, Endpoint } from "../Endpoint.ts"
import * as Admission from "../pure/Admission.ts"
import * as Histogram from "../pure/Histogram.ts"
import { DeadlineExceeded, Draining, Overloaded, type Refusal, ServiceFailed } from "../RpcError.ts"
import type { LoadHead, RequestHead } from "../Wire.ts"
import { keysOf } from "./requestKeys.ts"
import type { Streams } from "./streamHandler.ts"

/**
 * How a request is answered: at once, or by what is returned. That fails when nobody is there any more.
 */
export type Respond = (answer: Answer, load: LoadHead) => Effect.Effect<void, unknown> | undefined

/** How a request that streams is opened. */
export type Open = (load: LoadHead) => Streams["open"]

/** A request that was taken. */
export interface Taken {
  readonly endpoint: Endpoint
  readonly caller: Asking & { readonly disconnect?: Effect.Effect<void> }
  readonly head: RequestHead
  readonly respond: Respond
  readonly open: Open | undefined
  readonly deadlineMs: number
}

interface Entry extends Taken {
  body: Uint8Array
  fiber: Fiber.Fiber<unknown, unknown> | undefined
  interruption: Admission.Interruption | undefined
}

export interface Environment {
  readonly node: string
  readonly state: Admission.State
  readonly nowMs: () => number
  readonly load: (service: string) => LoadHead
  /** Handler times, by service. */
  readonly times: ReadonlyMap<string, Histogram.Histogram>
  readonly fork: (effect: Effect.Effect<void>) => Fiber.Fiber<void>
}

export class RequestTable {
  readonly #environment: Environment
  readonly #entries = new Map<number, Entry>()
  readonly #commands: Array<Admission.Command> = []
  readonly #draining = Latch.makeUnsafe(false)
  #obeying = false

  constructor(environment: Environment) {
    this.#environment = environment
  }

  add(id: number, taken: Taken): void {
    this.#entries.set(id, { ...taken, body: nothing, fiber: undefined, interruption: undefined })
  }

  /** `wholeMs`: when the body was whole. */
  start(id: number, body: Uint8Array, wholeMs?: number): void {
    const entry = this.#entries.get(id)
    if (entry === undefined) return
    entry.body = body
    this.obey(Admission.uploaded(this.#environment.state, id, wholeMs ?? this.#environment.nowMs()))
  }

  cancel(id: number): void {
    const commands = Admission.cancelled(this.#environment.state, id)
    this.obey(commands)
    // One that runs is forgotten when its handler has ended, also if that is only about to start.
    if (commands.length === 0 && this.#entries.get(id)?.fiber === undefined)
      this.#entries.delete(id)
  }

  /**
   * Carries out commands, in order. A handler may end before `start` returns, and so start the next
   * one of its lane: what comes meanwhile waits here, or a long queue would overflow the stack.
   */
  obey(commands: ReadonlyArray<Admission.Command>): void {
    this.#commands.push(...commands)
    if (this.#obeying) return
    this.#obeying = true
    try {
      for (let next = this.#commands.shift(); next !== undefined; next = this.#commands.shift()) {
        this.#obey(next)
      }
    } finally {
      this.#obeying = false
    }
  }

  drain(): void {
    this.obey(Admission.drain(this.#environment.state))
    this.#draining.openUnsafe()
  }

  get interruptAll(): Effect.Effect<void> {
    return Effect.suspend(() =>
      Fiber.interruptAll(Array.from(this.#entries.values()).flatMap(({ fiber }) => fiber ?? []))
    )
  }

  #obey(command: Admission.Command): void {
    const entry = this.#entries.get(command.id)
    if (entry === undefined) return
    const { fork, load, node } = this.#environment
    switch (command._tag) {
      case "Start": {
        this.#start(command.id, entry)
        return
      }
      case "Interrupt": {
        entry.interruption = command.why
        entry.fiber?.interruptUnsafe()
        return
      }
      case "Disconnect": {
        fork(entry.caller.disconnect ?? Effect.void)
        return
      }
      case "Answer": {
        this.#entries.delete(command.id)
        const refusal =
          command.why === "Draining" ? new Draining({ node }) : expired(entry.head, false)
        const more = entry.respond(refused(refusal), load(entry.endpoint.name))
        if (more !== undefined) fork(Effect.ignore(more))
        return
      }
    }
  }

  #start(id: number, entry: Entry): void {
    const { caller, deadlineMs, endpoint, head } = entry
    const { idempotencyKey, log, seen } = head
    const startedMs = Admission.startedMs(this.#environment.state, id)
    const request = { ...keysOf(caller, idempotencyKey), seen, log, deadlineMs }
    const ended = (answer: Answer | undefined) => {
      try {
        this.#ended(id, entry, startedMs, answer && this.#kept(id, entry, answer))
      } catch (defect) {
        // A rule is broken: the node stops.
        this.#environment.fork(Effect.die(defect))
      }
    }
    const streams = endpoint.flow && this.#streamsOf(entry)
    entry.fiber = endpoint.start(head.target, entry.body, request, caller.identity, ended, streams)
  }

  #streamsOf({ endpoint, open }: Entry): Streams {
    const { load, node } = this.#environment
    return {
      open: Effect.suspend(() => open!(load(endpoint.name))),
      draining: Effect.map(this.#draining.await, () => new Draining({ node }))
    }
  }

  #ended(id: number, entry: Entry, startedMs: number, answer: Answer | undefined): void {
    const { load, nowMs, state, times } = this.#environment
    const { endpoint } = entry
    entry.body = nothing
    const endedMs = nowMs()
    const ok = answer !== undefined && !isBroken(answer)
    if (ok && !endpoint.traits.waits && !endpoint.flow)
      Histogram.record(times.get(endpoint.name)!, endedMs - startedMs)
    const replyBytes = answer?.body?.length ?? 0
    this.obey(Admission.finished(state, id, ok, endedMs, replyBytes))
    const last = this.#lastWord(id, entry, answer)
    const more = last === undefined ? undefined : entry.respond(last, load(endpoint.name))
    if (more === undefined) return this.#release(id)
    this.#environment.fork(
      Effect.ensuring(
        Effect.ignore(more),
        Effect.sync(() => this.#release(id))
      )
    )
  }

  /** A read of the database has no effect, so it can be refused even now. */
  #kept(id: number, { endpoint: { traits } }: Entry, answer: Answer): Answer {
    const isRead = traits.access === "database" && traits.repeat === "read"
    return !isRead || Admission.takesAnswer(this.#environment.state, id)
      ? answer
      : refused(new Overloaded({ reason: "memory", retryAfterMs: 250 }))
  }

  #release(id: number): void {
    this.#entries.delete(id)
    Admission.released(this.#environment.state, id)
  }

  /** Who was cancelled or stopped gets no answer: the caller has gone, or the connection goes. */
  #lastWord(
    id: number,
    { endpoint, head, interruption }: Entry,
    answer: Answer | undefined
  ): Answer | undefined {
    if (interruption === "cancelled") return undefined
    if (answer !== undefined) return answer
    if (interruption === "deadline") return refused(expired(head, true))
    if (interruption === "stopped" && !endpoint.flow) return undefined
    const { fork, node } = this.#environment
    if (interruption !== undefined) return refused(new Draining({ node }))
    // To its caller that is no different from breaking.
    const { service } = head.target
    const reference = `interrupted-${id}`
    fork(
      Effect.logError(
        `${service} failed (${reference}): its handler was interrupted from inside. It waited for a fiber that was interrupted, or ran Effect.interrupt itself; with Fiber.await it can see how the fiber ended`
      )
    )
    return refused(new ServiceFailed({ service, node, reference }))
  }
}

/** The answer to a request whose time is over. */
export const expired = ({ idempotencyKey, target }: RequestHead, started: boolean) =>
  new DeadlineExceeded({
    service: target.service,
    started,
    ...(idempotencyKey !== undefined && { idempotencyKey })
  })

const nothing = new Uint8Array()

const refused = (refusal: Refusal): Answer => ({ outcome: "refused", refusal })

const isBroken = (answer: Answer) =>
  answer.outcome === "refused" && answer.refusal._tag === "ServiceFailed"

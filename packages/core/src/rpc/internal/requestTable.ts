/**
 * The requests that a node has taken: carries out what `Admission` decides about them.
 *
 * A request that starts runs its handler. When that has ended, `Admission` hears of it, the answer is sent,
 * and only then is given back what the request held.
 */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import { type Callers, type Principal, refusalOf } from "../Access.ts"
import type { Answer, Endpoint } from "../Endpoint.ts"
import * as Histogram from "../pure/Histogram.ts"
import {
  BodyTooLarge,
  DeadlineExceeded,
  Draining,
  NotAuthorized,
  NotReady,
  Overloaded,
  type RpcError,
  ServiceFailed,
  ServiceNotFound,
  VersionMismatch
} from "../RpcError.ts"
import type { LoadHead, RequestHead, Target } from "../Wire.ts"
import { keysOf } from "../RequestContext.ts"
import type { Streams } from "./streamHandler.ts"
import { schemaMismatch } from "../codec/Compatibility.ts"
import { describeFlow } from "../codec/Parts.ts"
import * as Admission from "../pure/Admission.ts"
import { callersOf } from "../Service.ts"

/**
 * How a request is answered: at once, or by what is returned. That fails when nobody is there any more.
 */
export type Respond = (answer: Answer, load: LoadHead) => Effect.Effect<void, unknown> | undefined

/** How a request that streams is opened. */
export type Open = (load: LoadHead) => Streams["open"]

/** A request that was taken. */
export interface AcceptedRequest {
  readonly endpoint: Endpoint
  readonly caller: Caller
  readonly head: RequestHead
  readonly respond: Respond
  readonly open: Open | undefined
  readonly deadlineMs: number
}

interface Entry extends AcceptedRequest {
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

  add(id: number, taken: AcceptedRequest): void {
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
    if (ok && !endpoint.options.waits && !endpoint.flow)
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
  #kept(id: number, { endpoint: { options } }: Entry, answer: Answer): Answer {
    const isRead = options.access === "database" && options.repeat === "read"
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
const expired = ({ idempotencyKey, target }: RequestHead, started: boolean) =>
  new DeadlineExceeded({
    service: target.service,
    started,
    ...(idempotencyKey !== undefined && { idempotencyKey })
  })

const nothing = new Uint8Array()

const refused = (refusal: RpcError): Answer => ({ outcome: "refused", refusal })

const isBroken = (answer: Answer) =>
  answer.outcome === "refused" && answer.refusal._tag === "ServiceFailed"

export interface Caller extends Principal {
  /** Names the connection; each has a limit of requests in flight. */
  readonly connection: number
  /** Ends it at once. */
  readonly disconnect?: Effect.Effect<void>
}

/** The id of a request that was taken, or why it was not. */
export type Arrive = (
  caller: Caller,
  head: RequestHead,
  respond: Respond,
  open?: Open
) =>
  | { readonly id: number; readonly arrivedMs?: number }
  | { readonly refusal: RpcError; readonly body?: Uint8Array }

/** The longest deadline of any call: 10 minutes. */
const remainingMaxMs = 600_000

/** A refusal names this many services, so that it stays small, */
const offeredMax = 50
/** and has this many characters of what a rule says. */
const reasonMaxLength = 2000

export const makeArrive = (options: {
  readonly node: string
  readonly state: Admission.State
  readonly endpoints: ReadonlyMap<string, Endpoint>
  readonly callers: (endpoint: Endpoint) => Callers
  /** Hears of a rule that is broken. */
  readonly broken: (service: string, defect: unknown) => void
  readonly table: RequestTable
  readonly nowMs: () => number
  readonly pressure: () => { readonly heapRatio: number; readonly eventLoopP99Ms: number }
}): {
  readonly arrive: Arrive
  readonly mayCall: (service: string, caller: Principal) => boolean
} => {
  const { broken, callers, endpoints, node, nowMs, pressure, state, table } = options
  let lastId = 0
  const refuse = (refusal: RpcError) => {
    Admission.refused(state, refusal._tag)
    return { refusal }
  }
  const notAuthorized = (endpoint: Endpoint, caller: Principal): string | undefined => {
    try {
      return refusalOf(callers(endpoint), caller)?.slice(0, reasonMaxLength)
    } catch (defect) {
      broken(endpoint.name, defect)
      return "its rule for callers is broken; the log of the node says how"
    }
  }
  const mayCall = (service: string, caller: Principal) => {
    const endpoint = endpoints.get(service)
    return endpoint !== undefined && notAuthorized(endpoint, caller) === undefined
  }
  const arrive: Arrive = (caller, head, respond, open) => {
    const { fingerprint: theirs, mode, service } = head.target
    const endpoint = endpoints.get(service)
    if (endpoint === undefined) {
      const names = offered(endpoints)
        .filter((endpoint) => notAuthorized(endpoint, caller) === undefined)
        .map(({ name }) => name)
        .slice(0, offeredMax)
      return refuse(new ServiceNotFound({ service, offered: names }))
    }
    const reason = notAuthorized(endpoint, caller)
    if (reason !== undefined) return refuse(new NotAuthorized({ service, reason }))
    if (theirs !== endpoint.fingerprint && theirs !== endpoint.flow) {
      const refused = refuse(mismatch(endpoint, head.target))
      return mode === "compact" ? { ...refused, body: endpoint.shape() } : refused
    }
    const id = ++lastId
    const arrivedMs = nowMs()
    // A stream has no deadline: its caller limits the time between items.
    const remainingMs = endpoint.flow ? Infinity : Math.min(head.remainingMs, remainingMaxMs)
    const verdict = Admission.arrive(state, {
      id,
      connection: caller.connection,
      service,
      bytes: head.size,
      trusted: caller.identity._tag === "Node",
      remainingMs,
      nowMs: arrivedMs,
      ...pressure()
    })
    if (verdict._tag !== "Accepted") return { refusal: toRefusal(verdict, head, node, state) }
    const deadlineMs = arrivedMs + remainingMs
    table.add(id, { endpoint, caller, head, respond, open, deadlineMs })
    return { id, arrivedMs }
  }
  return { arrive, mayCall }
}

const mismatch = ({ fingerprint: ours, flow, name }: Endpoint, { fingerprint, mode }: Target) =>
  mode === "typed" || mode === "compact"
    ? new VersionMismatch({ what: `the schema of ${name}`, ours, theirs: fingerprint ?? "none" })
    : schemaMismatch(name, {
        path: "the kind",
        caller: describeFlow(fingerprint),
        node: describeFlow(flow)
      })

/** The services that are not only for nodes. */
export const offered = (endpoints: ReadonlyMap<string, Endpoint>) =>
  Array.from(endpoints.values()).filter(({ options }) => callersOf(options) !== "nodes")

const toRefusal = (
  verdict: Exclude<Admission.Verdict, { readonly _tag: "Accepted" }>,
  head: RequestHead,
  node: string,
  state: Admission.State
): RpcError => {
  if (verdict._tag === "Overloaded") return new Overloaded(verdict)
  switch (verdict.why) {
    case "Draining":
      return new Draining({ node })
    case "NotReady":
      return new NotReady({ node, state: state.mode })
    case "BodyTooLarge":
      return new BodyTooLarge({ bytes: head.size, maxBytes: bodyMaxOf(state, head.target.service) })
    case "DeadlineExceeded":
      return expired(head, false)
  }
}

const bodyMaxOf = ({ lanes, limits }: Admission.State, service: string) =>
  Math.min(limits.bodyBytesMax, lanes.get(service)?.bodyBytesMax ?? Infinity)

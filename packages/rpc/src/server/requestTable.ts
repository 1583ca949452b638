/**
 * Holds the requests that `admit.ts` has accepted, and executes the commands of `Admission`: it starts the handler,
 * sends the reply, and only then releases the request's memory.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import { ClientAbort } from "effect/rpc/RpcSchema"
import type * as Tracer from "effect/Tracer"
import type { Mutable } from "effect/Types"
import type { Principal } from "../request/Access.ts"
import { type Endpoint, refusalResponse, type Response } from "./Endpoint.ts"
import { type FailureSink, subjectOf } from "../request/FailureSink.ts"
import {
  DeadlineExceeded,
  Draining,
  Overloaded,
  type RpcError,
  ServiceFailed
} from "../request/RpcError.ts"
import type { LoadHead, RequestHead } from "../wire/Wire.ts"
import { type Request, scopeIdempotencyKey } from "../request/RequestContext.ts"
import type { ServerTelemetry } from "./serverTelemetry.ts"
import type { ServerStream } from "./streamHandler.ts"
import * as Admission from "../admission/pure/Admission.ts"
import { RequestMap } from "../base/pure/RequestMap.ts"

/** Sends a reply synchronously, or returns an effect that sends it and fails if the connection is lost. */
export type Respond = (
  response: Response,
  load: LoadHead
) => Effect.Effect<void, unknown> | undefined

/** Sends the first reply of a streaming call, which tells the caller that the handler is starting. */
export type OpenStream = (load: LoadHead) => ServerStream["open"]

/** A request that `Admission` has accepted. */
export interface AcceptedRequest {
  readonly endpoint: Endpoint
  readonly caller: Caller
  readonly head: RequestHead
  readonly party: string | undefined
  readonly respond: Respond
  /** Required if the service streams, and unused otherwise. */
  readonly open: OpenStream | undefined
  /** On the clock of `Options.nowMs`. `Infinity` for a stream. */
  readonly deadlineMs: number
}

interface Entry extends AcceptedRequest {
  body: Uint8Array
  fiber: Fiber.Fiber<unknown, unknown> | undefined
  interruption: Admission.Interruption | undefined
  /** Set once the handler starts. */
  request: Request | undefined
}

export interface Options {
  readonly node: string
  readonly state: Admission.State
  readonly nowMs: () => number
  /** The node's current load, which every reply carries. */
  readonly load: (service: string) => LoadHead
  readonly telemetry: ServerTelemetry
  readonly failures: FailureSink
  readonly fork: (effect: Effect.Effect<void>) => Fiber.Fiber<void>
}

export class RequestTable {
  readonly #options: Options
  readonly #entries = new RequestMap<Entry>()
  readonly #commands: Array<Admission.Command> = []
  readonly #draining = Latch.makeUnsafe(false)
  #isExecuting = false

  constructor(options: Options) {
    this.#options = options
  }

  add(id: number, request: AcceptedRequest): void {
    const { caller, deadlineMs, endpoint, head, open, party, respond } = request
    // On this path, objects are written out: a spread with further fields is far slower.
    this.#entries.add(id, {
      endpoint,
      caller,
      head,
      party,
      respond,
      open,
      deadlineMs,
      body: noBytes,
      fiber: undefined,
      interruption: undefined,
      request: undefined
    })
  }

  /**
   * Supplies the request's body. `Admission` then decides when the handler starts. `receivedMs` is when the
   * body was complete, by default now.
   */
  completeUpload(id: number, body: Uint8Array, receivedMs?: number): void {
    const entry = this.#entries.get(id)
    if (entry === undefined) return
    entry.body = body
    this.execute(
      Admission.completeUpload(this.#options.state, id, receivedMs ?? this.#options.nowMs())
    )
  }

  cancel(id: number): void {
    const commands = Admission.cancel(this.#options.state, id)
    this.execute(commands)
    // `Admission` answers with `Interrupt` if the handler is running or about to start. Such a request, like
    // any that has a fiber, is removed after its handler ends.
    if (commands.length === 0 && this.#entries.get(id)?.fiber === undefined)
      this.#entries.delete(id)
  }

  /**
   * Executes commands in order. A handler can finish synchronously and start the next request of its service.
   * Re-entrant calls only enqueue their commands, because recursion would overflow the stack on a long queue.
   */
  execute(commands: ReadonlyArray<Admission.Command>): void {
    for (const command of commands) this.#commands.push(command)
    if (this.#isExecuting) return
    this.#isExecuting = true
    try {
      for (let next = this.#commands.shift(); next !== undefined; next = this.#commands.shift()) {
        this.#executeOne(next)
      }
    } finally {
      this.#isExecuting = false
    }
  }

  drain(): void {
    this.execute(Admission.drain(this.#options.state))
    this.#draining.openUnsafe()
  }

  get interruptAll(): Effect.Effect<void> {
    return Effect.suspend(() =>
      Fiber.interruptAll(Array.from(this.#entries.values()).flatMap(({ fiber }) => fiber ?? []))
    )
  }

  #executeOne(command: Admission.Command): void {
    const entry = this.#entries.get(command.id)
    if (entry === undefined) return
    const { fork, load, node } = this.#options
    switch (command._tag) {
      case "Start": {
        this.#startHandler(command.id, entry)
        return
      }
      case "Interrupt": {
        entry.interruption = command.reason
        entry.fiber?.interruptUnsafe(
          undefined,
          command.reason === "cancelled" ? ClientAbort.annotation : undefined
        )
        return
      }
      case "Disconnect": {
        fork(entry.caller.disconnect ?? Effect.void)
        return
      }
      case "Reject": {
        this.#entries.delete(command.id)
        const refusal =
          command.reason === "Draining"
            ? new Draining({ node })
            : deadlineError(entry.head, { started: false })
        this.#keepRefusal(entry, refusal)
        const sendReply = entry.respond(refusalResponse(refusal), load(entry.endpoint.name))
        if (sendReply !== undefined) fork(Effect.ignore(sendReply))
        return
      }
    }
  }

  #startHandler(id: number, entry: Entry): void {
    const { caller, deadlineMs, endpoint, head } = entry
    // `seen` is the highest database version that the caller has seen, and `log` the log id of that version.
    const { headers, idempotencyKey, log, seen, traceparent, user } = head
    const { nowMs, state, telemetry } = this.#options
    const startedMs = Admission.startedMs(state, id)
    const freeSlot = () => this.execute(Admission.freeSlot(state, id, nowMs()))
    const { isLocal } = caller
    const keys = scopeIdempotencyKey(caller, idempotencyKey)
    const context: Mutable<Request> = {
      idempotencyKey: keys.idempotencyKey,
      service: endpoint.name,
      seen,
      log,
      deadlineMs,
      isLocal,
      user,
      headers,
      party: entry.party,
      admitted: { id, connection: caller.connection, traceparent, freeSlot }
    }
    if (caller.isOperator) context.isOperator = true
    if (keys.sent !== undefined) context.sent = keys.sent
    if (head.isKeyGenerated) context.isKeyGenerated = true
    entry.request = context
    const span = endpoint.isTraced ? telemetry.startSpan(head) : undefined
    // `response` is undefined if the handler was interrupted.
    const onEnd = (response: Response | undefined) => {
      try {
        this.#onHandlerEnd(
          id,
          entry,
          startedMs,
          span,
          response && this.#shedIfNoMemory(id, entry, response)
        )
      } catch (defect) {
        // An invariant was violated. `fork` passes the defect to `Halt`, which stops the node.
        this.#options.fork(Effect.die(defect))
      }
    }
    const stream = endpoint.streamKind && this.#streamOf(entry)
    entry.fiber = endpoint.start(
      head.target,
      entry.body,
      context,
      caller.identity,
      onEnd,
      stream,
      span
    )
  }

  #streamOf({ endpoint, open }: Entry): ServerStream {
    const { load, node } = this.#options
    return {
      open: Effect.suspend(() => open!(load(endpoint.name))),
      draining: Effect.map(this.#draining.await, () => new Draining({ node }))
    }
  }

  #onHandlerEnd(
    id: number,
    entry: Entry,
    startedMs: number,
    span: Tracer.Span | undefined,
    response: Response | undefined
  ): void {
    const { load, nowMs, state, telemetry } = this.#options
    const { endpoint } = entry
    entry.body = noBytes
    const endedMs = nowMs()
    const hasCompleted = response !== undefined && !isDefect(response)
    const replyBytes = response?.body?.length ?? 0
    this.execute(Admission.finish(state, id, hasCompleted, endedMs, replyBytes))
    const finalResponse = this.#finalResponse(id, entry, response)
    if (finalResponse?.outcome === "refused") this.#keepRefusal(entry, finalResponse.refusal)
    if (span !== undefined) telemetry.endSpan(span, finalResponse)
    // The statistics leave out internal and monitoring calls (`always`), long polls (`waits`) and streams.
    if (!endpoint.options.always && !endpoint.options.waits && !endpoint.streamKind)
      telemetry.record(endpoint.name, startedMs, endedMs, finalResponse)
    const sendReply =
      finalResponse === undefined ? undefined : entry.respond(finalResponse, load(endpoint.name))
    if (sendReply === undefined) return this.#release(id)
    this.#options.fork(
      Effect.ensuring(
        Effect.ignore(sendReply),
        Effect.sync(() => this.#release(id))
      )
    )
  }

  #keepRefusal(entry: Entry, refusal: RpcError): void {
    // A long poll or a node's own call that runs out of time is a part of normal work.
    const { always, waits } = entry.endpoint.options
    if (refusal._tag === "DeadlineExceeded" && (always || waits)) return
    this.#options.failures.refusal(refusal, subjectOfEntry(entry))
  }

  /**
   * If memory is short, drops the result of a database read. A read has no side effects, so the client can
   * retry.
   */
  #shedIfNoMemory(id: number, { endpoint: { options } }: Entry, response: Response): Response {
    const isRead = options.access === "database" && options.repeat === "read"
    return !isRead || Admission.hasMemoryForReply(this.#options.state, id)
      ? response
      : refusalResponse(new Overloaded({ reason: "memory", retryAfterMs: 250 }))
  }

  #release(id: number): void {
    this.#entries.delete(id)
    Admission.release(this.#options.state, id)
  }

  /**
   * Chooses the reply to send. There is none if the caller cancelled. If `Server.stop` interrupted the
   * handler, only a stream gets one; the caller of another service sees its connection close.
   */
  #finalResponse(id: number, entry: Entry, response: Response | undefined): Response | undefined {
    const { endpoint, head, interruption } = entry
    if (interruption === "cancelled") return undefined
    if (response !== undefined) return response
    if (interruption === "deadline") return refusalResponse(deadlineError(head, { started: true }))
    if (interruption === "stopped" && !endpoint.streamKind) return undefined
    const { failures, fork, node } = this.#options
    if (interruption !== undefined) return refusalResponse(new Draining({ node }))
    // The handler interrupted itself. Report that like any other defect.
    const { service } = head.target
    const reference = `interrupted-${id}`
    const line = `${service} failed (${reference}): its handler interrupted itself. It ran Effect.interrupt, or joined a fiber that was interrupted; use Fiber.await to see how a fiber ended`
    failures.defect(line, { ...subjectOfEntry(entry), cause: Cause.empty, reference })
    fork(Effect.logError(line))
    return refusalResponse(new ServiceFailed({ service, node, reference }))
  }
}

export const deadlineError = (
  { idempotencyKey, target }: RequestHead,
  { started }: { started: boolean }
) =>
  new DeadlineExceeded({
    service: target.service,
    started,
    ...(idempotencyKey !== undefined && { idempotencyKey })
  })

const subjectOfEntry = ({ endpoint, head, party, request }: Entry) =>
  request ? subjectOf(request) : { service: endpoint.name, user: head.user, party }

const noBytes = new Uint8Array()

const isDefect = (response: Response) =>
  response.outcome === "refused" && response.refusal._tag === "ServiceFailed"

export interface Caller extends Principal {
  /** Identifies the connection, for the per-connection limits. */
  readonly connection: number
  /** Overrides the party that a request names. */
  readonly party?: string | undefined
  /** Closes the connection immediately. Used if its transfer stalls while memory is short. */
  readonly disconnect?: Effect.Effect<void>
}

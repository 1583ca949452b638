/**
 * Admission control: decides which requests a node accepts, when each starts, and why others are rejected.
 *
 *            refused                drained, expired, cancelled
 *               ^                               ^
 *   arrive -----+--> uploading --> queued ------+--> running --> finished
 *
 * Pure: no clock, no I/O. Time arrives as `nowMs`. Each service has a lane with its own FIFO queue and
 * concurrency limit, so one service cannot starve another. An expired request never starts. The counters of
 * Stats live here because this state machine checks that they add up (CL21). `AdmissionState.ts` defines
 * lanes, tickets, accounts, and `always` and `counted` services.
 *
 * **Gotchas**
 *
 * The state is mutated in place, because this is the node's hot path. Do not share it outside `Server`.
 */
import { invariant } from "../../invariant.ts"
import type { Overloaded, RpcError } from "../RpcError.ts"
import {
  accountOf,
  updateAccount,
  canStart,
  checkInvariants,
  type Lane,
  findStalledTransfers,
  type State,
  hasMemoryForBody,
  type Ticket
} from "./AdmissionState.ts"

export * from "./AdmissionState.ts"

export type Interruption = "deadline" | "cancelled" | "stopped" | "draining"

/** An action for `RequestTable` to execute, in order. */
export type Command =
  | { readonly _tag: "Start"; readonly id: number }
  /** Interrupt the handler, then call `finish`. */
  | { readonly _tag: "Interrupt"; readonly id: number; readonly why: Interruption }
  /** Close this request's connection, to free the memory of all its requests. */
  | { readonly _tag: "Disconnect"; readonly id: number }
  /** Reply with the error `why` to a request that has not started. */
  | { readonly _tag: "Answer"; readonly id: number; readonly why: "Draining" | "DeadlineExceeded" }

/** Counts a request that was refused before it came to a lane: unknown service, not authorized. */
export const recordRefusal = (state: State, why: RpcError["_tag"]): void => {
  state.counters.received++
  countRefusal(state, why)
  checkInvariants(state)
}

/**
 * Handles a request's head, the metadata before its body. If the request is accepted, reserves memory for the
 * body; the request can start after `completeUpload`. A rejected request reserves nothing and runs no handler
 * (CL9).
 */
export const arrive = (state: State, arrival: Arrival): Decision => {
  const lane = state.lanes.get(arrival.service)
  invariant(lane !== undefined, "CL1: a request comes only to a service that this node offers")
  invariant(!state.tickets.has(arrival.id), "CL8: a request's id is used once")
  const decision = decide(state, lane, arrival)
  if (lane.counted) state.counters.received++
  if (decision._tag !== "Accepted") {
    state.isMemoryShort ||= decision._tag === "Overloaded" && decision.reason === "memory"
    if (lane.counted) {
      countRefusal(state, decision._tag === "Overloaded" ? "Overloaded" : decision.why)
    }
    checkInvariants(state)
    return decision
  }
  if (lane.counted) {
    state.counters.accepted++
    state.queued++
    state.heldBytes += arrival.bytes
  }
  const deadlineMs = arrival.nowMs + arrival.remainingMs
  const ticket: Ticket = {
    id: arrival.id,
    connection: arrival.connection,
    lane,
    bytes: arrival.bytes,
    deadlineMs,
    dueMs: Math.min(deadlineMs, arrival.nowMs + state.limits.uploadIdleMs),
    phase: "uploading",
    startedMs: 0,
    transferMs: arrival.nowMs,
    replyBytes: 0,
    ending: undefined
  }
  state.earliestDueMs = Math.min(state.earliestDueMs, ticket.dueMs)
  updateAccount(state, ticket, 1)
  state.tickets.set(arrival.id, ticket)
  checkInvariants(state)
  return decision
}

/** When the handler of this request started. */
export const startedMs = (state: State, id: number): number => state.tickets.get(id)!.startedMs

/** Records that a request chunk was received or a reply chunk was sent. */
export const recordProgress = (state: State, id: number, nowMs: number): void => {
  const ticket = state.tickets.get(id)
  if (ticket === undefined) return
  accountOf(state, ticket.lane, ticket.connection).progressMs = nowMs
  if (ticket.phase !== "uploading") return
  ticket.dueMs = Math.min(ticket.deadlineMs, nowMs + state.limits.uploadIdleMs)
}

/** Starts or queues a request whose body is complete. */
export const completeUpload = (state: State, id: number, nowMs: number): ReadonlyArray<Command> => {
  const ticket = state.tickets.get(id)
  if (ticket === undefined || ticket.phase !== "uploading") return noCommands
  ticket.phase = "queued"
  ticket.dueMs = ticket.deadlineMs
  ticket.lane.queue.push(ticket)
  const commands: Array<Command> = []
  startNext(state, ticket.lane, nowMs, commands)
  checkInvariants(state)
  return commands
}

/**
 * Records that a handler ended, and starts the next request in its lane. `ok` is false if the handler crashed
 * or was interrupted.
 */
export const finish = (
  state: State,
  id: number,
  ok: boolean,
  nowMs: number,
  replyBytes = 0
): ReadonlyArray<Command> => {
  const ticket = state.tickets.get(id)
  invariant(ticket?.phase === "running", "CL8: only a running request finishes, and only once")
  const lane = ticket.lane
  const tookMs = nowMs - ticket.startedMs
  ticket.phase = "replying"
  ticket.replyBytes = replyBytes
  ticket.transferMs = nowMs
  state.replyBytes += replyBytes
  accountOf(state, lane, ticket.connection).replyBytes += replyBytes
  lane.running--
  lane.runningBytes -= ticket.bytes
  if (ok && ticket.ending === undefined) {
    lane.completed++
    if (!lane.waits)
      lane.meanMs = lane.meanMs === 0 ? tookMs : lane.meanMs + (tookMs - lane.meanMs) / 20
  }
  if (lane.counted) {
    state.running--
    if (lane.waits) state.waiting--
    const outcome = ticket.ending ?? (ok ? "completed" : "failed")
    state.counters[outcome]++
    if (outcome === "completed" && !lane.waits) state.counters.taskTimeMs += tookMs
  }
  const commands: Array<Command> = []
  startNext(state, lane, nowMs, commands)
  checkInvariants(state)
  return commands
}

/** Frees a request's memory after its reply was sent or discarded. */
export const release = (state: State, id: number): void => {
  const ticket = state.tickets.get(id)
  if (ticket === undefined) return
  invariant(ticket.phase === "replying", "CL10: a request holds its memory until it is answered")
  removeTicket(state, ticket)
}

/** Cancels a request because the caller disconnected or interrupted the call. */
export const cancel = (state: State, id: number): ReadonlyArray<Command> => {
  const ticket = state.tickets.get(id)
  if (ticket === undefined || ticket.ending !== undefined) return noCommands
  if (ticket.phase === "running") {
    ticket.ending = "cancelled"
    return [{ _tag: "Interrupt", id, why: "cancelled" }]
  }
  if (ticket.phase === "replying") return noCommands
  dequeueAndEnd(state, ticket, "cancelled")
  checkInvariants(state)
  return noCommands
}

/** Enforces deadlines, and disconnects stalled transfers if memory is short. */
export const tick = (state: State, nowMs: number): ReadonlyArray<Command> => {
  if (nowMs < state.earliestDueMs && !state.isMemoryShort) return noCommands
  const commands: Array<Command> = []
  let earliest = Infinity
  for (const ticket of state.tickets.values()) {
    if (ticket.phase === "replying" || ticket.ending !== undefined) continue
    if (ticket.dueMs > nowMs) {
      earliest = Math.min(earliest, ticket.dueMs)
    } else if (ticket.phase === "running") {
      ticket.ending = "failed"
      commands.push({ _tag: "Interrupt", id: ticket.id, why: "deadline" })
    } else {
      dequeueAndEnd(state, ticket, "failed")
      commands.push({ _tag: "Answer", id: ticket.id, why: "DeadlineExceeded" })
    }
  }
  if (state.isMemoryShort)
    for (const { id } of findStalledTransfers(state, nowMs))
      commands.push({ _tag: "Disconnect", id })
  state.isMemoryShort = false
  state.earliestDueMs = earliest
  checkInvariants(state)
  return commands
}

/** Starts accepting requests. */
export const open = (state: State): void => {
  state.mode = "ready"
}

/**
 * Stops accepting requests, and fails queued requests and long polls with `Draining` (CL18). Services with
 * the `always` option keep running, because other nodes need them until shutdown.
 */
export const drain = (state: State): ReadonlyArray<Command> => {
  state.mode = "draining"
  const commands: Array<Command> = []
  for (const ticket of state.tickets.values()) {
    if (!ticket.lane.counted || ticket.phase === "replying") continue
    if (ticket.phase === "running") {
      if (!ticket.lane.waits || ticket.lane.streams || ticket.ending !== undefined) continue
      ticket.ending = "handedBack"
      commands.push({ _tag: "Interrupt", id: ticket.id, why: "draining" })
      continue
    }
    dequeueAndEnd(state, ticket, "handedBack")
    commands.push({ _tag: "Answer", id: ticket.id, why: "Draining" })
  }
  checkInvariants(state)
  return commands
}

/** Whether the reply to every accepted request has been sent. Ignores `always` services. */
export const isIdle = (state: State): boolean => {
  for (const { lane } of state.tickets.values()) if (lane.counted) return false
  return true
}

/** Interrupts every counted handler that still runs: the last resort of a drain. */
export const stop = (state: State): ReadonlyArray<Command> => {
  state.mode = "stopped"
  const commands: Array<Command> = []
  for (const ticket of state.tickets.values()) {
    if (!ticket.lane.counted || ticket.phase !== "running" || ticket.ending !== undefined) continue
    ticket.ending = "failed"
    commands.push({ _tag: "Interrupt", id: ticket.id, why: "stopped" })
  }
  return commands
}

const noCommands: ReadonlyArray<Command> = []

const startNext = (state: State, lane: Lane, nowMs: number, commands: Array<Command>): void => {
  while (lane.queue.length > 0 && canStart(lane, lane.queue[0]!.bytes)) {
    const ticket = lane.queue.shift()!
    if (ticket.deadlineMs <= nowMs) {
      endUnstarted(state, ticket, "failed")
      commands.push({ _tag: "Answer", id: ticket.id, why: "DeadlineExceeded" })
      continue
    }
    ticket.phase = "running"
    ticket.startedMs = nowMs
    lane.running++
    lane.runningBytes += ticket.bytes
    if (lane.counted) {
      state.queued--
      state.running++
      if (lane.waits) state.waiting++
    }
    commands.push({ _tag: "Start", id: ticket.id })
  }
}

type UnstartedOutcome = "failed" | "cancelled" | "handedBack"

/** Ends a request that has not started. */
const dequeueAndEnd = (state: State, ticket: Ticket, outcome: UnstartedOutcome): void => {
  const at = ticket.lane.queue.indexOf(ticket)
  if (at >= 0) ticket.lane.queue.splice(at, 1)
  endUnstarted(state, ticket, outcome)
}

const endUnstarted = (state: State, ticket: Ticket, outcome: UnstartedOutcome): void => {
  if (ticket.lane.counted) {
    state.queued--
    state.counters[outcome]++
  }
  removeTicket(state, ticket)
}

const removeTicket = (state: State, ticket: Ticket): void => {
  state.tickets.delete(ticket.id)
  if (ticket.lane.counted) state.heldBytes -= ticket.bytes
  state.replyBytes -= ticket.replyBytes
  accountOf(state, ticket.lane, ticket.connection).replyBytes -= ticket.replyBytes
  updateAccount(state, ticket, -1)
}

const countRefusal = (state: State, why: string): void => {
  state.counters.refusedTotal++
  state.counters.refused[why] = (state.counters.refused[why] ?? 0) + 1
}

export interface Arrival {
  readonly id: number
  readonly connection: number
  /** True if the caller is another node, which gets higher limits for `always` services. */
  readonly trusted: boolean
  readonly service: string
  /** Length of the body. */
  readonly bytes: number
  readonly remainingMs: number
  readonly nowMs: number
  readonly heapRatio: number
  readonly eventLoopP99Ms: number
}

export type Decision =
  | { readonly _tag: "Accepted" }
  | {
      readonly _tag: "Refused"
      readonly why: "Draining" | "NotReady" | "DeadlineExceeded"
    }
  | { readonly _tag: "Refused"; readonly why: "BodyTooLarge"; readonly maxBytes: number }
  | {
      readonly _tag: "Overloaded"
      readonly reason: Overloaded["reason"]
      readonly retryAfterMs: number
    }

const accepted: Decision = { _tag: "Accepted" }
const retryMinMs = 50
const retryMaxMs = 5000
/** Not estimated from the queue, because the end of a long poll or stream is unpredictable. */
const longPollRetryMs = 1000

/** The per-connection limits of `always` services, for clients and for nodes. */
const clientLimits = { bytes: 4096, requests: 64 }
const nodeLimits = { bytes: 2 * 1024 * 1024, requests: 4096 }

/** `always` services skip load shedding, but their memory must still be bounded. */
const decideAlways = (state: State, lane: Lane, arrival: Arrival): Decision => {
  const limits = arrival.trusted ? nodeLimits : clientLimits
  if (arrival.bytes > limits.bytes)
    return { _tag: "Refused", why: "BodyTooLarge", maxBytes: limits.bytes }
  const { requests } = accountOf(state, lane, arrival.connection)
  return requests >= limits.requests
    ? { _tag: "Overloaded", reason: "connection", retryAfterMs: retryMinMs }
    : accepted
}

const decide = (state: State, lane: Lane, arrival: Arrival): Decision =>
  lane.counted ? decideCounted(state, lane, arrival) : decideAlways(state, lane, arrival)

/** The order of the checks matters: the reasons that a caller can least influence come first. */
const decideCounted = (state: State, lane: Lane, arrival: Arrival): Decision => {
  const { limits } = state
  if (state.mode === "draining" || state.mode === "stopped") {
    return { _tag: "Refused", why: "Draining" }
  }
  if (state.mode === "starting") return { _tag: "Refused", why: "NotReady" }
  const maxBytes = Math.min(limits.bodyBytesMax, lane.bodyBytesMax)
  if (arrival.bytes > maxBytes) return { _tag: "Refused", why: "BodyTooLarge", maxBytes }
  if (arrival.remainingMs <= 0) return { _tag: "Refused", why: "DeadlineExceeded" }
  const waitMs = (lane.queue.length * lane.meanMs) / lane.concurrency
  const overloaded = (reason: Overloaded["reason"]): Decision => ({
    _tag: "Overloaded",
    reason,
    retryAfterMs: lane.waits ? longPollRetryMs : Math.min(Math.max(waitMs, retryMinMs), retryMaxMs)
  })
  const account = accountOf(state, lane, arrival.connection)
  const { bytes, requests } = account
  if (
    requests >= (lane.waits ? limits.connectionWaitsMax : limits.connectionMax) ||
    (requests > 0 && bytes + arrival.bytes > limits.connectionBytesMax)
  ) {
    return overloaded("connection")
  }
  if (
    !hasMemoryForBody(state, account, arrival.bytes) ||
    (arrival.heapRatio > limits.heapRatioMax && lane.decodingBytesMax === undefined)
  ) {
    return overloaded("memory")
  }
  if (arrival.eventLoopP99Ms > limits.eventLoopMaxMs) return overloaded("eventLoop")
  const mustWait = lane.queue.length > 0 || !canStart(lane, arrival.bytes)
  // Long polls are never queued: a poll that could return at once would starve behind the blocked ones.
  const queueMax = lane.waits ? 0 : limits.queueMax
  if ((mustWait && lane.queue.length >= queueMax) || state.queued >= limits.waitingMax) {
    return overloaded("queue")
  }
  return waitMs > arrival.remainingMs ? overloaded("deadline") : accepted
}

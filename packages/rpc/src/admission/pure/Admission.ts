/**
 * Admission control: decides which requests a node accepts, when each starts, and why others are refused.
 *
 *   admit --> uploading --> queued --> running --> replying --> released
 *     |           |           |
 *     v           v           v
 *  refused   drained, expired or cancelled
 *
 * Pure: no clock, no I/O. Time arrives as `nowMs`. Each service has a bulkhead, its own queue and
 * concurrency limit, so one service cannot starve another. Both are shared among parties (`Shares.ts`). An
 * expired request never starts. The counters that the service `Stats` reports live here, because this state
 * machine checks that they add up (CL21). A service with the option `always` is served in every mode, is refused
 * only past `alwaysLimits` of `AdmissionDecision.ts`, and is not counted.
 * All others are "sheddable". Long polls and streams are "long-lived".
 *
 * **Gotchas**
 *
 * The state is mutated in place, because this is the node's hot path. Only `Server.ts`, `admit.ts` and
 * `requestTable.ts` may hold it.
 */
import { invariant } from "../../base/invariant.ts"
import type { Overloaded, RpcError } from "../../request/RpcError.ts"
import {
  type AdmittedRequest,
  type Bulkhead,
  canStart,
  checkInvariants,
  findStalledTransfers,
  isDue,
  type SharedSlots,
  type State,
  updateUsage,
  usageOf
} from "./AdmissionState.ts"
import { type Arrival, decide, type Decision, laneOf, partyOf } from "./AdmissionDecision.ts"

export * from "./AdmissionState.ts"

/** What interrupted a handler: `tick`, `cancel`, `stop` or `drain`, respectively. */
export type Interruption = "deadline" | "cancelled" | "stopped" | "draining"

/** An action for `RequestTable` to execute, in order. */
export type Command =
  | { readonly _tag: "Start"; readonly id: number }
  /** Interrupt the handler, then call `finish`. */
  | { readonly _tag: "Interrupt"; readonly id: number; readonly reason: Interruption }
  /** Close this request's connection, to free the memory of all its requests. */
  | { readonly _tag: "Disconnect"; readonly id: number }
  /** Reply with the error `reason` to a request that was accepted but has not started. */
  | {
      readonly _tag: "Reject"
      readonly id: number
      readonly reason: "Draining" | "DeadlineExceeded"
    }

/** Counts a request that was refused before admission: unknown service, not authorized. */
export const recordRefusal = (state: State, reason: RpcError["_tag"]): void => {
  state.counters.received++
  countRefusal(state, reason)
  checkInvariants(state)
}

/**
 * Handles a request's head. If the request is accepted, reserves memory for the body; the request can start
 * after `completeUpload`. A refused request reserves nothing and runs no handler (CL9).
 */
export const admit = (state: State, arrival: Arrival): Decision => {
  const bulkhead = state.bulkheads.get(arrival.service)
  invariant(bulkhead !== undefined, "CL1: a request comes only to a service that this node offers")
  invariant(!state.requests.has(arrival.id), "CL8: a request's id is used once")
  const decision = decide(state, bulkhead, arrival)
  if (bulkhead.isSheddable) state.counters.received++
  if (decision._tag !== "Accepted") {
    state.isMemoryShort ||= decision._tag === "Overloaded" && decision.reason === "memory"
    if (bulkhead.isSheddable) {
      if (decision._tag === "Overloaded") countOverload(state, decision.reason)
      else countRefusal(state, decision.reason)
    }
    checkInvariants(state)
    return decision
  }
  if (bulkhead.isSheddable) {
    state.counters.accepted++
    // A request counts as queued during its upload too.
    state.queued++
    state.heldBytes += arrival.bytes
  }
  const deadlineMs = arrival.nowMs + arrival.remainingMs
  const request: AdmittedRequest = {
    id: arrival.id,
    connection: arrival.connection,
    bulkhead,
    party: partyOf(bulkhead, arrival),
    lane: laneOf(arrival),
    bytes: arrival.bytes,
    deadlineMs,
    expiresAtMs: Math.min(deadlineMs, arrival.nowMs + state.limits.uploadIdleMs),
    phase: "uploading",
    holdsSlot: false,
    startedMs: 0,
    transferStartMs: arrival.nowMs,
    replyBytes: 0,
    forcedOutcome: undefined
  }
  state.earliestExpiryMs = Math.min(state.earliestExpiryMs, request.expiresAtMs)
  updateUsage(state, request, 1)
  state.requests.add(arrival.id, request)
  checkInvariants(state)
  return decision
}

/** When the handler of this request started. */
export const startedMs = (state: State, id: number): number => state.requests.get(id)!.startedMs

/** Records that a request chunk was received or a reply chunk was sent. */
export const recordProgress = (state: State, id: number, nowMs: number): void => {
  const request = state.requests.get(id)
  if (request === undefined) return
  usageOf(state, request.bulkhead, request.connection).progressMs = nowMs
  if (request.phase !== "uploading") return
  request.expiresAtMs = Math.min(request.deadlineMs, nowMs + state.limits.uploadIdleMs)
}

/** Starts or queues a request whose body is complete. */
export const completeUpload = (state: State, id: number, nowMs: number): ReadonlyArray<Command> => {
  const request = state.requests.get(id)
  if (request === undefined || request.phase !== "uploading") return noCommands
  request.phase = "queued"
  request.expiresAtMs = request.deadlineMs
  const { bulkhead } = request
  const commands: Array<Command> = []
  if (
    bulkhead.queue.size === 0 &&
    canStart(bulkhead, request.bytes) &&
    isDue(bulkhead, request.party)
  )
    start(state, request, nowMs, commands)
  else {
    bulkhead.queue.add(request.lane, request)
    startNext(state, bulkhead, nowMs, commands)
  }
  checkInvariants(state)
  return commands
}

/**
 * Records that a handler ended, and starts the next request in its bulkhead. `ok` is false if the handler
 * crashed or was interrupted.
 */
export const finish = (
  state: State,
  id: number,
  ok: boolean,
  nowMs: number,
  replyBytes = 0
): ReadonlyArray<Command> => {
  const request = state.requests.get(id)
  invariant(request?.phase === "running", "CL8: only a running request finishes, and only once")
  const bulkhead = request.bulkhead
  const elapsedMs = nowMs - request.startedMs
  request.phase = "replying"
  request.replyBytes = replyBytes
  request.transferStartMs = nowMs
  state.replyBytes += replyBytes
  usageOf(state, bulkhead, request.connection).replyBytes += replyBytes
  const heldSlot = leaveSlot(request)
  if (ok && request.forcedOutcome === undefined) {
    bulkhead.completed++
    // The mean predicts the wait for a slot.
    if (heldSlot && !bulkhead.isLongLived)
      bulkhead.meanMs = movingAverage(bulkhead.meanMs, elapsedMs)
  }
  if (bulkhead.isSheddable) {
    state.running--
    if (bulkhead.isLongLived) state.longLived--
    const outcome = request.forcedOutcome ?? (ok ? "completed" : "failed")
    state.counters[outcome]++
    if (outcome === "completed" && !bulkhead.isLongLived) state.counters.taskTimeMs += elapsedMs
  }
  const commands: Array<Command> = []
  startNext(state, bulkhead, nowMs, commands)
  checkInvariants(state)
  return commands
}

/** Starts the next request of the bulkhead, while this one goes on outside its concurrency limit. */
export const freeSlot = (state: State, id: number, nowMs: number): ReadonlyArray<Command> => {
  const request = state.requests.get(id)
  if (request === undefined || !leaveSlot(request)) return noCommands
  const commands: Array<Command> = []
  startNext(state, request.bulkhead, nowMs, commands)
  checkInvariants(state)
  return commands
}

/** Returns false if the request held no slot. */
const leaveSlot = (request: AdmittedRequest): boolean => {
  if (!request.holdsSlot) return false
  request.holdsSlot = false
  request.bulkhead.running--
  if (request.bulkhead.slots !== undefined) request.bulkhead.slots.running--
  request.bulkhead.shares.add(request.party, -1)
  request.bulkhead.runningBytes -= request.bytes
  return true
}

/** Frees a request's memory after its reply was sent or discarded. */
export const release = (state: State, id: number): void => {
  const request = state.requests.get(id)
  if (request === undefined) return
  invariant(request.phase === "replying", "CL10: a request holds its memory until it is answered")
  removeRequest(state, request)
}

/** Cancels a request because the caller disconnected or interrupted the call. */
export const cancel = (state: State, id: number): ReadonlyArray<Command> => {
  const request = state.requests.get(id)
  if (request === undefined || request.forcedOutcome !== undefined) return noCommands
  if (request.phase === "running") {
    request.forcedOutcome = "cancelled"
    return [{ _tag: "Interrupt", id, reason: "cancelled" }]
  }
  if (request.phase === "replying") return noCommands
  dequeueAndEnd(state, request, "cancelled")
  checkInvariants(state)
  return noCommands
}

/**
 * Enforces deadlines and `uploadIdleMs`. If a request was refused for lack of memory since the last tick,
 * also disconnects stalled transfers.
 */
export const tick = (state: State, nowMs: number): ReadonlyArray<Command> => {
  if (nowMs < state.earliestExpiryMs && !state.isMemoryShort) return noCommands
  const commands: Array<Command> = []
  let earliestExpiryMs = Infinity
  for (const request of state.requests.values()) {
    if (request.phase === "replying" || request.forcedOutcome !== undefined) continue
    if (request.expiresAtMs > nowMs) {
      earliestExpiryMs = Math.min(earliestExpiryMs, request.expiresAtMs)
    } else if (request.phase === "running") {
      request.forcedOutcome = "failed"
      commands.push({ _tag: "Interrupt", id: request.id, reason: "deadline" })
    } else {
      dequeueAndEnd(state, request, "failed")
      commands.push({ _tag: "Reject", id: request.id, reason: "DeadlineExceeded" })
    }
  }
  if (state.isMemoryShort)
    for (const { id } of findStalledTransfers(state, nowMs))
      commands.push({ _tag: "Disconnect", id })
  state.isMemoryShort = false
  state.earliestExpiryMs = earliestExpiryMs
  checkInvariants(state)
  return commands
}

/** Starts accepting requests. */
export const open = (state: State): void => {
  state.mode = "ready"
}

/**
 * Stops accepting requests, and fails queued requests and long polls with `Draining` (CL18). They count as
 * `handedBack`, because the caller retries them on another node. Services with the `always` option keep
 * running, because other nodes need them until shutdown.
 */
export const drain = (state: State): ReadonlyArray<Command> => {
  state.mode = "draining"
  const commands: Array<Command> = []
  for (const request of state.requests.values()) {
    if (!request.bulkhead.isSheddable || request.phase === "replying") continue
    if (request.phase === "running") {
      const isLongPoll = request.bulkhead.isLongLived && !request.bulkhead.isStream
      if (!isLongPoll || request.forcedOutcome !== undefined) continue
      request.forcedOutcome = "handedBack"
      commands.push({ _tag: "Interrupt", id: request.id, reason: "draining" })
      continue
    }
    dequeueAndEnd(state, request, "handedBack")
    commands.push({ _tag: "Reject", id: request.id, reason: "Draining" })
  }
  checkInvariants(state)
  return commands
}

/** Whether the reply to every accepted request has been sent. Ignores `always` services. */
export const isIdle = (state: State): boolean => {
  for (const { bulkhead } of state.requests.values()) if (bulkhead.isSheddable) return false
  return true
}

/** Interrupts every sheddable handler that still runs: the last resort of a drain. */
export const stop = (state: State): ReadonlyArray<Command> => {
  state.mode = "stopped"
  const commands: Array<Command> = []
  for (const request of state.requests.values()) {
    if (
      !request.bulkhead.isSheddable ||
      request.phase !== "running" ||
      request.forcedOutcome !== undefined
    )
      continue
    request.forcedOutcome = "failed"
    commands.push({ _tag: "Interrupt", id: request.id, reason: "stopped" })
  }
  return commands
}

const noCommands: ReadonlyArray<Command> = []

/** An exponentially weighted moving average of about 20 samples. A mean of 0 has no samples yet. */
const movingAverage = (meanMs: number, sampleMs: number): number =>
  meanMs === 0 ? sampleMs : meanMs + (sampleMs - meanMs) / 20

const startNext = (
  state: State,
  bulkhead: Bulkhead,
  nowMs: number,
  commands: Array<Command>
): void => {
  if (bulkhead.slots === undefined) return startQueued(state, bulkhead, nowMs, commands)
  for (const each of Array.from(bulkhead.slots.bulkheads)) startQueued(state, each, nowMs, commands)
}

/** The services that share slots take turns, so the queue of one cannot starve another. */
const takeSharedSlot = (slots: SharedSlots, bulkhead: Bulkhead) => {
  invariant(slots.running < slots.size, "TH2: no more calls run than their pool has threads")
  slots.running++
  slots.bulkheads.delete(bulkhead)
  slots.bulkheads.add(bulkhead)
}

const startQueued = (state: State, bulkhead: Bulkhead, nowMs: number, commands: Array<Command>) => {
  while (bulkhead.queue.size > 0 && bulkhead.running < bulkhead.concurrency) {
    const request = bulkhead.queue.take(isRequestDue, fits)
    if (request === undefined) return
    start(state, request, nowMs, commands)
  }
}

const isRequestDue = ({ bulkhead, party }: AdmittedRequest) => isDue(bulkhead, party)
const fits = ({ bulkhead, bytes }: AdmittedRequest) => canStart(bulkhead, bytes)

const start = (state: State, request: AdmittedRequest, nowMs: number, commands: Array<Command>) => {
  const { bulkhead } = request
  if (request.deadlineMs <= nowMs) {
    endUnstarted(state, request, "failed")
    commands.push({ _tag: "Reject", id: request.id, reason: "DeadlineExceeded" })
    return
  }
  request.phase = "running"
  request.startedMs = nowMs
  request.holdsSlot = true
  bulkhead.running++
  if (bulkhead.slots !== undefined) takeSharedSlot(bulkhead.slots, bulkhead)
  bulkhead.shares.add(request.party, 1)
  bulkhead.runningBytes += request.bytes
  if (bulkhead.isSheddable) {
    state.queued--
    state.running++
    if (bulkhead.isLongLived) state.longLived++
  }
  commands.push({ _tag: "Start", id: request.id })
}

/** `handedBack`: rejected by a drain, so that the caller tries another node. */
type UnstartedOutcome = "failed" | "cancelled" | "handedBack"

/** Ends a request that has not started. One that is still uploading is not in the queue yet. */
const dequeueAndEnd = (state: State, request: AdmittedRequest, outcome: UnstartedOutcome): void => {
  request.bulkhead.queue.delete(request.lane, request)
  endUnstarted(state, request, outcome)
}

const endUnstarted = (state: State, request: AdmittedRequest, outcome: UnstartedOutcome): void => {
  if (request.bulkhead.isSheddable) {
    state.queued--
    state.counters[outcome]++
  }
  removeRequest(state, request)
}

const removeRequest = (state: State, request: AdmittedRequest): void => {
  state.requests.delete(request.id)
  if (request.bulkhead.isSheddable) state.heldBytes -= request.bytes
  state.replyBytes -= request.replyBytes
  usageOf(state, request.bulkhead, request.connection).replyBytes -= request.replyBytes
  updateUsage(state, request, -1)
}

const countOverload = (state: State, reason: Overloaded["reason"]): void => {
  countRefusal(state, "Overloaded")
  state.counters.overloaded[reason] = (state.counters.overloaded[reason] ?? 0) + 1
}

const countRefusal = (state: State, reason: string): void => {
  state.counters.refusedTotal++
  state.counters.refused[reason] = (state.counters.refused[reason] ?? 0) + 1
}

/**
 * Decides whether a node accepts a request, from the state of admission control and the request's head. It changes
 * nothing: `Admission.ts` acts on the decision.
 */
import type { Overloaded } from "../../request/RpcError.ts"
import {
  type Bulkhead,
  canStart,
  hasMemoryForBody,
  isDue,
  type State,
  usageOf
} from "./AdmissionState.ts"
import { mayTake } from "../../base/pure/Shares.ts"

export interface Arrival {
  readonly id: number
  readonly connection: number
  readonly party?: string | undefined
  /** True if the whole connection is that party's, as the socket of a page is. */
  readonly ownsConnection?: boolean
  /** True if the caller is a node, which gets higher limits for each connection. */
  readonly isFromNode: boolean
  /** True if a handler of this node makes the call. A drain waits for that handler, so it admits the call. */
  readonly isFromOwnHandler?: boolean
  readonly service: string
  /** Length of the body. */
  readonly bytes: number
  /** The time until the caller's deadline. */
  readonly remainingMs: number
  readonly nowMs: number
  /** The used fraction of the process's memory limit. */
  readonly heapRatio: number
  readonly eventLoopP99Ms: number
  /** The percentile remembers a stall for seconds, which is no reason to refuse once it is over. */
  readonly hasCaughtUp?: boolean
  /** Large requests have caused that delay. Refusing small ones would not help (LI34). */
  readonly isDelayedByLarge?: boolean
}

export type Decision =
  | { readonly _tag: "Accepted" }
  | {
      readonly _tag: "Refused"
      readonly reason: "Draining" | "NotReady" | "DeadlineExceeded"
    }
  | { readonly _tag: "Refused"; readonly reason: "BodyTooLarge"; readonly maxBytes: number }
  | {
      readonly _tag: "Overloaded"
      readonly reason: Overloaded["reason"]
      readonly retryAfterMs: number
    }

const accepted: Decision = { _tag: "Accepted" }
const retryMinMs = 50
const retryMaxMs = 5000
/** Not estimated from the queue, because the end of a long poll or stream is unpredictable. */
const longLivedRetryMs = 1000

const alwaysLimits = {
  client: { bodyBytesMax: 4096, connectionRequestsMax: 64 },
  node: { bodyBytesMax: 2 * 1024 * 1024, connectionRequestsMax: 4096 }
}

/** `always` services skip load shedding, but their memory must still be bounded. */
const decideAlways = (state: State, bulkhead: Bulkhead, arrival: Arrival): Decision => {
  const limits = arrival.isFromNode ? alwaysLimits.node : alwaysLimits.client
  if (arrival.bytes > limits.bodyBytesMax)
    return { _tag: "Refused", reason: "BodyTooLarge", maxBytes: limits.bodyBytesMax }
  const { requests } = usageOf(state, bulkhead, arrival.connection)
  return requests >= limits.connectionRequestsMax
    ? { _tag: "Overloaded", reason: "connection", retryAfterMs: retryMinMs }
    : accepted
}

export const decide = (state: State, bulkhead: Bulkhead, arrival: Arrival): Decision =>
  bulkhead.isSheddable
    ? decideSheddable(state, bulkhead, arrival)
    : decideAlways(state, bulkhead, arrival)

const smallBodyBytesMax = 16 * 1024

const addsToDelay = ({ bytes, hasCaughtUp, isDelayedByLarge }: Arrival): boolean =>
  hasCaughtUp !== true && (isDelayedByLarge !== true || bytes > smallBodyBytesMax)

/** A handler's call is bound to no share: the handlers that wait for it may hold all of that share. */
export const partyOf = ({ isSheddable }: Bulkhead, { isFromNode, party }: Arrival) =>
  isSheddable && !isFromNode ? party : undefined

/** For the same reason it does not wait behind the other calls of its party. */
export const laneOf = ({ isFromNode, party }: Arrival) =>
  isFromNode && party !== undefined ? `for ${party}` : party

/** Earlier releases know no other reason for it. A client retries it without avoiding the node for other parties. */
const beyondShare: Decision = { _tag: "Overloaded", reason: "connection", retryAfterMs: 1000 }

/** Whether `party` has its share of a pool for which a request does not wait (FA21). */
const exceedsShare = (state: State, bulkhead: Bulkhead, arrival: Arrival, party: string) => {
  const { heldBytes, heldShares, limits } = state
  if (!heldShares.allows(party, limits.heldBytesMax - heldBytes)) return true
  const { isLongLived, queue } = bulkhead
  if (!isLongLived) return !mayTake(queue.sizeOf(party), limits.queueMax - queue.size)
  if (!isDue(bulkhead, party)) return true
  const { requests, shares } = usageOf(state, bulkhead, arrival.connection)
  return (
    !arrival.ownsConnection && shares?.allows(party, limits.connectionWaitsMax - requests) === false
  )
}

/** The first check that fails gives the reason. Every `Refused` check precedes the `Overloaded` checks. */
const decideSheddable = (state: State, bulkhead: Bulkhead, arrival: Arrival): Decision => {
  const { limits } = state
  if ((state.mode === "draining" && !arrival.isFromOwnHandler) || state.mode === "stopped") {
    return { _tag: "Refused", reason: "Draining" }
  }
  if (state.mode === "starting") return { _tag: "Refused", reason: "NotReady" }
  const maxBytes = Math.min(limits.bodyBytesMax, bulkhead.bodyBytesMax)
  if (arrival.bytes > maxBytes) return { _tag: "Refused", reason: "BodyTooLarge", maxBytes }
  if (arrival.remainingMs <= 0) return { _tag: "Refused", reason: "DeadlineExceeded" }
  const { queue } = bulkhead
  const lane = laneOf(arrival)
  const party = partyOf(bulkhead, arrival)
  const hasSlot = canStart(bulkhead, arrival.bytes) && isDue(bulkhead, party)
  const ahead = queue.size === 0 || (hasSlot && queue.sizeOf(lane) === 0) ? 0 : queue.aheadOf(lane)
  const expectedWaitMs = (ahead * bulkhead.meanMs) / bulkhead.concurrency
  const overloaded = (reason: Overloaded["reason"]): Decision => ({
    _tag: "Overloaded",
    reason,
    retryAfterMs:
      bulkhead.isLongLived && reason !== "eventLoop"
        ? longLivedRetryMs
        : Math.min(Math.max(expectedWaitMs, retryMinMs), retryMaxMs)
  })
  const usage = usageOf(state, bulkhead, arrival.connection)
  const requestsMax = bulkhead.isLongLived ? limits.connectionWaitsMax : limits.connectionMax
  const exceedsConnectionBytes =
    usage.requests > 0 && usage.bytes + arrival.bytes > limits.connectionBytesMax
  const exceedsConnection = usage.requests >= requestsMax || exceedsConnectionBytes
  // A node's calls come from handlers that may hold the connection's other slots while they wait.
  if (exceedsConnection && !arrival.isFromNode) return overloaded("connection")
  if (party !== undefined && exceedsShare(state, bulkhead, arrival, party)) return beyondShare
  // Only database services have `decodingBytesMax`. The database limits its own memory, so they are admitted
  // when the heap is nearly full.
  const isDatabaseService = bulkhead.decodingBytesMax !== undefined
  if (
    !hasMemoryForBody(state, usage, arrival.bytes) ||
    (arrival.heapRatio > limits.heapRatioMax && !isDatabaseService)
  ) {
    return overloaded("memory")
  }
  if (arrival.eventLoopP99Ms > limits.eventLoopMaxMs && addsToDelay(arrival))
    return overloaded("eventLoop")
  const mustWait = queue.size > 0 || !hasSlot
  // Long polls and streams do not queue: one that could answer at once would starve behind the blocked ones.
  // On threads they do, since the queued calls of other services would take every free slot.
  const queueMax = bulkhead.isLongLived && bulkhead.slots === undefined ? 0 : limits.queueMax
  const isServiceQueueFull = mustWait && queue.size >= queueMax
  const isNodeQueueFull = state.queued >= limits.waitingMax
  if (isServiceQueueFull || isNodeQueueFull) return overloaded("queue")
  return expectedWaitMs > arrival.remainingMs ? overloaded("deadline") : accepted
}

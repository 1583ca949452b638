/**
 * The state of admission control (per-service queues, accepted requests, counters) and its memory accounting.
 * Only `Admission.ts` mutates the state.
 *
 * A service with the option `always` is served in every node state and under any load. The requests of a
 * service with the option `waits` are long polls: they mostly wait for an event.
 *
 * The memory for request bodies and replies is divided so that a few connections cannot starve the others
 * (LI7). A connection may use all free memory except a reserve, which is kept for connections within their
 * fair share. A reply's size is unknown until its handler ends, so replies can exceed the budget,
 * `heldBytesMax`.
 */
import { invariant } from "../../base/invariant.ts"
import { withDefaults } from "../../base/withDefaults.ts"
import { RequestMap } from "../../base/pure/RequestMap.ts"
import { FairQueue, Shares } from "../../base/pure/Shares.ts"

/** A subset of `NodeState`. A node that is not ready serves only `always` services. */
export type Mode = "starting" | "ready" | "draining" | "stopped"

export interface Limits {
  /** Queued requests per service. Default 1,024. A higher limit means longer waits and more memory. */
  readonly queueMax: number
  /** Queued and uploading requests across all services. Default 10,000. */
  readonly waitingMax: number
  /** Total body bytes of accepted, unanswered requests. Default 256 MiB, less with a small heap. */
  readonly heldBytesMax: number
  /** Bytes of one body. Default 16 MiB. */
  readonly bodyBytesMax: number
  /** Requests in flight on one connection, not counting long polls and streams. Default 256. */
  readonly connectionMax: number
  /**
   * Long polls and streams in flight on one connection. Default 4,096, because they cause little load and a
   * client has one for each query that it watches.
   */
  readonly connectionWaitsMax: number
  /** Body bytes on one connection; a lone request may exceed it. Default 64 MiB, less with a small heap. */
  readonly connectionBytesMax: number
  /** How long an upload may make no progress. Default 10 s. */
  readonly uploadIdleMs: number
  /** Above this ratio of used memory, only database and `always` services accept requests. Default 0.85. */
  readonly heapRatioMax: number
  /** While the event loop delay exceeds this, new requests are refused. Default 250 ms. */
  readonly eventLoopMaxMs: number
}

export const defaultLimits: Limits = {
  queueMax: 1024,
  waitingMax: 10_000,
  heldBytesMax: 256 * 1024 * 1024,
  bodyBytesMax: 16 * 1024 * 1024,
  connectionMax: 256,
  connectionWaitsMax: 4096,
  connectionBytesMax: 64 * 1024 * 1024,
  uploadIdleMs: 10_000,
  heapRatioMax: 0.85,
  eventLoopMaxMs: 250
}

/** The limits for a memory budget of `bytes`. The budget is raised to at least twice the largest body. */
export const limitsFor = (bytes: number, overrides?: Partial<Limits>): Limits => {
  const heldBytesMax = Math.max(bytes, 2 * (overrides?.bodyBytesMax ?? defaultLimits.bodyBytesMax))
  const connectionBytesMax = Math.min(defaultLimits.connectionBytesMax, heldBytesMax / 2)
  return withDefaults({ ...defaultLimits, heldBytesMax, connectionBytesMax }, overrides)
}

export type Phase = "uploading" | "queued" | "running" | "replying"

/** An accepted request. */
export interface AdmittedRequest {
  readonly id: number
  readonly connection: number
  readonly bulkhead: Bulkhead
  /** Whose shares it uses. Undefined if it has none to keep to. */
  readonly party: string | undefined
  /** Its lane in the queue. */
  readonly lane: string | undefined
  /** The size of the request's body. */
  readonly bytes: number
  readonly deadlineMs: number
  /** When the request expires: at the deadline, or sooner if its upload stalls. */
  expiresAtMs: number
  phase: Phase
  /** Whether it counts towards the `concurrency` of its bulkhead. */
  holdsSlot: boolean
  /** When the handler started; 0 until then. */
  startedMs: number
  /** When the upload began, or when the reply became ready to send. */
  transferStartMs: number
  replyBytes: number
  /**
   * The outcome to count. Set when the running handler is told to stop. `handedBack`: a drain made the caller
   * retry on another node.
   */
  forcedOutcome: "cancelled" | "failed" | "handedBack" | undefined
}

/** The resources that one kind of request uses on one connection. `State.usages` lists the three kinds. */
export interface ConnectionUsage {
  requests: number
  /** The total size of their bodies. */
  bytes: number
  replyBytes: number
  /** When a chunk of a large body was last received or sent. */
  progressMs: number
  /** The long polls and streams of each party. Other requests are shared out by the client, where they wait. */
  shares?: Shares
}

/** A concurrency limit that several services share: the threads of one pool. */
export interface SharedSlots {
  readonly size: number
  running: number
  /** In the order in which they get the next free slot. */
  readonly bulkheads: Set<Bulkhead>
}

/** The queue, limits and counters of one service on this node. */
export interface Bulkhead {
  readonly service: string
  readonly concurrency: number
  /** False for `always` services, which Stats does not count and load shedding does not affect. */
  readonly isSheddable: boolean
  /**
   * True for long polls and streams. They do not count as load or toward the mean handler time. A drain
   * interrupts long polls.
   */
  readonly isLongLived: boolean
  /** True for streams. A drain does not interrupt a stream, which stops by itself between two items. */
  readonly isStream?: boolean
  /** The service's size limit for a request body. The node's own limit also applies. */
  readonly bodyBytesMax: number
  /**
   * Limits `runningBytes`, the total body bytes of running requests. Set only for database services, which
   * limit their own memory and are therefore still served when the heap is nearly full.
   */
  readonly decodingBytesMax?: number | undefined
  /** Applies in addition to `concurrency`. */
  readonly slots?: SharedSlots | undefined
  runningBytes: number
  running: number
  /** What each party has of `running`. */
  readonly shares: Shares
  readonly queue: FairQueue<AdmittedRequest>
  /** Mean handler time, a moving average over about the last 20 requests. 0 before the first. */
  meanMs: number
  completed: number
}

/** The numbers that the service `Stats` reports. `checkInvariants` verifies that they add up (CL21). */
export interface Counters {
  received: number
  accepted: number
  completed: number
  failed: number
  cancelled: number
  handedBack: number
  /** Milliseconds that completed handlers took, added up. */
  taskTimeMs: number
  readonly refused: Record<string, number>
  refusedTotal: number
  /** The `Overloaded` refusals, by the limit that was reached. */
  readonly overloaded: Record<string, number>
}

export interface State {
  mode: Mode
  readonly limits: Limits
  readonly bulkheads: ReadonlyMap<string, Bulkhead>
  readonly requests: RequestMap<AdmittedRequest>
  /**
   * Resource usage by `usageKey`. A connection has up to three entries: for `always` services, for long polls
   * and streams, and for other requests. One kind at its limit therefore does not block the others.
   */
  readonly usages: RequestMap<ConnectionUsage>
  readonly counters: Counters
  /** Requests that are queued or uploading. `queued`, `running` and `heldBytes` omit `always` services. */
  queued: number
  running: number
  /** How many of `running` are long polls or streams. */
  longLived: number
  /** Body bytes of accepted requests whose replies have not been sent. */
  heldBytes: number
  /** What each party has of `heldBytes`. */
  readonly heldShares: Shares
  /** Bytes of unsent replies. They reduce the memory available to new requests. */
  replyBytes: number
  /** A request was refused for lack of memory since the last `Admission.tick`. */
  isMemoryShort: boolean
  /** No request expires before this time, so an earlier tick can skip scanning `requests`. */
  earliestExpiryMs: number
}

export const make = (
  services: Iterable<Pick<Bulkhead, "concurrency" | "isSheddable" | "service"> & Partial<Bulkhead>>,
  limits: Limits
): State => ({
  mode: "starting",
  limits,
  bulkheads: new Map(
    Array.from(services, (options) => {
      const bulkhead: Bulkhead = {
        bodyBytesMax: Infinity,
        isLongLived: false,
        ...options,
        runningBytes: 0,
        running: 0,
        shares: new Shares(),
        queue: new FairQueue<AdmittedRequest>(),
        meanMs: 0,
        completed: 0
      }
      options.slots?.bulkheads.add(bulkhead)
      return [options.service, bulkhead]
    })
  ),
  requests: new RequestMap(),
  usages: new RequestMap(),
  counters: {
    received: 0,
    accepted: 0,
    completed: 0,
    failed: 0,
    cancelled: 0,
    handedBack: 0,
    taskTimeMs: 0,
    refused: {},
    refusedTotal: 0,
    overloaded: {}
  },
  queued: 0,
  running: 0,
  longLived: 0,
  heldBytes: 0,
  heldShares: new Shares(),
  replyBytes: 0,
  isMemoryShort: false,
  earliestExpiryMs: Infinity
})

/** Throws if the counters do not add up, or if a limit of the whole node is exceeded. */
export const checkInvariants = (state: State): void => {
  const { accepted, cancelled, completed, failed, handedBack, received, refusedTotal } =
    state.counters
  invariant(
    received === accepted + refusedTotal,
    "CL21: every received request was accepted or refused"
  )
  invariant(
    accepted === completed + failed + cancelled + handedBack + state.queued + state.running,
    "CL21: every accepted request has ended, waits or runs"
  )
  invariant(
    state.longLived >= 0 && state.longLived <= state.running,
    "CL21: long polls and streams are a subset of the running requests"
  )
  invariant(
    state.queued <= state.limits.waitingMax && state.heldBytes <= state.limits.heldBytesMax,
    "CL10: waiting requests and held bytes stay within their limits"
  )
}

/**
 * Whether the bulkhead has capacity to start a request with a body of `bytes` now. `decodingBytesMax` does
 * not hold back a long poll, a stream, or a request that would run alone.
 */
export const canStart = (bulkhead: Bulkhead, bytes: number): boolean =>
  bulkhead.running < bulkhead.concurrency &&
  (bulkhead.slots === undefined || bulkhead.slots.running < bulkhead.slots.size) &&
  (bulkhead.running === 0 ||
    bulkhead.isLongLived ||
    bulkhead.runningBytes + bytes <= (bulkhead.decodingBytesMax ?? Infinity))

/** Whether `party` may have a further one of the bulkhead's running requests (FA21). */
export const isDue = (bulkhead: Bulkhead, party: string | undefined): boolean =>
  bulkhead.shares.allows(party, bulkhead.concurrency - bulkhead.running)

/** Packs the connection and the kind of request (0 to 2) into a number, to avoid allocating a string. */
const usageKey = ({ isSheddable, isLongLived }: Bulkhead, connection: number) =>
  connection * 3 + (isSheddable ? (isLongLived ? 2 : 1) : 0)

const noUsage: ConnectionUsage = { requests: 0, bytes: 0, replyBytes: 0, progressMs: 0 }

/** The usage of `connection` for the bulkhead's kind of request. */
export const usageOf = (
  { usages }: State,
  bulkhead: Bulkhead,
  connection: number
): ConnectionUsage => usages.get(usageKey(bulkhead, connection)) ?? noUsage

/** When a chunk was last received or sent on `connection`, for any kind of request. */
export const lastProgressMs = ({ usages }: State, connection: number): number =>
  Math.max(...[0, 1, 2].map((kind) => usages.get(connection * 3 + kind)?.progressMs ?? 0))

/** Adds a request to its connection's usage (`sign` 1), or removes it (-1). */
export const updateUsage = (
  { heldShares, usages }: State,
  { bytes, connection, bulkhead, party }: AdmittedRequest,
  sign: 1 | -1
): void => {
  const key = usageKey(bulkhead, connection)
  const existing = usages.get(key)
  const usage = existing ?? { ...noUsage }
  usage.requests += sign
  usage.bytes += sign * bytes
  heldShares.add(party, sign * bytes)
  if (party !== undefined && bulkhead.isLongLived) (usage.shares ??= new Shares()).add(party, sign)
  if (existing === undefined) usages.add(key, usage)
  else if (usage.requests === 0) usages.delete(key)
}

/** A connection's fair share, and the reserve, as fractions of `heldBytesMax`. */
const fairShareRatio = 1 / 64
const reserveRatio = 1 / 16

/** How long a transfer may make no progress while other requests are refused for lack of memory. */
const stalledAfterMs = 2000

const isWithinShare = ({ limits }: State, usage: ConnectionUsage, bytes: number) =>
  usage.bytes + usage.replyBytes + bytes <= fairShareRatio * limits.heldBytesMax

/**
 * Whether a body of `bytes` fits into the budget. A connection within its fair share may use the reserve,
 * and the node's unsent replies block it only once they exceed twice the budget. For any other connection,
 * unsent replies count as used memory, and the reserve must stay free unless no body is held.
 */
export const hasMemoryForBody = (state: State, usage: ConnectionUsage, bytes: number): boolean => {
  const { heldBytes, limits, replyBytes } = state
  const free = limits.heldBytesMax - heldBytes - bytes
  if (isWithinShare(state, usage, bytes)) return free >= 0 && replyBytes <= 2 * limits.heldBytesMax
  return free - replyBytes >= (heldBytes === 0 ? 0 : reserveRatio * limits.heldBytesMax)
}

/**
 * Whether there is memory to buffer the reply to a database read. The check on arrival cannot ensure this:
 * many reads can start before the first reply's size is known. Once unsent replies exceed the budget by half,
 * only connections within their fair share pass.
 */
export const hasMemoryForReply = (state: State, id: number): boolean => {
  if (state.replyBytes <= 1.5 * state.limits.heldBytesMax) return true
  const { connection, bulkhead } = state.requests.get(id)!
  return isWithinShare(state, usageOf(state, bulkhead, connection), 0)
}

/** Returns one request from each connection that has stopped uploading or stopped reading replies. */
export const findStalledTransfers = (state: State, nowMs: number): Iterable<AdmittedRequest> => {
  const stalled = new Map<number, AdmittedRequest>()
  for (const request of state.requests.values()) {
    const { connection, bulkhead, phase, transferStartMs } = request
    if (!bulkhead.isSheddable || (phase !== "uploading" && phase !== "replying")) continue
    // Check the whole connection: a reply may be queued behind replies of any other service.
    const progressMs = lastProgressMs(state, connection)
    if (nowMs - Math.max(transferStartMs, progressMs) >= stalledAfterMs)
      stalled.set(connection, request)
  }
  return stalled.values()
}

/**
 * Checks a command (an operation and its sender) against the database's size and memory limits before this
 * node appends it to the log.
 */
import { mayStoreResult } from "@distri/store/apply/deduplication"
import { find as findMutation } from "@distri/store/apply/mutations"
import type { Command, Operation } from "@distri/store/command/Command"
import * as Footprint from "@distri/store/state/Footprint"
import * as Size from "@distri/store/state/Size"
import type { State } from "@distri/store/state/State"
import * as Hold from "@distri/store/apply/hold"
import { Unavailable } from "@distri/log/protocol/ReplicatedLog"
import { memoryBudgets } from "@distri/rpc/base/memoryBudgets"
import type { Memory } from "@distri/rpc/base/Load"
import { Overloaded } from "@distri/rpc/request/RpcError"
import { DatabaseFull } from "../../protocol/DatabaseError.ts"
import * as Capacity from "../pure/Capacity.ts"
import { firstSwapKeyPrefix, swapKeyPrefix } from "../../protocol/swapKey.ts"
import * as Reserve from "../pure/Reserve.ts"
import { systemPrefix, systemWriteError } from "./systemCollections.ts"

/** The limits are soft: writes that are already in flight may exceed them. */
export interface Limits {
  /** Changes when a smaller node joins or leaves the cloud. */
  readonly capacity: () => Capacity.Capacity
  /** Limits the write results that are stored for retries until their session acknowledges them. */
  readonly maxResultBytes: number
  readonly heap: HeapLimit
}

interface Options extends Capacity.Configured {
  readonly maxResultBytes?: number | undefined
  readonly memory?: Memory | undefined
}

/** `isExternal`: an engine keeps the documents. Only the resident collections then have to fit into the heap. */
export const limitsOf = (
  { memory, ...given }: Options,
  isExternal: boolean,
  ofCloud?: Limits["capacity"]
): Limits => {
  const own = Capacity.ofNode(given, isExternal, memory?.heapBytes)
  const capacity = ofCloud ?? (() => own)
  return {
    capacity,
    maxResultBytes: given.maxResultBytes ?? memoryBudgets(memory?.heapBytes).results,
    heap: makeHeapLimit(capacity, isExternal ? undefined : memory)
  }
}

export interface Usage {
  readonly documents: number
  readonly bytes: number
  /** The highest ratio of usage to limit. At 1 or more, writes that add data fail with `DatabaseFull`. */
  readonly utilization: number
  /** Also true just below the limit, where expiry frees room that the writers take again at once. */
  readonly isFull?: boolean
}

const fullFrom = 0.999

/** How much of each limit is used, and its value. */
export const measure = (state: State, { capacity, heap }: Limits) => ({
  used: { maxBytes: Size.of(state), maxDocuments: state.documents, memory: footprintOf(state) },
  max: { ...capacity(), memory: heap.limitBytes() }
})

export const usageOf = (state: State, limits: Limits): Usage => {
  const { max, used } = measure(state, limits)
  const utilization = Math.max(...Capacity.limitNames.map((limit) => used[limit] / max[limit]))
  const isFull = utilization >= fullFrom
  return { bytes: used.maxBytes, documents: used.maxDocuments, utilization, isFull }
}

/** Whether a write may make the database larger. If so, the dry runs of its transactions tell by how much. */
export type Growth = boolean | ReadonlyArray<Reserve.DryRun>

/** Runs for every mutation, so it only compares the totals. */
export const growthOf = (dryRuns: ReadonlyArray<Reserve.DryRun>): Growth =>
  dryRuns.some(
    ({ after, before }) => after.bytes > before.bytes || after.documents > before.documents
  ) && dryRuns

/** Only for a node that does not know its memory. */
const idempotencyKeysMax = 1_000_000

const sessionsMax = 100_000

/** Background work treats this like any other outage, and released clients know it. */
export const heldError = () => new Unavailable({ reason: "NotWriter" })

/**
 * Returns an error if the command exceeds a limit, or if writes are held for a move (PG100). A full database accepts
 * commands that do not make it fuller, and those for which it has a reserve.
 */
export const limitError = (
  state: State,
  command: Command,
  limits: Limits,
  grows: Growth = mayGrow(command.operation)
): Overloaded | DatabaseFull | Unavailable | undefined => {
  if (Hold.holds(state, command.operation)) return heldError()
  if (isOverloaded(state, command, limits, grows))
    return new Overloaded({ retryAfterMs: 5000, reason: "memory" })
  if (grows === false) return undefined
  const { documents } = state
  if (hasKey(command, swapKeyPrefix) && command.operation._tag === "Batch") {
    // A swap that has begun must be able to add again what it has deleted.
    const { isFull, utilization } = usageOf(state, limits)
    if (isFull && beginsSwap(command)) return new DatabaseFull({ bytes: Size.of(state), documents })
    if (utilization < 1 + Reserve.reserveRatio) return undefined
  }
  const { maxBytes, maxDocuments } = limits.capacity()
  const { operation } = command
  const isRefused =
    (documents >= maxDocuments &&
      (grows !== true || mayAddDocument(operation)) &&
      lacksRoom(state, limits, "maxDocuments", grows)) ||
    (state.bytes >= maxBytes &&
      Size.of(state) >= maxBytes &&
      lacksRoom(state, limits, "maxBytes", grows)) ||
    (limits.heap.isFull(state) && lacksRoom(state, limits, "memory", grows))
  return isRefused ? new DatabaseFull({ bytes: Size.of(state), documents }) : undefined
}

const hasKey = ({ sender }: Command, prefix: string) =>
  sender._tag === "Key" && sender.key.startsWith(prefix)

export const beginsSwap = (command: Command): boolean => hasKey(command, firstSwapKeyPrefix)

/** For a `limit` that is reached. Each transaction must fit by itself, because a later one may not commit. */
const lacksRoom = (state: State, limits: Limits, limit: Capacity.Limit, grows: Growth) => {
  if (typeof grows === "boolean") return grows
  const needs = grows.map((dryRun) => Reserve.needOf(dryRun, limit))
  if (needs.includes("room")) return true
  const need = (["work", "reserve"] as const).find((each) => needs.includes(each))
  if (need === undefined) return false
  const { max, used } = measure(state, limits)
  const overdrawn = limit === "memory" ? limits.heap.deficitBytes() : 0
  return !Reserve.isLeft(state, limit, used[limit] + overdrawn, max[limit], need)
}

/** Whether there is no room for what the command adds for deduplication: a session, a key or a result. */
const isOverloaded = (
  state: State,
  { operation, sender }: Command,
  { capacity, heap, maxResultBytes }: Limits,
  grows: Growth
): boolean => {
  const { keys: idempotencyKeys, resultBytes, sessions } = state
  const areResultsFull = resultBytes >= maxResultBytes
  // `OpenSession` counts as adding no data (`false`), because a caller needs a session for deletes too.
  if (
    operation._tag === "OpenSession" &&
    (areResultsFull || sessions.size >= sessionsMax || heap.isDeduplicationFull(state, false))
  )
    return true
  if (sender._tag === "Key" || operation._tag === "CommitMutations")
    return (
      ((idempotencyKeys.size >= idempotencyKeysMax && capacity().memory === Infinity) ||
        heap.isDeduplicationFull(state, false) ||
        (heap.isDeduplicationFull(state, true) && addsData(grows))) &&
      addsKey(state, operation)
    )
  const fairShareBytes = maxResultBytes / Math.max(1, sessions.size)
  return (
    sender._tag === "Session" && areResultsFull && !mayStoreResult(state, sender, fairShareBytes)
  )
}

const addsData = (grows: Growth) =>
  typeof grows === "boolean"
    ? grows
    : grows.some((dryRun) => Reserve.needOf(dryRun, "maxBytes") === "room")

/** The next call of a slot replaces the result of the last. */
const addsKey = (state: State, operation: Operation) =>
  operation._tag !== "CommitMutations" ||
  operation.mutations.some(({ key }) => findMutation(state, key) === undefined)

/**
 * Whether `appender.ts` ignores the `limitError` of this operation. That holds for Distri's own collections
 * (`systemCollections.ts`), so that access can be revoked even when the database is full. Only `AddDocument`
 * is limited there too, because peers can trigger it. It also holds for the result of running work.
 */
export const isExemptFromLimits = (operation: Operation): boolean =>
  operation._tag === "Batch"
    ? operation.operations.every(isExemptFromLimits) || operation.operations.some(endsRequest)
    : operation._tag === "AddDocument"
      ? isCronRun(operation)
      : touchesSystemCollection(operation)

/** A cron job has one pending run, and that run may be what frees room. */
const isCronRun = ({ collection, document }: Extract<Operation, { _tag: "AddDocument" }>) =>
  collection === `${systemPrefix}cluster-requests` &&
  String(document["entityType"]).startsWith("ClusterCron/")

/**
 * Whether `@distri/cluster` stores a handler's result with this operation, and so with its batch the handler's
 * writes. Refusing them would run the handler again (WF7). They are bounded, because new requests are refused.
 */
const endsRequest = (operation: Operation): boolean =>
  operation._tag === "UpdateDocument" &&
  (operation.collection === `${systemPrefix}cluster-runs`
    ? operation.if?.["claim"] !== undefined
    : operation.collection === `${systemPrefix}cluster-requests` &&
      operation.set?.["isPending"] === false)

const touchesSystemCollection = (operation: Operation) => systemWriteError(operation) !== undefined

const mayAddDocument = (operation: Operation): boolean => {
  if (operation._tag === "Batch") return operation.operations.some(mayAddDocument)
  if (operation._tag === "CommitMutations")
    return operation.mutations.some(({ batch }) => mayAddDocument(batch))
  return operation._tag === "AddDocument" || ("upsert" in operation && operation.upsert === true)
}

const tagsThatMayGrow = [
  "CreateCollection",
  "CreateIndex",
  "AddDocument",
  "UpdateDocument",
  "UpdateDocuments",
  "AlterCollection"
]

export const mayGrow = (operation: Operation): boolean =>
  operation._tag === "Batch"
    ? operation.operations.some(mayGrow)
    : tagsThatMayGrow.includes(operation._tag)

/**
 * Keeps the database within the heap (LI5).
 *
 * The database's footprint is an estimate of its heap usage. Every write updates it, so a delete makes room
 * at once. The estimate ignores the rest of the program. So each memory measurement of the process sets a
 * second limit: the footprint at that moment plus the free memory.
 */
export interface HeapLimit {
  /** Must be called with each new state, to pair a new measurement with the footprint of that moment. */
  readonly observe: (state: State) => void
  readonly isFull: (state: State) => boolean
  /** The lower of the two limits. */
  readonly limitBytes: () => number
  /** By how much the process has exceeded its safe size, at the latest measurement. */
  readonly deficitBytes: () => number
  /**
   * Whether idempotency keys, sessions and their results use too much memory for another key or session. The
   * limit is 75 % of the database's budget if the command `addsData`. Otherwise it is 125 %, so that deletes
   * still work.
   */
  readonly isDeduplicationFull: (state: State, addsData: boolean) => boolean
}

const makeHeapLimit = (capacity: Limits["capacity"], { collect, spare } = unlimited): HeapLimit => {
  /** Each full garbage collection measures the free memory, which `spare` then returns as a new object. */
  let lastSpare: ReturnType<typeof spare> | undefined
  /** The second limit: the footprint plus the free memory, at the latest measurement. */
  let ceilingBytes = Infinity
  const observe = (state: State) => {
    if (spare() === lastSpare) return
    lastSpare = spare()
    ceilingBytes = footprintOf(state) + Math.max(0, lastSpare.bytes)
  }
  const limitBytes = () => Math.max(1, Math.min(capacity().memory, ceilingBytes))
  return {
    observe,
    limitBytes,
    isFull: (state) => {
      observe(state)
      const footprint = footprintOf(state)
      // The program may have released memory since the last measurement, so request a garbage collection.
      if (footprint >= ceilingBytes) collect()
      return footprint >= limitBytes()
    },
    deficitBytes: () => Math.max(0, -spare().bytes),
    isDeduplicationFull: (state, addsData) =>
      Footprint.ofResults(state) >= capacity().memory * (addsData ? 0.75 : 1.25)
  }
}

export const footprintOf = (state: State) =>
  state.footprint + Footprint.ofResults(state) + Footprint.ofBuilds(state)

const infiniteSpare = { bytes: Infinity }
const unlimited: Memory = { heapBytes: Infinity, spare: () => infiniteSpare, collect: () => {} }

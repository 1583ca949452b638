import { makesRoom } from "@distri/store/apply/deduplication"
import type { Command, Operation } from "@distri/store/command/Command"
import * as Footprint from "@distri/store/state/Footprint"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import { memoryShares } from "../../memoryShares.ts"
import type { Memory } from "../../rpc/Load.ts"
import { Overloaded } from "../../rpc/RpcError.ts"
import { DatabaseFull } from "../DatabaseError.ts"
import { systemWriteError } from "./systemCollections.ts"

/** Soft limits, held by the node that proposes. */
export interface Limits {
  readonly maxBytes: number
  readonly maxDocuments: number
  /** Of results that sessions have not acknowledged. */
  readonly maxResultBytes: number
  readonly heap: HeapLimit
}

/** The most results kept for idempotency keys. Callers that write faster should open a session. */
const keysMax = 1_000_000

const sessionsMax = 100_000

/** Why there is no room for a command, if so. A full database still takes what cannot grow it. */
export const limitError = (
  state: State,
  { operation, sender }: Command,
  { heap, maxBytes, maxDocuments, maxResultBytes }: Limits
): Overloaded | DatabaseFull | undefined => {
  const { bytes, documents, keys, resultBytes, sessions } = state
  const areMany = resultBytes >= maxResultBytes
  const share = maxResultBytes / Math.max(1, sessions.size)
  const isTooMuch =
    (sender._tag === "Key" &&
      (keys.size >= keysMax || heap.hasManyResults(state, grows(operation)))) ||
    (sender._tag === "Session" && areMany && !makesRoom(state, sender, share)) ||
    (operation._tag === "OpenSession" &&
      (areMany || sessions.size >= sessionsMax || heap.hasManyResults(state, false)))
  if (isTooMuch) return new Overloaded({ retryAfterMs: 5000, reason: "memory" })
  const full =
    (documents >= maxDocuments && addsDocument(state, operation)) ||
    bytes >= maxBytes ||
    heap.isFull(state)
  return full && grows(operation) ? new DatabaseFull({ bytes, documents }) : undefined
}

/** In a full database a name can still be refused, and a grant revoked. What peers add needs room. */
export const needsNoRoom = (operation: Operation): boolean =>
  operation._tag === "Batch"
    ? operation.operations.every(needsNoRoom)
    : operation._tag !== "AddDocument" && systemWriteError(operation) !== undefined

const addsDocument = (state: State, operation: Operation): boolean => {
  if (operation._tag === "Batch")
    return operation.operations.some((each) => addsDocument(state, each))
  if (operation._tag !== "UpdateDocument" || operation.upsert !== true)
    return operation._tag === "AddDocument"
  const found = Tree.get(state.collections, operation.collection)
  return found === undefined || Tree.get(found.documents, operation.id) === undefined
}

const growing = ["CreateCollection", "CreateIndex", "AddDocument", "UpdateDocument"]

const grows = (operation: Operation): boolean =>
  operation._tag === "Batch" ? operation.operations.some(grows) : growing.includes(operation._tag)

/**
 * Keeps the database within the heap (LI5).
 *
 * Its footprint is an estimate that follows each write, so a delete makes room at once. The estimate does not
 * see the rest of the program, so each measurement of the process sets a second limit: the footprint of that
 * moment, and what was spare.
 */
export interface HeapLimit {
  /** Hears of each new state. */
  readonly observe: (state: State) => void
  readonly isFull: (state: State) => boolean
  /** Whether keys and sessions take too much for one more. Commands that add are refused first. */
  readonly hasManyResults: (state: State, adds: boolean) => boolean
}

export const makeHeapLimit = ({ collect, heapBytes, spare }: Memory = unlimited): HeapLimit => {
  const share = memoryShares(heapBytes).database
  let measured: ReturnType<typeof spare> | undefined
  let ceiling = Infinity
  const observe = (state: State) => {
    if (spare() === measured) return
    measured = spare()
    ceiling = footprintOf(state) + Math.max(0, measured.bytes)
  }
  return {
    observe,
    isFull: (state) => {
      observe(state)
      const footprint = footprintOf(state)
      // The program may have let go of its memory since.
      if (footprint >= ceiling) collect()
      return footprint >= Math.min(share, ceiling)
    },
    hasManyResults: (state, adds) => Footprint.ofResults(state) >= share * (adds ? 0.75 : 1.25)
  }
}

const footprintOf = (state: State) => state.footprint + Footprint.ofResults(state)

const endless = { bytes: Infinity }
const unlimited: Memory = { heapBytes: Infinity, spare: () => endless, collect: () => {} }

/** Bounds the memory of one node's live queries: that of subscriptions, of which each party gets a share, and of results. */
import * as Context from "effect/Context"
import * as Result from "effect/Result"
import { memoryBudgets } from "@distri/rpc/base/memoryBudgets"
import { Shares } from "@distri/rpc/base/pure/Shares"
import type { Principal } from "@distri/rpc/request/Access"
import * as Party from "@distri/rpc/request/Party"
import { Overloaded, TooManyCalls } from "@distri/rpc/request/RpcError"
import { refusal, streamSubscriptionsMax, type Subscribe } from "../protocol/LiveService.ts"
import { PatchBases } from "./PatchBases.ts"
import type { SharedResult } from "./pure/Subscriptions.ts"

export interface LiveLimits {
  readonly streamSubscriptionsMax: number
  readonly nodeSubscriptionsMax: number
  /** With more unchecked changes than this, every query runs again instead. */
  readonly changesMax: number
  /** For all results, what they have read, and the bases of patches. Default: a part of the heap. */
  readonly resultsMaxBytes?: number
  /** For the payloads and users of all subscriptions. Default: half of that part. */
  readonly argumentsMaxBytes?: number
}

/** Tests lower them. */
export const LiveLimits = Context.Reference<LiveLimits>("@distri/core/functions/LiveLimits", {
  defaultValue: () => ({
    streamSubscriptionsMax,
    nodeSubscriptionsMax: 100_000,
    changesMax: 100_000
  })
})

/** How often a query runs again that has failed for lack of time or memory. */
export const retryMs = 15_000
export const noMemory = refusal(new Overloaded({ reason: "memory", retryAfterMs: retryMs }))
/** The estimated memory for one read in the index. */
const readBytes = 200

const refuse = (error: Overloaded | TooManyCalls) => Result.fail({ ...refusal(error), ended: true })
const overloaded = (reason: Overloaded["reason"]) =>
  refuse(new Overloaded({ reason, retryAfterMs: 1000 }))
const [streamIsFull, nodeIsFull] = [overloaded("connection"), overloaded("queue")]

export interface Reservation {
  readonly bytes: number
  readonly party: string | undefined
}

export class Quotas {
  readonly limits: LiveLimits
  /** They get only the room that the results leave, so they never cause a refusal. */
  readonly bases = new PatchBases(() => this.#resultsMaxBytes - this.#resultBytes)
  /** Of subscriptions. */
  count = 0
  readonly #countShares: Shares
  readonly #byteShares = new Shares()
  #freeArgumentBytes: number
  readonly #resultsMaxBytes: number
  #resultBytes = 0

  constructor(limits: LiveLimits, heapBytes: number | undefined, countShares: Shares) {
    const budget = memoryBudgets(heapBytes).views
    this.limits = limits
    this.#countShares = countShares
    this.#freeArgumentBytes = limits.argumentsMaxBytes ?? budget / 2
    this.#resultsMaxBytes = limits.resultsMaxBytes ?? budget
  }

  get usedBytes(): number {
    return this.#resultBytes + this.bases.bytes
  }

  /** Fails with the reply. `ofStream`: how many subscriptions its stream has. */
  reserve(message: Subscribe, caller: Principal, ofStream: number) {
    if (ofStream >= this.limits.streamSubscriptionsMax) return streamIsFull
    const free = this.limits.nodeSubscriptionsMax - this.count
    if (free <= 0) return nodeIsFull
    // Its guard and its handler each have the text in their key, and they share a third copy.
    const bytes = 3 * (message.payload.length + (message.user?.length ?? 0))
    const freeBytes = this.#freeArgumentBytes
    if (bytes > freeBytes) return overloaded("memory")
    const party = Party.of(message, caller)
    // Not `Overloaded`, at which a gateway would move the whole stream, with the pages of all others (FA23).
    if (!this.#countShares.allows(party, free) || !this.#byteShares.allows(party, freeBytes))
      return refuse(new TooManyCalls({ service: message.query, retryAfterMs: 1000 }))
    const reservation: Reservation = { bytes, party }
    this.#add(reservation, 1)
    return Result.succeed(reservation)
  }

  release(reservation: Reservation): void {
    this.#add(reservation, -1)
  }

  /** Returns whether a result of this length fits. If not, it has no memory any more. */
  resize(shared: SharedResult, length: number, reads = 0): boolean {
    const bytes = length + readBytes * reads
    const ofOthers = this.#resultBytes - shared.bytes
    const fits = ofOthers + bytes <= this.#resultsMaxBytes
    shared.bytes = fits ? bytes : 0
    this.#resultBytes = ofOthers + shared.bytes
    this.bases.trim()
    return fits
  }

  #add({ bytes, party }: Reservation, sign: 1 | -1): void {
    this.count += sign
    this.#freeArgumentBytes -= sign * bytes
    this.#countShares.add(party, sign)
    this.#byteShares.add(party, sign * bytes)
  }
}

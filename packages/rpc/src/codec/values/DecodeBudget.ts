/**
 * Limits the heap that the decoded requests of one server take together (LI31).
 *
 * A decoder estimates the size of a message (`ValueLimits.ts`), and has the request's `Lease` hold it before it
 * builds the value. A message that exceeds the whole budget is invalid. One that does not fit now is refused as
 * overload, and its sender tries again.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { Load } from "../../base/Load.ts"
import type { Excess } from "./ValueLimits.ts"

/** A binary message up to this decoded size needs no lease, and so no fiber. */
export const smallBytesMax = 32 * 1024

/** A message of this length, or of this size when decoded, can take some milliseconds, and so takes a turn. */
export const largeLengthMin = 64 * 1024
const largeBytesMin = 512 * 1024

export interface Budget {
  readonly bytesMax: number
  heldBytes: number
  readonly turns?: { readonly take: Effect.Effect<void>; hasStalled(nowMs: number): boolean }
}

/** One request's part of a budget. */
export class Lease {
  readonly #budget: Budget
  #bytes = 0
  /** Whether `hold` last failed only because of other requests. */
  isOverloaded = false

  constructor(budget: Budget) {
    this.#budget = budget
  }

  /** The most that `hold` would ever accept. */
  get bytesMax(): number {
    return this.#budget.bytesMax
  }

  /** The most that `hold` would accept now. */
  get availableBytes(): number {
    return this.#budget.bytesMax - this.#budget.heldBytes + this.#bytes
  }

  /** Holds `bytes` in place of what it held. Small messages may overdraw, so large ones cannot lock them out. */
  hold(bytes: number): Excess | undefined {
    const { bytesMax } = this.#budget
    const overdraft = bytes <= smallBytesMax ? bytesMax / 2 : 0
    const fits = bytes <= this.availableBytes + overdraft
    this.isOverloaded = !fits && bytes <= bytesMax
    if (!fits) return tooLarge(bytesMax)
    this.#budget.heldBytes += bytes - this.#bytes
    this.#bytes = bytes
    return undefined
  }

  /** Calls `decode`, for a large message when it is its turn. */
  inTurn<A, E>(isLarge: boolean, decode: () => Effect.Effect<A, E>): Effect.Effect<A, E> {
    const { turns } = this.#budget
    return isLarge && turns !== undefined ? Effect.flatMap(turns.take, decode) : decode()
  }

  release(): void {
    this.#budget.heldBytes -= this.#bytes
    this.#bytes = 0
  }

  /** Runs a decoder with this lease. */
  provide<A, E>(decode: Effect.Effect<A, E>): Effect.Effect<A, E> {
    this.isOverloaded = false
    return Effect.provideService(decode, CurrentLease, this)
  }
}

const CurrentLease = Context.Service<Lease>("@distri/core/rpc/codec/DecodeBudget/CurrentLease")

const tooLarge = (bytesMax: number): Excess =>
  `decoded, it would take more than ${Math.floor(bytesMax / 2 ** 20)} MiB of memory; send fewer values at once, or give the receiver a larger heap (--max-old-space-size)`

/** Calls `decode` with the lease of the request. A reply has none, and may take up to half of the heap. */
export const withLease = <A, E>(
  decode: (lease: Lease) => Effect.Effect<A, E>
): Effect.Effect<A, E> =>
  Effect.withFiber(({ context }) => {
    const lease = Context.getOrUndefined(context, CurrentLease)
    if (lease !== undefined) return decode(lease)
    const heapBytes = Context.getOrUndefined(context, Load)?.memory?.heapBytes ?? Infinity
    return decode(new Lease({ bytesMax: heapBytes / 2, heldBytes: 0 }))
  })

/** Measures a message of `length` bytes and holds its size, or fails with the limit that it exceeds. */
export const hold = (
  length: number,
  measure: (sizeMax: number) => number | Excess
): Effect.Effect<void, Excess> =>
  withLease((lease) => {
    const isLong = length >= largeLengthMin
    return lease.inTurn(isLong, () => {
      const measured = measure(lease.bytesMax)
      if (typeof measured !== "number") return Effect.fail(measured)
      const isCostly = measured >= largeBytesMin && measured <= lease.availableBytes
      return lease.inTurn(isCostly && !isLong, () => {
        const excess = lease.hold(measured)
        return excess === undefined ? Effect.void : Effect.fail(excess)
      })
    })
  })

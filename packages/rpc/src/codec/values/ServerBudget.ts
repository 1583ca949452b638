/** Makes the `DecodeBudget` of a server. It is apart, because a page decodes only replies. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import * as Clock from "effect/Clock"
import * as Semaphore from "effect/Semaphore"
import { memoryBudgets } from "../../base/memoryBudgets.ts"
import { Load } from "../../base/Load.ts"
import type { Budget } from "./DecodeBudget.ts"

/** A budget that suits the heap of the process. */
export const make = ({ memory }: Load["Service"]): Budget => ({
  bytesMax: memoryBudgets(memory?.heapBytes).decoded,
  heldBytes: 0,
  turns: new Turns()
})

/**
 * Gives a server a budget of its own; the default is one for the process. A gateway needs that: in the process
 * of a node, the requests that it forwards would otherwise leave the node no room to decode them.
 */
export const OwnBudget = Context.Service<Budget>("@distri/core/rpc/codec/DecodeBudget/OwnBudget")

const budgetOfProcess = memoize(make)

/** The budget of the server that runs in `context`. */
export const budgetIn = (context: Context.Context<never>): Budget => {
  const load = Context.getOrUndefined(context, Load)
  const budget = Context.getOrUndefined(context, OwnBudget) ?? (load && budgetOfProcess(load))
  return budget ?? { bytesMax: Infinity, heldBytes: 0 }
}

/** A turn of at least this length is a stall. */
const stallMinMs = 50

/** The rest after a stall, as a part of its length. Long enough for the round trips of a small call. */
const restRatio = 1 / 8

/** About as long as `Load` remembers a delay of the event loop. */
const stallMemoryMs = 5000

const monotonicMs = Effect.map(Clock.monotonicTimeNanos, (nanos) => Number(nanos) / 1e6)

/**
 * Lets the large messages of one server take turns, so that small ones are served between them (LI34).
 *
 * A schema decodes a message in one piece, and the handler often follows at once. So a turn lasts until the
 * event loop runs again. After a long turn, the next one waits for a part of that time.
 */
export class Turns {
  readonly #turn = Semaphore.makeUnsafe(1)
  #stalledAtMs = -Infinity

  /** Waits for a turn. Decode right after it. */
  readonly take: Effect.Effect<void> = Effect.uninterruptibleMask((restore) =>
    restore(this.#turn.take(1)).pipe(
      Effect.andThen(monotonicMs),
      Effect.flatMap((startedMs) => Effect.forkDetach(this.#end(startedMs))),
      Effect.asVoid
    )
  )

  /** Whether large messages explain a recent delay of the event loop. `nowMs` is of the monotonic clock. */
  hasStalled(nowMs: number): boolean {
    return nowMs - this.#stalledAtMs < stallMemoryMs
  }

  #end(startedMs: number): Effect.Effect<void> {
    return Effect.flatMap(monotonicMs, (nowMs) => {
      if (nowMs - startedMs < stallMinMs) return Effect.void
      this.#stalledAtMs = nowMs
      return Effect.sleep((nowMs - startedMs) * restRatio)
    }).pipe(Effect.ensuring(this.#turn.release(1)))
  }
}

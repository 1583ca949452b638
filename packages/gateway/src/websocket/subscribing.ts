/**
 * Holds back the new subscriptions of a heavy user while others are active (FA28).
 *
 * A node shares out the runs of live queries. But to check and admit thousands at once takes the gateway and a node
 * seconds, before any of them runs. So they are paced where they enter, by the node's own rule.
 */
import { Load } from "@distri/rpc/base/Load"
import { Scarcity } from "@distri/rpc/admission/pure/Scarcity"
import { TimeCredits } from "@distri/rpc/admission/pure/TimeCredits"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"

/** About what one subscription takes of a gateway and a node. So a user gets 100 at once, and then up to 250 a second. */
const costMs = 1
const restMs = 50

export interface Subscribing {
  /** Records that a page of `party` has asked for something. */
  readonly ask: (party: string) => void
  /** Completes when `party` may subscribe once more. */
  readonly turn: (party: string) => Effect.Effect<void>
}

export const make = Effect.map(Effect.context<never>(), (context): Subscribing => {
  const clock = Context.get(context, Clock.Clock)
  const credits = new TimeCredits()
  const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  const scarcity = new Scarcity(Context.getOrUndefined(context, Load)?.thread, nowMs())
  const turn: Subscribing["turn"] = (party) =>
    Effect.suspend(() => {
      // An address may stand for thousands of visitors.
      if (!party.startsWith("user ")) return Effect.void
      if (credits.isHeavy(party, nowMs())) return Effect.delay(turn(party), restMs)
      return Effect.succeed(credits.charge(party, costMs, nowMs(), scarcity.price(nowMs())))
    })
  return { ask: (party) => credits.ask(party, nowMs()), turn }
})

/** Logs each change of the leader with its reason, and keeps the latest for `distri stats` and the metrics (OB13). */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as SubscriptionRef from "effect/SubscriptionRef"
import { monotonicMsOf } from "@distri/rpc/base/monotonicMs"
import { NodeTable } from "@distri/rpc/nodes/NodeTable"
import type { NodeId } from "@distri/rpc/wire/UpdateInfo"

export const causes = [
  "handedOver",
  "blocked",
  "lostMajority",
  "disconnected",
  "silent",
  "unknown"
] as const

/** Why a leader leads no longer. `reason` is a sentence without its subject, which is that leader. */
export interface Loss {
  readonly cause: (typeof causes)[number]
  readonly reason: string
}

export interface Elected extends Loss {
  readonly _tag: "Elected"
  /** The term of the new leader, `to`. */
  readonly term: number
  readonly from: string
  readonly to: string
  /** How long this node knew no leader. */
  readonly leaderlessMs: number
}

/** `SteppedDown` is about this node, and `term` is the one that it has led. */
export type LeaderEvent = Elected | (Loss & { readonly _tag: "SteppedDown"; readonly term: number })

export interface LeaderChanges {
  /** Oldest first. `atMs` is monotonic. */
  readonly recent: () => ReadonlyArray<Elected & { readonly atMs: number }>
  /** Since this node started. */
  readonly count: (cause: Loss["cause"]) => number
}

const recentMax = 10

export const make = Effect.map(Effect.context<never>(), (context) => {
  const clock = Context.get(context, Clock.Clock)
  const table = Option.getOrUndefined(Context.getOption(context, NodeTable))
  const fork = Effect.runForkWith(context)
  const recent: Array<Elected & { readonly atMs: number }> = []
  const counts = new Map<Loss["cause"], number>()

  /** Raft does not tell the others why a leader hands over, but its report may. */
  const withDrain = (event: Elected): Elected => {
    const view = table && SubscriptionRef.getUnsafe(table.nodes).get(event.from as NodeId)
    const mayBeDrain = event.reason === "handed over" || event.cause === "unknown"
    return mayBeDrain && view?.info.state === "draining"
      ? { ...event, cause: "handedOver", reason: "handed over, because it is shutting down" }
      : event
  }

  const record = (given: LeaderEvent): void => {
    const event = given._tag === "Elected" ? withDrain(given) : given
    const log = event.cause === "handedOver" ? Effect.logInfo : Effect.logWarning
    if (event._tag === "SteppedDown")
      return void fork(log(`this node stepped down as leader: it ${event.reason}`))
    const { cause, from, leaderlessMs, reason, term, to } = event
    counts.set(cause, (counts.get(cause) ?? 0) + 1)
    recent.push({ ...event, atMs: monotonicMsOf(clock) })
    if (recent.length > recentMax) recent.shift()
    const gap = leaderlessMs < 1 ? "" : `, after ${Math.round(leaderlessMs)} ms without a leader`
    fork(log(`${to} leads the log in term ${term}${gap}: ${from} ${reason}`))
  }
  const changes: LeaderChanges = { recent: () => recent, count: (cause) => counts.get(cause) ?? 0 }
  return { changes, record }
})

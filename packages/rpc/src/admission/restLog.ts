/** Logs a user who has been made to rest for seconds, with the service that takes the time, and the cure (FA5). */
import type * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { Usage } from "./pure/TimeAccount.ts"
import { share } from "./pure/TimeCredits.ts"

/** A burst, as when many pages of a user open, is not worth a line. */
const lastingMs = 3000
/** A user who has not rested for this long begins anew. */
const gapMs = 1500
const periodMs = 600_000
const linesMax = 20
const restingMax = 100

/** Returns a function to call whenever `party` has to rest. */
export const makeRestLog = (context: Context.Context<never>, usage: () => Usage) => {
  const resting = new Map<string, { readonly sinceMs: number; lastMs: number }>()
  const logged = new Set<string>()
  let periodEndMs = -Infinity

  return (party: string, nowMs: number): void => {
    const known = resting.get(party)
    if (known === undefined || nowMs - known.lastMs > gapMs) {
      if (resting.size >= restingMax) resting.clear()
      return void resting.set(party, { sinceMs: nowMs, lastMs: nowMs })
    }
    known.lastMs = nowMs
    if (nowMs - known.sinceMs < lastingMs) return
    resting.delete(party)
    if (nowMs >= periodEndMs) {
      logged.clear()
      periodEndMs = nowMs + periodMs
    }
    if (logged.has(party) || logged.size >= linesMax) return
    const { parties, windowMs } = usage()
    const found = parties.find((each) => each.party === party)
    if (found === undefined) return
    logged.add(party)
    // An id is the application's text, and may have line breaks.
    const who = JSON.stringify(party).slice(1, -1)
    const taken = `${(found.ms / 1000).toFixed(1)} s of the last ${Math.round(windowMs / 1000)} s`
    Effect.runForkWith(context)(
      Effect.logWarning(
        `${who} exceeds a fair share of this node, and has been throttled for ${lastingMs / 1000} s; it used ${taken}, most of it in ${found.service}. While others are active, this user's calls and live queries get at most ${100 * share} % of the node's time. Make ${found.service} cheaper, or give it a rate limit`
      )
    )
  }
}

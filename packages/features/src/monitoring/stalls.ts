/**
 * Watches for stalls of this node's thread, logs them with their cause, and keeps the latest (OB16). A timer that
 * comes late shows a stall, and `pure/Stall.ts` finds its cause.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import { Database } from "@distri/database/node/Database"
import { monotonicMsOf } from "@distri/rpc/base/monotonicMs"
import { Load } from "@distri/rpc/base/Load"
import type { Stretch } from "@distri/rpc/admission/pure/TimeAccount"
import * as Stall from "./pure/Stall.ts"

const checkEveryMs = 500
/** The platform hears of a garbage collection or a signal only a turn or two later. */
const settleMs = 20
const recentMax = 10
/** Enough to cost the leadership. Shorter stalls are logged only if a handler has caused them. */
const loggedMinMs = 1000
/** Until then, a program may still load and compile its modules. */
const warmUpMs = 10_000
const logPeriodMs = 60_000
const linesMax = 10

export type Stalls = Effect.Success<typeof make>

export const make = Effect.gen(function* () {
  const { thread } = yield* Load
  const { host } = yield* Database
  const clock = yield* Clock.Clock
  const nowMs = () => monotonicMsOf(clock)
  const recent: Array<Stall.Stall & { readonly atMs: number }> = []
  const totalsMs = new Map<Stall.Stall["cause"], number>()

  const watch = Effect.fnUntraced(function* (times: NonNullable<typeof thread>) {
    const stretches: Array<Stretch> = []
    host?.timeshare.onLongStretch((stretch) => stretches.push(stretch))
    const log = makeLog(nowMs())
    let start = { ...times(), atMs: nowMs() }
    /** A window with a stall waits for the next check, which comes soon, to learn of collections and signals. */
    let pending: (Stall.Window & { readonly atMs: number }) | undefined
    for (;;) {
      const sleepMs = pending === undefined ? checkEveryMs : settleMs
      yield* Effect.sleep(sleepMs)
      const end = { ...times(), atMs: nowMs() }
      const [gcMs, resumes] = [end.gcMs - start.gcMs, end.resumes - start.resumes]
      const window = {
        atMs: end.atMs,
        lateMs: end.atMs - start.atMs - sleepMs,
        stretches: stretches.splice(0),
        activeMs: end.activeMs - start.activeMs,
        cpuMs: end.cpuMs - start.cpuMs,
        runnableMs: end.runnableMs - start.runnableMs,
        ...(pending === undefined ? { gcMs, resumes } : { gcMs: 0, resumes: 0 })
      }
      if (pending !== undefined) {
        const { atMs, ...rest } = pending
        const stall = Stall.find({
          ...rest,
          gcMs: rest.gcMs + gcMs,
          resumes: rest.resumes + resumes
        })!
        // Or the user in whose call it has struck would look heavy.
        if (stall.cause === "paused" || stall.cause === "gc")
          for (const each of rest.stretches)
            if (each.ms >= Stall.stallMinMs) host?.timeshare.cancel(each)
        totalsMs.set(stall.cause, (totalsMs.get(stall.cause) ?? 0) + stall.ms)
        if (recent.push({ ...stall, atMs }) > recentMax) recent.shift()
        yield* log(stall, atMs)
      }
      pending = Stall.find(window) && window
      start = end
    }
  })
  return {
    /** Runs until interrupted. Undefined on a platform that cannot measure its thread. */
    watch: thread && watch(thread),
    /** Oldest first. `atMs` is the monotonic time of the end. */
    recent: (): ReadonlyArray<(typeof recent)[number]> => recent,
    totalMs: (cause: Stall.Stall["cause"]) => totalsMs.get(cause) ?? 0
  }
})

/** Logs each kind of stall once a minute, and again if it gets twice as long. */
const makeLog = (startedMs: number) => {
  const loggedMs = new Map<string, number>()
  let periodEndMs = 0
  return ({ cause, ms, party, reason, service }: Stall.Stall, atMs: number) => {
    if (cause !== "handler" && ms < loggedMinMs) return Effect.void
    const isWarmUp = atMs - ms - startedMs < warmUpMs
    if (isWarmUp && (cause === "otherCode" || cause === "starved")) return Effect.void
    if (atMs >= periodEndMs) {
      loggedMs.clear()
      periodEndMs = atMs + logPeriodMs
    }
    const kind = [cause, service, party].join()
    if (loggedMs.size >= linesMax || ms < 2 * (loggedMs.get(kind) ?? 0)) return Effect.void
    loggedMs.set(kind, ms)
    if (party === undefined) return Effect.logWarning(reason)
    // An id is the application's text, and may have line breaks.
    return Effect.logWarning(
      `${reason}, for ${JSON.stringify(party).slice(1, -1)}. The node serves nobody meanwhile, and may lose the leadership. Move the computation to a threaded service (Threads.layer), or split it with Effect.yieldNow`
    )
  }
}

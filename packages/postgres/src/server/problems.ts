/** Turns the failures of a running node into `Unavailable`, logs them sparingly, and remembers what stops writes. */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Blockers from "./blockers.ts"
import { type Connector, within } from "./connector.ts"
import { explain, Failure, lockTimedOut, ServerUnavailable } from "./failure.ts"

export type Problems = Effect.Success<ReturnType<typeof make>>

/** An issue is logged once in this time, and counts as current for as long. */
const lastsMs = 10_000
const loggedMax = 8

export const make = Effect.fnUntraced(function* ({ connect, title }: Connector, schema: string) {
  const clock = yield* Clock.Clock
  const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  const logged = new Map<string, number>()
  let last: { readonly issue: string; readonly atMs: number } | undefined

  // On a connection of its own, because those of the pool may all be waiting.
  const findBlocker = yield* Effect.flatMap(connect, (each) => Blockers.resolve(each, schema)).pipe(
    Effect.scoped,
    within(3000),
    Effect.orElseSucceed(() => undefined),
    Effect.cachedWithTTL(500)
  )

  const report = (failure: Failure) => {
    const { code, issue, mayPass } = failure
    const atMs = nowMs()
    // The monitor sees for itself whether the server answers.
    if (code !== undefined || !mayPass) last = { issue, atMs }
    const error = new ServerUnavailable(title(), failure)
    for (const [text, loggedAtMs] of logged) if (atMs - loggedAtMs > lastsMs) logged.delete(text)
    if (logged.has(issue) || logged.size >= loggedMax) return Effect.fail(error)
    logged.set(issue, atMs)
    const log = mayPass ? Effect.logWarning : Effect.logError
    return Effect.andThen(log(error.message), Effect.fail(error))
  }

  return {
    fail: (error: Error): Effect.Effect<never, ServerUnavailable> => {
      const failure = explain(error)
      if (failure.code !== lockTimedOut) return report(failure)
      return Effect.flatMap(findBlocker, (issue = failure.issue) =>
        report(new Failure({ issue, mayPass: true, code: lockTimedOut }))
      )
    },
    /** What the server has lately refused, unless a transaction has succeeded since. */
    current: () => (last !== undefined && nowMs() - last.atMs < lastsMs ? last.issue : undefined),
    clear: Effect.sync(() => void (last = undefined))
  }
})

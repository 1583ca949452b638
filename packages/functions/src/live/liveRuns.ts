/**
 * Keeps the live queries of one node current. `pure/Subscribers.ts` has the rules and the words.
 *
 * One fiber works in *rounds*. A round takes the latest state, finds the stale views, lets their groups begin
 * a step, and starts runs for a few milliseconds. It never waits for a run. Changes that arrive meanwhile
 * share the next round, so a busy node sends fewer results instead of falling behind.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type { FunctionHost } from "@distri/database/node/FunctionHost"
import { Halt } from "@distri/rpc/base/Halt"
import { monotonicMsOf } from "@distri/rpc/base/monotonicMs"
import type { Instruments } from "@distri/rpc/wire/Instruments"
import { needsGrant } from "../access/actors.ts"
import type { PatchBases } from "./PatchBases.ts"
import { type Group, type Jobs, type Member, Subscribers } from "./pure/Subscribers.ts"
import * as Checks from "./liveChecks.ts"
import type { OutcomeOf } from "./liveOutcome.ts"
import * as Runner from "./liveRunner.ts"
import { addCount, type Ended, type Job } from "./liveRunner.ts"
import * as Views from "./liveViews.ts"

/** What follows a join or a sync is of a state no older than the current one. */
export interface LiveRuns {
  readonly bases: PatchBases
  readonly join: (group: Group<Job>, id: number, party: string, jobs: Jobs<Job>) => Member<Job>
  readonly leave: (member: Member<Job>) => void
  readonly sync: (group: Group<Job>, token: number) => void
}

/** Rounds take at most half of the time, once they have worked this much more than they have rested. Waits are no work. */
const burstMs = 20
/** Well within the second for which the leader then delays nothing (LM26). */
const hurryEveryMs = 250

export const make = Effect.fnUntraced(function* (
  host: FunctionHost,
  outcomeOf: OutcomeOf,
  instruments: Instruments
) {
  const clock = yield* Clock.Clock
  const nowMs = () => monotonicMsOf(clock)
  const hasWork = Latch.makeUnsafe(false)
  const wake = () => void hasWork.openUnsafe()
  const views = yield* Views.make(outcomeOf, instruments)
  const runner = yield* Runner.make(host, wake)
  const subscribers = new Subscribers<Job>(views.onObsolete)
  const { stale } = views
  /** How many subscriptions each party has. */
  const parties = new Map<string, number>()
  const check = Checks.make(host, stale, () => parties.size > 1)
  const end = (ended: Ended) => {
    const { exit, run } = ended
    if (exit === Runner.abandoned) subscribers.abandon(run)
    else if (exit._tag === "Success" && exit.value === needsGrant) subscribers.askGuards(run)
    else subscribers.end(run, views.store(ended))
  }
  instruments.gauge("distri.live.views", "Shared guards and handlers.", () => subscribers.viewCount)
  followChanges(host, stale, { isIdle: () => subscribers.viewCount === 0, nowMs, wake })

  const round = Effect.suspend(() => {
    const startMs = nowMs()
    hasWork.closeUnsafe()
    runner.closeEnded(end)
    subscribers.admit()
    const state = host.current()
    const endsMs = nowMs() - startMs
    return Effect.map(check(state, runner.oldestVersion()), ({ found, ms: checkMs }) => {
      const checkedMs = nowMs()
      for (const view of found) subscribers.invalidate(view)
      subscribers.begin(state.index, (run, party) => runner.add(run, state, party, checkedMs))
      runner.runSlice(checkMs, end)
      if (subscribers.isDue || runner.isDue() || stale.isDue(host.current())) wake()
      // A longer round was held up, by the system or by one handler. All others would pay for that twice.
      return Math.min(endsMs + checkMs + nowMs() - checkedMs, 2 * burstMs)
    })
  })
  const retry = Effect.sync(() => {
    for (const view of views.toRetry) subscribers.invalidate(view)
    if (subscribers.isDue) wake()
  })
  // The replica opens the latch while it applies entries. The yield lets it answer their writers first.
  const work = Effect.andThen(Effect.andThen(hasWork.await, Effect.yieldNow), round)
  const { guard } = yield* Halt
  yield* Effect.forkScoped(guard(repeatWithRests(work, nowMs)))
  yield* Effect.forkScoped(guard(Effect.forever(Effect.delay(retry, Views.retryMs))))

  const liveRuns: LiveRuns = {
    bases: views.bases,
    join: (group, id, party, jobs) => {
      wake()
      addCount(parties, party, 1)
      return subscribers.join(group, id, party, jobs)
    },
    leave: (member) => {
      addCount(parties, member.party, -1)
      subscribers.leave(member)
    },
    sync: (group, token) => {
      wake()
      subscribers.sync(group, token)
    }
  }
  return liveRuns
})

const followChanges = (
  host: FunctionHost,
  stale: Effect.Success<ReturnType<typeof Views.make>>["stale"],
  { isIdle, nowMs, wake }: { isIdle: () => boolean; nowMs: () => number; wake: () => void }
) => {
  let hurriedAtMs = -Infinity
  host.onChanges({
    push: (version, changes) => (isIdle() ? stale.reset(version) : stale.push(version, changes)),
    reset: (version) => stale.reset(version)
  })
  host.onState((state) => {
    if (isIdle()) return
    if (stale.isDue(state)) wake()
    if (nowMs() - hurriedAtMs < hurryEveryMs) return
    hurriedAtMs = nowMs()
    host.hurry()
  })
}

/** `work` returns for how many milliseconds it was busy. */
const repeatWithRests = (work: Effect.Effect<number>, nowMs: () => number) => {
  /** When the rests that are owed would be over. */
  let restedAtMs = 0
  const rest = (busyMs: number) => {
    const now = nowMs()
    restedAtMs = Math.max(restedAtMs, now - busyMs) + 2 * busyMs
    const restMs = restedAtMs - now - burstMs
    return restMs > 0 ? Effect.sleep(Math.ceil(restMs)) : Effect.void
  }
  return Effect.forever(Effect.flatMap(work, rest), { disableYield: true })
}

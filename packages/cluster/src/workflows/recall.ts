/**
 * Finds the compensations that a body has missed when it ends with a failure (WF77). Its branch was interrupted
 * before it had a result, or came second in a replay, or is in a race whose outcome is stored.
 *
 * Only the body knows how to compensate a step, so it runs again in passes (`pass.ts`), until it has met each one.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import { jobPrefix, racePrefix, retryPrefix, sleepPrefix } from "../storage/effectInternals.ts"
import { type Journal, Pass, type Search } from "./pass.ts"
import type { Replay } from "./replay.ts"
import * as Store from "./store.ts"

/** How long a body may take between two steps on its way to a goal. Shorter, once a pass has waited in vain. */
const [patienceMs, shortPatienceMs] = [5000, 100]
const pollMs = 10

const hasEffect = (step: Store.Step): boolean => {
  if (step.isNested === true || Store.isCompensation(step)) return false
  if (step.kind === "child") return true
  const isOfEffect = [racePrefix, retryPrefix, sleepPrefix].some((it) => step.name.startsWith(it))
  const hasResult = step.exit !== undefined && !Store.isFailure(step)
  return (step.kind === "activity" || step.kind === "signal") && hasResult && !isOfEffect
}

const rank = ({ kind, name }: Store.Step) =>
  kind === "signal" ? 2 - Number(name.startsWith(jobPrefix)) : 0

/** Steps in the order of their starts, then the results of jobs, and then other signals. */
const missedOf = ({ awaitedChildren, compensations }: Replay, journal: Journal) => {
  const steps = [...journal.values()]
    .map(({ document }) => document)
    .filter((step) => !compensations.met.has(step._id) && !awaitedChildren.has(step._id))
    .filter(hasEffect)
    .toSorted((one, other) => rank(one) - rank(other) || one.from - other.from)
  return new Map(steps.map((step) => [step._id, step]))
}

/** Returns the journal that it has read. */
export const recall = Effect.fnUntraced(function* (
  store: Store.Store,
  replay: Replay,
  body: Effect.Effect<unknown, unknown>
) {
  const entries = yield* store.journalOf(replay.run._id)
  const journal: Journal = new Map(entries.map((found) => [found.document._id, found]))
  for (const { document } of entries) replay.steps.set(document._id, document)
  const missed = missedOf(replay, journal)
  const search: Search = { journal, missed, held: new Set(), isRetry: false }
  let isPatient = true
  let countAtGoal = 0
  while (missed.size > 0 && !replay.isHalted) {
    const pass = new Pass(search)
    const [goal, count, { held, isRetry }] = [pass.goal!, missed.size, search]
    if (!isRetry) countAtGoal = count
    if (yield* runPass(replay, pass, body, isPatient)) isPatient = false
    if (missed.size < count || replay.isHalted) continue
    const { culprit } = pass
    if (!isRetry) search.isRetry = true
    // A result that was stored before the goal began may have reached the body later.
    else if (culprit !== undefined && !held.has(culprit)) held.add(culprit)
    // Only signals are left, and the passes for all of them are the same. So the body awaits none of them.
    else if (goal.kind === "signal" && missed.size === countAtGoal) break
    else {
      if (goal.kind !== "signal") replay.unreached.push(goal)
      replay.compensations.met.add(goal._id)
      pass.reach(goal._id)
    }
  }
  return journal
})

/** True if the body has come to rest before its goal. */
const runPass = (
  replay: Replay,
  pass: Pass,
  body: Effect.Effect<unknown, unknown>,
  isPatient: boolean
) => {
  const limitMs = () => {
    if (pass.goal === undefined) return pollMs
    return isPatient && pass.goal.kind !== "signal" ? patienceMs : shortPatienceMs
  }
  const awaitRest = Effect.gen(function* () {
    for (let quietMs = 0; !pass.isOver && quietMs < limitMs();) {
      const { events } = pass
      yield* Effect.sleep(pollMs)
      quietMs = pass.events === events ? quietMs + pollMs : 0
    }
    return !pass.isOver && pass.goal !== undefined
  })
  const start = Effect.suspend(() => {
    replay.pass = pass
    const ending = Effect.onExit(Effect.scoped(body), () => Effect.sync(() => pass.end()))
    return Effect.forkChild(ending, { startImmediately: true })
  })
  const end = Effect.fnUntraced(function* (fiber: Fiber.Fiber<unknown, unknown>) {
    pass.isOver = true
    yield* Fiber.interrupt(fiber)
    // As when a run suspends, the repeats release their resources, and `abandoned` holds their compensations back.
    replay.instance.abandoned = true
    for (const finalizer of replay.compensations.endPass().toReversed())
      yield* Effect.exit(finalizer(Exit.void))
    replay.instance.abandoned = replay.isHalted
    replay.pass = undefined
  })
  return Effect.acquireUseRelease(start, () => Effect.raceFirst(awaitRest, pass.serve), end)
}

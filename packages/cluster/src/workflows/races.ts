/**
 * Refuses a step that a body awaits inside `Effect.timeout`, `Effect.race` or one of their variants (WF105). The
 * journal cannot store the winner of such a race, which has no name. The refusal does not depend on who wins, so a
 * check finds a timeout that never fires in it.
 *
 * A supervisor recognizes the branches of a race: they start without a parent, and the fiber that has started them
 * then blocks on their `Set`. A root fiber has only the first trait, and a branch of `Effect.all` only the second.
 */
import type { AnyFiber } from "@distri/rpc/base/effectInternals"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { combine, type Supervisor } from "effect/Supervisor"
import { WorkflowInstance } from "effect/workflow/WorkflowEngine"
import { jobPrefix, racePrefix, retryPrefix, sleepPrefix } from "../storage/effectInternals.ts"
import { shorten } from "../storage/envelopes.ts"
import { CurrentReplay } from "./replay.ts"

/** A fiber without a parent, and all that it forks. */
interface Branch {
  readonly root: AnyFiber
  /** The fiber that runs its race. */
  readonly starter: AnyFiber | undefined
  readonly outer: Branch | undefined
  /** `RACE:NUMBER/` for each branch around it, from the outermost `DurableDeferred.raceAll` on. A plain race has no name. */
  readonly path: string
  isInRace: boolean
}

const branches = new WeakMap<AnyFiber, Branch | undefined>()
/** The name of the race that a fiber is about to fork, and of the one that it runs. */
const [nextRaces, races] = [new WeakMap<AnyFiber, string>(), new WeakMap<AnyFiber, string>()]
/** How many branches a fiber has started since it has last blocked. */
const counts = new WeakMap<AnyFiber, number>()

export const nameNextRace = (fiber: AnyFiber, name: string): void => void nextRaces.set(fiber, name)

/** Empty outside a `DurableDeferred.raceAll`. It is the same in each replay. */
export const pathOf = (fiber: AnyFiber): string => branches.get(fiber)?.path ?? ""

const nextPathOf = (starter: AnyFiber) => {
  const [outer, race, count] = [pathOf(starter), races.get(starter) ?? "", counts.get(starter) ?? 0]
  if (outer + race === "") return ""
  counts.set(starter, count + 1)
  return `${outer}${race}:${count}/`
}

/** Whether two paths lead into different branches of one race. */
export const areRivals = (one: string, other: string): boolean => {
  let at = 0
  while (at < one.length && one[at] === other[at]) at++
  return /:\d*$/.test(one.slice(0, at))
}

const supervisor: Supervisor = {
  onStart: (fiber, parent) => {
    const starter = parent ?? Fiber.getCurrent()
    const outer = starter && branches.get(starter)
    if (parent === undefined) {
      const path = starter === undefined ? "" : nextPathOf(starter)
      branches.set(fiber, { root: fiber, starter, outer, path, isInRace: false })
      return
    }
    if (outer !== undefined) branches.set(fiber, outer)
    const race = nextRaces.get(parent)
    if (race !== undefined && nextRaces.delete(parent)) races.set(fiber, race)
  },
  onBlock: (blocked, blockedOn) => {
    counts.delete(blocked)
    if (!(blockedOn instanceof Set)) return
    for (const fiber of blockedOn as Set<AnyFiber>) {
      const branch = branches.get(fiber)
      // The members are alike, so a wide `Effect.forEach` costs one lookup.
      if (branch?.root !== fiber) return
      branch.isInRace = true
    }
  },
  onUnblock: () => {},
  onEnd: () => {}
}

/** The supervisor for a body. `outer` is that of the program. */
export const supervising = (outer: Supervisor | undefined): Supervisor =>
  outer === undefined ? supervisor : combine(outer, supervisor)

/** For a branch whose rival only stops it, and so cannot change the path of a body. */
export const unrivalled = <A, E, R>(branch: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.withFiber((fiber) => {
    if (branches.has(fiber)) branches.set(fiber, branches.get(fiber)?.outer)
    return branch
  })

const isInRace = (branch: Branch | undefined): boolean =>
  branch !== undefined && (branch.isInRace || isInRace(branch.outer))

type Kind = "step" | "signal" | "child workflow" | "message"

const quoted = (what: string, own: string) => `the ${what} ${JSON.stringify(shorten(own))}`

/** Uses the names that the program has chosen, without the ids that Effect adds. */
const describe = (kind: Kind, name: string): string => {
  if (kind === "child workflow" || kind === "message") return `the ${kind} ${name}`
  if (name.startsWith(sleepPrefix)) return quoted("sleep", name.slice(sleepPrefix.length))
  if (name.startsWith(racePrefix)) return quoted("race", name.slice(racePrefix.length))
  if (name.startsWith(jobPrefix)) return quoted("queue", name.split("/")[1]!)
  return quoted(kind, name)
}

/** Refuses `wait` if a body or a compensation runs it in a race whose outcome is not stored. */
export const refuseIfRaced = <A, E, R>(kind: Kind, name: string, wait: Effect.Effect<A, E, R>) =>
  Effect.withFiber<A, E, R>((fiber) => {
    const branch = branches.get(fiber)
    if (branch === undefined) return wait
    const { context } = fiber
    const replay = Context.getOrUndefined(context, CurrentReplay)
    // An activity and `DurableDeferred.raceAll` store their outcome. Each has an instance of its own.
    if (
      replay === undefined ||
      Context.getOrUndefined(context, WorkflowInstance) !== replay.instance
    )
      return wait
    // The step that `Activity.retry` repeats is refused instead of its delays.
    if (name.includes(retryPrefix)) return wait
    const check = Effect.suspend(() =>
      isInRace(branch)
        ? replay.refuse(
            `it awaits ${describe(kind, name)} inside a timeout or race whose outcome is not stored, so a replay could take a different path; move Effect.timeout or Effect.race into an activity, or use DurableDeferred.raceAll with a DurableClock.sleep as the timeout`
          )
        : wait
    )
    // A race blocks only after its branches have begun, so the check runs in a later turn.
    return Effect.andThen(Effect.yieldNow, check)
  })

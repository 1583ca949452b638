/**
 * Lets a signal win the race that awaits it (WF137). A run stores which branch awaits which signal. Once one of those is
 * stored, the other branches get no result and their signals are not stored, until its branch has had time to end the race.
 */
import type { AnyFiber } from "@distri/rpc/base/effectInternals"
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import { areRivals, pathOf } from "./races.ts"
import type { Replay } from "./replay.ts"
import type { Place } from "./steps.ts"
import * as Store from "./store.ts"
import { graceMs } from "./underWay.ts"

/** How long a branch that has got its signal keeps its lead. */
const leadMs = 1000
const pollMs = 10

/** The fields that store the waits of `replay.raced` which `stays` selects. Undefined if the run has them. */
export const fieldsOf = (
  { raced: all, run }: Replay,
  stays: (wait: Store.RacedWait) => boolean = () => true
) => {
  const raced = [...all.values()].filter(stays).map(({ id, path }) => ({ id, path }))
  if (Equal.equals(raced, run.raced ?? [])) return undefined
  const paths = [...new Set(raced.map(({ path }) => path))]
  const contested = raced.flatMap(({ id, path }) =>
    paths.some((other) => areRivals(path, other)) ? Store.shortId(id) : []
  )
  return { raced, contested }
}

export const lengthOf = ({ raced }: Replay): number => 200 * raced.size

/** Stores `replay.raced`, if that has changed. */
export const save = (replay: Replay): Effect.Effect<void> =>
  Effect.suspend(() => {
    const set = replay.isHalted ? undefined : fieldsOf(replay)
    if (set === undefined) return Effect.void
    return Effect.orElseSucceed(replay.write([], lengthOf(replay), { set }), () => replay.cut())
  }).pipe(Effect.uninterruptible)

/** `fiber` has found the signal `id` pending. The branches that begin with it share one write. */
export const add = Effect.fnUntraced(function* (replay: Replay, fiber: AnyFiber, id: string) {
  const [{ raced, underWay }, path] = [replay, pathOf(fiber)]
  if (path === "" || raced.get(id)?.path === path || raced.size >= Store.rememberedMax) return
  raced.set(id, { id, path })
  const { size } = raced
  const saveLast = Effect.suspend(() => (raced.size > size ? Effect.void : save(replay)))
  yield* underWay.during(Effect.uninterruptible(Effect.andThen(Effect.yieldNow, saveLast)))
})

/** The body has got `id`: a signal, or the outcome of a race. If its branch goes on, another may still win. */
export const endLead = (replay: Replay, id: string): Effect.Effect<void> => {
  const { raced, timers } = replay
  if (raced.size === 0) return Effect.void
  const race = Store.shortId(id)
  const ended = [...raced.values()].filter((wait) => wait.id === id || wait.path.includes(race))
  if (ended.length === 0) return Effect.void
  for (const wait of ended) wait.isReceived = true
  const end = Effect.suspend(() => {
    for (const wait of ended) raced.delete(wait.id)
    return save(replay)
  })
  return Effect.asVoid(Effect.forkIn(Effect.delay(end, leadMs), timers))
}

/** Before the body gets a result in a race. Stored signals go first, in their order. `signal`: the result is one. */
export const giveWay = (store: Store.Store, { isInActivity, replay }: Place, signal?: string) =>
  Effect.withFiber((fiber) => {
    const path = pathOf(fiber)
    if (path === "" || isInActivity || replay.pass !== undefined) return Effect.void
    const awaited = [...replay.waiters].map(([other, id]) => ({ id, path: pathOf(other) }))
    const rivals = [...replay.raced.values(), ...awaited].flatMap((wait) =>
      wait.id !== signal && areRivals(path, wait.path) ? wait.id : []
    )
    if (rivals.length === 0) return Effect.void
    return replay.underWay.during(awaitRivals(store, replay, new Set(rivals), signal))
  })

const awaitRivals = Effect.fnUntraced(function* (
  store: Store.Store,
  replay: Replay,
  rivals: ReadonlySet<string>,
  signal: string | undefined
) {
  const { parked, raced, waiters } = replay
  const own = signal === undefined ? Infinity : yield* store.revOf(signal)
  const revs = new Map<string, number>()
  for (const id of rivals) revs.set(id, yield* store.revOf(id))
  const stored = [...rivals].filter((id) => revs.get(id)! < Infinity)
  const isAwaited = (id: string) =>
    !parked.has(id) && [...waiters].some(([fiber, it]) => it === id && !fiber.pollUnsafe())
  // One that the race has waited for goes before one that came earlier, which its branch may have got already.
  const isAhead = (id: string) =>
    signal === undefined ||
    (raced.has(id) === raced.has(signal) ? revs.get(id)! < own : raced.has(id))
  for (let waitedMs = 0; waitedMs < graceMs && !replay.isHalted; waitedMs += pollMs) {
    // The body may no longer reach it.
    if (waitedMs === leadMs)
      for (const id of stored) if (!isAwaited(id) && !raced.get(id)?.isReceived) raced.delete(id)
    if (!stored.some((id) => (raced.has(id) || isAwaited(id)) && isAhead(id))) return
    yield* Effect.sleep(pollMs)
  }
})

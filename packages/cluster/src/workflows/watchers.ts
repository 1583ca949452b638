/** The fibers of this node that wait for a run: callers, parents and trials. */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import type { Run, Store } from "./store.ts"

export type Watchers = Effect.Success<ReturnType<typeof make>>

export const make = Effect.fnUntraced(function* (store: Store, later: (task: () => void) => void) {
  /** Each gets the run as it is then, or undefined if it has to be read. */
  const waiting = new Map<string, Set<Deferred.Deferred<Run | undefined>>>()
  let isClosed = false
  yield* Effect.addFinalizer(() => {
    isClosed = true
    const all = [...waiting.values()].flatMap((each) => [...each])
    return Effect.forEach(all, Deferred.interrupt, { discard: true })
  })

  const notify = (id: string, run: Run | undefined): void => {
    const all = waiting.get(id)
    if (all === undefined) return
    waiting.delete(id)
    later(() => all.forEach((next) => Deferred.doneUnsafe(next, Effect.succeed(run))))
  }

  /**
   * Waits until the run satisfies `until`, which no running one does. Undefined if it is deleted. Interrupted if
   * the engine stops.
   */
  const awaitRun = (id: string, until: (run: Run) => boolean): Effect.Effect<Run | undefined> =>
    Effect.suspend(() => {
      if (isClosed) return Effect.interrupt
      // Before the read, so that no change falls in between.
      const next = Deferred.makeUnsafe<Run | undefined>()
      const all = waiting.get(id) ?? new Set()
      waiting.set(id, all.add(next))
      const leave = Effect.sync(() => {
        if (all.delete(next) && all.size === 0 && waiting.get(id) === all) waiting.delete(id)
      })
      const step = Effect.flatMap(store.getRun(id), (found) =>
        found === undefined || until(found.document)
          ? Effect.succeed({ isOver: true, run: found?.document })
          : Effect.map(Deferred.await(next), (run) => ({ isOver: !!run && until(run), run }))
      )
      return Effect.flatMap(Effect.ensuring(step, leave), ({ isOver, run }) =>
        isOver ? Effect.succeed(run) : awaitRun(id, until)
      )
    })

  return {
    awaitRun,
    notify,
    notifyAll: (): void => waiting.forEach((_, id) => notify(id, undefined))
  }
})

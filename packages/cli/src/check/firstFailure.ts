/** Shares a list of seeds among workers, so that the outcome is that of running them in order (SIM27). */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"

type Run<F, E> = (seed: number) => Effect.Effect<F | undefined, E>

/**
 * Returns the failure of the earliest seed that has one. After a failure no seed starts, earlier ones finish,
 * and later ones are interrupted. A worker takes seeds as soon as it has started. Once `timeUp` has ended and
 * some seed has run, the seeds that still run are given up.
 */
export const firstFailure = Effect.fnUntraced(function* <F, E, R>(
  seeds: Iterator<number>,
  workers: ReadonlyArray<Effect.Effect<Run<F, E>, E, R>>,
  timeUp: Effect.Effect<void> = Effect.never
) {
  const settled = yield* Deferred.make<void>()
  const hasRun = yield* Deferred.make<void>()
  const running = new Set<number>()
  let first: { readonly place: number; readonly failure: F } | undefined
  let taken = 0
  const work = Effect.fnUntraced(function* (run: Run<F, E>) {
    for (;;) {
      const next = first === undefined ? seeds.next() : undefined
      if (next === undefined || next.done) break
      const place = taken++
      running.add(place)
      const failure = yield* run(next.value)
      running.delete(place)
      if (failure !== undefined && place < (first?.place ?? Infinity)) first = { place, failure }
      yield* Deferred.succeed(hasRun, undefined)
    }
    if ([...running].every((place) => first !== undefined && place > first.place))
      yield* Deferred.succeed(settled, undefined)
  })
  const all = Effect.forEach(workers, Effect.flatMap(work), { concurrency: "unbounded" })
  const givingUp = Effect.andThen(timeUp, Deferred.await(hasRun))
  yield* Effect.raceFirst(all, Effect.raceFirst(Deferred.await(settled), givingUp))
  return first?.failure
})

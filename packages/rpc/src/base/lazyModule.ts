/** Modules that few programs need. The simulator cannot wait for an `import()`, so it loads them all before a run. */
import * as Effect from "effect/Effect"

const pending = new Set<() => Promise<unknown>>()

/** Call it at the top level of a module. The effect is synchronous once the module has been loaded. */
export const lazyModule = <A>(importModule: () => Promise<A>): Effect.Effect<A> => {
  let loaded: A | undefined
  const load = () =>
    importModule().then((module) => {
      pending.delete(load)
      return (loaded = module)
    })
  pending.add(load)
  return Effect.suspend(() => (loaded ? Effect.succeed(loaded) : Effect.promise(load)))
}

export const loadLazyModules: Effect.Effect<void> = Effect.suspend(() =>
  Effect.forEach([...pending], (load) => Effect.promise(load), { discard: true })
)

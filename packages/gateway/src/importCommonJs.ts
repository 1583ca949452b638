/**
 * Imports a module that is or depends on CommonJS, such as `ws`, in a way that also works in an ESM bundle.
 *
 * There esbuild replaces `require` with a stub, which calls the global `require`, or throws if there is none.
 * So in a bundle that global exists while the module loads, and provides the modules of Node.js.
 *
 * **Gotchas**: a static import of such a module, anywhere in Distri, loads it too early.
 */
import * as Effect from "effect/Effect"
import * as Semaphore from "effect/Semaphore"

export const importCommonJs = <A>(load: () => Promise<A>): Effect.Effect<A> =>
  lock.withPermit(Effect.uninterruptible(Effect.promise(() => withRequire(load))))

/** Without it, one import could remove the global while another needs it. */
const lock = Semaphore.makeUnsafe(1)

const withRequire = async <A>(load: () => Promise<A>) => {
  const mayBeStub = typeof require === "function" && !("require" in globalThis)
  if (!mayBeStub) return load()
  Reflect.set(globalThis, "require", requireBuiltin)
  return load().finally(() => Reflect.deleteProperty(globalThis, "require"))
}

/** Throws for other modules, which is how `ws` learns that its optional addons are absent. */
const requireBuiltin = (name: string) => {
  const builtin = process.getBuiltinModule(name)
  if (builtin === undefined) throw new Error(`the bundle does not include ${name}`)
  return builtin
}

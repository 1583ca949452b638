/** Finds what would change the course of a simulation: promises, timers and random numbers. */
import { createHook } from "node:async_hooks"

/** The kinds of those that `body` uses. */
export const platformUsesOf = (body: () => void): ReadonlyArray<string> => {
  const uses: Array<string> = []
  const random = Reflect.get(Math, "random")
  const hook = createHook({ init: (_id, kind) => void uses.push(kind) }).enable()
  Reflect.set(Math, "random", () => (uses.push("random"), random()))
  try {
    body()
    return uses
  } finally {
    Reflect.set(Math, "random", random)
    hook.disable()
  }
}

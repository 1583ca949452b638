/**
 * Finds the writes whose `yield*` a program has forgotten (SIM55). They fail no check, since a program may also
 * build an effect for a case that does not come.
 */
import type { Intermediary } from "@distri/core/functions/Inspection"
import * as Effect from "effect/Effect"

const write = /\.(add|update|findOneAnd|replace|delete|publish|offer)\w*$/

export class UnrunWrites {
  /** By the name of the write and its line. */
  private readonly hasRun = new Map<string, boolean>()

  /** The result must be the witness itself, because it counts the frames up to the program. */
  around(inner: Intermediary): Intermediary {
    return (name, call, args) => {
      const effect = inner(name, call, args)
      if (!write.test(name)) return effect
      const line = new Error().stack?.split("\n")[3]?.match(/[^/\\]+:\d+(?=:\d+\)?$)/)
      const site = line ? `${name} at ${line[0]}` : name
      if (!this.hasRun.has(site)) this.hasRun.set(site, false)
      return Effect.suspend(() => {
        this.hasRun.set(site, true)
        return effect
      })
    }
  }

  get notes(): ReadonlyArray<string> {
    return [...this.hasRun].flatMap(([site, hasRun]) =>
      hasRun ? [] : `${site} was called, but never ran. Does it lack a yield*?`
    )
  }
}

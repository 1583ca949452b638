/**
 * Finds the writes whose `yield*` a program has forgotten (SIM55). They fail no check, since a program may also
 * build an effect for a case that does not come. Unlike `distri dev`, a check sees all runs of a line, and so needs
 * no source.
 */
import { callSitesOf, placeOf } from "@distri/rpc/base/callSites"
import type { WriteWitness } from "@distri/functions/node/Inspection"
import * as Effect from "effect/Effect"

export class UnrunWrites {
  /** By the name of the write and its line. */
  private readonly hasRun = new Map<string, boolean>()

  readonly witness: WriteWitness = (name, effect, trace) => {
    // Most of these only read.
    if (name === "asSystem") return effect
    const caller = callSitesOf(trace)[1]
    const site = caller?.file ? `${name} at ${placeOf(caller).split(/[/\\]/).at(-1)}` : name
    if (!this.hasRun.has(site)) this.hasRun.set(site, false)
    return Effect.suspend(() => {
      this.hasRun.set(site, true)
      return effect
    })
  }

  get notes(): ReadonlyArray<string> {
    return [...this.hasRun].flatMap(([site, hasRun]) =>
      hasRun ? [] : `${site} was called, but never ran. Is a yield* missing?`
    )
  }
}

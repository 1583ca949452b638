/** A resource that a page keeps fresh by drawing it. So a closed page and a hidden tab ask for nothing (DA27). */
import { redraw } from "./dom.ts"
import { frozen } from "./freeze.ts"
import { Refused, requestJson } from "./http.ts"

export interface Reading<A> {
  /** Undefined until a request has succeeded. */
  readonly value?: A
  readonly error?: Error
}

/** Returns a function that gives the latest reading of `route`, and starts a request if one is due. */
export const reader = <A>(route: string, spacingMs: number) => {
  let latest: Reading<A> = {}
  let nextAtMs: number | undefined
  const load = async () => {
    nextAtMs = Infinity
    try {
      latest = { value: await requestJson<A>(route, {}) }
    } catch (error) {
      latest = { ...latest, error: error as Error }
    }
    // To ask again for what is forbidden would only add to the refusals of the nodes.
    if (!isForbidden(latest.error)) nextAtMs = Date.now() + spacingMs
    redraw()
  }
  return (): Reading<A> => {
    if (nextAtMs === undefined || (frozen.status === undefined && Date.now() >= nextAtMs))
      void load()
    return latest
  }
}

export const isForbidden = (error: Error | undefined) =>
  error instanceof Refused && error.status === 403

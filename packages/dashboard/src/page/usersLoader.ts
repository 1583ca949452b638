/** A resource of the page Users. Drawing it keeps it fresh, so what is not shown asks for nothing. */
import { redraw } from "./dom.ts"
import { Refused, requestJson } from "./http.ts"

export interface Loaded<A> {
  /** Undefined until a request with this query has succeeded. */
  readonly value?: A | undefined
  readonly error?: Error
}

type Query = Record<string, string>

const spacingMs = 3000
/** A search by name reads all accounts, and must not keep a node busy. */
const restPerReadTime = 30

export const codeOf = (error: Error | undefined) =>
  error instanceof Refused ? error.problem["code"] : undefined

export const makeLoader = <A>(route: string, signal: AbortSignal) => {
  let current = { query: {} as Query, loaded: {} as Loaded<A>, dueMs: 0 }
  const load = async () => {
    // A slower answer to an earlier request must not replace this one.
    const own = (current = { ...current, dueMs: Infinity })
    const startMs = Date.now()
    try {
      own.loaded = { value: await requestJson<A>(route, own.query, { signal }) }
    } catch (error) {
      const isGone = error instanceof Refused && error.status === 404
      own.loaded = { value: isGone ? undefined : own.loaded.value, error: error as Error }
    }
    const restMs = Math.max(spacingMs, (Date.now() - startMs) * restPerReadTime)
    // To ask again for what is forbidden would only add to the refusals of the nodes.
    if (codeOf(own.loaded.error) !== "NotAuthorized") own.dueMs = Date.now() + restMs
    if (!signal.aborted) redraw()
  }
  return {
    read: (query: Query = {}): Loaded<A> => {
      if (JSON.stringify(query) !== JSON.stringify(current.query))
        current = { query, loaded: {}, dueMs: 0 }
      if (Date.now() >= current.dueMs) void load()
      return current.loaded
    },
    reload: load
  }
}

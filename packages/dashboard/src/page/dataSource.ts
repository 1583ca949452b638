/** What the page Data reads: the program's schemas, and results that follow the database. */
import type { ReferenceInfo } from "@distri/features/upgrades/DataServices"
import type { ProgramShapes } from "@distri/features/admin/services/EditServices"
import type { Change } from "../protocol/api.ts"
import { redraw } from "./dom.ts"
import { eventsOf, request, requestJson, sleep } from "./http.ts"

export interface Shapes extends ProgramShapes {
  readonly references: ReadonlyArray<ReferenceInfo>
}

export type Document = Readonly<Record<string, unknown>> & { readonly _id: string }

const shapesMaxAgeMs = 5000

/** The function returns the latest shapes, and asks again if they are old: a save or a deploy may change them. */
export const followShapes = (closed: AbortSignal) => {
  let shapes: Shapes | undefined
  let dueMs = 0
  const refresh = async () => {
    dueMs = Infinity
    shapes = await requestJson<Shapes>("shapes", {}, { signal: closed }).catch(
      () => shapes ?? { collections: [], services: [], references: [] }
    )
    dueMs = performance.now() + shapesMaxAgeMs
    redraw()
  }
  return () => {
    if (performance.now() >= dueMs) void refresh()
    return shapes
  }
}

const changesMax = 8
const reconnectDelayMs = 2000
const restMinMs = 300
/** A filter without an index must not keep a node busy, however often its collection changes. */
const restPerReadTime = 10

/** Calls `read` at once, and again after each change of the documents that match, until `closed` aborts. */
export class Following {
  /** The latest first. */
  changes: ReadonlyArray<Change> = []
  /** Why the changes do not arrive. */
  problem: string | undefined

  readonly #read: () => Promise<unknown>
  readonly #closed: AbortSignal
  #isStale = false
  #isReading = false

  constructor(query: Record<string, string>, read: () => Promise<unknown>, closed: AbortSignal) {
    this.#read = read
    this.#closed = closed
    void this.#refresh()
    void this.#watch(query)
    addEventListener("visibilitychange", () => this.#isStale && this.#refresh(), { signal: closed })
  }

  async #refresh() {
    this.#isStale = true
    if (this.#isReading) return
    this.#isReading = true
    while (this.#isStale && !this.#closed.aborted && !document.hidden) {
      this.#isStale = false
      const startMs = performance.now()
      await this.#read()
      const readMs = performance.now() - startMs
      redraw()
      await sleep(Math.max(restMinMs, readMs * restPerReadTime))
    }
    this.#isReading = false
  }

  async #watch(query: Record<string, string>) {
    const signal = this.#closed
    while (!signal.aborted) {
      try {
        // The first event is empty. It covers what changed before the watch began.
        for await (const changes of eventsOf<Array<Change>>(
          await request("changes", query, { signal })
        )) {
          this.problem = undefined
          this.changes = [...changes.toReversed(), ...this.changes].slice(0, changesMax)
          void this.#refresh()
        }
      } catch (error) {
        this.problem = (error as Error).message
      }
      await sleep(reconnectDelayMs)
    }
  }
}

/** Keeps one instance for as long as it is asked for by the same key. The signal of the one before aborts. */
export const keptByKey = <A>(closed: AbortSignal) => {
  let kept: { key: string; value: A; controller: AbortController } | undefined
  return (parts: ReadonlyArray<unknown>, create: (closed: AbortSignal) => A): A => {
    const key = JSON.stringify(parts)
    if (kept?.key !== key) {
      kept?.controller.abort()
      const controller = new AbortController()
      kept = { key, controller, value: create(AbortSignal.any([closed, controller.signal])) }
    }
    return kept.value
  }
}

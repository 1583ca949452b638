/**
 * Holds the watchers that wait for a change to one collection. Indexes them by their filters, to find those
 * that a change may wake.
 *
 * If a filter tests a path for equality with primitive values, as `{ to: "ada" }` does, its watcher is
 * looked up by the document's values at that path. So a change costs the same with 10 such watchers as with
 * 10,000. All other watchers are candidates for every change.
 */
import { conjuncts, valuesOf } from "../filter/conjuncts.ts"
import type { Expression } from "../filter/Expression.ts"
import { values as valuesAt, type Path } from "../filter/Path.ts"
import type { Stored } from "../state/State.ts"
import type { Value } from "../value/Value.ts"
import * as Work from "../Work.ts"

/** A document can only match if it has one of `values` at `path`. @category models */
export interface Key {
  readonly path: Path
  readonly values: ReadonlyArray<Value>
}

/** Returns the equality conditions of a filter that can serve as its index key. @category constructors */
export const keysOf = (filter: Expression): ReadonlyArray<Key> =>
  conjuncts(filter).flatMap((node) => {
    if (node._tag !== "Field") return []
    const values = valuesOf(node.test) ?? []
    const isKey = values.length > 0 && values.length <= valuesMax && values.every(isIndexable)
    return isKey ? [{ path: node.path, values }] : []
  })

/** Longer `$in` lists are not indexed, because each value needs its own set of watchers. */
const valuesMax = 16

/** Excludes objects and arrays, and also null, which matches a document that lacks the path. */
const isIndexable = (value: Value) => typeof value !== "object"

/** @category models */
export class WatcherIndex<W> {
  readonly #keyByWatcher = new Map<W, Key | undefined>()
  readonly #unkeyed = new Set<W>()
  readonly #paths = new Map<string, { path: Path; byValue: Map<unknown, Set<W>> }>()

  get size(): number {
    return this.#keyByWatcher.size
  }

  all(): ReadonlyArray<W> {
    return Array.from(this.#keyByWatcher.keys())
  }

  /** Indexes the watcher under the key whose first value the fewest other watchers share. */
  add(watcher: W, keys: ReadonlyArray<Key>): void {
    const [key] = keys.toSorted((a, b) => this.#countWatchers(a) - this.#countWatchers(b))
    this.#keyByWatcher.set(watcher, key)
    if (key === undefined) return void this.#unkeyed.add(watcher)
    const { path, values } = key
    const byValue = this.#paths.get(path.text)?.byValue ?? new Map<unknown, Set<W>>()
    this.#paths.set(path.text, { path, byValue })
    for (const value of values)
      byValue.set(value, (byValue.get(value) ?? new Set<W>()).add(watcher))
  }

  /** False if the watcher was not there. */
  delete(watcher: W): boolean {
    const key = this.#keyByWatcher.get(watcher)
    this.#keyByWatcher.delete(watcher)
    if (key === undefined) return this.#unkeyed.delete(watcher)
    const { byValue } = this.#paths.get(key.path.text)!
    for (const value of key.values) {
      const watchers = byValue.get(value)
      if (watchers?.delete(watcher) === true && watchers.size === 0) byValue.delete(value)
    }
    if (byValue.size === 0) this.#paths.delete(key.path.text)
    return true
  }

  /** Returns the watchers whose filters may match the document. The result can contain duplicates. */
  candidates({ bytes, document }: Stored): Work.Work<Array<W>> {
    return Work.reduce(
      [...this.#paths.values()],
      [...this.#unkeyed],
      (found, { byValue, path }) => {
        // Resolving a path can traverse the whole document. `Work.ts` explains the cost and the pauses.
        Work.spend(bytes)
        const watcherSets = new Set<Set<W> | undefined>()
        for (const reached of valuesAt(document, path))
          for (const value of Array.isArray(reached) ? reached : [reached])
            watcherSets.add(byValue.get(value))
        for (const watchers of watcherSets)
          for (const watcher of watchers ?? []) found.push(watcher)
        return found
      }
    )
  }

  #countWatchers({ path, values }: Key): number {
    return this.#paths.get(path.text)?.byValue.get(values[0])?.size ?? 0
  }
}

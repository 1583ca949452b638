/**
 * A map for short-lived entries, such as the requests in flight. It avoids two costs of V8's `Map`:
 *
 * - When a `Map` rehashes, its old table keeps its values and links to the new table. Once one table is in the old
 *   generation, the chain keeps every later value alive until the next major collection ("nepotism"), and each
 *   scavenge has to copy them. So a value is stored in a cell, which `delete` empties.
 * - A `Map` allocates a new table whenever it loses its last entry. So the newest entry is kept beside the `Map`.
 */
export class RequestMap<V> {
  readonly #older = new Map<number, { value: V | undefined }>()
  /** Invariant: it is not in `#older`. */
  #newestKey: number | undefined
  #newest: V | undefined

  get size(): number {
    return this.#older.size + (this.#newestKey === undefined ? 0 : 1)
  }

  has(key: number): boolean {
    return key === this.#newestKey || this.#older.has(key)
  }

  get(key: number): V | undefined {
    return key === this.#newestKey ? this.#newest : this.#older.get(key)?.value
  }

  /** `key` must be absent. */
  add(key: number, value: V): void {
    this.#all()
    this.#newestKey = key
    this.#newest = value
  }

  delete(key: number): void {
    if (key === this.#newestKey) return void (this.#newestKey = this.#newest = undefined)
    const cell = this.#older.get(key)
    if (cell === undefined) return
    cell.value = undefined
    this.#older.delete(key)
  }

  keys(): Iterable<number> {
    return this.#all().keys()
  }

  /** From the oldest to the newest. Entries may be deleted meanwhile. */
  *values(): Iterable<V> {
    for (const { value } of this.#all().values()) yield value!
  }

  /** Moves the newest entry to the others. */
  #all() {
    if (this.#newestKey !== undefined) this.#older.set(this.#newestKey, { value: this.#newest })
    this.#newestKey = this.#newest = undefined
    return this.#older
  }
}

/**
 * A map for entries that are often deleted before the next is added, as those of a request that is answered at once.
 *
 * V8 allocates a new table whenever a `Map` loses its last entry. So the newest entry is kept beside the `Map`.
 */
export class RequestMap<V> {
  readonly #older = new Map<number, V>()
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
    return key === this.#newestKey ? this.#newest : this.#older.get(key)
  }

  /** `key` must be absent. */
  add(key: number, value: V): void {
    this.#all()
    this.#newestKey = key
    this.#newest = value
  }

  delete(key: number): void {
    if (key === this.#newestKey) this.#newestKey = this.#newest = undefined
    else this.#older.delete(key)
  }

  keys(): Iterable<number> {
    return this.#all().keys()
  }

  /** From the oldest to the newest. Entries may be deleted meanwhile. */
  values(): Iterable<V> {
    return this.#all().values()
  }

  /** Moves the newest entry to the others. */
  #all(): ReadonlyMap<number, V> {
    if (this.#newestKey !== undefined) this.#older.set(this.#newestKey, this.#newest!)
    this.#newestKey = this.#newest = undefined
    return this.#older
  }
}

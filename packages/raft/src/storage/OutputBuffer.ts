/** Collects one kind of output for `Outbox`. */

const noItems: ReadonlyArray<never> = []

/** A list that `take` empties. The list is usually empty, and then `take` does not allocate. */
export class OutputBuffer<Item> {
  #items: Array<Item> = []

  get items(): ReadonlyArray<Item> {
    return this.#items
  }

  get isEmpty(): boolean {
    return this.#items.length === 0
  }

  push(item: Item): void {
    this.#items.push(item)
  }

  take(): ReadonlyArray<Item> {
    if (this.#items.length === 0) return noItems
    const items = this.#items
    this.#items = []
    return items
  }
}

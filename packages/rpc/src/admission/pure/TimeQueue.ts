/**
 * Shares a thread among parties, and the part of each party among its lanes, by the time that they use.
 *
 * Those that wait stand in a ring. The first is served until it has used a millisecond, and then goes to the back. One
 * that has used more passes as many turns. So many or heavy items delay another party by about one item.
 *
 * Source: Shreedhar and Varghese, "Efficient fair queuing using deficit round robin", here charged after the fact.
 */

const quantumMs = 1
/** Keeps the search for the next lane short after a handler has blocked the thread. */
const chargeMaxMs = 100

export class TimeQueue<A> {
  readonly #parties = new Ring(() => new Ring(() => new Fifo<A>()))

  push(party: string, lane: string, item: A): void {
    this.#parties.open(party).open(lane).push(item)
  }

  /** Whether `take` would return an item. */
  has(mayGo: (item: A) => boolean): boolean {
    return this.#nextLane(mayGo) !== undefined
  }

  /** Passes over the lanes whose oldest item may not go. */
  take(mayGo: (item: A) => boolean): A | undefined {
    return this.#nextLane(mayGo)?.shift()
  }

  /** Records the time of the item that was taken last. Call it before the next `has` or `take`. */
  charge(ms: number): void {
    this.#parties.charge(ms).charge(ms)
  }

  #nextLane(mayGo: (item: A) => boolean): Fifo<A> | undefined {
    return this.#parties.find((lanes) =>
      lanes.find((items) => (items.size > 0 && mayGo(items.first) ? items : undefined))
    )
  }
}

interface Place<C> {
  readonly name: string
  readonly content: C
  usedMs: number
}

/** A place that has become empty is removed when its turn comes, so it earns no credit while it is idle. */
class Ring<C extends { readonly size: number }> {
  readonly #byName = new Map<string, Place<C>>()
  readonly #order = new Fifo<Place<C>>()
  readonly #makeContent: () => C

  constructor(makeContent: () => C) {
    this.#makeContent = makeContent
  }

  get size(): number {
    return this.#order.size
  }

  open(name: string): C {
    let place = this.#byName.get(name)
    if (place === undefined) {
      place = { name, content: this.#makeContent(), usedMs: 0 }
      this.#byName.set(name, place)
      this.#order.push(place)
    }
    return place.content
  }

  /** Turns the ring until `pick` finds something in its first place. */
  find<B>(pick: (content: C) => B | undefined): B | undefined {
    for (let refusals = 0; refusals < this.#order.size;) {
      const place = this.#order.first
      const isDue = place.usedMs < quantumMs
      const found = isDue ? pick(place.content) : undefined
      if (found !== undefined) return found
      this.#order.shift()
      if (place.content.size === 0) {
        this.#byName.delete(place.name)
        continue
      }
      this.#order.push(place)
      if (!isDue) place.usedMs -= quantumMs
      refusals = isDue ? refusals + 1 : 0
    }
    return undefined
  }

  /** Charges the first place, and returns its content. */
  charge(ms: number): C {
    const place = this.#order.first
    place.usedMs += Math.min(ms, chargeMaxMs)
    return place.content
  }
}

/** `Array.shift` takes linear time on a long array. */
class Fifo<A> {
  #items: Array<A | undefined> = []
  #head = 0

  get size(): number {
    return this.#items.length - this.#head
  }

  get first(): A {
    return this.#items[this.#head]!
  }

  push(item: A): void {
    this.#items.push(item)
  }

  shift(): A {
    const item = this.first
    this.#items[this.#head++] = undefined
    if (this.#head >= 32 && this.#head >= this.size) {
      this.#items = this.#items.slice(this.#head)
      this.#head = 0
    }
    return item
  }
}

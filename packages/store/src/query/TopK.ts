/**
 * Keeps the first few of many documents, in the order of a sort.
 *
 * It keeps up to twice as many as are wanted, then sorts and drops the rest. What comes after the
 * last that is kept is dropped at once, which is most of it.
 *
 * That sort cannot pause, so it takes only documents whose sort values are short. The others are inserted
 * into a list of their own, one comparison at a time.
 */
import * as KeyText from "../state/KeyText.ts"
import type { Stored } from "../state/State.ts"
import * as Work from "../Work.ts"
import type { Position } from "./Query.ts"
import * as Sort from "./Sort.ts"

interface Placed {
  readonly position: Position
  readonly stored: Stored
}

/** @category models */
export class TopK {
  private readonly sort: Sort.Sort
  private readonly wanted: number
  private readonly after: Position | undefined
  private readonly afterBytes: number
  private readonly order: (a: Placed, b: Placed) => number
  private placed: Array<Placed> = []
  /** In order, and no more than are wanted. */
  private readonly long: Array<Placed> = []
  private last: Position | undefined

  /** With `after`, of the documents that come after it. */
  constructor(sort: Sort.Sort, wanted: number, after?: Position) {
    this.sort = sort
    this.wanted = wanted
    this.after = after
    this.afterBytes = after === undefined ? 0 : KeyText.of(after.values).length
    this.order = (a, b) => Sort.compare(sort, a.position, b.position)
  }

  add(stored: Stored): Work.Work<void> {
    const { after, last, sort, wanted } = this
    const position = Sort.shortPositionOf(sort, stored.document)
    if (position === undefined) return this.addLong(stored)
    if (after !== undefined && Sort.compare(sort, position, after) <= 0) return
    if (last !== undefined && Sort.compare(sort, position, last) >= 0) return
    this.placed.push({ position, stored })
    if (this.placed.length < 2 * wanted) return
    this.placed = this.placed.toSorted(this.order).slice(0, wanted)
    this.last = this.placed.at(-1)!.position
  }

  /** In the order of the sort; at least as many as are wanted, if there are. */
  sorted(): Work.Work<ReadonlyArray<Stored>> {
    const { long, order, placed } = this
    if (long.length === 0) return placed.toSorted(order).map(storedOf)
    const merged = Work.reduce<Placed, void>(placed, undefined, (_, each) => this.insert(each))
    return Work.andThen(merged, () => long.map(storedOf))
  }

  private addLong(stored: Stored): Work.Work<void> {
    const { after, afterBytes, sort } = this
    return Work.andThen(Sort.positionOf(sort, stored), (position) =>
      Work.andThen(
        after === undefined
          ? 1
          : Sort.compareInSteps(sort, position, after, stored.bytes + afterBytes),
        (order) => (order > 0 ? this.insert({ position, stored }) : undefined)
      )
    )
  }

  /** A binary search between `low` and `high` that tries `at` next: the last one first. */
  private insert(one: Placed, low = 0, high = this.long.length, at = high - 1): Work.Work<void> {
    const { long, sort, wanted } = this
    if (low === high) {
      long.splice(low, 0, one)
      if (long.length > wanted) long.pop()
      return
    }
    const { position, stored } = long[at]!
    const bytes = one.stored.bytes + stored.bytes
    return Work.andThen(Sort.compareInSteps(sort, one.position, position, bytes), (order) => {
      const [from, to] = order < 0 ? [low, at] : [at + 1, high]
      return this.insert(one, from, to, (from + to) >>> 1)
    })
  }
}

const storedOf = ({ stored }: Placed) => stored

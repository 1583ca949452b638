/** The accumulators of an aggregation. Each reduces a group's values to one, as in MongoDB's `$group`. */
import { jsonBytes } from "../value/Canonical.ts"
import { compare, isDate } from "../value/Compare.ts"
import type { Value } from "../value/Value.ts"
import * as Work from "../Work.ts"

/** @category models */
export interface Accumulator {
  /** Called once for each document. `value` is undefined if the field is missing. */
  add(value: Value | undefined): void
  result(): Value
}

/** For each operator, a function that makes a new accumulator. @category constructors */
export const byOperator: ReadonlyMap<string, () => Accumulator> = new Map(
  Object.entries({
    $count: () => new Count(),
    $sum: () => new Sum(),
    $avg: () => new Average(),
    $min: () => new Extremum(-1),
    $max: () => new Extremum(1)
  })
)

/** @category models */
export class Count implements Accumulator {
  count = 0

  add(): void {
    this.count += 1
  }

  result(): Value {
    return this.count
  }
}

/** Ignores non-numeric values. Uses Neumaier's compensated summation, so rounding errors do not add up. */
class Sum implements Accumulator {
  /** Only `Average` reads this. */
  protected count = 0
  protected sum = 0
  protected compensation = 0

  add(value: Value | undefined): void {
    if (typeof value !== "number") return
    const { sum } = this
    const next = sum + value
    this.compensation += Math.abs(sum) >= Math.abs(value) ? sum - next + value : value - next + sum
    this.sum = next
    this.count += 1
  }

  result(): Value {
    return this.sum + this.compensation
  }
}

class Average extends Sum {
  override result(): Value {
    return this.count === 0 ? null : (this.sum + this.compensation) / this.count
  }
}

/** The greatest value or, with the sign -1, the least. Ignores null and missing fields. */
class Extremum implements Accumulator {
  private readonly sign: 1 | -1
  private best: Value = null
  /** The cost of a comparison with `best`, which may traverse all of it. 0 for primitives and dates. */
  private bestCost = 0

  constructor(sign: 1 | -1) {
    this.sign = sign
  }

  add(value: Value = null): void {
    if (value === null) return
    Work.spend(this.bestCost)
    if (this.best !== null && compare(value, this.best) * this.sign <= 0) return
    this.best = value
    this.bestCost = typeof value === "object" && !isDate(value) ? jsonBytes(value) : 0
  }

  result(): Value {
    return this.best
  }
}

import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as fc from "fast-check"
import {
  numberShrinker,
  listShrinker,
  type Shrinker,
  shrink as shrinkWithEffects
} from "../../src/fault/shrink.ts"

interface Case {
  readonly faults: ReadonlyArray<number>
  readonly nodes: number
}

const faults = listShrinker<Case, number>(
  (from) => from.faults,
  (from, faults) => ({ ...from, faults })
)
const nodes = numberShrinker<Case>(
  (from) => from.nodes,
  (from, nodes) => ({ ...from, nodes }),
  1
)
const upTo = (last: number): ReadonlyArray<number> => Array.from({ length: last }, (_, i) => i)

const shrink = (
  failing: Case,
  shrinkers: ReadonlyArray<Shrinker<Case>>,
  fails: (candidate: Case) => boolean,
  runsMax: number
) =>
  Effect.runSync(
    shrinkWithEffects(
      failing,
      shrinkers,
      (candidate) => Effect.sync(() => fails(candidate)),
      runsMax
    )
  )

describe("shrink", () => {
  it("keeps the two faults that are needed together, and drops ninety-eight", () => {
    const { smallest, runs } = shrink(
      { faults: upTo(100), nodes: 1 },
      [faults, nodes],
      (candidate) => candidate.faults.includes(17) && candidate.faults.includes(83),
      500
    )
    assert.deepStrictEqual(smallest.faults, [17, 83])
    assert.isBelow(runs, 80)
  })

  it("removes everything in one run per axis if no part is needed", () => {
    const { smallest, runs } = shrink(
      { faults: upTo(64), nodes: 7 },
      [faults, nodes],
      () => true,
      500
    )
    assert.deepStrictEqual(smallest, { faults: [], nodes: 1 })
    assert.strictEqual(runs, 2)
  })

  it("repeats a pass if shrinking one axis lets another shrink", () => {
    // Every node above two needs a fault, so faults can be removed only after nodes.
    const { smallest } = shrink(
      { faults: upTo(6), nodes: 6 },
      [faults, nodes],
      (candidate) => candidate.nodes >= 2 && candidate.faults.length >= candidate.nodes,
      500
    )
    assert.strictEqual(smallest.nodes, 2)
    assert.strictEqual(smallest.faults.length, 2)
  })

  it("returns a failing case when it reaches the run limit", () => {
    let runs = 0
    const injectedBugs = (candidate: Case) => {
      runs++
      return candidate.faults.filter((fault) => fault % 3 === 0).length >= 20
    }
    const { smallest } = shrink({ faults: upTo(100), nodes: 1 }, [faults, nodes], injectedBugs, 10)
    assert.strictEqual(runs, 10)
    assert.isTrue(injectedBugs(smallest))
  })

  it("leaves no removable item", () => {
    const subset = fc.uniqueArray(fc.nat(39), { maxLength: 8 })
    fc.assert(
      fc.property(subset, subset, (all, any) => {
        const injectedBugs = ({ faults }: Case) =>
          all.every((fault) => faults.includes(fault)) &&
          (any.length === 0 || any.some((fault) => faults.includes(fault)))
        const { smallest } = shrink(
          { faults: upTo(40), nodes: 3 },
          [faults, nodes],
          injectedBugs,
          5000
        )
        assert.isTrue(injectedBugs(smallest))
        smallest.faults.forEach((_, i) =>
          assert.isFalse(injectedBugs({ nodes: 1, faults: smallest.faults.toSpliced(i, 1) }))
        )
        assert.strictEqual(smallest.nodes, 1)
      })
    )
  })

  it("finds the lowest failing number if failure is monotonic", () => {
    fc.assert(
      fc.property(fc.integer({ min: 1, max: 200 }), fc.nat(300), (least, more) => {
        const { smallest } = shrink(
          { faults: [], nodes: least + more },
          [nodes],
          (candidate) => candidate.nodes >= least,
          5000
        )
        assert.strictEqual(smallest.nodes, least)
      })
    )
  })
})

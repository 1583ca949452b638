/**
 * Runs before each test file that opens no socket, and gives its tests the same random numbers in each run:
 * those of fast-check, and those of Effect's `Random` and `Arbitrary`, which draw from `Math.random`.
 * `SEED=2` gives others, and with `RUNS` alone each run has new ones.
 */
import * as fc from "fast-check"
import { beforeEach } from "vitest"
import { Random } from "../src/random/Random.ts"

const { RUNS, SEED } = process.env
const seed = Number(SEED ?? 1)

const rewind = () => {
  const random = new Random(seed, "test")
  Object.assign(Math, { random: () => random.next() })
}

if (RUNS === undefined || SEED !== undefined) {
  fc.configureGlobal({ seed })
  rewind()
  beforeEach(rewind)
}

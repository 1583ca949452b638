import { assert, it } from "@effect/vitest"
import { growthPercent } from "../src/internal/heapGrowth.ts"

const mebibyte = 2 ** 20

it.each([
  ["a small heap is left to V8", 100, 1, 0],
  ["a quiet node keeps a fifth", 500, 0.01, 20],
  ["the room follows the rate", 500, 0.5, 50],
  ["the room has a limit", 500, 5, 75],
  ["a high rate is left to V8", 500, 20, 0]
])("[LI36] %s", (_, heapMiB, rateMiB, percent) =>
  assert.equal(growthPercent(heapMiB * mebibyte, rateMiB * mebibyte), percent)
)

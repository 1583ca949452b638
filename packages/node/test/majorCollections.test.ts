import { assert, it } from "@effect/vitest"
import { execFile } from "node:child_process"
import { getPriority } from "node:os"
import { join } from "node:path"
import { promisify } from "node:util"
import { settingsFor } from "../src/process/majorCollections.ts"
import { maySet } from "../src/process/v8Flags.ts"

const mebibyte = 2 ** 20

it.each([
  ["a small heap is left to V8", 100, 1, false, 0],
  ["an idle process is left to V8", 500, 0.01, false, 0],
  ["a quiet process may grow by a tenth", 500, 0.1, true, 10],
  ["the growth follows the rate", 500, 1.5, true, 45],
  ["the growth has a limit", 500, 5, true, 75],
  ["at a high rate, V8 chooses the growth", 500, 20, true, 0]
])("[LI36] %s", (_, heapMiB, rateMiB, isBusy, growthPercent) =>
  assert.deepEqual(settingsFor(heapMiB * mebibyte, rateMiB * mebibyte), { isBusy, growthPercent })
)

const growHeap = async (heapMiB: number, ...flags: ReadonlyArray<string>) => {
  const program = join(import.meta.dirname, "growHeap.ts")
  const args = ["--no-warnings", "--max-semi-space-size=8", ...flags, program, String(heapMiB)]
  const { stderr, stdout } = await promisify(execFile)(process.execPath, args, {
    maxBuffer: Infinity
  })
  // Without a deadline, the clock of V8's schedule always shows 1 ms.
  const elapsed = Array.from(stdout.matchAll(/elapsed: ([\d.]+)/g), ([, ms]) => ms)
  assert.isNotEmpty(elapsed)
  return { ...JSON.parse(stderr), hasDeadline: elapsed.some((ms) => ms !== "1.0") }
}

const onNode24 = it.runIf(maySet("predictable"))

onNode24(
  "[LI36] a large heap loses its deadline between two collections",
  { tags: "long" },
  async () => {
    const [first, second] = await Promise.all([growHeap(200), growHeap(200)])
    assert.deepInclude(first, { hasDeadline: false, main: 0, timers: [{ isMarking: false }] })
    const raise = Math.min(5, 19 - getPriority())
    if (process.platform === "linux" && raise > 0)
      assert.deepEqual(first.raisedBy, [raise, raise, raise, raise])
    // The flag has not implied a fixed seed.
    assert.notEqual(first.random, second.random)
  }
)

onNode24.each([
  ["a small heap", 10, []],
  ["--no-predictable", 200, ["--no-predictable"]]
])("[LI36] with %s, nothing is tuned or polled", { tags: "long" }, async (_, heapMiB, flags) => {
  assert.deepInclude(await growHeap(heapMiB, ...flags), {
    hasDeadline: true,
    raisedBy: [],
    timers: []
  })
})

import { assert, it } from "@effect/vitest"
import { execFile } from "node:child_process"
import { join } from "node:path"
import { promisify } from "node:util"
import { settingsFor } from "../src/internal/majorCollections.ts"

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

it.runIf(process.versions.v8.startsWith("13.6."))(
  "[LI36] marking has no deadline, and the flag for that implies no other",
  async () => {
    const program = join(import.meta.dirname, "marksInBackground.ts")
    const run = () => promisify(execFile)(process.execPath, ["--max-semi-space-size=1", program])
    const [first, second] = await Promise.all([run(), run()])
    const elapsed = Array.from(first.stdout.matchAll(/elapsed: ([\d.]+)/g), ([, ms]) => ms)
    assert.deepEqual([...new Set(elapsed)], ["1.0"])
    assert.notEqual(Number(first.stderr), Number(second.stderr))
    assert.isAbove(Number(first.stderr), 0)
  }
)

it.runIf(process.platform === "linux")(
  "[LI36] only V8's threads get a lower priority",
  async () => {
    const source = new URL("../src/internal/majorCollections.ts", import.meta.url)
    const program = `
    const { lowerHelperThreads } = await import(${JSON.stringify(source)})
    const priorities = () => fs.readdirSync("/proc/self/task").map((id) => os.getPriority(Number(id)))
    const before = os.getPriority()
    lowerHelperThreads()
    console.log(JSON.stringify([before, os.getPriority(), priorities()]))`
    const { stdout } = await promisify(execFile)(process.execPath, ["-e", program])
    const [before, main, all] = JSON.parse(stdout)
    assert.equal(main, before)
    assert.isAtLeast(all.filter((each: number) => each === Math.min(before + 5, 19)).length, 4)
  }
)

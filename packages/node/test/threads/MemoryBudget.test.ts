import { assert, it } from "@effect/vitest"
import * as MemoryBudget from "../../src/threads/pure/MemoryBudget.ts"

const mebibyte = 2 ** 20

const worker = (mebibytes: number, more?: Partial<MemoryBudget.Usage>): MemoryBudget.Usage => ({
  isolation: "process",
  limitBytes: 500 * mebibyte,
  bytes: mebibytes * mebibyte,
  isBusy: true,
  ...more
})

/** The verdict for each worker, beside a node of 200 MiB. */
const verdicts = (memory: number, ...processes: ReadonlyArray<MemoryBudget.Usage>) =>
  processes.map((each) => {
    const machine = { memoryBytes: memory * mebibyte, nodeBytes: 200 * mebibyte, processes }
    const excess = MemoryBudget.excessOf(each, machine)
    return excess === undefined ? "fits" : excess.isCritical ? "stop" : "collect"
  })

it.each([
  [256, 80, 1],
  [1024, 80, 2],
  [1024, 300, 1],
  [8192, 1024, 4]
])("[TH17] %d MiB have room for workers of %d MiB: %d", (memory, size, count) =>
  assert.equal(MemoryBudget.workersFitting(memory * mebibyte, size * mebibyte), count)
)

it("[TH5] a worker above its limit collects first, unless garbage cannot explain the excess", () => {
  const workers = [worker(692), worker(693), worker(2800), worker(501, { isolation: "thread" })]
  assert.deepEqual(verdicts(1e6, ...workers), ["fits", "collect", "stop", "collect"])
})

it("[TH17] when memory runs short, only the largest busy worker gives way", () => {
  const idle = worker(400, { isBusy: false })
  assert.deepEqual(verdicts(1000, idle, worker(100), worker(140)), ["fits", "fits", "fits"])
  assert.deepEqual(verdicts(1000, idle, worker(100), worker(160)), ["fits", "fits", "collect"])
  assert.deepEqual(verdicts(1000, idle, worker(100), worker(230)), ["fits", "fits", "stop"])
  assert.deepEqual(verdicts(1000, idle, worker(330, { isBusy: false })), ["stop", "fits"])
  assert.deepEqual(verdicts(1000, worker(730)), ["stop"])
})

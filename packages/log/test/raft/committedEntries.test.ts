import { assert, it } from "@effect/vitest"
import type { Entry } from "@distri/raft/Entry"
import { emptyConfiguration, withVoters } from "@distri/raft/membership/Configuration"
import type { LogView } from "@distri/raft/RaftView"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { CommittedEntries, ConfigurationHistory } from "../../src/raft/committedEntries.ts"

it("[RL3] readers get commands unchanged, and internal entries without data", () => {
  const { entries, committed } = make(["noop", "command", "confChange"])
  committed.add(entries)
  assert.deepStrictEqual(
    committed
      .read(1 as never)
      .map(({ data, index, kind, time }) => [index, kind, time, data.length]),
    [
      [1, "internal", 0, 0],
      [2, "internal", 2, 0],
      [3, "command", 3, 100],
      [4, "internal", 4, 0]
    ]
  )
})

it("[RL6] nothing is read before it is committed", () => {
  const { entries, committed } = make(["noop", "command", "command"])
  committed.add(entries.slice(0, 2))
  assert.deepStrictEqual(
    committed.read(2 as never).map(({ index }) => index),
    [2, 3]
  )
  assert.deepStrictEqual(committed.read(4 as never), [])
})

it("[RL13] retainedBytes counts added entries and excludes compacted ones", () => {
  const { entries, committed } = make(["command", "command", "command"])
  committed.add(entries)
  assert.strictEqual(committed.retainedBytes, 3 * 164)
  committed.compact(4)
  assert.strictEqual(committed.retainedBytes, 164)
  committed.reset(9)
  assert.deepStrictEqual([committed.retainedBytes, committed.lastIndex], [0, 9])
})

it("a reader gets at most 512 KiB at once, or one entry that is larger", () => {
  const { entries, committed } = make(["command", "command", "command"], 300 * 1024)
  committed.add(entries)
  assert.strictEqual(committed.read(2 as never).length, 1)
  const small = make(Array.from({ length: 300 }, () => "command"))
  small.committed.add(small.entries)
  assert.strictEqual(small.committed.read(2 as never).length, 256)
})

it.effect("a waiting reader is woken only after a change", () =>
  Effect.gen(function* () {
    const { entries, committed } = make(["command"])
    const waiting = yield* Effect.forkChild(committed.changed, { startImmediately: true })
    committed.wakeIfChanged()
    yield* Effect.yieldNow
    assert.isUndefined(waiting.pollUnsafe())
    committed.add(entries)
    committed.wakeIfChanged()
    yield* Fiber.join(waiting)
  })
)

/** A log that begins with the empty snapshot of a new cloud. */
const make = (kinds: ReadonlyArray<Entry["kind"]>, size = 100) => {
  const entries = kinds.map((kind, at): Entry => {
    const index = at + 2
    return { index, term: 1, kind, time: index, data: new Uint8Array(size) }
  })
  const snapshot = { index: 1, term: 1, time: 0, reference: "", bytes: 0, digest: "" }
  const log: LogView = {
    firstIndex: 2,
    lastIndex: kinds.length + 1,
    lastTerm: 1,
    commit: 1,
    handedOut: 1,
    applied: 1,
    durable: 1,
    snapshot: { ...snapshot, configuration: emptyConfiguration },
    entry: (index) => entries[index - 2],
    term: () => 1
  }
  return { entries, committed: new CommittedEntries(log) }
}

const [a, b, c] = [["a"], ["a", "b"], ["a", "b", "c"]].map(withVoters) as [
  ReturnType<typeof withVoters>,
  ReturnType<typeof withVoters>,
  ReturnType<typeof withVoters>
]

it("[RA14] a snapshot has the members of its own index", () => {
  const configurations = new ConfigurationHistory(1, a)
  configurations.add(5, b)
  configurations.add(9, c)
  assert.deepStrictEqual(
    [0, 1, 4, 5, 8, 9, 100].map((index) => configurations.at(index)),
    [undefined, a, a, b, b, c, c]
  )
  configurations.compact(6)
  assert.deepStrictEqual(
    [4, 6, 9].map((index) => configurations.at(index)),
    [undefined, b, c]
  )
  configurations.reset(20, a)
  assert.deepStrictEqual(
    [19, 20].map((index) => configurations.at(index)),
    [undefined, a]
  )
})

/**
 * Contract tests for reading a log: start position, backpressure, timestamps and rejected entries.
 *
 * `leader` and `other` are one log as seen from two nodes.
 */
import { consume, entryMaxBytes, LogIndex } from "@distri/log/protocol/ReplicatedLog"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { append, barrier, deduplicate, read, textsOf } from "../protocol/log.ts"
import {
  type Engine,
  type ContractTest,
  contractTest,
  assert,
  assertEqual
} from "../protocol/ContractTest.ts"

export const readTests = <R>({ open, setTime }: Engine<R>): ReadonlyArray<ContractTest<R>> => [
  contractTest(
    "[RL6] a read starts at the requested index and waits for new entries",
    function* () {
      const { leader, other } = yield* open()
      for (const word of ["a", "b"]) yield* append(leader, word)
      const from = (yield* barrier(other)) + 1
      const pendingRead = yield* Effect.forkChild(read(other, from, from), {
        startImmediately: true
      })
      const appendedIndex = yield* append(leader, "c")
      const [entry] = yield* Fiber.join(pendingRead)
      assertEqual(entry!.index, from, "the read starts at the requested index")
      // An internal entry of the log, or a copy from a retried append, may come first.
      assert(from <= appendedIndex, "the read starts at or before the new entry")
    }
  ),
  contractTest("[RL6] a consumer gets each entry once, one batch at a time", function* () {
    const { leader, other } = yield* open()
    const receivedIndexes: Array<number> = []
    let isBusy = false
    yield* Effect.forkChild(
      consume(other, LogIndex.make(1), (entries) => {
        assert(!isBusy, "a busy consumer receives no entries")
        receivedIndexes.push(...entries.map(({ index }) => index))
        // Mixes batches that are consumed synchronously with batches that suspend.
        if (receivedIndexes.length % 3 === 0) return undefined
        isBusy = true
        return Effect.andThen(
          Effect.yieldNow,
          Effect.sync(() => void (isBusy = false))
        )
      })
    )
    for (let i = 0; i < 20; i += 1) yield* append(leader, `${i}`)
    const last = yield* barrier(other)
    yield* Effect.repeat(Effect.yieldNow, { until: () => receivedIndexes.at(-1)! >= last })
    assertEqual(
      receivedIndexes,
      receivedIndexes.map((_, position) => position + 1),
      "each entry arrives once, in order"
    )
  }),
  contractTest("[RL7] time never goes back, even when the clock does", function* () {
    const { leader } = yield* open()
    // If the test cannot control the engine's clock, it checks only the order of the timestamps.
    const setClock = setTime ?? (() => Effect.void)
    yield* setClock(100_000)
    yield* append(leader, "later")
    yield* setClock(1000)
    yield* append(leader, "earlier")
    const times = (yield* read(leader, 1, yield* barrier(leader))).map(({ time }) => time)
    assertEqual(
      times,
      times.toSorted((a, b) => a - b),
      "time never goes back"
    )
    assert(setTime === undefined || times.at(-1)! >= 100_000, "timestamps come from the clock")
  }),
  rejectedEntryTest(open)
]

const rejectedEntryTest = <R>(open: Engine<R>["open"]): ContractTest<R> =>
  contractTest("[RL9] a rejected entry never appears", function* () {
    const { leader, other } = yield* open({ retainedMaxBytes: 8192 })
    const tooLarge = yield* Effect.flip(
      other.append(new Uint8Array(entryMaxBytes + 1), { id: "1" })
    )
    assertEqual(tooLarge._tag, "TooLarge", "an oversized entry is rejected")
    let acknowledgedCount = 0
    const appendNext = Effect.suspend(() =>
      append(leader, `${acknowledgedCount}`.padEnd(1000))
    ).pipe(Effect.tap(() => Effect.sync(() => void (acknowledgedCount += 1))))
    const overloadError = yield* Effect.flip(Effect.repeat(appendNext, { times: 100 }))
    assertEqual(overloadError._tag, "Overloaded", "a full log rejects appends")
    // `append` retries, so the log may hold a command more than once.
    const storedCommands = deduplicate(textsOf(yield* read(leader, 1, yield* barrier(leader))))
    assertEqual(storedCommands.length, acknowledgedCount, "the log holds only acknowledged entries")
  })

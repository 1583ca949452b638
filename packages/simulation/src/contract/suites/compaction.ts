/** Contract tests for log compaction (`trim`). */
import { Compacted, LogIndex } from "@distri/log/protocol/ReplicatedLog"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as Stream from "effect/Stream"
import {
  append,
  barrier,
  encodeText,
  deduplicate,
  awaitReadError,
  read,
  withRetry,
  textsOf,
  writeSnapshot
} from "../protocol/log.ts"
import {
  type Engine,
  type ContractTest,
  contractTest,
  assert,
  assertEqual
} from "../protocol/ContractTest.ts"

export const compactionTests = <R>({ open }: Engine<R>): ReadonlyArray<ContractTest<R>> => [
  contractTest("[RL6] a reader that needs compacted entries fails with Compacted", function* () {
    const { leader } = yield* open()
    const indexes = yield* Effect.forEach(["a", "b", "c"], (word) => append(leader, word))
    const snapshotIndex = indexes[1]!
    yield* writeSnapshot(leader, snapshotIndex, Stream.make(encodeText("state")))
    yield* leader.trim(snapshotIndex)
    const error = yield* awaitReadError(leader, snapshotIndex)
    assert(error instanceof Compacted, "the read fails instead of skipping entries")
    assertEqual(
      [error.first, error.snapshot.index],
      [snapshotIndex + 1, snapshotIndex],
      "the error names the first index and the snapshot"
    )
    const rest = yield* read(leader, snapshotIndex + 1, yield* barrier(leader))
    assertEqual(deduplicate(textsOf(rest)), ["c"], "the remaining entries are readable")
  }),
  contractTest("[RL10] trim stops at the latest complete snapshot", function* () {
    const { leader } = yield* open()
    const indexes = yield* Effect.forEach(["a", "b", "c"], (word) => append(leader, word))
    const [indexOfA, , indexOfC] = indexes
    yield* leader.trim(indexOfC!)
    assertEqual(
      deduplicate(textsOf(yield* read(leader, 1, indexOfC!))),
      ["a", "b", "c"],
      "without a snapshot, no entry is compacted"
    )
    yield* writeSnapshot(leader, indexOfA!, Stream.make(encodeText("state")))
    yield* leader.trim(indexOfC!)
    const error = yield* awaitReadError(leader, indexOfA!)
    assert(error instanceof Compacted, "entries covered by the snapshot are compacted")
    assert(error.snapshot.index >= error.first - 1, "no gap separates snapshot and log")
    assertEqual(
      deduplicate(textsOf(yield* read(leader, indexOfA! + 1, indexOfC!))),
      ["b", "c"],
      "later entries remain"
    )
  }),
  contractTest(
    "[RL13] a full log rejects appends at once, and accepts them after compaction",
    function* () {
      const { leader } = yield* open({ retainedMaxBytes: 8192 })
      const startIndex = yield* barrier(leader)
      // A stalled reader must not block compaction.
      yield* Effect.forkChild(
        Stream.runForEach(leader.entries(LogIndex.make(1)), () => Effect.never),
        { startImmediately: true }
      )
      // The appends share one id, which a log must allow (RL8).
      const appendLarge = withRetry(leader.append(new Uint8Array(960), { id: "id" }))
      const error = yield* Effect.flip(Effect.repeat(appendLarge, { times: 100 }))
      assertEqual(error._tag, "Overloaded", "a full log rejects appends")
      const lastIndex = yield* barrier(leader)
      // At most eight entries of 960 bytes fit into the limit. The bound allows two more.
      assert(lastIndex - startIndex <= 10, "memory stays bounded")
      yield* writeSnapshot(leader, lastIndex, Stream.make(encodeText("state")))
      yield* leader.trim(lastIndex)
      const appendAgain = Effect.retry(append(leader, "again"), {
        while: ({ _tag }) => _tag === "Overloaded",
        schedule: Schedule.spaced("20 millis")
      })
      assert((yield* appendAgain) > lastIndex, "appends succeed after compaction")
    }
  )
]

/** Contract tests for writing and reading snapshots. */
import * as Deferred from "effect/Deferred"
import * as Bytes from "effect/Bytes"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import { append, encodeText, bytesEqual, withRetry, writeSnapshot } from "../protocol/log.ts"
import {
  type Engine,
  type ContractTest,
  contractTest,
  assert,
  assertEqual
} from "../protocol/ContractTest.ts"

export const snapshotTests = <R>({ open }: Engine<R>): ReadonlyArray<ContractTest<R>> => [
  contractTest("[RL11] a snapshot reads back byte for byte, from any offset", function* () {
    const { leader } = yield* open()
    const indexes = yield* Effect.forEach(["a", "b", "c"], (word) => append(leader, word))
    assert(Option.isNone(yield* withRetry(leader.snapshots.latest)), "a new log has no snapshot")
    const chunks = Array.from({ length: 5 }, (_, byte) => new Uint8Array(200_000).fill(byte))
    yield* writeSnapshot(leader, indexes[2]!, Stream.fromIterable(chunks))
    const olderWriteResult = yield* writeSnapshot(
      leader,
      indexes[0]!,
      Stream.make(encodeText("old"))
    )
    assertEqual(olderWriteResult.index, indexes[2], "an older snapshot does not replace the latest")
    const latest = Option.getOrThrow(yield* withRetry(leader.snapshots.latest))
    assertEqual(
      [latest.index, latest.bytes],
      [indexes[2], 1_000_000],
      "the latest snapshot has the written index and size"
    )
    const expected = Bytes.concat(chunks)
    for (const offset of [0, 1, 199_999, 200_000, 999_999]) {
      const actual = yield* Stream.runCollect(leader.snapshots.read(latest, offset))
      assert(
        bytesEqual(Bytes.concat(actual), expected.subarray(offset)),
        `the snapshot reads back from offset ${offset}`
      )
    }
  }),
  contractTest("[RL11] an interrupted snapshot is never visible", function* () {
    const { leader } = yield* open()
    const index = yield* append(leader, "a")
    const writeStarted = yield* Deferred.make<void>()
    const stalledStream = Stream.concat(
      Stream.make(encodeText("half")),
      Stream.fromEffectDrain(
        Effect.andThen(Deferred.succeed(writeStarted, undefined), Effect.never)
      )
    )
    const writeFiber = yield* Effect.forkChild(writeSnapshot(leader, index, stalledStream))
    yield* Deferred.await(writeStarted)
    yield* Fiber.interrupt(writeFiber)
    assert(
      Option.isNone(yield* withRetry(leader.snapshots.latest)),
      "a partial snapshot is not visible"
    )
  })
]

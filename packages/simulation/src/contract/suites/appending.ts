/**
 * Contract tests for appends and read barriers: order, visibility and duplicates.
 *
 * `leader` and `other` are one log as seen from two nodes. `barrier` returns an index at or after every
 * acknowledged entry.
 */
import * as Effect from "effect/Effect"
import { append, barrier, bytes, deduplicate, read, withRetry, commands } from "../log.ts"
import {
  type Engine,
  type ContractTest,
  contractTest,
  assert,
  assertEqual
} from "../ContractTest.ts"

export const appendTests = <R>({ open }: Engine<R>): ReadonlyArray<ContractTest<R>> => [
  contractTest("[RL1] indices grow by one, and two readers see the same entries", function* () {
    const { leader, other } = yield* open()
    for (const word of ["a", "b", "c"]) yield* append(other, word)
    const last = yield* barrier(leader)
    const entries = yield* read(leader, 1, last)
    assertEqual(entries, yield* read(other, 1, last), "two readers see the same entries")
    assertEqual(
      entries.map(({ index }) => index),
      entries.map((_, at) => at + 1),
      "indices grow by one"
    )
    assertEqual(deduplicate(commands(entries)), ["a", "b", "c"], "the commands are in order")
  }),
  contractTest("[RL2] every later read finds an acknowledged entry at its index", function* () {
    const { leader, other } = yield* open()
    for (const writer of [leader, other]) {
      const index = yield* append(writer, "kept")
      for (const reader of [leader, other])
        assertEqual(commands(yield* read(reader, index, index)), ["kept"], "the entry is readable")
    }
  }),
  contractTest("[RL3] stores an entry unchanged, at most once per attempt", function* () {
    const { leader, other } = yield* open()
    for (const log of [leader, other]) {
      const before = yield* barrier(log)
      const buffer = bytes("first")
      let attempts = 0
      yield* withRetry(
        Effect.suspend(() => {
          attempts += 1
          return log.append(buffer, { id: "id" })
        })
      )
      buffer.fill(0)
      const found = commands(yield* read(log, before + 1, yield* barrier(log)))
      assert(found.length >= 1 && found.length <= attempts, "at most one copy per attempt")
      assert(
        found.every((word) => word === "first"),
        "the log holds only the original bytes"
      )
    }
  }),
  contractTest("[RL4] sequential appends get increasing indices", function* () {
    const { leader, other } = yield* open()
    let before = 0
    for (let at = 0; at < 20; at += 1) {
      const index = yield* append(at % 2 === 0 ? leader : other, `entry ${at}`)
      assert(index > before, `${index} comes after ${before}`)
      before = index
    }
  }),
  contractTest("[RL5] a barrier covers all acknowledged and delivered entries", function* () {
    const { leader, other } = yield* open()
    for (let at = 0; at < 5; at += 1) {
      const acknowledged = yield* append(leader, "a")
      assert((yield* barrier(other)) >= acknowledged, "the barrier covers the acknowledged entry")
      const delivered = yield* append(other, "b")
      yield* read(leader, delivered, delivered)
      assert((yield* barrier(other)) >= delivered, "the barrier covers the delivered entry")
    }
  }),
  contractTest("[RL8] the same id may be appended again", function* () {
    const { leader, other } = yield* open()
    const first = yield* append(leader, "same")
    assert((yield* append(other, "same")) > first, "the second append gets a new index")
  })
]

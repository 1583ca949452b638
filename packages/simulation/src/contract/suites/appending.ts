/**
 * Contract tests for appends and read barriers: order, visibility and duplicates.
 *
 * `leader` and `other` are one log as seen from two nodes.
 */
import * as Effect from "effect/Effect"
import {
  append,
  barrier,
  encodeText,
  deduplicate,
  read,
  withRetry,
  textsOf
} from "../protocol/log.ts"
import {
  type Engine,
  type ContractTest,
  contractTest,
  assert,
  assertEqual
} from "../protocol/ContractTest.ts"

export const appendTests = <R>({ open }: Engine<R>): ReadonlyArray<ContractTest<R>> => [
  contractTest("[RL1] indices grow by one, and two readers see the same entries", function* () {
    const { leader, other } = yield* open()
    for (const text of ["a", "b", "c"]) yield* append(other, text)
    const last = yield* barrier(leader)
    const entries = yield* read(leader, 1, last)
    assertEqual(entries, yield* read(other, 1, last), "two readers see the same entries")
    assertEqual(
      entries.map(({ index }) => index),
      entries.map((_, n) => n + 1),
      "indices grow by one"
    )
    assertEqual(deduplicate(textsOf(entries)), ["a", "b", "c"], "the commands are in order")
  }),
  contractTest("[RL2] every later read finds an acknowledged entry at its index", function* () {
    const { leader, other } = yield* open()
    for (const writer of [leader, other]) {
      const index = yield* append(writer, "kept")
      for (const reader of [leader, other])
        assertEqual(textsOf(yield* read(reader, index, index)), ["kept"], "the entry is readable")
    }
  }),
  contractTest("[RL3] stores an entry unchanged, at most once per attempt", function* () {
    const { leader, other } = yield* open()
    for (const log of [leader, other]) {
      const previous = yield* barrier(log)
      const buffer = encodeText("first")
      // The log must copy the bytes, even from a Node.js `Buffer`, whose `slice` does not copy.
      buffer.slice = buffer.subarray as typeof buffer.slice
      let attempts = 0
      yield* withRetry(
        Effect.suspend(() => {
          attempts += 1
          return log.append(buffer, { id: "id" })
        })
      )
      buffer.fill(0)
      const texts = textsOf(yield* read(log, previous + 1, yield* barrier(log)))
      assert(texts.length >= 1 && texts.length <= attempts, "at most one copy per attempt")
      assert(
        texts.every((text) => text === "first"),
        "the log holds only the original bytes"
      )
    }
  }),
  contractTest("[RL4] sequential appends get increasing indices", function* () {
    const { leader, other } = yield* open()
    let previous = 0
    for (let n = 0; n < 20; n += 1) {
      const index = yield* append(n % 2 === 0 ? leader : other, `entry ${n}`)
      assert(index > previous, `${index} comes after ${previous}`)
      previous = index
    }
  }),
  contractTest("[RL5] a barrier covers all acknowledged and delivered entries", function* () {
    const { leader, other } = yield* open()
    for (let n = 0; n < 5; n += 1) {
      const acknowledged = yield* append(leader, "a")
      assert((yield* barrier(other)) >= acknowledged, "the barrier covers the acknowledged entry")
      const delivered = yield* append(other, "b")
      yield* read(leader, delivered, delivered)
      assert((yield* barrier(other)) >= delivered, "the barrier covers the delivered entry")
    }
  }),
  contractTest("[RL8] the same id may be appended again", function* () {
    const { leader, other } = yield* open()
    // The helper `append` gives every entry the same id.
    const first = yield* append(leader, "same")
    assert((yield* append(other, "same")) > first, "the second append gets a new index")
  })
]

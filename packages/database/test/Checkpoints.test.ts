/** Tests that nodes have versions in common, however the log reaches them. */
import { assert, it } from "@effect/vitest"
import { applyBatch, type Entry } from "@distri/store/apply/apply"
import { empty } from "@distri/store/state/State"
import { LogIndex, LogTime } from "@distri/store/value/LogIndex"
import * as Work from "@distri/store/Work"
import * as Arr from "effect/Array"
import { Checkpoints } from "../src/node/replica/checkpoints.ts"

/** Ten in each window of 2 s. */
const entries = Array.from({ length: 35 }, (_, at): Entry => ({
  index: LogIndex.make(at + 1),
  time: LogTime.make(200 * at),
  command: {
    language: 1,
    sender: { _tag: "System" },
    operation: { _tag: "CreateCollection", collection: `c${at}` }
  }
}))

const inBatchesOf = (size: number) => {
  const checkpoints = new Checkpoints()
  let state = empty
  const applied = Arr.chunksOf(entries, size).flatMap((batch) => {
    const done = Work.finish(checkpoints.apply(state, [], batch))
    state = done.state
    return done.applied
  })
  return { applied, digests: Work.finish(checkpoints.upTo(state)) }
}

it.each([3, 7, 10])("[DB51] batches of %i entries give the checkpoints of single ones", (size) => {
  const { applied, digests } = inBatchesOf(size)
  assert.deepEqual(
    digests.map(({ version }) => version),
    [35, 30, 20, 10]
  )
  assert.deepEqual(digests, inBatchesOf(1).digests)
  assert.deepEqual(applied, [...applyBatch(empty, entries).applied])
})

/** Tests the bound on memory that snapshot cursors retain. */
import { assert, it } from "@effect/vitest"
import { apply } from "@distri/store/apply/apply"
import type { Operation } from "@distri/store/command/Command"
import * as State from "@distri/store/state/State"
import { LogIndex, LogTime } from "@distri/store/value/LogIndex"
import * as SnapshotCursors from "../src/node/reads/snapshotCursors.ts"

const staleBytesMax = 1000

/** A database that pushes its changes to `cursors`. */
const make = () => {
  const cursors = SnapshotCursors.make(staleBytesMax)
  let state = State.empty
  const run = (operation: Operation) => {
    const command = { language: 1, sender: { _tag: "System" }, operation } as const
    const index = LogIndex.make(state.index + 1)
    const applied = apply(state, { index, time: LogTime.make(0), command })
    state = applied.state
    cursors.recordChanges(applied.changes)
  }
  return { cursors, run, state: () => state }
}

const create = { _tag: "CreateCollection", collection: "a" } as const
const drop = { _tag: "DeleteCollection", collection: "a" } as const
const put = (length: number): Operation => ({
  _tag: "UpdateDocument",
  collection: "a",
  id: "1",
  replace: { _id: "1", text: "x".repeat(length) },
  upsert: true
})

it("[DB19] bytes replaced after a pinned state are bounded; the oldest state is evicted first", () => {
  const { cursors, run, state } = make()
  run(create)
  run(put(600))
  cursors.open("first", state(), 0)
  run(put(601))
  cursors.open("second", state(), 0)
  assert.isDefined(cursors.get("first", 0))
  // Adding a document replaces no bytes.
  run({ _tag: "AddDocument", collection: "a", document: { _id: "2", text: "x".repeat(2000) } })
  assert.isDefined(cursors.get("first", 0))
  run(put(602))
  assert.isUndefined(cursors.get("first", 0))
  assert.isDefined(cursors.get("second", 0))
  run(put(603))
  assert.isUndefined(cursors.get("second", 0))
})

it("[DB19] a dropped collection counts with its full size", () => {
  const { cursors, run, state } = make()
  run(create)
  run(put(1001))
  cursors.open("filled", state(), 0)
  run(drop)
  assert.isUndefined(cursors.get("filled", 0))
  run(create)
  cursors.open("empty", state(), 0)
  run(drop)
  assert.isDefined(cursors.get("empty", 0))
})

it("[DB19] restoring the replica drops all cursors", () => {
  const { cursors, state } = make()
  cursors.open("1", state(), 0)
  cursors.clear()
  assert.isUndefined(cursors.get("1", 0))
})

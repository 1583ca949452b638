/** A long audit also attends to new writes. */
import { applyBatch } from "@distri/store/apply/apply"
import type { Operation } from "@distri/store/command/Command"
import { empty, type State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import { LogIndex } from "@distri/store/value/LogIndex"
import * as Work from "@distri/store/Work"
import { assert, it } from "@effect/vitest"
import { Auditor } from "../src/node/pure/Auditor.ts"

const after = (state: State, operations: ReadonlyArray<Operation>) =>
  applyBatch(
    state,
    operations.map((operation, at) => ({
      index: LogIndex.make(state.index + 1 + at),
      time: state.time,
      command: { language: 1, sender: { _tag: "System" }, operation }
    }))
  ).state

const add = (_id: string): Operation => ({
  _tag: "AddDocument",
  collection: "c",
  document: { _id, text: "x".repeat(2000) }
})

const change = (id: string) => (state: State) =>
  Object.assign(Tree.get(Tree.get(state.collections, "c")!.documents, id)!.document, { text: "" })

const miscount = (state: State) =>
  Object.assign(Tree.get(state.collections, "c")!.indexes[0]!.entries, { size: 1 })

it.each<[string, (state: State) => unknown, RegExp, number]>([
  ["a new document soon", change("z105"), /"z105" has changed/, 80],
  ["the size of a written index soon", miscount, /index "n" has entries/, 80],
  ["an old document in the end", change("299"), /"299" has changed/, 400],
  ["nothing else", () => {}, /nothing/, 500]
])("[DB50] under writes, a long audit finds %s", (_, damage, expected, secondsMax) => {
  const indexes = [{ name: "n", keys: ["n"], unique: false }]
  let state = after(empty, [
    { _tag: "CreateCollection", collection: "c", indexes },
    ...Array.from({ length: 200 }, (__, at) => add(`${100 + at}`))
  ])
  let seconds = 0
  // A step examines one document.
  let work = Work.step(
    new Auditor(
      () => state,
      () => 1000 * seconds
    ).pass,
    2000
  )
  for (; Work.isPaused(work); work = Work.step(work.resume, 2000)) {
    assert.isBelow(++seconds, secondsMax)
    state = after(state, [add(`z${100 + seconds}`)])
    if (seconds === 5) damage(state)
  }
  assert.match(work ?? "nothing", expected)
})

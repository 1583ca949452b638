/** Times the audit of a large state, in this process. */
import { applyBatch } from "../../../store/src/apply/apply.ts"
import type { Operation } from "../../../store/src/command/Command.ts"
import { findDamage } from "../../../store/src/state/Audit.ts"
import { empty, type State } from "../../../store/src/state/State.ts"
import { LogIndex } from "../../../store/src/value/LogIndex.ts"
import * as Work from "../../../store/src/Work.ts"
import assert from "node:assert/strict"
import { whole } from "../../../harness/verdict.ts"

const after = (state: State, operations: ReadonlyArray<Operation>) =>
  applyBatch(
    state,
    operations.map((operation, at) => ({
      index: LogIndex.make(state.index + 1 + at),
      time: state.time,
      command: { language: 1, sender: { _tag: "System" }, operation }
    }))
  ).state

const word = () => Math.random().toString(36).slice(2)

const add = (): Operation => ({
  _tag: "AddDocument",
  collection: "tasks",
  document: { _id: word() + word(), owner: word(), due: new Date(), text: word().repeat(10) }
})

export const timeAudit = (documents: number): string => {
  const indexes = [{ name: "owner", keys: ["owner"], unique: false }]
  let state = after(empty, [{ _tag: "CreateCollection", collection: "tasks", indexes }])
  for (let left = documents; left > 0; left -= 1000)
    state = after(state, Array.from({ length: Math.min(left, 1000) }, add))
  const stepsMs: Array<number> = []
  let work: Work.Work<string | undefined> = new Work.Paused(() => findDamage(() => state))
  const before = process.threadCpuUsage()
  while (Work.isPaused(work)) {
    const startMs = performance.now()
    work = Work.step<string | undefined>(work.resume)
    stepsMs.push(performance.now() - startMs)
  }
  const { system, user } = process.threadCpuUsage(before)
  assert.equal(work, undefined)
  const sorted = stepsMs.toSorted((a, b) => a - b)
  const at = (share: number) => sorted[Math.floor(share * (sorted.length - 1))]!.toFixed(1)
  return `an audit of ${whole(state.documents)} documents with one index (${whole(state.bytes / 2 ** 20)} MiB) takes ${((user + system) / 1e6).toFixed(1)} s of CPU, in ${whole(sorted.length)} steps of ${at(0.5)} ms (p99 ${at(0.99)} ms)`
}

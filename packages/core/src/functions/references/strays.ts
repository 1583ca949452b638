/**
 * Writes the notice for a delete that came without one: from a node of 0.3.0 or one that lacks the reference, or
 * unforeseen by `gate.ts` (RF7). The leader looks first, so the other nodes usually find nothing.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Schedule from "effect/Schedule"
import { ReplicatedLog } from "../../log/ReplicatedLog.ts"
import type { Host } from "../Host.ts"
import { sourceOf } from "../stored/scan.ts"
import { goneWith, hasDependents, missingOf } from "./edges.ts"
import { Notices, noticesOf, store } from "./notices.ts"
import { Cascades, chunksOf, type Gone, merge, names, recordsIn } from "./storage.ts"
import { warnOfDangling } from "./sweep.ts"

const gatherMs = 250
const othersWaitMs = 30_000
const notedMax = 200_000

/** Never ends. */
export const adopt = Effect.fnUntraced(function* (host: Host) {
  const { leads } = yield* ReplicatedLog
  const noted: Array<Gone> = []
  const hasWork = Latch.makeUnsafe()
  host.onChanges({
    push: (_, changes) => {
      const isOfSweep = changes.some(({ collection }) => collection === Cascades.collection)
      if (isOfSweep || noted.length >= notedMax) return
      let gone: Array<Gone> | undefined
      for (const change of changes)
        if (change.kind === "deleted" || change.kind === "expired")
          (gone ??= []).push(
            ...goneWith(host.references, change.collection, [change.before!.document])
          )
      if (gone && noted.push(...merge(gone)) > 0) hasWork.openUnsafe()
    },
    reset: () => {}
  })
  for (;;) {
    yield* hasWork.await
    const due = noted.splice(0)
    hasWork.closeUnsafe()
    yield* Effect.sleep(gatherMs)
    if (!(yield* leads)) yield* Effect.sleep(othersWaitMs)
    for (const gone of merge(due).flatMap(chunksOf))
      yield* Effect.retry(Effect.sandbox(noteIfNeeded(host, gone)), patiently)
  }
})

const patiently = Schedule.spaced("5 seconds")

const noteIfNeeded = Effect.fnUntraced(function* (host: Host, deleted: Gone) {
  const source = sourceOf(host)
  const records = [
    ...(yield* recordsIn(source, Notices.collection)),
    ...(yield* recordsIn(source, Cascades.collection))
  ]
  const values = deleted.values.filter((id) => !records.some((each) => names(each, deleted, id)))
  const gone = { ...deleted, values: yield* missingOf(source, { ...deleted, values }) }
  if (yield* hasDependents(source, gone)) yield* store(host, noticesOf(host, gone, "unknown"))
  else yield* warnOfDangling(source, gone)
})

/**
 * Writes the notice for a delete that came without one: from a node that lacks the reference, or
 * unforeseen by `gate.ts` (RF7). Each node looks at once, because what a restore writes later is not left over. The
 * leader writes first, so the other nodes usually write nothing.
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

/** Each search costs an engine a round trip. */
const engineRestMs = 100
const othersWaitMs = 30_000
const notedMax = 200_000

/** Never ends. */
export const adopt = Effect.fnUntraced(function* (host: Host) {
  const { leads } = yield* ReplicatedLog
  const noted: Array<Gone> = []
  /** Of entries whose state is not published yet. */
  const applied: Array<Gone> = []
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
      if (gone) applied.push(...merge(gone))
    },
    reset: () => {}
  })
  host.onState(() => {
    if (applied.length === 0) return
    for (const gone of applied.splice(0)) noted.push(gone)
    hasWork.openUnsafe()
  })
  const record = Effect.fnUntraced(function* (all: ReadonlyArray<Gone>) {
    if (!(yield* leads)) yield* Effect.sleep(othersWaitMs)
    for (const gone of all)
      yield* patiently(
        Effect.flatMap(unrecorded(host, gone), (rest) =>
          store(host, rest ? noticesOf(host, rest, "unknown") : [])
        )
      )
  })
  for (;;) {
    yield* Effect.andThen(hasWork.await, Effect.yieldNow)
    hasWork.closeUnsafe()
    const due = merge(noted.splice(0)).flatMap(chunksOf)
    const found = yield* Effect.forEach(due, (gone) => patiently(unrecorded(host, gone)))
    const strays = found.filter((each) => each !== undefined)
    if (strays.length > 0) yield* Effect.forkChild(record(strays))
    if (host.isExternal) yield* Effect.sleep(engineRestMs)
  }
})

const patiently = <A, E>(work: Effect.Effect<A, E>) =>
  Effect.retry(Effect.sandbox(work), Schedule.spaced("5 seconds"))

/** The part of `deleted` that needs a cascade, and has neither a notice nor a remainder. */
const unrecorded = Effect.fnUntraced(function* (host: Host, deleted: Gone) {
  const source = sourceOf(host)
  const records = [
    ...(yield* recordsIn(source, Notices.collection)),
    ...(yield* recordsIn(source, Cascades.collection))
  ]
  const values = deleted.values.filter((id) => !records.some((each) => names(each, deleted, id)))
  const gone = { ...deleted, values: yield* missingOf(source, { ...deleted, values }) }
  if (yield* hasDependents(source, gone)) return gone
  yield* warnOfDangling(source, gone)
  return undefined
})

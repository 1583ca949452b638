/**
 * Writes the notice for a delete that came without one: from a node that lacks the reference, or
 * unforeseen by `gate.ts` (RF7). Each node looks at once, because what a restore writes later is not left over. The
 * leader writes first, so the other nodes usually write nothing.
 *
 * Until then, each node remembers the delete, so that no write reuses its id (RF9). A node that lacks the reference
 * does only that.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Schedule from "effect/Schedule"
import { foreignLinks } from "@distri/database/node/referenceRecords"
import { ReplicatedLog } from "@distri/log/protocol/ReplicatedLog"
import type { Host } from "../Host.ts"
import { sourceOf } from "../stored/scan.ts"
import { goneWith, hasDependents, missingOf } from "./edges.ts"
import { Notices, noticesOf, store } from "./notices.ts"
import { straysOf } from "./reuse.ts"
import { Cascades, chunksOf, type Gone, merge, names, recordsIn } from "./storage.ts"
import { warnOfDangling } from "./sweep.ts"

/** Each search costs an engine a round trip. */
const engineRestMs = 100
const othersWaitMs = 30_000
const notedMax = 200_000

/** Never ends. `follows`: whether this node cascades the deletes outside mutations. */
export const adopt = Effect.fnUntraced(function* (host: Host, follows: boolean) {
  const { references } = host
  const remembered = straysOf(references)
  const forget = (all: ReadonlyArray<Gone>) => all.forEach((each) => remembered.delete(each))
  const { leads } = yield* ReplicatedLog
  // The entries that a node applies at its start have been followed already.
  if (follows) yield* Effect.retry(host.latest, Schedule.spaced("1 second"))
  const noted: Array<Gone> = []
  /** Of entries whose state is not published yet. */
  const applied: Array<Gone> = []
  const hasWork = Latch.makeUnsafe()
  host.onChanges({
    push: (_, changes) => {
      let gone: Array<Gone> | undefined
      for (const change of changes) {
        if (change.kind !== "deleted" && change.kind !== "expired") continue
        const { before, collection, id } = change
        if (follows && references.to(collection).length > 0)
          (gone ??= []).push(...goneWith(references, collection, [before!.document]))
        else if (foreignLinks(host.current(), references, collection).length > 0)
          (gone ??= []).push({ collection, key: "_id", values: [id] })
      }
      if (gone === undefined || noted.length >= notedMax) return
      // An entry of the sweep, or a mutation that leaves a remainder.
      if (changes.some(({ collection }) => collection === Cascades.collection)) return
      for (const each of merge(gone)) {
        applied.push(each)
        remembered.add(each)
      }
    },
    reset: () => {}
  })
  host.onState(() => {
    if (applied.length === 0) return
    for (const gone of applied.splice(0)) noted.push(gone)
    hasWork.openUnsafe()
  })
  const record = Effect.fnUntraced(function* (all: ReadonlyArray<Gone>) {
    const own = all.filter(({ collection }) => follows && references.to(collection).length > 0)
    if (!(yield* leads)) yield* Effect.sleep(othersWaitMs)
    for (const gone of own)
      yield* patiently(
        Effect.flatMap(unrecorded(host, gone), (rest) =>
          store(host, rest ? noticesOf(host, rest, "unknown") : [])
        )
      )
    if (own.length < all.length) yield* Effect.sleep(2 * othersWaitMs)
    forget(all)
  })
  for (;;) {
    yield* Effect.andThen(hasWork.await, Effect.yieldNow)
    hasWork.closeUnsafe()
    const seen = noted.splice(0)
    const due = merge(seen).flatMap(chunksOf)
    const found = yield* Effect.forEach(due, (gone) => patiently(unrecorded(host, gone)))
    const strays = found.filter((each) => each !== undefined)
    for (const each of strays) remembered.add(each)
    forget(seen)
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

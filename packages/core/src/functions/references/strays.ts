/**
 * Begins the cascades that no mutation has begun: after a document has expired, or was deleted by a client, the
 * command line, or a node of a release without the reference (RF7).
 *
 * Each node notes what is deleted, and looks a little later whether something still refers to it. The leader looks
 * first, so the others usually find nothing.
 */
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Schedule from "effect/Schedule"
import type { Change, Dropped } from "@distri/store/watch/Change"
import { create } from "../../database/collection/internal/createCollection.ts"
import { ReplicatedLog } from "../../log/ReplicatedLog.ts"
import { sourceOf } from "../stored/scan.ts"
import type { Host } from "../Host.ts"
import { edgesTo, findReferrers, getTarget, goneWith } from "./edges.ts"
import * as Storage from "./storage.ts"
import { commit } from "./sweep.ts"

/** An import that swaps unique values deletes a document, and adds it again. */
const leaderWaitsMs = 5000
const othersWaitMs = 30_000
const notedMax = 1_000_000

/** Never ends. */
export const adopt = Effect.fnUntraced(function* (host: Host) {
  const { leads } = yield* ReplicatedLog
  /** By collection and key. */
  let noted = new Map<string, Storage.Gone & { readonly values: Array<string> }>()
  const hasWork = Latch.makeUnsafe()
  const note = (change: Change | Dropped) => {
    if (change.kind !== "deleted" && change.kind !== "expired") return
    for (const gone of goneWith(host.references, change.collection, [change.before!.document])) {
      const name = `${gone.collection} ${gone.key}`
      if (!noted.has(name)) noted.set(name, { ...gone, values: [] })
      const { values } = noted.get(name)!
      if (values.length < notedMax) values.push(...gone.values)
      hasWork.openUnsafe()
    }
  }
  host.onChanges({
    push: (_, changes) => {
      const isOfSweep = changes.some(({ collection }) => collection === Storage.Cascades.collection)
      if (!isOfSweep) changes.forEach(note)
    },
    reset: () => {}
  })
  for (;;) {
    yield* hasWork.await
    const due = [...noted.values()]
    noted = new Map()
    hasWork.closeUnsafe()
    yield* Effect.sleep(leaderWaitsMs)
    if (!(yield* leads)) yield* Effect.sleep(othersWaitMs)
    for (const gone of due)
      for (const values of Arr.chunksOf(gone.values, Storage.valuesMax))
        yield* Effect.retry(Effect.sandbox(beginIfNeeded(host, { ...gone, values })), patiently)
  }
})

const patiently = Schedule.spaced("5 seconds")

const beginIfNeeded = Effect.fnUntraced(function* (host: Host, gone: Storage.Gone) {
  const source = sourceOf(host)
  const edges = edgesTo(host.references, gone)
  const values = yield* Effect.filter(gone.values, (value) =>
    Effect.map(getTarget(source, edges[0]!, value), (target) => target === undefined)
  )
  const used = yield* Effect.filter(values.length > 0 ? edges : [], (edge) =>
    Effect.map(findReferrers(source, edge, values, 1), ({ length }) => length > 0)
  )
  if (used.some(({ onDelete }) => onDelete !== "refuse")) {
    yield* create(host.documents, Storage.Cascades)
    const operations = Storage.begin(host.references, { ...gone, values }, host.newId())
    return yield* commit(host, { operations })
  }
  for (const { from, path } of used)
    host.warn(
      "dangling",
      `${from.collection}.${path}`,
      () =>
        `"${path}" of "${from.collection}" refers to a document of "${gone.collection}" that has expired, or was deleted outside of a mutation; only db refuses such a delete, so change or delete what refers to it`
    )
})

/**
 * Makes the cascade of a delete durable although the delete's command cannot contain it (RF7).
 *
 * A *notice* names documents that may be deleted. To *settle* it is to begin the cascade of those that are missing.
 * Its writer does that after the delete, and the leader if the writer has failed. The collection is a stored format,
 * and separate from the remainders.
 */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type { SingleOperation } from "@distri/store/command/Command"
import * as Tree from "@distri/store/tree/Tree"
import * as Collection from "@distri/database/collection/Collection"
import { systemPrefix } from "@distri/database/node/replica/systemCollections"
import { leaderTask } from "@distri/log/leaderTask"
import type { Host } from "../Host.ts"
import { getStored, sourceOf } from "../stored/scan.ts"
import { hasDependents, missingOf } from "./edges.ts"
import * as Storage from "./storage.ts"
import { commit, isOvertaken, warnOfDangling } from "./sweep.ts"

const Notice = Schema.Struct({
  _id: Schema.String,
  collection: Schema.String,
  key: Schema.String,
  values: Schema.Array(Schema.String),
  /**
   * - `delete`: a document cascades as soon as it is missing.
   * - `swap`: a bulk load will add it again, so it never cascades.
   * - `unknown`: no node has foreseen it, so it may be either. It cascades if it is missing when the notice ends.
   */
  kind: Schema.Literals(["delete", "swap", "unknown"]),
  /** Each leader counts from when it first sees the notice. */
  lifetimeMs: Schema.Finite
})
export type Notice = typeof Notice.Type

export class Notices extends Collection.make(`${systemPrefix}deletes-v1`, { document: Notice }) {}

const { collection: own } = Notices

/** That of `swap` lasts until `strays.ts` has seen the delete on every node. */
const lifetimesMs = { delete: 60_000, swap: 120_000, unknown: 5000 }
const lookEveryMs = 1000

/** `timeoutMs` is how long the delete may take to reach the log. */
export const noticesOf = (
  host: Host,
  gone: Storage.Gone,
  kind: Notice["kind"],
  timeoutMs = 0
): Array<Notice> => {
  const lifetimeMs = lifetimesMs[kind] + (kind === "unknown" ? 0 : timeoutMs)
  return Storage.chunksOf(gone).map((chunk) => ({ ...chunk, _id: host.newId(), kind, lifetimeMs }))
}

export const store = Effect.fnUntraced(function* (host: Host, notices: ReadonlyArray<Notice>) {
  if (notices.length === 0) return
  yield* createIfMissing(host, own)
  yield* Effect.forEach(
    notices,
    (replace) =>
      host.write({
        _tag: "UpdateDocument",
        collection: own,
        id: replace._id,
        replace,
        upsert: true
      }),
    { concurrency: 8 }
  )
})

export const createIfMissing = (host: Host, collection: string) =>
  Tree.get(host.current().collections, collection) === undefined
    ? Effect.catchTag(
        host.write({ _tag: "CreateCollection", collection }),
        "BatchRefused",
        (error) => (error.reason._tag === "CollectionExists" ? Effect.void : Effect.fail(error))
      )
    : Effect.void

/** Unless it `hasEnded`, the notice stays for the documents that still exist. */
export const settle = Effect.fnUntraced(function* (host: Host, notice: Notice, hasEnded: boolean) {
  const source = sourceOf(host)
  const { _id: id, collection, key, kind } = notice
  const gone = { collection, key, values: kind === "swap" ? [] : yield* missingOf(source, notice) }
  if (!hasEnded && gone.values.length === 0) return
  const values = hasEnded ? [] : notice.values.filter((each) => !gone.values.includes(each))
  const operations: Array<SingleOperation> = [
    values.length === 0
      ? { _tag: "DeleteDocument", collection: own, id }
      : { _tag: "UpdateDocument", collection: own, id, set: { values } }
  ]
  if (yield* hasDependents(source, gone)) {
    yield* createIfMissing(host, Storage.Cascades.collection)
    operations.push(...Storage.begin(host.references, gone, host.newId()))
  } else yield* warnOfDangling(source, gone)
  yield* commit(host, { operations })
})

/** Settles the notices that their writers have left. Never ends. */
export const settleAbandoned = (host: Host) => {
  let seenMs = new Map<string, number>()
  return leaderTask({
    name: "the start of a cascade",
    onChange: host.onState,
    hasWork: () => Storage.keptIn(host.current(), own) !== undefined,
    items: Effect.fnUntraced(function* () {
      const all = yield* Storage.recordsIn(sourceOf(host), own)
      seenMs = new Map(all.map(({ _id }) => [_id, seenMs.get(_id) ?? host.elapsedMs()]))
      return seenMs.keys()
    }),
    step: Effect.fnUntraced(function* (id: string) {
      const ageMs = host.elapsedMs() - seenMs.get(id)!
      if (ageMs < lookEveryMs) return { afterMs: lookEveryMs, weight: 0 }
      const notice = (yield* getStored(sourceOf(host), own, id))?.document as Notice | undefined
      if (notice === undefined) return {}
      // In a rolling deploy, a later leader may know the reference.
      const isKnown = host.references.to(notice.collection).length > 0
      const leftMs = (isKnown ? notice.lifetimeMs : Storage.deployMaxMs) - ageMs
      if (leftMs > 0 && !(isKnown && notice.kind === "delete")) return { afterMs: leftMs }
      yield* settle(host, notice, leftMs <= 0)
      return { afterMs: lookEveryMs }
    }),
    isTransient: isOvertaken,
    reset: () => seenMs.clear()
  })
}

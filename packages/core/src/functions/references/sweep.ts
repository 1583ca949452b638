/**
 * Lets the leader work off the remainders of cascades, in small commits between which it rests (RF6).
 *
 * Each commit changes some documents that refer to a remainder, and adds the remainders that follow from that. It names
 * the revisions that it has read, so a former leader does no harm. The deepest remainder comes first, which keeps them few.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import { runRead } from "@distri/store/apply/conflicts"
import { dryRun } from "@distri/store/apply/Draft"
import type { Batch, Read, SingleOperation } from "@distri/store/command/Command"
import { batchMax } from "@distri/store/command/Limits"
import { isConflict } from "@distri/store/command/retries"
import * as Tree from "@distri/store/tree/Tree"
import type { Edge } from "../../database/node/internal/references.ts"
import { ReplicatedLog } from "../../log/ReplicatedLog.ts"
import { getStored, noCorrection, scan, type Source, sourceOf } from "../stored/scan.ts"
import { isFault } from "../internal/isFault.ts"
import type { Host } from "../Host.ts"
import { edgesTo, findReferrers, getTarget, goneWith, referring, writeFor } from "./edges.ts"
import * as Storage from "./storage.ts"

const { collection: own } = Storage.Cascades
/** Reads hide what is left, so a cascade need not hurry, and takes a quarter of the log's time at most. */
const restPerWork = 3
const progressEveryMs = 10_000
const deployMaxMs = 60 * 60_000

/** Never ends. */
export const sweep = Effect.fnUntraced(function* (host: Host) {
  const { leads } = yield* ReplicatedLog
  const hasWork = Latch.makeUnsafe()
  host.onState(
    (state) => void (Storage.keptIn(state) ? hasWork.openUnsafe() : hasWork.closeUnsafe())
  )
  const progress = makeProgress(host)
  const isReady = makeIsReady(host)
  /** Halves while a commit is too large, as with outdated documents, which are written whole. */
  let room = batchMax - 1
  for (;;) {
    yield* hasWork.await
    const startMs = host.elapsedMs()
    const exit =
      (yield* leads) && (yield* isReady) ? yield* Effect.exit(step(host, room)) : undefined
    if (exit?._tag === "Success") {
      room = Math.min(2 * room, batchMax - 1)
      yield* progress(exit.value)
    } else if (exit !== undefined) {
      const error = Object(Cause.squash(exit.cause))
      const isOvertaken = isConflict(error) || isOvertakenBy(error)
      if (error._tag === "TooLarge") room = Math.max(room >> 1, 2)
      else if (!isOvertaken && !isFault(error))
        host.warn("cascade", "", () => `a cascade cannot go on, and tries again: ${error.message}`)
    }
    const restMs = restPerWork * (host.elapsedMs() - startMs)
    yield* Effect.sleep(
      exit === undefined ? 500 : Math.max(restMs, exit._tag === "Success" ? 1 : 100)
    )
  }
})

const isOvertakenBy = ({ reason }: { readonly reason?: { readonly _tag?: string } }) =>
  reason?._tag === "RevisionMismatch" || reason?._tag === "DocumentNotFound"

/** In a rolling deploy, the leader may lack a reference that a newer node has. If it lasts, that one was removed. */
const makeIsReady = (host: Host) => {
  const known = new Set(host.references.edges.map(Storage.nameOf))
  let sinceMs: number | undefined
  return Effect.suspend(() => getStored(sourceOf(host), own, Storage.markerId)).pipe(
    Effect.map((marker) => {
      const needed = (marker?.document["references"] ?? []) as ReadonlyArray<string>
      sinceMs = needed.every((name) => known.has(name)) ? undefined : (sinceMs ?? host.elapsedMs())
      return sinceMs === undefined || host.elapsedMs() - sinceMs > deployMaxMs
    }),
    Effect.catchDefect(() => Effect.succeed(false))
  )
}

/** The function takes the number of documents that a step has changed, and undefined after the last. */
const makeProgress = ({ elapsedMs }: Host) => {
  let [changed, nextMs] = [0, Infinity]
  return (count: number | undefined) => {
    const total = (changed += count ?? 0)
    if (count === undefined) {
      ;[changed, nextMs] = [0, Infinity]
      return Effect.logInfo(`all cascades have ended; this node has changed ${total} documents`)
    }
    nextMs = Math.min(nextMs, elapsedMs() + progressEveryMs)
    if (elapsedMs() < nextMs) return Effect.void
    nextMs += progressEveryMs
    return Effect.logInfo(`a cascade is under way; this node has changed ${total} documents so far`)
  }
}

export const commit = (host: Host, batch: Omit<typeof Batch.Type, "_tag">) =>
  host.commit({
    operation: { _tag: "Batch", ...batch },
    sender: { _tag: "System" },
    id: host.newId(),
    grows: false,
    timeoutMs: 5000
  })

/** Makes a commit fail unless so many documents match as do now. */
const counted = Effect.fnUntraced(function* ({ run, state }: Source, query: Read) {
  if (Tree.get(state.collections, query.collection) === undefined) return []
  const read = { ...query, count: true } as const
  const result = yield* run(() => runRead(dryRun(state), read))
  return result._tag === "ReadResult"
    ? [{ ...read, position: 0, hash: result.hash }]
    : yield* Effect.fail(new Error(JSON.stringify(result)))
})

/** Returns how many documents it has changed, or undefined if no remainder was left. */
const step = Effect.fnUntraced(function* (host: Host, room: number) {
  const source = sourceOf(host)
  let deepest: Storage.Remainder | undefined
  const read: Read = { ...Storage.remainders, sort: [["_id", -1]], limit: 1 }
  yield* scan(
    source,
    noCorrection,
    read,
    ({ document }) => (deepest = document as Storage.Remainder)
  )
  if (deepest !== undefined) return yield* workOff(host, source, deepest, room)
  const operations = [{ _tag: "DeleteDocument", collection: own, id: Storage.markerId } as const]
  yield* commit(host, { operations, reads: yield* counted(source, Storage.remainders) })
  return undefined
})

const workOff = Effect.fnUntraced(function* (
  host: Host,
  source: Source,
  remainder: Storage.Remainder,
  room: number
) {
  const { collection, key } = remainder
  const edges = edgesTo(host.references, remainder)
  // A restore may have brought a document back.
  const values = yield* Effect.filter(edges.length > 0 ? remainder.values : [], (value) =>
    Effect.map(getTarget(source, edges[0]!, value), (target) => target === undefined)
  )
  const reads = yield* counted(source, { collection, filter: { [key]: { $in: values } } })
  const operations: Array<SingleOperation> = []
  const changed = new Set<string>()
  let isDone = true
  for (const edge of values.length > 0 ? edges : []) {
    if (edge.onDelete === "refuse") continue
    const limit = room - operations.length - keysOf(host, edge)
    const found = limit > 0 ? yield* findReferrers(source, edge, values, limit) : []
    const nameOf = ({ _id }: { readonly _id: string }) => `${edge.from.collection}/${_id}`
    // One commit cannot name the same revision twice.
    const fresh = found.filter(({ document }) => !changed.has(nameOf(document)))
    isDone &&= found.length < limit && fresh.length === found.length
    for (const referrer of fresh) {
      changed.add(nameOf(referrer.document))
      operations.push({ ...writeFor(edge, referrer, values), ifRev: referrer.stored.rev })
    }
    const deleted = edge.onDelete === "cascade" ? fresh.map(({ document }) => document) : []
    for (const gone of goneWith(host.references, edge.from.collection, deleted))
      operations.push(...Storage.addRemainders(gone, host.newId(), remainder))
    if (isDone) reads.push(...(yield* counted(source, referring(edge, values))))
  }
  if (isDone) operations.push({ _tag: "DeleteDocument", collection: own, id: remainder._id })
  yield* commit(host, { operations, reads: isDone ? reads : reads.slice(0, 1) })
  return changed.size
})

/** How many remainders a step along `edge` may add. */
const keysOf = ({ references }: Host, { from }: Edge) =>
  new Set(references.to(from.collection).map(({ key }) => key)).size

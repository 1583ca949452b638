/**
 * Lets the leader work off the remainders of cascades, in small commits between which it rests (RF6).
 *
 * Each commit changes some documents that refer to a remainder, and adds the remainders that follow from that. It names
 * the revisions that it has read, so a former leader does no harm. The deepest remainder comes first, which keeps them few.
 *
 * On an engine, a step pays for its round trips whatever its size. So it reads the documents for several such commits,
 * and proposes those together (PG96).
 */
import * as Arr from "effect/Array"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import { runRead } from "@distri/store/apply/conflicts"
import { dryRun } from "@distri/store/apply/Draft"
import type { Batch, Read, SingleOperation } from "@distri/store/command/Command"
import { batchMax, pageMax, selectionMaxBytes } from "@distri/store/command/Limits"
import { isConflict } from "@distri/store/command/retries"
import * as Base from "@distri/store/state/Base"
import * as Tree from "@distri/store/tree/Tree"
import { declaredFieldsOf } from "@distri/database/collection/schema/schemaFields"
import { stepOf } from "@distri/database/collection/schema/Step"
import type { Edge } from "@distri/database/node/references/references"
import { leaderTask } from "@distri/log/leaderTask"
import { getStored, noCorrection, scan, type Source, sourceOf } from "../stored/scan.ts"
import type { Host } from "../Host.ts"
import {
  edgesTo,
  findReferrers,
  goneWith,
  missingOf,
  type Referrer,
  referring,
  writeFor
} from "./edges.ts"
import { orphansAt } from "./orphans.ts"
import * as Storage from "./storage.ts"

const { collection: own } = Storage.Cascades

/** The writes of one commit, apart from the delete of its remainder. */
const writesMax = batchMax - 1
/** Most of a step on an engine is a wait for its server, which does not load this node. */
const engineWeight = 1 / 3

export type Step = Omit<typeof Batch.Type, "_tag">

export type CommitStep = (
  step: Step
) => Effect.Effect<unknown, { readonly _tag: string; readonly message: string }>

/** Never ends. */
export const sweep = (host: Host, commitStep: CommitStep) => {
  const isReady = makeIsReady(host)
  /** Halves while a commit is too large, as with outdated documents, which are written whole. */
  const rooms = new Map<string, number>()
  const step = Effect.fnUntraced(function* (id: string) {
    const source = sourceOf(host)
    if (id === Storage.markerId) return (yield* isReady) ? yield* finish(host) : { afterMs: 500 }
    const remainder = (yield* getStored(source, own, id))?.document as Storage.Remainder | undefined
    if (remainder === undefined) return {}
    const roomMax = roomMaxOf(source, remainder)
    const room = rooms.get(id) ?? roomMax
    const shrink = Effect.sync(() => rooms.set(id, Math.max(room >> 1, 2)))
    const changed = yield* Effect.tapCause(
      workOff(host, source, remainder, room, commitStep),
      (cause) =>
        ["TooLarge", "LimitReached"].includes(Object(Cause.squash(cause))._tag)
          ? shrink
          : Effect.void
    )
    if (2 * room <= roomMax) rooms.set(id, 2 * room)
    else rooms.delete(id)
    return { changed, weight: host.isExternal ? engineWeight : 1 }
  })
  return leaderTask({
    name: "a cascade",
    onChange: host.onState,
    hasWork: () => Storage.keptIn(host.current()) !== undefined,
    items: (delayed) =>
      Effect.flatMap(isReady, (is) =>
        is ? nextOf(host, delayed) : Effect.succeed([Storage.markerId])
      ),
    step,
    isTransient: (error) => isOvertaken(error) || error._tag === "TooLarge",
    progress: (changed, hasEnded) =>
      hasEnded
        ? `all cascades have ended; this node has changed ${changed} documents`
        : `a cascade is under way; this node has changed ${changed} documents so far`,
    reset: () => rooms.clear()
  })
}

/** The most writes of a step. An engine loads whole documents, so large ones make it smaller (PG99). */
const roomMaxOf = ({ host, state }: Source, remainder: Storage.Remainder) => {
  if (!host.isExternal) return writesMax
  const rooms = edgesTo(host.references, remainder).map(({ from }) => {
    const kept = Storage.keptIn(state, from.collection)
    return kept ? Math.floor((selectionMaxBytes * Base.size(kept)) / kept.bytes) : Infinity
  })
  return Math.max(writesMax, Math.min(pageMax, ...rooms))
}

/** Whether another write has changed what a commit had read. */
export const isOvertaken = (error: object): boolean =>
  isConflict(Object(error)) ||
  ["RevisionMismatch", "DocumentNotFound"].includes(Object(error).reason?._tag)

/** Those that only the schema of an upgrade has. A reference in one is of an earlier release, not of a later one. */
const formerFields = ({ from: { collection, document, upgrades = [] } }: Edge) =>
  upgrades
    .flatMap((upgrade) => [
      ...(declaredFieldsOf((stepOf(upgrade)?.from ?? document).ast)?.keys() ?? [])
    ])
    .filter((field) => declaredFieldsOf(document.ast)?.has(field) === false)
    .map((field) => `${collection}.${field}`)

/** In a rolling deploy, the leader may lack a reference that a newer node has. If it lasts, that one was removed. */
const makeIsReady = (host: Host) => {
  const { edges } = host.references
  const known = new Set(edges.map(Storage.nameOf))
  const former = edges.flatMap(formerFields)
  const isKnown = (name: string) =>
    known.has(name) || former.some((field) => `${name}.`.startsWith(`${field}.`))
  let sinceMs: number | undefined
  return Effect.suspend(() => getStored(sourceOf(host), own, Storage.markerId)).pipe(
    Effect.map((marker) => {
      const needed = (marker?.document["references"] ?? []) as ReadonlyArray<string>
      sinceMs = needed.every(isKnown) ? undefined : (sinceMs ?? host.elapsedMs())
      return sinceMs === undefined || host.elapsedMs() - sinceMs > Storage.deployMaxMs
    }),
    Effect.catchDefect(() => Effect.succeed(false))
  )
}

export const commit = (host: Host, batch: Step) =>
  host.commit({
    operation: { _tag: "Batch", ...batch },
    sender: { _tag: "System" },
    id: host.newId(),
    grows: false,
    timeoutMs: 5000
  })

/** Makes a commit fail unless so many documents match as do now. */
export const counted = Effect.fnUntraced(function* ({ run, state }: Source, query: Read) {
  if (Tree.get(state.collections, query.collection) === undefined) return []
  const read = { ...query, count: true } as const
  const result = yield* run(() => runRead(dryRun(state), read))
  return result._tag === "ReadResult"
    ? [{ ...read, position: 0, hash: result.hash }]
    : yield* Effect.fail(new Error(JSON.stringify(result)))
})

/** The deepest remainder that is not delayed, or the marker once none is left. */
const nextOf = Effect.fnUntraced(function* (host: Host, delayed: ReadonlySet<string>) {
  const ids: Array<string> = []
  const read: Read = { ...Storage.remainders, sort: [["_id", -1]], limit: delayed.size + 1 }
  yield* scan(sourceOf(host), noCorrection, read, ({ document }) => ids.push(document._id))
  return ids.length === 0 ? [Storage.markerId] : ids.filter((id) => !delayed.has(id)).slice(0, 1)
})

/** Deletes the marker, unless a cascade has just begun. */
const finish = (host: Host) =>
  Effect.as(
    commit(host, {
      operations: [{ _tag: "DeleteDocument", collection: own, id: Storage.markerId }],
      reads: [{ ...Storage.remainders, count: true, position: 0, hash: 0 }]
    }),
    {}
  )

/** Returns how many documents it has changed. */
const workOff = Effect.fnUntraced(function* (
  host: Host,
  source: Source,
  remainder: Storage.Remainder,
  room: number,
  commitStep: CommitStep
) {
  const { collection, key } = remainder
  const edges = edgesTo(host.references, remainder)
  // An id that nothing referred to may be in use again.
  const values = yield* missingOf(source, remainder)
  const reads = yield* counted(source, { collection, filter: { [key]: { $in: values } } })
  const batches: Array<Array<SingleOperation>> = [[]]
  const changed = new Set<string>()
  let isDone = true
  for (const edge of values.length > 0 ? edges : []) {
    if (edge.onDelete === "refuse") continue
    const limit = room - batches.flat().length - keysOf(host, edge)
    const found = limit > 0 ? yield* findReferrers(source, edge, values, limit) : []
    const nameOf = ({ _id }: { readonly _id: string }) => `${edge.from.collection}/${_id}`
    // One commit cannot name the same revision twice.
    const fresh = found.filter(({ document }) => !changed.has(nameOf(document)))
    for (const { document } of fresh) changed.add(nameOf(document))
    for (const chunk of Arr.chunksOf(fresh, writesMax - keysOf(host, edge))) {
      const writes = writesFor(host, edge, chunk, { ...remainder, values })
      if (batches.at(-1)!.length + writes.length > writesMax) batches.push([])
      batches.at(-1)!.push(...writes)
    }
    // The counts that end a remainder hold only before the first commit. After several, the next step ends it.
    isDone &&= found.length < limit && fresh.length === found.length && batches.length === 1
    if (isDone) reads.push(...(yield* counted(source, referring(edge, values))))
  }
  if (isDone) batches[0]!.push({ _tag: "DeleteDocument", collection: own, id: remainder._id })
  const commits = batches.map((operations) =>
    commitStep({ operations, reads: isDone ? reads : reads.slice(0, 1) })
  )
  yield* commits.length === 1 ? commits[0]! : Effect.all(commits, { concurrency: "unbounded" })
  if (isDone) yield* warnOfDangling(source, { ...remainder, values })
  return changed.size
})

/** Changes `referrers`, and adds the remainders that follow from that. One commit must hold all of these (RF6). */
const writesFor = (
  host: Host,
  edge: Edge,
  referrers: ReadonlyArray<Referrer>,
  remainder: Storage.Remainder
): Array<SingleOperation> => {
  const deleted = edge.onDelete === "cascade" ? referrers.map(({ document }) => document) : []
  return [
    ...referrers.map((it) => ({ ...writeFor(edge, it, remainder.values), ifRev: it.stored.rev })),
    ...goneWith(host.references, edge.from.collection, deleted).flatMap((gone) =>
      Storage.addRemainders(gone, host.newId(), remainder)
    )
  ]
}

/** How many remainders a step along `edge` may add. */
const keysOf = ({ references }: Host, { from }: Edge) =>
  new Set(references.to(from.collection).map(({ key }) => key)).size

/** Reports a reference with `refuse` that has not prevented a delete. */
export const warnOfDangling = Effect.fnUntraced(function* (source: Source, gone: Storage.Gone) {
  for (const edge of gone.values.length > 0 ? edgesTo(source.host.references, gone) : []) {
    if (edge.onDelete !== "refuse") continue
    const { from, path } = edge
    const orphans = yield* orphansAt(source)
    for (const { stored } of yield* findReferrers(source, edge, gone.values, pageMax)) {
      if (orphans && (yield* orphans.correct(from, stored)) === undefined) continue
      source.host.warn(
        "dangling",
        Storage.nameOf(edge),
        () =>
          `"${path}" of "${from.collection}" refers to a document of "${gone.collection}" that has expired, or whose delete could not be refused; change or delete what refers to it, such as "${stored.document._id}"`
      )
      break
    }
  }
})

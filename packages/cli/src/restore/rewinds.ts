/**
 * Protects what triggers write unseen by any dry run, such as a counter (BK42, BK43).
 *
 * The nodes record what triggers write (`functions/transaction/triggerOutputs.ts`). A restore that changes such a field
 * is a *rewind* if a change that stays may lead to its document, and the replayed changes do not explain its value.
 */
import { idsAt } from "@distri/functions/references/clearing"
import { changedFields, type Output } from "@distri/functions/transaction/triggerOutputs"
import { batchMax } from "@distri/store/command/Limits"
import { equals } from "@distri/store/value/Compare"
import type { Document } from "@distri/store/value/Value"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import type { Checked } from "../db/dataPath.ts"
import { fetchReferences } from "../db/deletions.ts"
import * as Plan from "../loading/plan.ts"
import type { Upgrade } from "../loading/upgrading.ts"
import { failCommand } from "../terminal/Program.ts"
import { isClose } from "./drift.ts"
import { changesIn, compareWhole, replay } from "./probes.ts"

interface Request {
  readonly backup: ReadonlyArray<Plan.Source>
  readonly checked: Checked
  /** Compares each collection that has triggers. */
  readonly firing: ReadonlyArray<Plan.Plan>
  readonly part: ReadonlyArray<Plan.Changes>
  /** The top-level fields of `--field`. */
  readonly fields?: ReadonlyArray<string>
  /** Whether the restore leaves this document as it is, and no cascade of it deletes it. */
  readonly stays: (collection: string, id: string) => boolean
  /** Undefined if the backup is of a release that recorded none. */
  readonly outputs: ReadonlyArray<Output> | undefined
  /** The collections of `--rewind`. */
  readonly rewinds: ReadonlyArray<string>
  /** The triggers about which the operator has not decided. */
  readonly unnamed: ReadonlyArray<string>
  readonly upgrade: Upgrade
}

/** A document in the backup, and in the cloud. */
type Versions = Record<"was" | "is", Document | undefined>

/** An output that changes which stay may go with. */
interface Trace {
  readonly output: Output
  /** One of those changes, by the id at the output's link. The key `anywhere` stands for every document. */
  readonly causes: ReadonlyMap<string, string>
}

const anywhere = ""

interface Rewind extends Versions {
  readonly cause: string
  readonly collection: string
  readonly id: string
  /** It is `_id` for a document that a trigger may have added or deleted. */
  readonly field: string
}

export const refuse = Effect.fnUntraced(function* (request: Request) {
  const explaining = yield* Effect.cached(makeIsExplained(request))
  const suspected: Array<ReadonlyArray<Rewind>> = []
  for (const target of request.part) {
    if (target.count === 0 || request.rewinds.includes(target.source.name)) continue
    const tracing = Effect.forEach(request.firing, (it) =>
      findTraces(request, it, target.source.name, explaining)
    )
    suspected.push(yield* findRewinds(request, target, (yield* tracing).flat()))
  }
  if (suspected.flat().length === 0) return
  const isExplained = yield* explaining
  const found = suspected.flat().filter((it) => !isExplained(it.collection, it.field, it))
  if (found.length === 0) return
  const { cause, collection, field, id } = found[0]!
  const what = `${field === "_id" ? "" : `${field} of `}"${id}" of ${collection}`
  const unknown = request.outputs ? "" : " (the backup has no record of what they write)"
  return yield* failCommand(
    `triggers may have written ${what} for a change of ${cause} that would stay${unknown}, so nothing was restored; if they have, as with a counter that has given it a number, correct the value with "distri db update", choose a later backup or --at, leave it out with --filter or --field, or undo that change too; otherwise add --rewind ${Arr.dedupe(found.map((it) => it.collection))}`
  )
})

/** The fields in which the versions differ, and that `output` may have written. */
const fieldsOf = ({ field, kind }: Output, { is, was }: Versions) => {
  const changed = changedFields(was ?? {}, is ?? {})
  // A trigger that deletes a document may add it again.
  if (kind === undefined || (kind === "deleted" && was && is)) return changed
  if (kind === "updated") return changed.filter((it) => it === field)
  return (kind === "added" ? was : is) ? [] : ["_id"]
}

/** The changes in `plan` that stay and pass `test`, by their ids at `paths`. Without a path, they lead anywhere. */
const findCauses = Effect.fnUntraced(function* (
  request: Request,
  plan: Plan.Plan,
  paths: ReadonlyArray<string>,
  test: (versions: Versions) => boolean = () => true
) {
  const [{ name }, causes] = [plan.source, new Map<string, string>()]
  const staying = Stream.filter(changesIn(plan), ({ id }) => request.stays(name, id))
  yield* Stream.runForEach(Stream.grouped(staying, batchMax), (batch) =>
    Effect.map(
      Plan.getAll(
        request,
        name,
        batch.map(({ id }) => id)
      ),
      (stored) => {
        for (const change of batch) {
          const versions = {
            was: "before" in change ? change.before : undefined,
            is: stored.get(change.id)
          }
          const ids = paths.length > 0 ? paths.flatMap((path) => idsIn(versions, path)) : [anywhere]
          for (const id of test(versions) ? ids : []) causes.set(id, `"${change.id}" of ${name}`)
        }
      }
    )
  )
  return causes
})

const idsIn = ({ is, was }: Versions, path: string) =>
  [was, is].flatMap((it) => (it ? idsAt(it, path) : []))

const findTraces = Effect.fnUntraced(function* (
  request: Request,
  plan: Plan.Plan,
  target: string,
  explaining: ReturnType<typeof makeIsExplained>
) {
  const source = plan.source.name
  const all = request.outputs?.filter((it) => it.source === source) ?? [
    { source, collection: target }
  ]
  const traces: Array<Trace> = []
  const aimed = all.filter(({ collection }) => collection === target)
  for (const outputs of Object.values(Arr.groupBy(aimed, ({ link }) => JSON.stringify([link])))) {
    const { link } = outputs[0]
    const follow = (
      of: Plan.Plan,
      paths: ReadonlyArray<string>,
      test?: (it: Versions) => boolean
    ) =>
      Effect.map(findCauses(request, of, paths, test), (causes) => {
        for (const output of causes.size > 0 ? outputs : []) traces.push({ output, causes })
      })
    yield* follow(plan, link ? [link[0]] : [])
    // A document that has come and gone shows only by what else its triggers have written, as a cart does by its invoice.
    const others = all.filter(
      (it) => it.collection !== source && !(it.collection === target && equals(it.link, link))
    )
    for (const [name, siblings] of Object.entries(Arr.groupBy(others, (it) => it.collection))) {
      const references = link?.[1] === "_id" ? yield* fetchReferences : []
      const paths = references.flatMap(({ from, key, path, to }) =>
        from === name && to === target && key === "_id" ? path : []
      )
      const isExplained = yield* explaining
      const isWritten = (versions: Versions) =>
        siblings
          .flatMap((it) => fieldsOf(it, versions))
          .some((field) => field === "_id" || !isExplained(name, field, versions))
      yield* follow(yield* compareWhole(request, name), paths, isWritten)
    }
  }
  return traces
})

const findRewinds = Effect.fnUntraced(function* (
  request: Request,
  { missing, remove, replace, source: { documents, name } }: Plan.Changes,
  traces: ReadonlyArray<Trace>
) {
  const found: Array<Rewind> = []
  if (traces.length === 0) return found
  const visit = (was: Document | undefined, is: Document | undefined) => {
    const byField = new Map<string, string>()
    for (const { causes, output } of traces.toReversed()) {
      const ids = [anywhere, ...(output.link ? idsIn({ was, is }, output.link[1]) : [])]
      const cause = causes.get(ids.find((id) => causes.has(id))!)
      if (cause) for (const field of fieldsOf(output, { was, is })) byField.set(field, cause)
    }
    for (const [field, cause] of byField)
      if (request.fields?.includes(field) !== false)
        found.push({ cause, collection: name, id: (was ?? is)!._id, field, was, is })
  }
  const written = Stream.filter(documents, ({ _id }) => missing.has(_id) || replace.has(_id))
  yield* Plan.forEachWithCurrent(request, name, written, visit)
  for (const ids of Arr.chunksOf(remove, batchMax))
    for (const document of (yield* Plan.getAll(request, name, ids)).values())
      visit(undefined, document)
  return found
})

/** Whether the replayed changes since the backup lead to a field's value. `triggered.ts` has judged those writes. */
const makeIsExplained = Effect.fnUntraced(function* ({ firing }: Request) {
  /** By `COLLECTION/FIELD`, whatever the document: the stamps, and `_id` if documents are added or deleted. */
  const seen = new Set<string>()
  /** By `COLLECTION/FIELD/ID`, for each field that is written: the sum of its steps, if it has any. */
  const sums = new Map<string, number | undefined>()
  for (const plan of firing)
    yield* Stream.runForEach(Stream.grouped(changesIn(plan), batchMax), (batch) =>
      Effect.map(replay(plan.source.name, batch), ({ rows, written }) => {
        for (const it of rows) if (it.adds || it.deletes) seen.add(`${it.collection}/_id`)
        for (const { collection, id, named, stamps, steps } of written) {
          // An upsert may have added it.
          if (named.length > 0) sums.set(`${collection}/_id/${id}`, undefined)
          for (const field of stamps) seen.add(`${collection}/${field}`)
          for (const field of new Set([...named, ...Object.keys(steps)])) {
            const key = `${collection}/${field}/${id}`
            sums.set(key, field in steps ? (sums.get(key) ?? 0) + steps[field]! : sums.get(key))
          }
        }
      })
    )
  return (collection: string, field: string, { is, was }: Versions) => {
    const key = `${collection}/${field}/${(was ?? is)!._id}`
    if (seen.has(`${collection}/${field}`)) return true
    // The value that a missing document had last is lost.
    if (!is || !sums.has(key)) return false
    const sum = sums.get(key)
    return sum === undefined || isClose(Number(is[field] ?? 0), Number(was?.[field] ?? 0) + sum)
  }
})

/** A counter that is behind the backup's would give out the numbers of the restored documents again (BK43). */
export const refuseLagging = Effect.fnUntraced(function* (
  request: Request,
  { missing, source }: Plan.Changes
) {
  const unnamed = request.unnamed.filter((name) => name.startsWith(`${source.name}.`))
  if (missing.size === 0 || unnamed.length === 0) return
  const explaining = yield* Effect.cached(makeIsExplained(request))
  const returning = Stream.filter(source.documents, ({ _id }) => missing.has(_id))
  for (const { collection, field, link, source: from } of request.outputs ?? []) {
    const counters = request.backup.find(({ name }) => name === collection)
    if (from !== source.name || field === undefined || counters === undefined) continue
    const ids = new Set(
      link && (yield* Stream.runCollect(Stream.map(returning, (it) => idsAt(it, link[0])))).flat()
    )
    const concerned = Stream.filter(
      request.upgrade(collection, counters.documents),
      (it) =>
        request.stays(collection, it._id) && (!link || idsAt(it, link[1]).some((id) => ids.has(id)))
    )
    const lower: Array<Versions> = []
    yield* Plan.forEachWithCurrent(request, collection, concerned, (was, is) => {
      if (typeof was[field] === "number" && Number(is?.[field] ?? 0) < was[field])
        lower.push({ was, is })
    })
    if (lower.length === 0) continue
    const isExplained = yield* explaining
    const behind = lower.find((it) => !isExplained(collection, field, it))?.was!._id
    if (behind === undefined) continue
    // A trigger may ignore deletes, or fail at an add whose parent is not back yet.
    const changes = Stream.flatMap(Stream.grouped(returning, batchMax), (batch) =>
      Stream.make(
        batch.map((before) => ({ id: before._id, before })),
        batch.map((after) => ({ id: after._id, after }))
      )
    )
    const writes = Stream.flattenIterable(
      Stream.mapEffect(changes, (batch) => Effect.map(replay(from, batch), (it) => it.written))
    )
    const kept = yield* Stream.runHead(
      Stream.filter(writes, (it) => it.collection === collection && it.named.includes(field))
    )
    if (kept._tag === "None")
      return yield* failCommand(
        `${field} of "${behind}" of ${collection} is lower than in the backup, and the triggers of ${from} would not raise it, so nothing was restored; if it is a counter, restore ${collection} in the same command, with --on-conflict replace; otherwise add --run-trigger ${unnamed}`
      )
  }
})

/**
 * Refuses to rewind what a trigger may have written for a change that stays, unseen by any dry run (BK42).
 *
 * The nodes record what triggers write (`functions/transaction/triggerOutputs.ts`). A restore that changes such a field
 * is a *rewind* if a change that stays may lead to its document, and the replayed changes do not explain its value.
 */
import { idsAt } from "@distri/functions/references/clearing"
import { changedFields, type Output } from "@distri/functions/transaction/triggerOutputs"
import { batchMax } from "@distri/store/command/Limits"
import type { Document } from "@distri/store/value/Value"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import * as Plan from "../loading/plan.ts"
import type { Upgrade } from "../loading/upgrading.ts"
import { failCommand } from "../terminal/Program.ts"
import { isClose } from "./drift.ts"
import { changesIn, replay } from "./probes.ts"

interface Request {
  /** Compares each collection that has triggers. */
  readonly firing: ReadonlyArray<Plan.Plan>
  readonly part: ReadonlyArray<Plan.Changes>
  /** The top-level fields of `--field`. */
  readonly fields?: ReadonlyArray<string>
  /** Whether the restore leaves this document as it is, and no cascade of it deletes it. */
  readonly stays: (collection: string, id: string) => boolean
  /** Undefined if the nodes may not have recorded them ever since the backup. */
  readonly outputs: ReadonlyArray<Output> | undefined
  /** The collections of `--rewind`. */
  readonly rewinds: ReadonlyArray<string>
  readonly upgrade: Upgrade
}

/** An output that a change which stays may have had, with the ids to which its link leads. */
type Possible = Output & { readonly ids: ReadonlySet<string> }

interface Rewind {
  readonly source: string
  readonly collection: string
  readonly id: string
  /** It is `_id` for a document that a trigger may have added or deleted. */
  readonly field: string
  readonly was: Document | undefined
  readonly is: Document | undefined
}

export const refuse = Effect.fnUntraced(function* (request: Request) {
  const targets = request.part.filter(
    ({ count, source }) => count > 0 && !request.rewinds.includes(source.name)
  )
  const names = targets.map(({ source }) => source.name)
  const possible = (yield* Effect.forEach(request.firing, (it) =>
    findPossible(request, it, names)
  )).flat()
  const suspected = (yield* Effect.forEach(targets, (it) =>
    findRewinds(request, it, possible)
  )).flat()
  const found = suspected.length > 0 ? yield* withoutExplained(request, suspected) : []
  if (found.length === 0) return
  const { collection, field, id, source } = found[0]!
  const what = `${field === "_id" ? "" : `${field} of `}"${id}" of ${collection}`
  const unknown = request.outputs ? "" : " (the backup has no record of what they write)"
  return yield* failCommand(
    `triggers may have written ${what} for changes in ${source} that would stay${unknown}, so nothing was restored; if they have, as with a counter that has numbered those documents, restore those changes too (with --filter and --drop), or leave it out with --filter or --field; otherwise add --rewind ${Arr.dedupe(found.map((it) => it.collection))}`
  )
})

const findPossible = Effect.fnUntraced(function* (
  request: Request,
  plan: Plan.Plan,
  targets: ReadonlyArray<string>
) {
  const source = plan.source.name
  const outputs: ReadonlyArray<Output> =
    request.outputs?.filter((it) => it.source === source && targets.includes(it.collection)) ??
    targets.map((collection) => ({ source, collection }))
  if (outputs.length === 0) return []
  const idsByPath = new Map(outputs.map(({ link }) => [link?.[0] ?? "_id", new Set<string>()]))
  let hasChanges = false
  const staying = Stream.filter(changesIn(plan), ({ id }) => request.stays(source, id))
  yield* Stream.runForEach(
    Stream.grouped(staying, batchMax),
    Effect.fnUntraced(function* (batch) {
      hasChanges = true
      const stored = yield* Plan.getAll(
        request,
        source,
        batch.map(({ id }) => id)
      )
      for (const document of [
        ...stored.values(),
        ...batch.flatMap((it) => ("before" in it ? it.before : []))
      ])
        for (const [path, ids] of idsByPath) for (const id of idsAt(document, path)) ids.add(id)
    })
  )
  return hasChanges
    ? outputs.map((it): Possible => ({ ...it, ids: idsByPath.get(it.link?.[0] ?? "_id")! }))
    : []
})

const findRewinds = Effect.fnUntraced(function* (
  request: Request,
  { missing, remove, replace, source: { documents, name } }: Plan.Changes,
  possible: ReadonlyArray<Possible>
) {
  const outputs = possible.filter(({ collection }) => collection === name)
  const found: Array<Rewind> = []
  if (outputs.length === 0) return found
  const visit = (was: Document | undefined, is: Document | undefined) => {
    const leadsHere = ({ ids, link }: Possible) =>
      !link || [was, is].some((it) => it && idsAt(it, link[1]).some((id) => ids.has(id)))
    const changed = Arr.intersection(
      changedFields(was ?? {}, is ?? {}),
      request.fields ?? Object.keys({ ...was, ...is })
    )
    for (const field of changed) {
      const kind = field !== "_id" ? "updated" : was ? "deleted" : "added"
      const output = outputs.find(
        (it) => (!it.kind || (it.kind === kind && (it.field ?? "_id") === field)) && leadsHere(it)
      )
      if (output)
        found.push({
          source: output.source,
          collection: name,
          id: (was ?? is)!._id,
          field,
          was,
          is
        })
    }
  }
  const written = Stream.filter(documents, ({ _id }) => missing.has(_id) || replace.has(_id))
  yield* Plan.forEachWithCurrent(request, name, written, visit)
  for (const ids of Arr.chunksOf(remove, batchMax))
    for (const document of (yield* Plan.getAll(request, name, ids)).values())
      visit(undefined, document)
  return found
})

/** What the replays show has been judged already, by `triggered.ts`. */
const withoutExplained = Effect.fnUntraced(function* (
  { firing }: Request,
  rewinds: ReadonlyArray<Rewind>
) {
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
  return rewinds.filter(({ collection, field, id, is, was }) => {
    const key = `${collection}/${field}/${id}`
    if (seen.has(`${collection}/${field}`)) return false
    // The value that a missing document had last is lost.
    if (!is || !sums.has(key)) return true
    const sum = sums.get(key)
    return sum !== undefined && !isClose(Number(is[field] ?? 0), Number(was?.[field] ?? 0) + sum)
  })
})

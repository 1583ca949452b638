/** Shrinks and deletes runs, each together with its journal. A run that has changed since it was read stays. */
import { Database } from "@distri/database/node/Database"
import type { Found } from "@distri/database/protocol/Documents"
import type { SingleOperation } from "@distri/store/command/Command"
import type { Fields } from "@distri/store/value/Value"
import * as Effect from "effect/Effect"
import * as Num from "effect/Number"
import { fromLocalReplica } from "../storage/collections.ts"
import { isEffectsDeferred } from "../storage/effectInternals.ts"
import { shrink } from "./shrunk.ts"
import * as Store from "./store.ts"

type FoundRun = Found<Store.Run>

/** The write of one run, and the entries of its journal that go with it. */
interface Removal {
  readonly operation: SingleOperation
  readonly entries: ReadonlyArray<string>
}

/** A batch has 100 operations, of which one deletes by filter. */
const runsPerBatch = 99
/** A character takes up to three bytes, so this much JSON fits into a filter, and into an entry of the log. */
const lengthPerBatch = 128 * 1024

const deleteEntries = (_id: Fields): SingleOperation => ({
  _tag: "DeleteDocuments",
  collection: Store.steps,
  filter: { _id }
})
const wholeJournal = (run: string) => ({ $prefix: `${run}/` })
const deletionOf = (id: string, condition: object = {}): SingleOperation => ({
  _tag: "DeleteDocument",
  collection: Store.runs,
  id,
  ...condition
})
const shrinkingOf = ({ document, rev }: FoundRun) =>
  Store.updateRun(document._id, { replace: shrink(document), ifRev: rev })

type Entry = Pick<Store.Step, "_id" | "name">

const idsOf = (entries: ReadonlyArray<Entry>) => entries.map(({ _id }) => _id)

/**
 * A shrunk run keeps a long result, and knows its children, which an operator deletes with it. It also keeps its
 * signals, to recognize a repeat (WF136).
 */
const droppedBy = ({ _id: run, result }: Store.Run, entries: ReadonlyArray<Entry>) => {
  const isKept = ({ _id, name }: Entry) =>
    _id.startsWith(`${run}/c`) ||
    (Store.isSignalId(_id) && !isEffectsDeferred(name)) ||
    (result === undefined && _id === Store.stepId(run, "x", "result"))
  return idsOf(entries.filter((entry) => !isKept(entry)))
}

const packed = (all: ReadonlyArray<Removal>) => {
  const packs: Array<Array<Removal>> = []
  let room = 0
  for (const removal of all) {
    const { length } = JSON.stringify(removal)
    if (length > room || packs.at(-1)!.length === runsPerBatch) {
      packs.push([])
      room = lengthPerBatch
    }
    packs.at(-1)!.push(removal)
    room -= length
  }
  return packs
}

const makeAccess = Effect.gen(function* () {
  const { documents } = yield* Database

  /** False if the database refuses it. */
  const commit = (operations: ReadonlyArray<SingleOperation>) =>
    documents.execute({ _tag: "Batch", operations }).pipe(
      Effect.as(true),
      Effect.catchTag("BatchRefused", () => Effect.succeed(false))
    )
  const pageOfJournal = (run: string, cursor?: string) =>
    Effect.map(
      documents.read(
        {
          collection: Store.steps,
          filter: { _id: wholeJournal(run) },
          projection: { include: ["name"] }
        },
        { ...fromLocalReplica, limit: 1000, cursor }
      ),
      ({ found, next }) => ({ entries: found.map(({ document }) => document as Entry), next })
    )
  return { commit, pageOfJournal }
})

export const make = Effect.gen(function* () {
  const { commit, pageOfJournal } = yield* makeAccess

  const commitPack = Effect.fnUntraced(function* (pack: ReadonlyArray<Removal>) {
    const together = (some: ReadonlyArray<Removal>) =>
      commit([
        ...some.map(({ operation }) => operation),
        deleteEntries({ $in: some.flatMap(({ entries }) => entries) })
      ])
    if (yield* together(pack)) return pack.length
    if (pack.length === 1) return 0
    return (yield* Effect.filter(pack, (one) => together([one]), { concurrency: 16 })).length
  })

  /** A journal that is too long for one write goes after its run has shrunk, so no replay sees a part of it. */
  const removeInParts = Effect.fnUntraced(function* (found: FoundRun, isDeletion: boolean) {
    const { document: run } = found
    const { startedAt, state } = shrink(run)
    const isSame = { if: { state, startedAt } }
    const check = Store.updateRun(run._id, { ...isSame, max: { ended: 0 } })
    if (!(yield* commit([shrinkingOf(found)]))) return false
    let cursor: string | undefined
    do {
      const { entries, next } = yield* pageOfJournal(run._id, cursor)
      const $in = isDeletion ? idsOf(entries) : droppedBy(run, entries)
      if (!(yield* commit([check, deleteEntries({ $in })]))) return false
      cursor = next
    } while (cursor !== undefined)
    if (!isDeletion) return true
    return yield* commit([deletionOf(run._id, isSame), deleteEntries(wholeJournal(run._id))])
  })

  /** Returns how many it has removed. A signal that comes after the read of a journal changes its run. */
  const remove = Effect.fnUntraced(function* (all: ReadonlyArray<FoundRun>, isDeletion: boolean) {
    const journals = yield* Effect.forEach(all, ({ document }) => pageOfJournal(document._id), {
      concurrency: runsPerBatch
    })
    const short = all.flatMap((found, at): Array<Removal> => {
      const { entries, next } = journals[at]!
      const { document, rev } = found
      if (next !== undefined) return []
      return isDeletion
        ? [{ operation: deletionOf(document._id, { ifRev: rev }), entries: idsOf(entries) }]
        : [{ operation: shrinkingOf(found), entries: droppedBy(document, entries) }]
    })
    const counts = yield* Effect.forEach(packed(short), commitPack, { concurrency: 4 })
    const long = all.filter((_, at) => journals[at]!.next !== undefined)
    const removed = yield* Effect.filter(long, (found) => removeInParts(found, isDeletion))
    return Num.sumAll(counts) + removed.length
  })

  return {
    shrinkRuns: (all: ReadonlyArray<FoundRun>) => remove(all, false),
    deleteRuns: (all: ReadonlyArray<FoundRun>) => remove(all, true),
    /** Deletes the mark of signals that had no run, and the signals unless the run has begun since. */
    deleteOrphan: Effect.fnUntraced(function* ({ document, rev }: FoundRun) {
      const id = document._id.slice(0, -1)
      const mark = deletionOf(document._id, { ifRev: rev })
      const withSignals = [mark, ...Store.isAbsent(Store.runs, id), deleteEntries(wholeJournal(id))]
      const isThere = Store.updateRun(id, { max: { at: 0 } })
      return (yield* commit(withSignals)) || (yield* commit([mark, isThere]))
    })
  }
})

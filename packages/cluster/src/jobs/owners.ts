/**
 * Deletes the schedules whose owner document is gone (WF113). Runners follow the deletions in the owners' collections.
 * A deletion that they have all missed is found when the schedule is next due.
 */
import { Database } from "@distri/database/node/Database"
import { rawOf } from "@distri/database/node/RawDatabase"
import type { Change } from "@distri/store/watch/Change"
import * as Arr from "effect/Array"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Random from "effect/Random"
import {
  exists,
  fromLocalReplica,
  idsPerFilterMax,
  type Schedule,
  Schedules,
  valuesOf
} from "../storage/collections.ts"
import { withdrawalOf } from "./schedules.ts"

const { collection } = Schedules
const ownersPerWriteMax = 100
const deletedMax = 100_000

type Owner = Pick<Schedule, "ownerCollection" | "ownerId">

/** Deletes the schedules of those of `ids` that are not in `ownerCollection`, and returns their `_id`s. */
const deleteOrphans = Effect.fnUntraced(function* (
  database: Database["Service"],
  ownerCollection: string,
  ids: ReadonlyArray<string>
) {
  // The owner may be in a collection with rules.
  const { documents, getAll } = rawOf(database)
  const isDropped = !exists(database, ownerCollection)
  const owners = isDropped ? [] : yield* getAll(ownerCollection, ids, fromLocalReplica)
  const $in = ids.filter((_, at) => !owners[at])
  const filter = { ownerCollection, ownerId: { $in } }
  const orphans: Array<string> = []
  for (let hasMore = $in.length > 0; hasMore;) {
    const query = { collection, filter, sort: [["ownerId", 1]] as const }
    const { found, next } = yield* documents.read(query, {
      ...fromLocalReplica,
      limit: idsPerFilterMax
    })
    if (found.length === 0) break
    const page = found.map(({ document }) => document as Schedule)
    const _id = { $in: page.map((schedule) => schedule._id) }
    const deletion = {
      _tag: "DeleteDocuments",
      collection,
      filter: { _id, $and: [filter] }
    } as const
    // The commit counts the owners again, since one may have been added meanwhile.
    const reads = isDropped
      ? []
      : [
          {
            collection: ownerCollection,
            filter: { _id: { $in } },
            count: true,
            position: 0,
            hash: 0
          }
        ]
    yield* documents.execute({ _tag: "Batch", operations: [deletion], reads })
    // A batch takes only one deletion by filter. After a crash here, a job runs, as if it had started a moment earlier.
    if (page.some(({ lastAt }) => lastAt)) yield* documents.execute(withdrawalOf(page))
    orphans.push(..._id.$in)
    hasMore = next !== undefined
  }
  return orphans
})

export const make = Effect.fnUntraced(function* (report: (error: Error) => Effect.Effect<void>) {
  const database = yield* Database
  /** The collection of schedules, and those of their owners. */
  const followed: Array<string> = [collection]
  const deleted: Array<Owner> = []
  const hasWork = Latch.makeUnsafe(true)
  let isLoaded = false
  const addFollowed = (name: string | undefined) => {
    if (name !== undefined && !followed.includes(name)) followed.push(name)
  }

  const check = Effect.fnUntraced(function* (owners: ReadonlyArray<Owner>) {
    const orphans = new Set<string>()
    const owned = owners.filter(({ ownerCollection }) => ownerCollection !== undefined)
    for (const [name, all] of Object.entries(Arr.groupBy(owned, (each) => each.ownerCollection!)))
      for (const ids of Arr.chunksOf(
        new Set(all.map(({ ownerId }) => ownerId!)),
        ownersPerWriteMax
      ))
        for (const _id of yield* deleteOrphans(database, name, ids)) orphans.add(_id)
    return orphans
  })

  yield* Effect.gen(function* () {
    yield* hasWork.await
    if (!isLoaded && exists(database, collection)) {
      const owned = { ownerCollection: { $gt: "" } }
      for (const name of yield* valuesOf(
        database.documents,
        Schedules,
        owned,
        "ownerCollection",
        "ownerId"
      ))
        addFollowed(name)
    }
    isLoaded = true
    hasWork.closeUnsafe()
    const count = deleted.length
    if (count === 0) return
    // The runner that comes first leaves nothing to the others.
    yield* Effect.sleep(yield* Random.nextIntBetween(0, 500))
    yield* check(deleted.slice(0, count))
    deleted.splice(0, count)
  }).pipe(
    Effect.catchCause((cause) =>
      Effect.andThen(report(Cause.squash(cause) as Error), Effect.delay(hasWork.open, "1 second"))
    ),
    Effect.forever,
    Effect.forkScoped
  )

  return {
    followed,
    onChange: ({ after, collection: name, id }: Change): void => {
      if (name === collection)
        return addFollowed((after?.document as Owner | undefined)?.ownerCollection)
      if (after !== undefined || deleted.length >= deletedMax) return
      deleted.push({ ownerCollection: name, ownerId: id })
      hasWork.openUnsafe()
    },
    onMissed: (): void => {
      isLoaded = false
      hasWork.openUnsafe()
    },
    /** Deletes the orphans among `due`, and returns the others. */
    withoutOrphans: (due: ReadonlyArray<Schedule>) =>
      Effect.map(check(due), (orphans) => due.filter(({ _id }) => !orphans.has(_id)))
  }
})

/**
 * Lets a schedule that was deleted and created again take over its open job (WF112). No index leads from a schedule to
 * its jobs. So the first new schedule of a queue reads its pending jobs, and their changes are followed from then on.
 */
import { Database } from "@distri/database/node/Database"
import type { Found } from "@distri/database/protocol/Documents"
import * as Effect from "effect/Effect"
import { type Job, Jobs, type Schedule } from "../storage/collections.ts"
import { followJobs } from "./changes.ts"
import { Mirror, readAll } from "./mirror.ts"
import { earliestFirst, hashOfQueue } from "./stored.ts"

const isNew = ({ lastAt, overlap }: Schedule) => lastAt === undefined && overlap === "skip"

const note = (mirror: Mirror<Job> | undefined, id: string, found: Found<Job> | undefined) => {
  const isOpen = found?.document.occurrence !== undefined && found.document.state === "pending"
  mirror?.set(id, isOpen ? found : undefined, 0)
}

/** Makes the function that gives each new schedule the `lastAt` of its open job, if it has one. */
export const make = Effect.gen(function* () {
  const { documents } = yield* Database
  const mirrors = new Map<string, Mirror<Job>>()
  yield* followJobs({
    onChange: ({ after, before, id }) => {
      const [was, now] = [before, after] as Array<Found<Job> | undefined>
      if ((was?.document.occurrence ?? now?.document.occurrence) !== undefined)
        note(mirrors.get((now ?? was)!.document.queue), id, now)
    },
    onMissed: () => mirrors.forEach((mirror) => mirror.invalidate())
  })

  const lastAtById = Effect.fnUntraced(function* (queue: string) {
    if (!mirrors.has(queue)) mirrors.set(queue, new Mirror())
    const mirror = mirrors.get(queue)!
    const filter = { state: "pending", queue }
    yield* mirror.load(
      readAll<Job>(documents, { collection: Jobs.collection, filter, sort: earliestFirst }),
      (found) => found.document.occurrence && note(mirror, found.document._id, found)
    )
    const latest = new Map<string, Date>()
    for (const { document } of mirror.all.values()) {
      const { at, schedule } = document.occurrence!
      if (Number(at) > Number(latest.get(schedule) ?? 0)) latest.set(schedule, at)
    }
    return latest
  })

  return Effect.fnUntraced(function* (due: ReadonlyArray<Schedule>) {
    const byName = new Map<string, ReadonlyMap<string, Date>>()
    for (const { name } of due.filter(isNew))
      if (!byName.has(name)) byName.set(name, yield* lastAtById(hashOfQueue(name)))
    return due.map((each): Schedule => {
      const lastAt = isNew(each) ? byName.get(each.name)!.get(each.id) : undefined
      return lastAt === undefined ? each : { ...each, lastAt }
    })
  })
})

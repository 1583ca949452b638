/**
 * Gives the schedules of a queue the groups that the consumer's `group` function computes (WF101). Jobs drain after a
 * deploy, but schedules stay, so they must follow a function that is new or has changed.
 */
import { Database } from "@distri/database/node/Database"
import type { Found } from "@distri/database/protocol/Documents"
import { rawOf } from "@distri/database/node/RawDatabase"
import type { SingleOperation } from "@distri/store/command/Command"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Stream from "effect/Stream"
import { exists, type Schedule, Schedules } from "../storage/collections.ts"
import { follow } from "./changes.ts"
import { readAll } from "./mirror.ts"
import { priorityOf } from "./pure/Lanes.ts"
import { elementOf } from "./schedules.ts"
import { laneFieldsOf } from "./upkeep.ts"

const { collection } = Schedules
const operationsMax = 100

/** Nodes of the previous release may write their groups until a deploy has ended. */
const deployMax = "10 minutes"

/** Checks all schedules at the start and after `deployMax`, and else those that a node without the function writes. Runs until the scope closes. */
export const keepGrouped = Effect.fnUntraced(function* (
  name: string,
  groupOf: (element: unknown) => Effect.Effect<string | undefined>
) {
  const database = yield* Database
  const { documents } = rawOf(database)
  const hasWork = Latch.makeUnsafe(true)
  let checksAll = true
  yield* follow([collection], {
    onChange: ({ after, before }) => {
      const [was, schedule] = [before?.document, after?.document] as Array<Schedule | undefined>
      if (schedule?.name !== name || schedule.group !== undefined) return
      if (was?.element !== schedule.element || was.group !== undefined) hasWork.openUnsafe()
    },
    onMissed: () => void hasWork.openUnsafe()
  })

  const regroup = Effect.fnUntraced(function* (page: ReadonlyArray<Found<Schedule>>) {
    const operations: Array<SingleOperation> = []
    for (const { document: schedule } of page) {
      const { _id, lane } = schedule
      const group = yield* groupOf(elementOf(schedule))
      if (group === undefined || group === schedule.group) continue
      // In `$and`, so that the search goes by id. An upsert may have changed the group in the meantime.
      const filter = { _id, $and: [{ lane: lane ?? null }] }
      const set = laneFieldsOf(name, group, lane === undefined ? undefined : priorityOf(lane))
      operations.push({ _tag: "UpdateDocuments", collection, filter, set })
    }
    yield* operations.length > 0
      ? documents.execute({ _tag: "Batch", operations })
      : Effect.yieldNow
  })

  const pass = Effect.gen(function* () {
    yield* hasWork.await
    hasWork.closeUnsafe()
    const filter = { name, ...(!checksAll && { group: null }) }
    checksAll = false
    if (exists(database, collection))
      yield* readAll<Schedule>(documents, { collection, filter, sort: [["id", 1]] }).pipe(
        Stream.rechunk(operationsMax),
        Stream.runForEachArray(regroup)
      )
  })
  const checkAll = Effect.andThen(
    Effect.sync(() => (checksAll = true)),
    hasWork.open
  )
  yield* Effect.forkScoped(Effect.delay(checkAll, deployMax))
  yield* pass.pipe(
    Effect.catch(() => checkAll),
    Effect.andThen(Effect.sleep("1 second")),
    Effect.forever,
    Effect.forkScoped
  )
})

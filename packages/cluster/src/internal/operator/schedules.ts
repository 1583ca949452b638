/** Lists, pauses, resumes and deletes schedules for an operator (WF114). */
import type { ListSchedules, SteerSchedule } from "@distri/core/cloud/workflows/WorkflowServices"
import { Database } from "@distri/core/database/node/Database"
import { Masker } from "@distri/core/unstable/cloud/internal/failures/Masker"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import type * as Rpc from "effect/rpc/Rpc"
import { describe, elementOf, queryOf, writesOf } from "../jobs/schedules.ts"
import {
  exists,
  fromLocalReplica,
  isObsolete,
  type Schedule,
  Schedules,
  valuesOf
} from "../storage/collections.ts"
import { asText, hashOf } from "../storage/envelopes.ts"
import { defaultLimit, didYouMean, findSimilar, notFound } from "../storage/lookups.ts"
import type { Parts } from "./parts.ts"

const { collection } = Schedules

export const make = Effect.fnUntraced(function* ({ queueSchemas }: Parts) {
  const database = yield* Database
  const { documents, getAll } = database
  const find = (queue: string, ids: ReadonlyArray<string>) =>
    exists(database, collection)
      ? getAll(
          collection,
          ids.map((id) => hashOf(queue, id)),
          fromLocalReplica
        )
      : Effect.succeed([])

  const steer = Effect.fnUntraced(function* ({
    action,
    id,
    queue
  }: Rpc.Payload<typeof SteerSchedule>) {
    const [found] = yield* find(queue, [id])
    if (!found) {
      const similar = yield* findSimilar(id, (ids) =>
        Effect.map(find(queue, ids), (all) => ids.find((_, at) => all[at]))
      )
      return yield* notFound(
        `schedule ${JSON.stringify(id)} in the queue ${queue}${didYouMean(similar)}`
      )
    }
    const [first, ...rest] = writesOf(
      action,
      found.document as Schedule,
      yield* Clock.currentTimeMillis
    )
    if (first === undefined) return false
    const operations = [{ ...first, ifRev: found.rev }, ...rest]
    // An occurrence may have changed the schedule meanwhile.
    return yield* documents.execute({ _tag: "Batch", operations }).pipe(
      Effect.as(true),
      Effect.catchIf(isObsolete, () => Effect.undefined)
    )
  })

  return {
    /** The names of the queues that have schedules. */
    queues: Effect.suspend(() =>
      exists(database, collection)
        ? valuesOf(documents, Schedules, {}, "name", "id")
        : Effect.succeed([])
    ),
    list: Effect.fnUntraced(function* ({
      cursor,
      limit = defaultLimit,
      queue
    }: Rpc.Payload<typeof ListSchedules>) {
      if (!exists(database, collection)) return { schedules: [], total: 0 }
      const { found, next } = yield* documents.read(queryOf(queue, { after: cursor }), { limit })
      const schedules = found.map(({ document }) => ({
        queue,
        ...describe(document as Schedule),
        payload: asText(
          elementOf(document as Schedule) ?? null,
          new Masker(),
          queueSchemas.get(queue)
        )
      }))
      const total = yield* documents.count(collection, { name: queue })
      return { schedules, total, ...(next !== undefined && { next: schedules.at(-1)!.id }) }
    }),
    steer: (order: Rpc.Payload<typeof SteerSchedule>) =>
      Effect.map(Effect.repeat(steer(order), { while: (result) => result === undefined }), Boolean)
  }
})

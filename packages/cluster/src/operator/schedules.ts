/** Lists, pauses, resumes and deletes schedules for an operator (WF114). */
import type { ListSchedules, SteerSchedule } from "@distri/features/admin/services/WorkflowServices"
import { Database } from "@distri/database/node/Database"
import { strictPayload } from "@distri/rpc/service/strictJson"
import { Masker } from "@distri/features/monitoring/failures/Masker"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Rpc from "effect/rpc/Rpc"
import * as Schema from "effect/Schema"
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

const show = Effect.fnUntraced(function* (stored: Schedule, schema: Schema.Top | undefined) {
  const element = elementOf(stored)
  const decoded =
    schema &&
    (yield* Effect.exit(
      Schema.decodeUnknownEffect(strictPayload(schema as Schema.Codec<unknown>))(element)
    ))
  return {
    queue: stored.name,
    ...describe(stored),
    // A defect may only mean that the schema needs a service.
    ...(decoded && Exit.hasFails(decoded) && { isUnreadable: true }),
    payload: asText(element ?? null, new Masker(), schema)
  }
})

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
      group,
      limit = defaultLimit,
      queue
    }: Rpc.Payload<typeof ListSchedules>) {
      if (!exists(database, collection)) return { schedules: [], total: 0 }
      const ofGroup = group === undefined ? {} : { group }
      const { found, next } = yield* documents.read(queryOf(queue, { ...ofGroup, after: cursor }), {
        limit
      })
      const schedules = yield* Effect.forEach(found, ({ document }) =>
        show(document as Schedule, queueSchemas.get(queue))
      )
      const total = yield* documents.count(collection, { name: queue, ...ofGroup })
      return { schedules, total, ...(next !== undefined && { next: schedules.at(-1)!.id }) }
    }),
    steer: (order: Rpc.Payload<typeof SteerSchedule>) =>
      Effect.map(Effect.repeat(steer(order), { while: (result) => result === undefined }), Boolean)
  }
})

/** Retries and deletes held messages (WF18), among them failed cron runs (WF117). */
import { Database } from "@distri/database/node/Database"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { fromLocalReplica, ignoreObsolete, open, Requests } from "../storage/collections.ts"
import { cronPrefix } from "../storage/effectInternals.ts"
import { toPending } from "./cronOrder.ts"
import { describeType } from "./entities.ts"
import { troubleFields, updateOf, updatePending } from "./requestUpdates.ts"
import { notFound, refuse } from "../storage/lookups.ts"
import type { Deletion } from "./deletion.ts"
import type { MessageReads } from "./messageReads.ts"

type Action = "retry" | "delete"

export interface Parts {
  readonly reads: MessageReads
  readonly deletion: Deletion
}

export const make = Effect.fnUntraced(function* ({ deletion, reads }: Parts) {
  const { documents } = yield* Database
  const requests = yield* open(Requests)
  const retry = { inc: { retries: 1 }, unset: troubleFields }

  const steerCronRuns = Effect.fnUntraced(function* (entityType: string, action: Action) {
    const filter = { isPending: true, entityType, "held.isFailed": true }
    const all = yield* Stream.runCollect(requests.stream({ filter }, fromLocalReplica))
    if (all.length === 0) return yield* notFound(`failed run of the ${describeType(entityType)}`)
    if (action === "delete") yield* deletion.deleteRequests(all)
    else yield* updatePending(documents, all.map(toPending), retry)
  })

  const steer = Effect.fnUntraced(function* (id: string, action: Action) {
    if (id.startsWith(cronPrefix)) return yield* steerCronRuns(id, action)
    const [found] = yield* reads.findRequests([id])
    if (found === undefined) return yield* notFound(`message ${JSON.stringify(id)}`)
    if (found.document.held === undefined)
      return yield* refuse(`the message ${id} is neither waiting nor quarantined`)
    if (action === "retry") {
      const changes = { ...retry, if: { isPending: true } }
      return yield* ignoreObsolete(documents.execute(updateOf(found, changes)))
    }
    if ((yield* deletion.deleteRequests([found])) === 0)
      return yield* refuse(`the message ${id} has just changed; look at it again`)
  })

  return { steer }
})

/** Retries and deletes held messages (WF18). */
import { Database } from "@distri/core/database/node/Database"
import * as Effect from "effect/Effect"
import { ignoreObsolete } from "../storage/collections.ts"
import { troubleFields, updateOf } from "./requestUpdates.ts"
import { notFound, refuse } from "../storage/lookups.ts"
import type { Deletion } from "./deletion.ts"
import type { MessageReads } from "./messageReads.ts"
import type { RunMessages } from "./runMessages.ts"

export interface Parts {
  readonly reads: MessageReads
  readonly deletion: Deletion
  readonly entityEngine: RunMessages
}

export const make = Effect.fnUntraced(function* ({ deletion, entityEngine, reads }: Parts) {
  const { documents } = yield* Database

  const redeliver = Effect.fnUntraced(function* (ids: ReadonlyArray<string>) {
    const changes = { inc: { retries: 1 }, unset: troubleFields, if: { isPending: true } }
    for (const found of yield* reads.findRequests(ids))
      yield* ignoreObsolete(documents.execute(updateOf(found, changes)))
  })

  const steer = Effect.fnUntraced(function* (id: string, action: "retry" | "delete") {
    const [found] = yield* reads.findRequests([id])
    if (found === undefined) return yield* notFound(`message ${JSON.stringify(id)}`)
    const { entityType, held } = found.document
    if (entityEngine.isOfWorkflow(entityType))
      return yield* refuse(`the message ${id} is part of a run; steer that run`)
    if (held === undefined)
      return yield* refuse(`the message ${id} is neither waiting nor quarantined`)
    if (action === "retry") return yield* redeliver([id])
    if ((yield* deletion.deleteRequests([found])) === 0)
      return yield* refuse(`the message ${id} has just changed; look at it again`)
  })

  return { redeliver, steer }
})

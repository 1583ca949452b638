/** Retries and deletes held messages (WF18). */
import { Database } from "@distri/core/database/node/Database"
import * as Effect from "effect/Effect"
import { ignoreObsolete } from "../storage/collections.ts"
import { troubleFields, updateOf } from "./requestUpdates.ts"
import { notFound, refuse } from "../storage/lookups.ts"
import type { Deletion } from "./deletion.ts"
import type { MessageReads } from "./messageReads.ts"

export interface Parts {
  readonly reads: MessageReads
  readonly deletion: Deletion
}

export const make = Effect.fnUntraced(function* ({ deletion, reads }: Parts) {
  const { documents } = yield* Database

  const steer = Effect.fnUntraced(function* (id: string, action: "retry" | "delete") {
    const [found] = yield* reads.findRequests([id])
    if (found === undefined) return yield* notFound(`message ${JSON.stringify(id)}`)
    if (found.document.held === undefined)
      return yield* refuse(`the message ${id} is neither waiting nor quarantined`)
    if (action === "retry") {
      const changes = { inc: { retries: 1 }, unset: troubleFields, if: { isPending: true } }
      return yield* ignoreObsolete(documents.execute(updateOf(found, changes)))
    }
    if ((yield* deletion.deleteRequests([found])) === 0)
      return yield* refuse(`the message ${id} has just changed; look at it again`)
  })

  return { steer }
})

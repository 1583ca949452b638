/**
 * Tells the other nodes of commits. A transaction that notifies holds a lock of the whole server until it has synced,
 * so this is a statement of its own, which has nothing to sync (PG85).
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type { Server } from "./server/server.ts"

/** The commits of this time share the next notification. */
const restMs = 10

export const make = Effect.fnUntraced(function* ({ query, schema }: Server) {
  const isDue = Latch.makeUnsafe()
  let latest = 0
  const notify = Effect.flatMap(isDue.await, () => {
    isDue.closeUnsafe()
    return query({
      sql: "select from pg_notify($1, $2)",
      params: [schema.slice(1, -1), String(latest)]
    })
  })
  yield* notify.pipe(
    Effect.ignore,
    Effect.andThen(Effect.sleep(restMs)),
    Effect.forever,
    Effect.forkScoped
  )
  return (version: number): void => {
    latest = version
    isDue.openUnsafe()
  }
})

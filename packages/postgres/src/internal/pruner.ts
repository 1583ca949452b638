/** Lets the leader delete old changes, dropped collections and indexes, idle sessions and old keys (`sql/prune.ts`). */
import * as Effect from "effect/Effect"
import type { Server } from "./server.ts"

const restMaxMs = 10_000

/** Takes short steps until nothing is left. Writes go on between them, and during most. */
export const prune = ({ reserve, schema }: Server, historyMs: number) =>
  Effect.flatMap(reserve, (send) =>
    send([
      // In another isolation level, the step would not see the commits that its lock has waited for.
      { sql: "begin isolation level read committed" },
      { sql: `select ${schema}.prune_2($1::float8)`, params: [historyMs] },
      { sql: "commit" }
    ])
  ).pipe(
    Effect.scoped,
    Effect.timeout("1 minute"),
    Effect.repeat({ while: ([, rows]) => rows![0]!["prune_2"] === true })
  )

export const start = (server: Server, leads: Effect.Effect<boolean>, historyMs: number) =>
  Effect.when(prune(server, historyMs), leads).pipe(
    Effect.ignore,
    Effect.delay(Math.min(historyMs, restMaxMs)),
    Effect.forever,
    Effect.forkScoped
  )

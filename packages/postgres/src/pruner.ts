/** Lets the leader delete old changes, dropped collections and indexes, idle sessions and old keys (`sql/prune.ts`). */
import { leaderTask } from "@distri/log/leaderTask"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import type { Server } from "./server/server.ts"
import { kinds } from "./sql/prune.ts"

const restMaxMs = 10_000
/** Turns go by time, because the steps of one kind may take far longer than those of another. */
const turn = Schedule.upTo(Schedule.forever, { duration: "200 millis" })

/** Returns whether more is left. */
export const step = ({ reserve, schema }: Server, kind: string, historyMs: number) =>
  Effect.flatMap(reserve, (send) =>
    send([
      // In another isolation level, the step would not see the commits that its lock has waited for.
      { sql: "begin isolation level read committed" },
      { sql: `select ${schema}.prune_2($1, $2::float8)`, params: [kind, historyMs] },
      { sql: "commit" }
    ])
  ).pipe(
    Effect.scoped,
    Effect.timeout("1 minute"),
    Effect.map(([, rows]) => rows![0]!["prune_2"] === true)
  )

/** Never ends. The kinds take turns (PG74), without a rest: writes go on between the steps, and during most. */
export const run = (server: Server) => {
  const restMs = Math.max(1, Math.min(server.historyMs, restMaxMs))
  return leaderTask({
    name: "the pruning of PostgreSQL's tables",
    items: () => Effect.succeed(kinds),
    step: (kind) =>
      step(server, kind, server.historyMs).pipe(
        Effect.repeat({ schedule: turn, while: (isLeft) => isLeft }),
        Effect.map((isLeft) => ({ weight: 0, afterMs: isLeft ? 0 : restMs }))
      ),
    backoff: { firstMs: restMs, maxMs: restMs }
  }).pipe(Effect.delay(restMs))
}

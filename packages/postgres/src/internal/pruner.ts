/** Lets the leader delete old changes, dropped collections and indexes, idle sessions and old keys (`sql/prune.ts`). */
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import type { Server } from "./server.ts"
import { kinds } from "./sql/prune.ts"

const restMaxMs = 10_000
/** Turns go by time, because the steps of one kind may take far longer than those of another. */
const turn = Schedule.upTo(Schedule.forever, { duration: "200 millis" })

/** Returns whether more is left. A kind that fails must not hold up the others. */
const step = ({ reserve, schema }: Server, kind: string, historyMs: number) =>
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
    Effect.match({ onSuccess: ([, rows]) => rows![0]!["prune_2"] === true, onFailure: () => false })
  )

/** Lets the kinds take turns until nothing is left (PG74). Writes go on between the steps, and during most. */
export const prune = (server: Server, historyMs: number) =>
  Effect.forEach(kinds, (kind) =>
    Effect.repeat(step(server, kind, historyMs), { schedule: turn, while: (isLeft) => isLeft })
  ).pipe(Effect.repeat({ while: (areLeft) => areLeft.includes(true) }))

export const start = (server: Server, leads: Effect.Effect<boolean>, historyMs: number) =>
  Effect.when(prune(server, historyMs), leads).pipe(
    Effect.delay(Math.min(historyMs, restMaxMs)),
    Effect.forever,
    Effect.forkScoped
  )

/** What is sent to PostgreSQL, and what comes back. */
import type * as PgConnection from "@effect/sql-pg/PgConnection"
import type * as Effect from "effect/Effect"
import type { Unavailable } from "@distri/log/protocol/ReplicatedLog"

export type Statement = PgConnection.BatchStatement

export type Rows = ReadonlyArray<PgConnection.Row>

/** Sends the statements in one round trip, and returns the rows of each. An error closes the connection. */
export type Send = (
  statements: ReadonlyArray<Statement>,
  timeoutMs?: number
) => Effect.Effect<ReadonlyArray<Rows>, Unavailable>

/**
 * Lets a job wait while the database is full (FL5). The attempt that was refused counts, because its handler may have
 * had other effects. The next one starts only once there is room, so an outage of any length costs one attempt.
 */
import type { Database } from "@distri/database/node/Database"
import { isDatabaseFull } from "@distri/rpc/request/databaseFull"
import type * as Cause from "effect/Cause"
import type { Job } from "../storage/collections.ts"

/** The `cause` of a job that waits for room. It is stored, and the operator's view compares it. */
export const noRoom = "the database is full"

/** Ends a claim whose handler has not started. */
export class StillFull extends Error {}

const isFull = ({ usage }: Database["Service"]) => usage?.().isFull === true

/** False if another cloud has refused the write, or if there is room by now. */
export const lacksRoom = (database: Database["Service"], cause: Cause.Cause<unknown>): boolean =>
  isDatabaseFull(cause) && isFull(database)

export const mustWait = (database: Database["Service"], { cause }: Job): boolean =>
  cause === noRoom && isFull(database)

/**
 * Lets long-running work store its progress, as often as it likes.
 *
 * ```ts
 * const importer = Imports.consume(function* ({ importId }) {
 *   const { done, total } = yield* read(db(Progress).getOrFail(importId))
 *   for (let page = done; page < total; page++) {
 *     const rows = yield* fetchPage(page)
 *     yield* checkpoint(function* () {
 *       yield* db(Rows).addAll(rows)
 *       yield* db(Progress).update(importId, { set: { done: page + 1 } })
 *     })
 *   }
 * })
 * ```
 */
import type { Database } from "@distri/database/node/Database"
import type { DbRead } from "@distri/functions/DbRead"
import type { DbWrite } from "@distri/functions/DbWrite"
import { witnessedWrite } from "@distri/functions/node/Inspection"
import type { Steps } from "@distri/functions/node/LocalMutations"
import type * as Effect from "effect/Effect"
import type { OnlyDb } from "./transact/attempts.ts"
import { checkpointInWork } from "./transact/checkpoint.ts"

/**
 * Runs an effect, or a generator function, as a transaction, in a job, an activity, a cron run or a persisted
 * message. It needs no name and no schemas, because its result is not stored.
 *
 * Each call commits at most once, and not after the work was withdrawn or has moved to another node. Unlike with
 * `transact`, the next attempt runs the call again, so `read` the stored progress first. After a conflict the block
 * runs again, so it must have no effect except through `db`. It waits while the database is unavailable or full.
 *
 * @category writing
 */
export const checkpoint: <A, E = never, R = never, Y extends Effect.Effect<any, any, any> = never>(
  block: (Effect.Effect<A, E, R> | (() => Steps<Y, A>)) & NoInfer<OnlyDb<R | Effect.Services<Y>>>
) => Effect.Effect<
  A,
  E | Effect.Error<Y>,
  Database | Exclude<R | Effect.Services<Y>, DbRead | DbWrite>
> = witnessedWrite("checkpoint", (block: unknown) => checkpointInWork(block)) as never

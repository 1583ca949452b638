/**
 * Lets background work read with `db`, without storing what it has read.
 *
 * ```ts
 * const mailer = Reminders.consume(function* ({ customerId }) {
 *   const customer = yield* read(asSystem(db(Customers).get(customerId)))
 *   if (Option.isSome(customer)) yield* sendMail(customer.value.email)
 * })
 * ```
 */
import type { Database } from "@distri/database/node/Database"
import type { DbRead } from "@distri/functions/DbRead"
import type { DbWrite } from "@distri/functions/DbWrite"
import { witnessedWrite } from "@distri/functions/node/Inspection"
import type { Bypass, Steps } from "@distri/functions/node/LocalMutations"
import type * as Effect from "effect/Effect"
import { readInWork } from "./transact/read.ts"

type OnlyReads<R> = [Extract<R, Bypass | DbWrite>] extends [never]
  ? unknown
  : "a block of read only reads with db; write in a block of transact, and make calls before or after it"

/**
 * Runs an effect, or a generator function, as a query: it has `db`, and sees one version of the database, with every
 * write that was acknowledged before. It waits while the database is unavailable.
 *
 * Its result is not stored. So each attempt of a job sees the current data, and no backup keeps what was deleted
 * since. In a workflow, call it inside an activity, because a replay of the body must take the same way.
 *
 * @category reading
 */
export const read: <A, E = never, R = never, Y extends Effect.Effect<any, any, any> = never>(
  block: (Effect.Effect<A, E, R> | (() => Steps<Y, A>)) & NoInfer<OnlyReads<R | Effect.Services<Y>>>
) => Effect.Effect<A, E | Effect.Error<Y>, Database | Exclude<R | Effect.Services<Y>, DbRead>> =
  witnessedWrite("read", (block: unknown) => readInWork(block)) as never

/**
 * Lets background work read and write with `db`.
 *
 * ```ts
 * const sla = Deadlines.consume(function* (id) {
 *   yield* notify(id)
 *   yield* transact(function* () {
 *     yield* db(Tickets).update(id, { set: { late: true } })
 *   })
 * })
 * ```
 */
import type { Database } from "@distri/database/node/Database"
import type { DbRead } from "@distri/functions/DbRead"
import type { DbError, DbWrite } from "@distri/functions/DbWrite"
import { witnessedWrite } from "@distri/functions/node/Inspection"
import type { Bypass, Explained, Seen, Steps } from "@distri/functions/node/LocalMutations"
import * as Options from "@distri/rpc/base/Options"
import type { CursorInvalid } from "@distri/store/command/Refusal"
import type * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type { WorkflowEngine } from "effect/workflow/WorkflowEngine"
import { defaultBlockName } from "./errors/blockNames.ts"
import { runInWork } from "./transact/work.ts"

/** @category configuration */
export interface TransactOptions<Success, Error> {
  /** The schema of what the block returns. Without it, the block returns nothing. */
  readonly success?: Success | undefined
  /** The schema of its errors. An error of `db` that it neither catches nor declares is a defect. */
  readonly error?: Error | undefined
}

type Codec = Schema.Codec<unknown, unknown>
type Allowed<Error> = Error | DbError | CursorInvalid
type Yielded<Error> = Effect.Effect<any, Allowed<Error>, any>

type Body<Y, A, Got, Fit> = (() => Steps<Y, A> & Seen<Got, Fit>) &
  NoInfer<
    [Extract<Effect.Services<Y>, Bypass | WorkflowEngine>] extends [never]
      ? unknown
      : "a block has no effect except through db; make the call, the step or the sleep before or after it"
  >

type Needs<Y> = Database | Exclude<Effect.Services<Y>, DbRead | DbWrite>

/**
 * Runs a block as a mutation: it has `db`, and may publish, offer and start. All its writes commit, or none. After a
 * conflict it runs again, so it must have no other effect. It waits while the database is unavailable or full.
 *
 * - In a workflow it is a step, whose writes and result are one commit.
 * - In a job, a cron run or a persisted message it takes effect once, however often that runs. A repeat gets the
 *   first result. A block that has failed runs again in the next attempt, unless a later one has taken effect.
 *
 * A block is known by its name. One block of a job or run may have none, and no two may have the same.
 *
 * @category writing
 */
export const transact: {
  <Y extends Yielded<never> = never, Got = never, Fit extends Steps<Yielded<never>, void> = never>(
    this: Explained<Got, Fit, void, Allowed<never>>,
    body: Body<Y, void, Got, Fit>
  ): Effect.Effect<void, never, Needs<Y>>
  <
    Success extends Codec = typeof Schema.Void,
    Error extends Codec = typeof Schema.Never,
    Y extends Yielded<Error["Type"]> = never,
    Got = never,
    Fit extends Steps<Yielded<Error["Type"]>, Success["Type"]> = never
  >(
    this: Explained<Got, Fit, Success["Type"], Allowed<Error["Type"]>>,
    name: string,
    body: Body<Y, NoInfer<Success["Type"]>, Got, Fit>,
    options?: TransactOptions<Success, Error>
  ): Effect.Effect<Success["Type"], Error["Type"], Needs<Y>>
} = witnessedWrite("transact", (...args: Array<unknown>) => {
  const [name, body, options] = args.length === 1 ? [defaultBlockName, ...args] : args
  if (typeof name !== "string" || name === "" || typeof body !== "function")
    throw new TypeError(
      `write transact(function* () { ... }), or with a name and schemas: transact("pay", function* () { ... }, { success, error })`
    )
  checkOptions(options)
  const { error, success } = (options ?? {}) as TransactOptions<Codec, Codec>
  const block = { name, body, success: success ?? Schema.Void, error: error ?? Schema.Never }
  return runInWork(block as never) as never
})

const schema: Options.Rule = (value) => Schema.isSchema(value) || "a Schema"

const checkOptions = Options.checker<TransactOptions<unknown, unknown>>(
  "transact",
  { success: schema, error: schema },
  { synonyms: { result: "success", returns: "success", failure: "error" } }
)

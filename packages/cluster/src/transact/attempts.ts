/** What the handlers of jobs and of cron runs share: their type, their names, and what counts as a failed attempt. */
import {
  type Bypass,
  type Steps,
  toHandler,
  type WithoutMistake
} from "@distri/functions/node/LocalMutations"
import type * as Options from "@distri/rpc/base/Options"
import * as Verdict from "@distri/rpc/base/Verdict"
import { Sharding } from "effect/cluster/Sharding"
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import * as Option from "effect/Option"
import type * as Scope from "effect/Scope"
import type { WorkflowEngine } from "effect/workflow/WorkflowEngine"

/** What a generator function returns, or an Effect. */
export type AnyBody = Steps<Effect.Effect<any, any, any>, unknown>

/** Without `Effect.void`, which holds no work. */
type ResultOf<Body> = Body extends Steps<unknown, infer A> ? Exclude<A, Effect.Effect<void>> : never

export type Handler<Args extends ReadonlyArray<unknown>, Body> = ((...args: Args) => Body) &
  NoInfer<WithoutMistake<ResultOf<Body>>>

export type NeedsOf<Body> =
  Body extends Steps<infer Y, unknown> ? Exclude<Effect.Services<Y>, Scope.Scope> : never

/** Refuses a transaction that needs `R`, if that has an effect beside `db`. */
export type OnlyDb<R> = [Extract<R, Bypass | WorkflowEngine>] extends [never]
  ? unknown
  : "a transaction has no effect except through db; make the call before or after it, or offer a job"

/** Calls a handler in a scope of its own. If it returns an error, an Effect or a promise, the attempt fails. */
export const attemptOf = (
  who: string,
  call: () => unknown,
  jobId?: string
): Effect.Effect<void, unknown> =>
  // By the id, a check tells who has offered the job.
  toHandler(
    call,
    who
  )(jobId).pipe(
    Effect.flatMap((result) => {
      const slip = Verdict.slipOf(result)
      return slip === undefined ? Effect.void : Effect.die(Verdict.errorOf(who, slip))
    }),
    Effect.scoped
  )

const namesOn = memoize<Sharding["Service"], Set<string>>(() => new Set())

/** Of two with one name, only the first cron job would run, and each consumer would get some of the jobs. */
export const reserve = Effect.fnUntraced(function* (
  kind: "cron jobs" | "consumers of queues",
  name: string
) {
  const sharding = yield* Effect.serviceOption(Sharding)
  if (Option.isNone(sharding)) {
    const issue = `"${name}" cannot start: ${kind} need a runner; provide ClusterDistri.layer() to their layers, and the node's layer to that`
    // With the key, as in Effect's error for a missing service, an App can name its own cure.
    throw Object.assign(new Error(issue), { key: Sharding.key })
  }
  const [names, key] = [namesOn(sharding.value), `${kind}/${name}`]
  if (names.has(key))
    throw new Error(`this node has two ${kind} that are named "${name}"; give each its own name`)
  names.add(key)
  yield* Effect.addFinalizer(() => Effect.sync(() => names.delete(key)))
})

export const hasConsumer = (sharding: Sharding["Service"], queue: string): boolean =>
  namesOn(sharding).has(`consumers of queues/${queue}`)

export const count: Options.Rule = (value) =>
  (Number.isInteger(value) && (value as number) >= 1) || "a whole number of at least 1"

/** The rule of the option `maxAttempts`. */
export const attemptCount: Options.Rule = (value) => value === Infinity || count(value)

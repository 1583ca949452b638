/**
 * Runs a block of code as a mutation of this node, without a request. `transact` of `@distri/cluster` is built on it.
 *
 * By default each run has an idempotency key of its own. So a caller that tries again after `NotCommitted` must make the block
 * write something that a second commit cannot.
 */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import { Database } from "@distri/database/node/Database"
import { Isolation } from "@distri/rpc/calls/isolation"
import { WrappedRpcError } from "@distri/rpc/server/Endpoint"
import { CurrentRequest, Redirect } from "@distri/rpc/request/RequestContext"
import type * as Service from "@distri/rpc/service/Service"
import * as ChannelKey from "@distri/rpc/request/ChannelKey"
import { Mutations } from "../mutations/mutations.ts"
import { serve } from "../mutations/runMutation.ts"
import { queriesFor } from "./serve.ts"
import * as Mutation from "../Mutation.ts"
import { Topics } from "../Topics.ts"

export type { Explained, Seen } from "@distri/rpc/service/misfit"
export { type Bypass, type Steps, toHandler, type WithoutMistake } from "../definition.ts"
export { isOversized } from "../limits.ts"

/** The cloud has a fault that may pass. The block may still commit. @category errors */
export class NotCommitted extends Data.TaggedError("NotCommitted")<{
  readonly message: string
  /** Set if the block was stopped, because it kept conflicting with other writes (FN67). */
  readonly isStarved?: boolean
  /** Set if this node has declined the block, which therefore cannot commit. */
  readonly isDeclined?: boolean
}> {}

/**
 * `block` gets the services of the calling fiber, and `db`. Its result and its error are texts, which the caller
 * encodes. `name` appears in errors and metrics, so a node should have few. Of the runs with one
 * `idempotencyKey`, on any nodes, one takes effect. With `beforeRetry`, a run does not fail with `NotCommitted`, but
 * tries again under the same key.
 *
 * @category models
 */
export type Run = (
  name: string,
  block: Effect.Effect<string, string>,
  idempotencyKey?: string,
  beforeRetry?: (error: NotCommitted) => Effect.Effect<void>
) => Effect.Effect<string, string | NotCommitted>

/** Whether this fiber runs a `"query"`, a `"mutation"` or a `"transaction"`. @category getters */
export const enclosing = Effect.map(Isolation, ({ kind }) => kind)

const commitTimeoutMs = 5000

/** Needs the context of a node. @category constructors */
export const make: Effect.Effect<Run, never, Database | Scope.Scope> = Effect.gen(function* () {
  const topics = yield* Topics
  const ofNode = Context.add(topics.context, Scope.Scope, yield* Effect.scope)
  // Like a consumer, a block conflicts on any node, and the leader's mutations must learn of that.
  const mutations = yield* Effect.setContext(Mutations.make("consumer"), ofNode as never)
  const services = (yield* queriesFor("transact", topics.offered, ofNode)).pipe(
    Context.add(Mutations, mutations),
    Context.add(Topics, topics),
    Context.add(Database, yield* Database)
  )
  const withChannel = makeChannels(yield* mutations.random.ulid)
  const serviceOf = makeServices()

  return ((name, block, idempotencyKey, beforeRetry) =>
    withChannel((ownKey) => {
      const once = Effect.withFiber((fiber) => {
        const request = {
          idempotencyKey: idempotencyKey ?? ownKey,
          seen: 0,
          log: "",
          // Only each commit has a deadline. The block may take as long as it needs.
          get deadlineMs() {
            return mutations.nowMs() + commitTimeoutMs
          }
        }
        const context = Context.add(Context.merge(fiber.context, services), CurrentRequest, request)
        const definition = { service: serviceOf(name), context, handler: () => block }
        return Effect.catchCause(serve(definition, undefined, { context }), orNotCommitted)
      })
      if (beforeRetry === undefined) return once
      const untilKnown: typeof once = Effect.catchIf(
        once,
        (error) => error instanceof NotCommitted,
        (error) => Effect.andThen(beforeRetry(error), untilKnown)
      )
      return untilKnown
    })) as Run
}) as never

/** A request would go to another node after these. */
const orNotCommitted = (cause: Cause.Cause<unknown>) => {
  const error = Cause.squash(cause)
  if (error instanceof Redirect)
    return Effect.fail(new NotCommitted({ message: error.reason, isDeclined: !error.started }))
  if (!(error instanceof WrappedRpcError)) return Effect.failCause(cause)
  const { message } = error.error
  const isStarved = error.error._tag === "DeadlineExceeded" && error.error.conflicts !== undefined
  return Effect.fail(new NotCommitted({ message, ...(isStarved && { isStarved }) }))
}

/** The database keeps one outcome for each channel, and so for each block that runs at a time. */
const makeChannels = (prefix: string) => {
  const free: Array<ChannelKey.ChannelKey> = []
  let count = 0
  return <A, E>(use: (key: string) => Effect.Effect<A, E>) =>
    Effect.acquireUseRelease(
      Effect.sync(() => free.pop() ?? { channel: `${prefix}-${++count}`, seq: 1 }),
      (key) => use(ChannelKey.format(key)),
      ({ seq, channel }) => Effect.sync(() => free.push({ channel, seq: seq + 1 }))
    )
}

const makeServices = () => {
  const byName = new Map<string, unknown>()
  return (name: string) => {
    if (!byName.has(name))
      byName.set(name, Mutation.make(name, { success: Schema.String, error: Schema.String }))
    return byName.get(name) as Service.Any
  }
}

/** `make` at the first use, for background work that most nodes never do. */
export const makeLazily = ({ context }: { readonly context: Context.Context<never> }) =>
  Effect.cached(Effect.uninterruptible(Effect.setContext(make, context as never)))

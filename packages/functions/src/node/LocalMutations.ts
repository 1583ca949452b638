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
import { memoize } from "effect/Function"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import { Database } from "@distri/database/node/Database"
import { Isolation } from "@distri/rpc/calls/isolation"
import { WrappedRpcError } from "@distri/rpc/server/serverCodecs"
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
 * `block` gets the services of the calling fiber, and `db`. Returns its result or its error; after an error, nothing is
 * written. `name` appears in errors and metrics, so a node should have few.
 *
 * @category models
 */
export type Run = <A, E>(
  name: string,
  block: Effect.Effect<A, E, unknown>,
  options?: RunOptions<NoInfer<A | E>>
) => Effect.Effect<Result.Result<A, E>, NotCommitted>

/** @category models */
export interface RunOptions<Outcome> {
  /** How the log stores the result or the error. By default they stay in memory, and it stores only a number. */
  readonly storedAs?: Schema.Codec<Outcome, string>
  /** Of the runs with one key, on any nodes, one takes effect. The others read its outcome, so they need `storedAs`. */
  readonly idempotencyKey?: string | undefined
  /** With this, a run does not fail with `NotCommitted`, but tries again under the same key. */
  readonly beforeRetry?: ((error: NotCommitted) => Effect.Effect<void>) | undefined
}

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

  const run: Run = (name, block, { beforeRetry, idempotencyKey, storedAs } = {}) =>
    withChannel((ownKey) => {
      const { decode, encode } = storedAs ? codecOf(storedAs) : inMemory()
      const encoded = Effect.mapBoth(block, { onSuccess: encode, onFailure: encode })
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
        const definition = { service: serviceOf(name), context, handler: () => encoded }
        return Effect.matchCauseEffect(serve(definition as never, undefined, { context }), {
          onSuccess: (text) => Effect.succeed(Result.succeed(decode(text))),
          onFailure: (cause) => {
            const error = Cause.squash(cause)
            if (error instanceof Redirect || error instanceof WrappedRpcError)
              return Effect.fail(toNotCommitted(error))
            return Cause.hasFails(cause)
              ? Effect.succeed(Result.fail(decode(error)))
              : Effect.failCause(cause)
          }
        }) as Effect.Effect<Result.Result<never, never>, NotCommitted>
      })
      if (beforeRetry === undefined) return once
      const untilKnown: typeof once = Effect.catchTag(once, "NotCommitted", (error) =>
        Effect.andThen(beforeRetry(error), untilKnown)
      )
      return untilKnown
    })
  return run
}) as never

/** Between the result or the error of a block, and the text of its stored outcome. */
interface OutcomeCodec {
  readonly encode: (value: unknown) => string
  readonly decode: (text: unknown) => unknown
}

const codecOf = memoize((schema: Schema.Codec<unknown, string>): OutcomeCodec => ({
  encode: Schema.encodeSync(schema),
  decode: Schema.decodeUnknownSync(schema)
}))

/** A block may run several times. The text says which of its runs has committed. */
const inMemory = (): OutcomeCodec => {
  const values: Array<unknown> = []
  return { encode: (value) => `${values.push(value) - 1}`, decode: (text) => values[Number(text)] }
}

/** A request would go to another node after these. */
const toNotCommitted = (fault: Redirect | WrappedRpcError) => {
  if (fault instanceof Redirect)
    return new NotCommitted({ message: fault.reason, isDeclined: !fault.started })
  const { error } = fault
  const isStarved = error._tag === "DeadlineExceeded" && error.conflicts !== undefined
  return new NotCommitted({ message: error.message, ...(isStarved && { isStarved }) })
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

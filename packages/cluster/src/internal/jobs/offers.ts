/** Adds a job from wherever a program offers it: with the commit of a mutation, or else at once (WF20). */
import { Database } from "@distri/core/database/node/Database"
import { DbWrite } from "@distri/core/functions/DbWrite"
import { exactJson } from "@distri/core/rpc/codec/exactJson"
import { redirect } from "@distri/core/rpc/RequestContext"
import { Sharding } from "effect/cluster/Sharding"
import * as Context from "effect/Context"
import { SecureRandom } from "effect/crypto/SecureRandom"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import { type PersistedQueueError, PersistedQueueStore } from "effect/persistence/PersistedQueue"
import * as Schema from "effect/Schema"
import type { OfferOptions } from "../../Queue.ts"
import { hasConsumer } from "../transact/attempts.ts"
import { isTransient } from "../storage/collections.ts"
import { currentInstance, IsInActivity } from "../storage/currentWork.ts"
import * as Policy from "./policy.ts"
import { laneFieldsOf } from "./upkeep.ts"
import { writeAll } from "../storage/inMutation.ts"
import { defaultPriority } from "./pure/Lanes.ts"
import {
  findRunner,
  HasNoRunner,
  noWorkers,
  type Runner,
  runnerOfMutation,
  withAllWorkers
} from "./runners.ts"
import type { Offer } from "./queueStore.ts"
import { warnIfOther } from "./sharedIds.ts"
import { freeId, needsMutation } from "./withdrawals.ts"

interface Options extends OfferOptions {
  readonly deduplicate?: "untilExecuted" | "untilRemoved" | undefined
}

interface Definition {
  readonly name: string
  readonly schema: Schema.Codec<unknown, unknown>
  /** Whether it is a queue of `Queue.make`, whose consumers the runner knows. */
  readonly hasConsume?: boolean
  readonly policy?: Policy.Policy
}

export const offerAnywhere = Effect.fnUntraced(function* (
  { name, schema, hasConsume, policy = Policy.none }: Definition,
  value: unknown,
  { deduplicate, id: givenId, ifExists, key, priority, ...options }: Options
) {
  const context = yield* Effect.context<never>()
  const write = Context.getOrUndefined(context, DbWrite)
  const element = yield* Schema.encodeEffect(exactJson(schema))(value)
  const hasLane = Policy.needsLanes(policy) || (priority ?? defaultPriority) !== defaultPriority
  const laneFields = hasLane
    ? laneFieldsOf(name, policy.groupOf?.(value), priority ?? undefined)
    : undefined
  if (write === undefined && givenId === undefined) yield* refuseInBody(name)
  if (write === undefined && ifExists === "replace") yield* needsMutation("replace", name)
  const runner = yield* write === undefined
    ? runnerOutsideMutation(context, name)
    : runnerOfMutation
  runner.queueSchemas.set(name, schema)
  if (hasConsume) warnIfUnconsumed(runner, name)
  const id = givenId ?? (yield* Context.get(runner.context, SecureRandom).uuidV4())
  const delay = Duration.max(Duration.fromInputUnsafe(options.delay ?? 0), Duration.zero)
  // As in Effect's queue, a job that is never due is not stored.
  if (!Duration.isFinite(delay)) return id
  const offer: Offer = {
    name,
    id,
    key,
    element,
    delay,
    deduplicate,
    isCustomId: givenId !== undefined,
    ifExists,
    laneFields
  }
  if (write === undefined)
    yield* addAtOnce(Context.get(runner.services, PersistedQueueStore), offer)
  else yield* addTo(write, runner, offer)
  return id
}, Effect.orDie)

const warnIfUnconsumed = ({ context }: Runner, name: string) => {
  const sharding = Context.get(context, Sharding)
  if (!withAllWorkers.has(sharding) || hasConsumer(sharding, name)) return
  Context.get(context, Database).host!.warn(
    "no consumer",
    name,
    () => `the jobs of the queue ${name} only wait; add its consume(...) to the workers of the App`
  )
}

/** No id could be derived that stays the same in each replay: the value and the order of offers may change (WF22). */
const refuseInBody = Effect.fnUntraced(function* (name: string) {
  if ((yield* currentInstance) !== undefined && !(yield* IsInActivity))
    yield* Effect.die(
      new Error(
        `each replay of this workflow would offer its job of the queue ${name} again; offer it in a step, transact("${name}", function* () { yield* ... }), or give it an id`
      )
    )
})

/** If the queue already has a job with this id, the offer replaces it or has no effect. */
const addTo = (write: DbWrite["Service"], { context, operationsOfOffer }: Runner, offer: Offer) =>
  Effect.flatMap(operationsOfOffer(offer), (operations) => {
    const adding = writeAll(write, operations)
    if (offer.ifExists === "replace") return Effect.andThen(freeId(write, offer), adding)
    return Effect.catchTag(adding, "ConditionFailed", () =>
      Effect.flatMap(freeId(write, offer), (isFree) =>
        isFree
          ? adding
          : Effect.setContext(warnIfOther(Context.get(context, Database), offer), context)
      )
    )
  })

/** The id keeps a repetition from adding a second job. */
const addAtOnce = (
  store: PersistedQueueStore["Service"],
  offer: Offer
): Effect.Effect<void, PersistedQueueError> =>
  Effect.catchIf(
    store.offer(offer),
    ({ cause }) => isTransient(cause),
    () => Effect.delay(addAtOnce(store, offer), "200 millis")
  )

/** A runner that is stopping can still store a job. */
const runnerOutsideMutation = (context: Context.Context<never>, name: string) => {
  const runner = findRunner(context)
  if (runner !== undefined) return Effect.succeed(runner)
  if (Context.get(context, HasNoRunner)) return noWorkers()
  if (Context.getOrUndefined(context, Database) !== undefined)
    return redirect("not a runner: it is starting, or lacks ClusterDistri.layer()", {
      started: true
    })
  const issue = `a job of the queue ${name} can be offered only on a node with ClusterDistri.layer; from a client, call a mutation that offers it`
  return Effect.die(new Error(issue))
}

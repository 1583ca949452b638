/** The services with which an operator sees and steers the consumers of topics. Callers need the cloud key. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import type { WriteError } from "@distri/database/protocol/DatabaseError"
import * as Host from "@distri/functions/Host"
import { Topics } from "@distri/functions/Topics"
import { redirect } from "@distri/rpc/request/RequestContext"
import * as Service from "@distri/rpc/service/Service"
import { requireCloudKey } from "@distri/rpc/request/Access"
import * as Rules from "./pure/Consumer.ts"
import { positionOf, updateConsumer } from "./storage.ts"
import { forget, type Status, statusesOf } from "./upkeep.ts"
import { Masker } from "../monitoring/failures/Masker.ts"
import { ActionRefused, WorkNotFound } from "../node/OperatorError.ts"

const { optionalKey: optional, String: Text } = Schema

/** @category models */
export const ConsumerStatus = Schema.Struct({
  /** `topic/name` */
  consumer: Text,
  /** `absent`: an event has waited for a minute, and no node has worked on it. */
  state: Schema.Literals(["idle", "running", "failing", "absent", "forgotten"]),
  /** The node that has last claimed it, unless that has stopped or failed. */
  node: optional(Text),
  handled: Schema.Int,
  backlog: Schema.Int,
  /** The next event. `json` has its secrets masked, and at most 2,000 characters. */
  next: optional(Schema.Struct({ id: Text, ageMs: Schema.Finite, json: Text })),
  failure: optional(Schema.Struct({ count: Schema.Int, message: Text }))
})
/** @category models */
export type ConsumerStatus = typeof ConsumerStatus.Type

/** @category protocols */
export class ListConsumers extends Service.make("distri/ListConsumers", {
  callers: requireCloudKey,
  repeat: "read",
  success: Schema.Array(ConsumerStatus)
}) {}

/**
 * - `skip` passes over `event`, which must be the consumer's next.
 * - `forget` ends the keeping of events for it, until a node runs it again.
 *
 * @category protocols
 */
export class SteerConsumer extends Service.make("distri/SteerConsumer", {
  callers: requireCloudKey,
  payload: Schema.Union([
    Schema.Struct({ action: Schema.Literal("skip"), consumer: Text, event: Text }),
    Schema.Struct({ action: Schema.Literal("forget"), consumer: Text })
  ]),
  error: Schema.Union([WorkNotFound, ActionRefused])
}) {}

export class ConsumerServices extends RpcGroup.make(ListConsumers, SteerConsumer) {}

export const layer = (node: string) =>
  ConsumerServices.toLayer(
    Effect.map(Host.make(node), (host) => ({
      "distri/ListConsumers": () =>
        Effect.map(latestStatuses(host), (all) => all.map((each) => describe(each, host))),
      "distri/SteerConsumer": (request: Steering) => steer(host, request)
    }))
  )

type Steering = (typeof SteerConsumer.payloadSchema)["Type"]

const latestStatuses = (host: Host.Host) =>
  host.latest.pipe(
    Effect.flatMap((state) => statusesOf(host, state)),
    Effect.catch(({ message }) => redirect(message))
  )

const describe = (status: Status, host: Host.Host): ConsumerStatus => {
  const { backlog, consumer, next } = status
  const { _id: id, failure, handled, holder, topic } = consumer
  const [nowMs, masker] = [host.nowMs(), new Masker()]
  const schema = Context.getOrUndefined(host.context, Topics)?.schemas?.get(topic)
  return {
    consumer: id,
    state: Rules.stateOf(status, nowMs),
    ...(holder !== null && { node: holder }),
    handled,
    backlog,
    ...(next && {
      next: {
        id: next.id,
        ageMs: Math.max(0, nowMs - next.atMs),
        json: masker.json(JSON.parse(next.json), schema).slice(0, 2000).toWellFormed()
      }
    }),
    ...(failure && { failure: { ...failure, message: masker.text(failure.message) } })
  }
}

const steer = Effect.fnUntraced(function* (host: Host.Host, request: Steering) {
  const id = request.consumer
  const status = (yield* latestStatuses(host)).find(({ consumer }) => consumer._id === id)
  if (status === undefined)
    return yield* new WorkNotFound({ message: `there is no consumer ${id}` })
  const { consumer, next } = status
  if (request.action === "forget") {
    yield* commit(id, forget(host, consumer))
    return yield* Effect.logWarning(`an operator has forgotten the consumer ${id}`)
  }
  if (next?.id !== request.event)
    return yield* new ActionRefused({
      message: `${request.event} is not the next event of ${id}; ${next ? `that is ${next.id}` : "it has handled all"}`
    })
  const { handled } = consumer
  const skipped = { position: positionOf(next), handled: handled + 1, failure: null }
  yield* commit(id, host.write(updateConsumer(id, { if: { handled } }, skipped)))
  yield* Effect.logWarning(`an operator has made the consumer ${id} skip the event ${next.id}`)
})

const commit = (id: string, write: Effect.Effect<unknown, WriteError>) =>
  write.pipe(
    Effect.catch((error) =>
      error._tag === "BatchRefused"
        ? new ActionRefused({ message: `${id} has changed meanwhile; look at it again` })
        : redirect(error.message, { started: error._tag === "Ambiguous" })
    )
  )

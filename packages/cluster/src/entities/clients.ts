/** Guards the messages that this node sends to entities. */
import { DbRead } from "@distri/functions/DbRead"
import { Persisted } from "effect/cluster/ClusterSchema"
import type * as Entity from "effect/cluster/Entity"
import * as EntityAddress from "effect/cluster/EntityAddress"
import * as EntityId from "effect/cluster/EntityId"
import * as Envelope from "effect/cluster/Envelope"
import * as Message from "effect/cluster/Message"
import type { MessageStorage } from "effect/cluster/MessageStorage"
import type { Sharding } from "effect/cluster/Sharding"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Headers from "effect/http/Headers"
import * as Option from "effect/Option"
import { isPrimaryKey } from "effect/PrimaryKey"
import type * as Rpc from "effect/rpc/Rpc"
import { CurrentHeaders } from "effect/rpc/RpcClient"
import * as Stream from "effect/Stream"
import * as ExactValues from "./exactValues.ts"
import { inEngine, streamInEngine } from "../workflows/determinism.ts"
import { refuseIfRaced } from "../workflows/races.ts"
import { asPartOfRun, bodyOf, refuseRepeat } from "../workflows/replay.ts"
import { discardHeader, type Entities } from "./entities.ts"
import { suspendIfUnreadable } from "./unreadable.ts"

interface Options {
  readonly entities: Entities
  readonly storage: MessageStorage["Service"]
}

type Call = Effect.Effect<unknown, unknown> | Stream.Stream<unknown, unknown>
type CallOptions = { readonly discard?: boolean; readonly headers?: Headers.Input } | undefined

export const guard = (
  sharding: Sharding["Service"],
  { entities, storage }: Options
): Pick<Sharding["Service"], "makeClient" | "sendOutgoing"> => {
  // If this node owns the shard but lacks the entity, Effect would not store the message, and fail (WF12).
  const isForLater = (type: string, rpc: Rpc.Any) =>
    entities.get(type) === undefined && Context.get(rpc.annotations, Persisted)
  const store = (message: Message.OutgoingRequest<Rpc.Any>) =>
    Effect.asVoid(Effect.catchTag(storage.saveRequest(message), "MalformedMessage", Effect.die))

  const guardCall = (
    given: Entity.Any,
    id: string,
    tag: string,
    send: (...args: Array<never>) => Call
  ) => {
    const entity = ExactValues.entity(given)
    const rpc = entity.protocol.requests.get(tag) as Rpc.AnyWithProps
    const mayFail =
      (given.protocol.requests.get(tag) as Rpc.AnyWithProps)?.errorSchema.ast._tag !== "Never"
    const name = `${entity.type}.${tag}`
    return (payload: unknown, asked: CallOptions) => {
      const options = asked?.discard && mayFail ? markedAsDiscarded(asked) : asked
      const call = send(payload as never, options as never)
      const isEffect = Effect.isEffect(call)
      const guarded = Effect.withFiber<Call>(({ context }) => {
        // The database alone would stop only the persisted messages (FN13).
        if (Context.getOrUndefined(context, DbRead) !== undefined) return refuseMessage(name)
        if (!isEffect) return Effect.succeed(call)
        return Effect.succeed(
          options?.discard === true && isForLater(entity.type, rpc)
            ? Effect.flatMap(requestOf(sharding, entity, id, rpc, payload, options), store)
            : suspendIfUnreadable(call)
        )
      })
      const check = refuseUnlessKeyed(name, rpc, payload)
      return isEffect
        ? Effect.andThen(
            check,
            inEngine(refuseIfRaced("message", name, asPartOfRun(Effect.flatten(guarded as never))))
          )
        : streamInEngine(Stream.unwrap(Effect.andThen(check, guarded) as never))
    }
  }

  return {
    sendOutgoing: (message, discard) =>
      discard &&
      message._tag === "OutgoingRequest" &&
      isForLater(message.envelope.address.entityType, message.rpc)
        ? store(message)
        : sharding.sendOutgoing(message, discard),
    makeClient: (entity) =>
      Effect.map(
        sharding.makeClient(ExactValues.entity(entity)),
        (clientOf) => (id) =>
          new Proxy(clientOf(id), {
            get: (client, tag) => {
              const method: unknown = Reflect.get(client, tag)
              return typeof method === "function"
                ? guardCall(entity as never, id, String(tag), method as never)
                : method
            }
          })
      )
  }
}

const markedAsDiscarded = (options: NonNullable<CallOptions>): CallOptions => ({
  ...options,
  headers: Headers.set(Headers.fromInput(options.headers), discardHeader, "1")
})

const requestOf = Effect.fnUntraced(function* (
  sharding: Sharding["Service"],
  entity: Entity.Any,
  id: string,
  rpc: Rpc.AnyWithProps,
  payload: unknown,
  options: CallOptions
) {
  const entityId = EntityId.make(id)
  const shardId = sharding.getShardId(entityId, entity.getShardGroup(entityId))
  const envelope = Envelope.makeRequest<Rpc.Any>({
    requestId: yield* sharding.getSnowflake,
    address: EntityAddress.make({ entityType: entity.type, entityId, shardId }),
    tag: rpc._tag as never,
    payload: rpc.payloadSchema.make(payload) as never,
    headers: Headers.merge(yield* CurrentHeaders, Headers.fromInput(options?.headers))
  })
  return new Message.OutgoingRequest<Rpc.Any>({
    envelope,
    rpc,
    context: yield* Effect.context<never>(),
    annotations: rpc.annotations,
    lastReceivedReply: Option.none(),
    respond: () => Effect.void
  })
})

/** Only the primary key of a stored message tells a replay that it has sent the message before (WF120). */
const refuseUnlessKeyed = (name: string, rpc: Rpc.AnyWithProps, payload: unknown) =>
  Effect.withFiber(({ context }) =>
    bodyOf(context) === undefined ||
    (Context.get(rpc.annotations, Persisted) && isPrimaryKey(rpc.payloadSchema.make(payload)))
      ? Effect.void
      : refuseRepeat(
          `send the message ${name}`,
          "send it in an activity, or make it Persisted and give it a primaryKey"
        )
  )

const refuseMessage = (name: string) =>
  Effect.die(
    new Error(
      `the message ${name} is refused inside a query or a mutation, which may run several times; in a mutation, use offer, send or start of ClusterDistri`
    )
  )

/**
 * Sends a persisted request by storing it, and nothing else. Its owner finds it in its replica, and the caller
 * the reply in its own. Effect would also call the owner, and then fall back to polling if the owner was faster.
 *
 * Streams and messages that are not persisted use Effect's calls between runners (`transport.ts`).
 */
import { PersistenceError, RunnerUnavailable } from "effect/cluster/ClusterError"
import { Persisted } from "effect/cluster/ClusterSchema"
import * as Envelope from "effect/cluster/Envelope"
import type * as Message from "effect/cluster/Message"
import { MessageStorage } from "effect/cluster/MessageStorage"
import * as Runners from "effect/cluster/Runners"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import type * as Rpc from "effect/rpc/Rpc"
import * as RpcSchema from "effect/rpc/RpcSchema"
import { currentInstance } from "../storage/currentWork.ts"
import * as Transaction from "../storage/transaction.ts"
import type { MessageReads } from "./messageReads.ts"
import { codecFor } from "./transport.ts"

const isStoredOnly = (message: { readonly rpc: Rpc.Any }): boolean => {
  const { annotations, successSchema } = message.rpc as Rpc.AnyWithProps
  return Context.get(annotations, Persisted) && !RpcSchema.isStreamSchema(successSchema)
}

/** A request of a transaction is stored only with the activity's result, so its reply would never come. */
const refuseDeadlock = Effect.fnUntraced(function* (
  reads: MessageReads,
  { discard, message }: { readonly discard: boolean; readonly message: Message.Outgoing<any> }
) {
  if (discard || message._tag !== "OutgoingRequest") return
  if (!Context.get(message.annotations, Persisted)) return
  if ((yield* Transaction.bufferedWrites) === undefined || !(yield* currentInstance)) return
  const { envelope } = message
  const key = Envelope.primaryKey(envelope)
  if (key !== null && Option.isSome(yield* PersistenceError.refail(reads.byPrimaryKey(key)))) return
  yield* Transaction.discard
  return yield* Effect.die(
    new Error(
      `a transactional activity cannot wait for ${envelope.address.entityType}.${envelope.tag}, which starts only after its commit; move the sleep, activity, child workflow or message out of it, between two activities`
    )
  )
})

export const layer = (reads: MessageReads, awaitEnd: (id: string) => Effect.Effect<void>) =>
  Layer.effect(
    Runners.Runners,
    Effect.gen(function* () {
      const storage = yield* MessageStorage
      const byCall = yield* Runners.makeRpc
      const byStorage = yield* Runners.make({
        ...byCall,
        codecFor,
        notify: () => Effect.void,
        send: Effect.fnUntraced(function* ({ address, message }) {
          const request = message as unknown as Message.OutgoingRequest<Rpc.Any>
          yield* awaitEnd(String(request.envelope.requestId))
          const [reply] = yield* Effect.orElseSucceed(storage.repliesFor([request]), () => [])
          // Effect then polls for the reply.
          if (reply === undefined) return yield* new RunnerUnavailable({ address })
          yield* request.respond(reply)
        })
      })
      const routeOf = ({ message }: { readonly message: { readonly rpc: Rpc.Any } }) =>
        isStoredOnly(message) ? byStorage : byCall
      return Runners.Runners.of({
        ...byCall,
        notify: (options) =>
          Effect.andThen(refuseDeadlock(reads, options), routeOf(options).notify(options)),
        notifyLocal: (options) =>
          Effect.andThen(refuseDeadlock(reads, options), routeOf(options).notifyLocal(options))
      })
    })
  )

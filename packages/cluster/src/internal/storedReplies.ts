/**
 * Sends a persisted request by storing it, and nothing else. Its owner finds it in its replica, and the caller
 * the reply in its own. Effect would also call the owner, and then fall back to polling if the owner was faster.
 *
 * Streams and messages that are not persisted use Effect's calls between runners (`transport.ts`).
 */
import { RunnerUnavailable } from "effect/cluster/ClusterError"
import { Persisted } from "effect/cluster/ClusterSchema"
import type * as Message from "effect/cluster/Message"
import { MessageStorage } from "effect/cluster/MessageStorage"
import * as Runners from "effect/cluster/Runners"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Rpc from "effect/rpc/Rpc"
import * as RpcSchema from "effect/rpc/RpcSchema"
import { codecFor } from "./transport.ts"

const isStoredOnly = (message: { readonly rpc: Rpc.Any }): boolean => {
  const { annotations, successSchema } = message.rpc as Rpc.AnyWithProps
  return Context.get(annotations, Persisted) && !RpcSchema.isStreamSchema(successSchema)
}

export const layer = (awaitEnd: (id: string) => Effect.Effect<void>) =>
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
        notify: (options) => routeOf(options).notify(options),
        notifyLocal: (options) => routeOf(options).notifyLocal(options)
      })
    })
  )

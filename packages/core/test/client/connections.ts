/** Fake connections with scripted replies, for tests of the client. */
import type { RunCall } from "@distri/rpc/calls/call"
import * as Effect from "effect/Effect"
import { type ClientConnection, type Reply, RequestLost } from "@distri/rpc/wire/ClientConnection"
import type { RpcError } from "@distri/rpc/request/RpcError"
import { nodeId } from "../cloud/support.ts"

const load = { inFlight: 0, queued: 0, meanMs: 0, log: "", version: 0 }
const body = new Uint8Array()

export const answer: Reply = { head: { outcome: "success", size: 0, load }, body }
export const refusing = (refusal: RpcError) =>
  Effect.succeed<Reply>({ head: { outcome: "refused", size: 0, load, refusal }, body })
export const losing = (started: boolean) => Effect.fail(new RequestLost({ node: "a", started }))

/** A connection on which `end` determines the outcome of each request. */
export const connectionTo = (
  name: string,
  end: Effect.Effect<Reply, RequestLost> = Effect.succeed(answer)
): ClientConnection =>
  ({
    node: nodeId(name),
    send: (request) => {
      request.head()
      Effect.runFork(
        Effect.andThen(
          Effect.yieldNow,
          Effect.match(end, {
            onSuccess: (reply) => request.onReply(reply),
            onFailure: (lost) => request.onLost(lost)
          })
        )
      )
      return 1
    },
    cancel: () => {}
  }) as Partial<ClientConnection> as ClientConnection

/** Runs a call. Returns the raw reply, and the error of an earlier attempt that may have run. */
export const rawCall = (
  runCall: RunCall,
  call: Parameters<RunCall>[1],
  options: Parameters<RunCall>[2]
) =>
  Effect.withFiber(({ context }) =>
    runCall(context, call, options, (reply, _, unknownOutcome) =>
      Effect.succeed({ ...reply, unknownOutcome })
    )
  )

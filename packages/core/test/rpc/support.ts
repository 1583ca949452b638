import * as Effect from "effect/Effect"
import type { Target } from "@distri/rpc/wire/Wire"
import { PeerIdentity } from "@distri/rpc/request/Access"
import type { Response, Endpoint } from "@distri/rpc/server/Endpoint"
import { CurrentRequest } from "@distri/rpc/request/RequestContext"

/** Runs the endpoint for the fiber's current request, and returns the answer. */
export const answerOf = Effect.fnUntraced(function* (
  { start }: Endpoint,
  target: Target,
  body: Uint8Array = new Uint8Array()
) {
  const request = yield* CurrentRequest
  const identity = yield* PeerIdentity
  return yield* Effect.callback<Response>((resume) => {
    start(target, body, request, identity, (answer) =>
      resume(answer === undefined ? Effect.interrupt : Effect.succeed(answer))
    )
  })
})

import * as Effect from "effect/Effect"
import type { Target } from "../../src/rpc/Wire.ts"
import { PeerIdentity } from "../../src/rpc/Access.ts"
import type { Response, Endpoint } from "../../src/rpc/Endpoint.ts"
import { CurrentRequest } from "../../src/rpc/RequestContext.ts"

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

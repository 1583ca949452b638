import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { Address } from "../../src/transport/Address.ts"
import { DialFailed, ListenFailed, Transport } from "../../src/transport/Transport.ts"

/** An implementation that rejects every call with a recognizable error. */
const implementation: Transport["Service"] = {
  dial: (address) => Effect.fail(new DialFailed({ address, reason: "dialled" })),
  listen: (address) =>
    Effect.fail(new ListenFailed({ address, reason: "Other", detail: "listened" }))
}

const outcomes = (transport: Transport["Service"], text: string) =>
  Effect.gen(function* () {
    const address = Address.make(text)
    const { reason } = yield* Effect.flip(transport.dial(address))
    const { detail } = yield* Effect.flip(transport.listen(address))
    return [reason, detail]
  })

const everywhere = ["0.0.0.0:7400", "[::]:7400", "10.0.0.6:7400", "example.org:7400"]

it.effect("[SE8] an unauthenticated transport is restricted to addresses of this machine", () =>
  Effect.gen(function* () {
    const transport = Transport.make(implementation)
    for (const text of everywhere) {
      const [dialled, listened] = yield* outcomes(transport, text)
      assert.match(dialled!, /not on this machine.*set DISTRI_KEY/)
      assert.match(listened!, /set DISTRI_KEY.* or listen on 127\.0\.0\.1:7400$/)
    }
    for (const text of ["127.0.0.1:1", "[::1]:1", "localhost:1"])
      assert.deepStrictEqual(yield* outcomes(transport, text), ["dialled", "listened"])
  })
)

it.effect("[SE8] an authenticated transport may use any address", () =>
  Effect.gen(function* () {
    const transport = Transport.make({ ...implementation, isProven: true })
    for (const text of everywhere)
      assert.deepStrictEqual(yield* outcomes(transport, text), ["dialled", "listened"])
  })
)

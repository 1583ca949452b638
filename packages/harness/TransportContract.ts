/** Runs the contract tests of `Transport` in Vitest. The memory, TCP, TLS and simulated transports do so. */
import { describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type { Test } from "../simulation/src/contract/transport/harness.ts"
import { type RawNetwork, tests } from "../simulation/src/contract/TransportContract.ts"
import type { Transport } from "../rpc/src/transport/Transport.ts"

export const transportContract = (
  name: string,
  transport: Layer.Layer<Transport | RawNetwork>
): void => {
  describe(`${name} keeps the contract of a transport`, () =>
    contract((title, body, limits = Layer.empty) =>
      it.effect(title, () => Effect.provide(body, Layer.provide(transport, limits)))
    ))
}

/** All tests of the contract, each run by `test`. */
export const contract = (test: Test): void => {
  for (const { limits, name, run } of tests) test(name, run, limits)
}

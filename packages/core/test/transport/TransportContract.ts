/**
 * The contract tests that every transport must pass. The memory, TCP and simulated transports all run
 * this suite.
 *
 * A transport under test provides its layer and a `RawNetwork`, which opens raw sockets that can
 * violate the framing.
 */
import { describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type { Transport } from "../../src/transport/Transport.ts"
import { addresses } from "./contract/addresses.ts"
import { consuming, receivingByConsume, withoutConsume } from "./contract/consuming.ts"
import { ends } from "./contract/ends.ts"
import { frames } from "./contract/frames.ts"
import { handlers } from "./contract/handlers.ts"
import { limits } from "./contract/limits.ts"
import type { RawNetwork, Test } from "./contract/harness.ts"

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
  for (const [way, by] of [
    ["receive", test],
    ["consume", receivingByConsume(test)]
  ] as const) {
    describe(`frames, by ${way}`, () => frames(by))
    describe(`limits, by ${way}`, () => limits(by))
    describe(`ends, by ${way}`, () => ends(by))
    describe(`handlers and scopes, by ${way}`, () => handlers(by))
  }
  describe("consume", () => consuming(test))
  describe("consume, on a connection that does not implement it", () =>
    consuming(withoutConsume(test)))
  describe("addresses", () => addresses(test))
}

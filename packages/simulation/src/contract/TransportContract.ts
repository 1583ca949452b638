/**
 * The contract tests that every implementation of `Transport` must pass (the rules TR in SPEC.md). Each test is
 * an Effect that dies if the transport violates its rule.
 *
 * A test file provides the transport and a `RawNetwork`, and runs each test in its own scope, with a
 * `TestClock`:
 *
 * ```ts
 * for (const { name, run, limits } of tests)
 *   it.effect(name, () => Effect.provide(run, Layer.provide(MyTransportAndRawNetwork, limits)))
 * ```
 *
 * The tests expect the framing of `FramedSocket`, and listen on loopback addresses.
 */
import type { Transport } from "@distri/rpc/transport/Transport"
import * as Layer from "effect/Layer"
import type { ContractTest } from "./protocol/ContractTest.ts"
import { addresses } from "./transport/addresses.ts"
import { consuming, receivingByConsume, withoutConsume } from "./transport/consuming.ts"
import { ends } from "./transport/ends.ts"
import { frames } from "./transport/frames.ts"
import { handlers } from "./transport/handlers.ts"
import type { RawNetwork, Test } from "./transport/harness.ts"
import { limits } from "./transport/limits.ts"

export { RawNetwork, type RawPeer } from "./transport/harness.ts"

/** @category models */
export interface TransportTest extends ContractTest<Transport | RawNetwork> {
  /** The `TransportLimits` that the test needs. Provide them to the layer of the transport. */
  readonly limits: Layer.Layer<never>
}

const group = (title: string, define: (test: Test) => void): ReadonlyArray<TransportTest> => {
  const defined: Array<TransportTest> = []
  define((name, run, limits = Layer.empty) =>
    defined.push({ name: `${title}: ${name}`, run, limits }))
  return defined
}

/** Runs a suite twice: with `receive`, and with `consume` in its place. */
const bothWays = (title: string, suite: (test: Test) => void) => [
  ...group(`${title}, by receive`, suite),
  ...group(`${title}, by consume`, (test) => suite(receivingByConsume(test)))
]

/**
 * All contract tests.
 *
 * @category constants
 */
export const tests: ReadonlyArray<TransportTest> = [
  ...bothWays("frames", frames),
  ...bothWays("limits", limits),
  ...bothWays("ends", ends),
  ...bothWays("handlers and scopes", handlers),
  ...group("consume", consuming),
  ...group("consume, on a connection that does not implement it", (test) =>
    consuming(withoutConsume(test))
  ),
  ...group("addresses", addresses)
]

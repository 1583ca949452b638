/** Checks that a graceful shutdown of in-memory nodes preserves acknowledged writes. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { long } from "../../../harness/tags.ts"
import type { Fault } from "../../src/program/Fault.ts"
import * as Sim from "../../src/Sim.ts"
import { cloudOptions } from "./cloud.ts"

const stops = (at: number, node: string): Fault => ({ kind: "restart", at, node, downMs: 1_000 })

/** Returns the violations of a run in which each message takes up to `extraMs` longer. */
const run = Effect.fnUntraced(function* (
  nodes: number,
  extraMs: number,
  stopping: ReadonlyArray<Fault>
) {
  const faults: ReadonlyArray<Fault> = [
    { kind: "storm", at: 8_000, forMs: 30_000, extraMs },
    ...stopping
  ]
  const cloud = { seed: extraMs + 1, nodes, seconds: 40, clients: 1, rounds: 40, faults }
  // A graceful shutdown must not lose data.
  const { canLose: _, ...options } = cloudOptions(cloud)
  return (yield* Sim.run(options)).violations
})

describe("an in-memory node that shuts down on a slow network", () => {
  long(it.effect.each([300, 500]))(
    "[LM24] as the only voter, exits once its successor no longer needs it: %i ms per message",
    (extraMs) =>
      Effect.gen(function* () {
        assert.deepStrictEqual(yield* run(2, extraMs, [stops(10_000, "n1")]), [])
      })
  )

  long(
    it.effect.each([
      [0, 300],
      [500, 2_500]
    ] as const)
  )(
    "[LM24] as the only voter, waits for a restarting node: %i ms per message, %i ms later",
    ([extraMs, laterMs]) =>
      Effect.gen(function* () {
        const both = [stops(10_000, "n2"), stops(10_000 + laterMs, "n1")]
        assert.deepStrictEqual(yield* run(2, extraMs, both), [])
      })
  )

  it.effect("[LM10] transfers leadership to a node that is not shutting down too", () =>
    Effect.gen(function* () {
      const both = [stops(10_000, "n1"), stops(10_050, "n2")]
      // On slower networks, the two nodes cannot always leave within their limit of 8 s.
      assert.deepStrictEqual(yield* run(3, 300, both), [])
    })
  )
})

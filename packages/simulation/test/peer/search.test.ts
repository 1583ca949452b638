// @module-tag long
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { Sim } from "../../src/index.ts"
import { foundedMs } from "../cloud/cloud.ts"
import { peerOptions } from "./search.ts"

it.effect(
  "[PE1] [PE2] [PE5] [PE6] views are counted right under revocations, partitions and crashes",
  () =>
    Effect.gen(function* () {
      const faults = { partitions: true, crashes: true, resets: true, fromMs: foundedMs }
      const { violations, history } = yield* Sim.runTwice(
        peerOptions({
          hasPeers: true,
          seed: 1,
          nodes: 3,
          clients: 3,
          seconds: 30,
          livenessPhase: 12_000,
          faults
        })
      )
      assert.deepStrictEqual(violations, [])
      const answered = history.filter(({ outcome }) => outcome !== undefined)
      assert.includeMembers(
        answered.map(({ input }) => input.call),
        ["access", "race", "change", "revoke"]
      )
    })
)

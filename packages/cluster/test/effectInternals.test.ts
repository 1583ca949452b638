import { makeEffectCheck } from "@distri/rpc/base/effectCheck"
import { assert, it } from "@effect/vitest"
import { readFileSync } from "node:fs"
import { platformUsesOf } from "../../harness/platformUses.ts"
import * as Internals from "../src/storage/effectInternals.ts"
import { probes } from "../src/runner/effectProbes.ts"

it("[OP4] the installed Effect passes the probes of a runner, which a simulation cannot notice", () => {
  assert.deepEqual(platformUsesOf(makeEffectCheck("test", probes)), [])
})

it("Effect cancels a run with the signal that earlier releases have stored", () => {
  const file = new URL(import.meta.resolve("effect/cluster/ClusterWorkflowEngine"))
  assert.include(readFileSync(file, "utf8"), `"${Internals.interruptSignal}"`)
})

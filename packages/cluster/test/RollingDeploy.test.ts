// @module-tag long
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { hasAllKindsWaited } from "./deploy/customer.ts"
import * as Simulation from "./deploy/simulation.ts"

it.effect.each([4, 11])(
  "[WF12] runs and jobs wait through a deploy and a rollback under load, and end right (seed %i)",
  (seed) => Effect.map(Simulation.run(seed), (tally) => assert.isTrue(hasAllKindsWaited(tally)))
)

// @module-tag long
import { assert, it } from "@effect/vitest"
import { Sim } from "distri/simulation"
import { Effect } from "effect"
import { AddPicture } from "./api.ts"
import { app } from "./app.ts"

it("[FI10] the check uploads pictures, and stores them", async () => {
  let stored = 0
  await Effect.runPromise(
    Sim.check(app, {
      seeds: [2],
      invariants: {
        counts: ({ calls }) => Effect.sync(() => void (stored += calls(AddPicture).length))
      }
    })
  )
  assert.isAbove(stored, 0)
})

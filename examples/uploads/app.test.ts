import { assert, it } from "@effect/vitest"
import { Sim } from "distri/simulation"
import { Effect } from "effect"
import { GetPicture } from "./api.ts"
import { app } from "./app.ts"

it("[FI10] the check uploads pictures, stores them, and finds them again", async () => {
  let found = 0
  await Effect.runPromise(
    Sim.check(app, {
      seeds: 2,
      invariants: {
        counts: ({ calls }) => Effect.sync(() => void (found += calls(GetPicture).length))
      }
    })
  )
  assert.isAbove(found, 0)
}, 60_000)

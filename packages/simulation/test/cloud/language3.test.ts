// @module-tag long
import { Database } from "@distri/core/database/node/Database"
import { assert, it } from "@effect/vitest"
import * as Tree from "@distri/store/tree/Tree"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Sim from "../../src/program/Sim.ts"
import { cloudOptions } from "./cloud.ts"
import { withFaultsInBuilds, withLanguage3 } from "./language3.ts"

it.effect("[SIM12] mutations take effect once, and a built index equals a scan, under faults", () =>
  Effect.gen(function* () {
    const faults = { crashes: true, resets: true, fromMs: 6_000 }
    const run = {
      seed: 5,
      nodes: 3,
      seconds: 20,
      healing: 6_000,
      clients: 2,
      hasDisk: true,
      faults
    }
    const alone = { ...cloudOptions(run), client: () => Effect.void }
    const options = withFaultsInBuilds(withLanguage3(alone, run), run)
    const seen = new Set<string>()
    const observe = Sim.invariant("Observed", (world) => {
      for (const services of world.running().values()) {
        const { builds, collections } = Context.get(services, Database).host!.current()
        if (builds[0]?._tag === "Running") seen.add("a build")
        if (Tree.get(collections, "items")?.indexes.length) seen.add("an index")
        if (Tree.get(collections, "counts")?.documents.size) seen.add("counts")
      }
      return undefined
    })
    const { violations } = yield* Sim.run({ ...options, check: [...options.check!, observe] })
    assert.deepStrictEqual(violations, [])
    assert.sameMembers([...seen], ["a build", "an index", "counts"])
  })
)

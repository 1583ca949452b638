// @module-tag long
import { Database } from "@distri/database/node/Database"
import { assert, it } from "@effect/vitest"
import * as Tree from "@distri/store/tree/Tree"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { withBugs } from "../../../harness/mutants/withBugs.ts"
import * as Sim from "../../src/Sim.ts"
import { cloudOptions } from "./cloud.ts"
import { withFaultsInBuilds, withLanguage3 } from "./language3.ts"

it.effect("[SIM12] mutations take effect once, and a built index equals a scan, under faults", () =>
  Effect.gen(function* () {
    const faults = { crashes: true, resets: true, fromMs: 6_000 }
    const run = {
      seed: 5,
      nodes: 3,
      seconds: 20,
      livenessPhase: 6_000,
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

const load = async () => ({ ...(await import("./cloud.ts")), ...(await import("./language3.ts")) })

it.effect.each([
  ["adoptAfterNewTerm", "AdoptedState"],
  ["readUncommitted", "ReadCommitted"]
] as const)("[SIM8] [FN61] the simulated cloud finds the bug %s", ([bug, rule]) =>
  Effect.gen(function* () {
    // The first client keeps calling the first leader, which the other nodes replace meanwhile.
    const faults = [
      { kind: "partition", shape: "split", nodes: ["n1", "c1"], at: 4_000, forMs: 4_000 }
    ] as const
    const rulesBrokenBy = (code: Awaited<ReturnType<typeof load>>, seed: number) => {
      const run = { seed, nodes: 3, seconds: 9, livenessPhase: 6_000, clients: 2, faults }
      const plan = { fromMs: 0, buildsMs: [], isBusy: true }
      const alone = { ...code.cloudOptions(run), client: () => Effect.void }
      return Effect.map(Sim.run(code.withLanguage3(alone, run, plan)), ({ violations }) =>
        violations.map((violation) => violation.rule)
      )
    }
    const broken = yield* Effect.promise(() => withBugs([bug], load))
    let seed = 1
    while (!(yield* rulesBrokenBy(broken, seed)).includes(rule)) assert.isBelow(++seed, 8)
    assert.deepEqual(yield* rulesBrokenBy(yield* Effect.promise(load), seed), [])
  })
)

/** Checks that the simulator detects injected bugs. Otherwise a passing run would prove nothing. */
// @module-tag long
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Sim from "../../src/Sim.ts"
import type { Fault } from "../../src/program/Fault.ts"
import { cloudOptionsWith } from "./broken.ts"
import { cloudOptions } from "./cloud.ts"
import { makeCrowd } from "./crowd.ts"

const faults = { partitions: true, slowness: true, resets: true, crashes: true, fromMs: 3_000 }
/** With so many clients, some read while others write. */
const inMemory = { nodes: 3, seconds: 10, livenessPhase: 8_000, clients: 8, rounds: 200, faults }
/** One node hears late of the others, so its rounds of reads last while writes are acknowledged. */
const lagging = {
  nodes: 3,
  seconds: 6,
  livenessPhase: 4_000,
  clients: 16,
  rounds: 60,
  network: { delayMinMs: 0.1, delayMaxMs: 2, lossRatio: 0 },
  faults: ["n1", "n2"].map((from): Fault => ({
    kind: "slowLink",
    at: 2_000,
    forMs: 4_000,
    from,
    to: "n3",
    extraMs: 400
  }))
}
/** The power fails for all nodes at once, again and again. */
const blackouts = [7_000, 8_500, 10_000, 11_500, 18_000, 24_000, 30_000].flatMap((at) =>
  ["n1", "n2", "n3"].map((node): Fault => ({
    kind: "crash",
    at,
    node,
    downMs: 300,
    afterTasks: 0,
    isSilent: true,
    losesDisk: false
  }))
)

/**
 * The first seed of so many at which the clients see what is broken, by one of `rules` if they are given. A
 * stale read may also end a client early, by missing a new collection.
 */
const firstBroken = Effect.fnUntraced(function* <A, B, E>(
  run: (seed: number) => Effect.Effect<Sim.Report<A, B>, E>,
  seedsMax: number,
  rules?: ReadonlyArray<string>
) {
  for (let seed = 1; seed <= seedsMax; seed++) {
    const report = yield* run(seed)
    const [first] = report.violations
    if (first !== undefined && (rules?.includes(first.rule) ?? true)) return report
  }
  return assert.fail(`${seedsMax} seeds show nothing`)
})

describe("the simulated cloud finds", () => {
  it.effect.each([
    ["readLocally", ["Linearizable", "Fresh"], inMemory],
    ["joinRunningRound", ["Linearizable", "Fresh"], lagging],
    // A write that takes effect twice shows in the history, or a client hears that what it adds is there.
    ["skipSessions", ["Linearizable", "ClientFailed"], inMemory]
  ] as const)("[SIM8] a build that breaks a rule of the log: %s", ([name, rules, world]) =>
    Effect.gen(function* () {
      const broken = yield* cloudOptionsWith(name)
      const search = firstBroken((seed) => Sim.run(broken({ ...world, seed })), 40, rules)
      const { seed } = yield* search
      const whole = yield* Sim.run(cloudOptions({ ...world, seed }))
      assert.deepStrictEqual(whole.violations, [])
    })
  )

  it.effect("[SIM8] a build that acknowledges writes before they are durable", () =>
    Effect.gen(function* () {
      const run = blackedOut(yield* cloudOptionsWith("acknowledgeBeforeSync"))
      const { violations, seed } = yield* firstBroken(run, 10)
      // Either a writer reads a count that differs from the acknowledged one, or a node stops because
      // committed entries are missing.
      const { detail, rule } = violations[0]!
      if (rule === "NodeEnded") assert.include(detail, "RA4")
      else assert.include(["Verify", "ClientFailed"], rule)
      assert.deepStrictEqual((yield* blackedOut(cloudOptions)(seed)).violations, [])
    })
  )
})

/** Crashes all nodes while many writes are in flight. */
const blackedOut = (optionsOf: typeof cloudOptions) => (seed: number) => {
  const crowd = makeCrowd(6)
  const cloud = { seed, nodes: 3, seconds: 32, livenessPhase: 8_000, clients: 1, hasDisk: true }
  const options = optionsOf({ ...cloud, faults: blackouts })
  return Sim.run({
    ...options,
    hardware: Sim.disksThatSyncWithin(300),
    client: crowd.program,
    verify: crowd.verify
  })
}

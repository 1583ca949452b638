/**
 * Tests whole runs. `SEED=41 npx -y pnpm@12 unit Simulation` replays one seed and prints its violation.
 * `RUNS=N` runs more seeds than usual.
 */
import { execFileSync } from "node:child_process"
import { assert, describe, it } from "@effect/vitest"
import { describeFailure, replayCommand } from "./describe.ts"
import type { Fault } from "./Fault.ts"
import type { Invariant } from "./Invariant.ts"
import type { Report, RunOptions } from "./Report.ts"
import { swarm } from "./Schedule.ts"
import { faultsOf, run, runAndCheckDeterminism } from "./Simulation.ts"
import { addStats, describeStats, noStats, type Totals } from "../simulate/stats.ts"
import { withBugs } from "../../../harness/mutants/withBugs.ts"

type Pin = readonly [seed: number, nodes: RunOptions["nodes"]]

/** Regression seeds. If a change alters the random draws, find new seeds that expose the same bugs. */
const pinned: ReadonlyArray<Pin> = [
  // A new member discarded snapshots that were older than its membership.
  [59, 3],
  [63, 3],
  // Only a removed leader knew that its removal was committed.
  [678, 3],
  [974, 3]
]

/** The minimum average activity per run, about half of the usual. An idle run would prove nothing. */
const floors: Partial<Totals> = {
  elections: 1,
  appliedEntries: 350,
  acknowledgedWrites: 60,
  reads: 18,
  snapshotInstalls: 0.35,
  crashes: 5,
  disksLost: 0.25,
  confChanges: 10,
  livenessChecks: 0.9
}

const given = process.env["SEED"]
const runs = Number(process.env["RUNS"] ?? "300")
const part = Math.ceil(runs / 3)

const expectSound = (options: RunOptions): Report => {
  // As in `Sim.passes`, every twentieth seed also shows that a run repeats itself.
  const report = options.seed % 20 === 0 ? runAndCheckDeterminism(options) : run(options)
  if (report.violation !== undefined) assert.fail(describeFailure(options, report))
  return report
}

const pinnedRun = ([seed, nodes]: Pin): RunOptions => ({ seed, nodes })
const ordinaryRun = (seed: number): RunOptions => ({ ...swarm(seed), durationMs: 15_000 })

/** All runs that these tests make for one seed. */
const runsWith = (seed: number): ReadonlyArray<RunOptions> => [
  ...pinned.filter(([other]) => other === seed).map(pinnedRun),
  ordinaryRun(seed)
]

describe("Simulation", () => {
  if (given !== undefined) {
    const seed = Number(given)
    it.each(runsWith(seed).map((options) => [replayCommand(options), options] as const))(
      "keeps all rules: %s",
      (_line, options) => void expectSound(options),
      600_000
    )
    return
  }

  it("keeps all rules with the seeds that once found a bug", { tags: "long" }, () => {
    for (const pin of pinned) expectSound(pinnedRun(pin))
  })

  for (const number of [0, 1, 2])
    it(
      `[RA17] [RA18] stays safe under faults and recovers afterwards, part ${number}`,
      { tags: number < 2 ? ["long"] : ["long", "repeat"], timeout: 600_000 },
      () => {
        let stats = noStats
        for (let seed = 1 + number * part; seed <= (number + 1) * part; seed++) {
          stats = addStats(stats, { runs: 1, ...expectSound(ordinaryRun(seed)).stats })
        }
        // The average of a few runs is not meaningful.
        if (part < 50) return
        for (const [name, least] of Object.entries(floors) as Array<[keyof Totals, number]>) {
          assert.isAbove(stats[name] / stats.runs, least, `${name} a run: ${describeStats(stats)}`)
        }
      }
    )

  it(
    "[SIM1] has the same events and hash for the same seed, here and in another process",
    { tags: "long" },
    () => {
      const options: RunOptions = { seed: 5, nodes: 3, durationMs: 10_000 }
      const first = run(options)
      run({ ...options, seed: 6 })
      const second = run(options)
      assert.strictEqual(second.hash, first.hash)
      assert.strictEqual(second.events, first.events)
      const program = `import { run } from ${JSON.stringify(source)}
      process.stdout.write(run(${JSON.stringify(options)}).hash)`
      const other = execFileSync(
        process.execPath,
        ["--no-warnings", "--input-type=module", "--eval", program],
        { encoding: "utf8" }
      )
      assert.strictEqual(other, first.hash)
      assert.notStrictEqual(run({ ...options, seed: 7 }).hash, first.hash)
    }
  )

  it("[SIM6] gives the same run if an early fault without effect is removed", () => {
    // The spare machines do not run yet, so nothing but random numbers could differ.
    const early: ReadonlyArray<Fault> = [
      { kind: "partition", at: 100, forMs: 5_000, shape: "split", nodes: ["n6"] },
      { kind: "slowLink", at: 200, forMs: 3_000, from: "n1", to: "n7", extraMs: 900 },
      { kind: "slowDisk", at: 300, forMs: 3_000, node: "n7", syncMs: 500 },
      { kind: "pause", at: 400, forMs: 3_000, node: "n6" },
      { kind: "snapshot", at: 500, node: "n7", keep: 0 }
    ]
    const options: RunOptions = { seed: 12, nodes: 5, durationMs: 20_000 }
    const later = faultsOf(options).map((fault) => ({ ...fault, at: fault.at + 6_000 }))
    const eventsOf = (faults: ReadonlyArray<Fault>): ReadonlyArray<string> => {
      const seen: Array<string> = []
      const watch: Invariant = {
        rule: "test",
        title: "watch",
        on: ["Stepped", "Sent", "Called", "Answered", "Crashed", "SnapshotInstalled"],
        make: () => (world, event) => {
          seen.push(`${world.nowMs} ${event._tag} ${"node" in event ? event.node.name : ""}`)
          return undefined
        }
      }
      run({ ...options, faults, invariants: [watch] })
      return seen
    }
    const all = eventsOf([...early, ...later])
    assert.isAbove(all.length, 1_000)
    for (const [at] of early.entries()) {
      assert.deepStrictEqual(eventsOf([...early.toSpliced(at, 1), ...later]), all)
    }
  })

  it("[SIM5] loses no message and needs no recovery without faults", () => {
    const { violation, stats } = run({ seed: 2, nodes: 3, durationMs: 1, faults: [] })
    assert.isUndefined(violation)
    assert.strictEqual(stats.droppedMessages, 0)
    assert.isAbove(stats.acknowledgedWrites, 0)
  })

  it("[SIM9] reproduces a failure from its options, and prints the replay command", async () => {
    const bugs = ["acknowledgeBeforeCommit"] as const
    const { run } = await withBugs(bugs, () => import("./Simulation.ts"))
    const options: RunOptions = { seed: 1, nodes: 3 }
    const report = run(options)
    const text = describeFailure(options, report, undefined, bugs)
    assert.deepStrictEqual(run(options), report)
    const line = "npx -y pnpm@12 simulate raft --seed 1 --nodes 3 --break acknowledgeBeforeCommit"
    assert.isTrue(text.startsWith(`${line}\nRA12 after `), text)
    assert.strictEqual(report.lastEvents.length, 50)
  })

  it("shrinks a failure to the parts that it needs", async () => {
    const [{ run }, { shrinkRun }] = await withBugs(["acknowledgeBeforeCommit"], () =>
      Promise.all([import("./Simulation.ts"), import("./shrinkRun.ts")])
    )
    const options: RunOptions = { seed: 1, nodes: 7 }
    const found = run(options)
    const small = shrinkRun(options, found.clients, 60)
    assert.strictEqual(small.report.violation?.rule, "RA12")
    assert.strictEqual(small.options.clients, 1)
    assert.isEmpty(small.options.faults)
    assert.isBelow(small.options.nodes, 7)
  })

  it("stops and reports a run that exceeds its event budget", () => {
    const report = run({ seed: 1, nodes: 3, eventsMax: 1_000 })
    assert.strictEqual(report.violation?.rule, "BudgetExceeded")
  })
})

const source = new URL("Simulation.ts", import.meta.url).href

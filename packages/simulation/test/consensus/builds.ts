/**
 * Lists the injected bugs and how each must be detected (SIM8): one of the listed rules must fail within the
 * seed budget. The first rule is the one that the bug targets; the others may detect the bug earlier.
 */
import type { Report, RunOptions } from "./Report.ts"
import { duels, isolations, type Schedule, swarm } from "./Schedule.ts"
import { allInvariants } from "./Simulation.ts"
import { raftBugs, shellBugs } from "../../../harness/mutants/bugs.ts"
import { withBugs } from "../../../harness/mutants/withBugs.ts"

/** The bugs that `simulate raft` can have. */
export const rigBugs = { ...raftBugs, ...shellBugs }

export type Switch = keyof typeof rigBugs

export interface Build {
  readonly rules: ReadonlyArray<string>
  readonly budget: number
  /** The schedule that exposes the bug. */
  readonly schedule: Schedule
}

const build = (
  rules: ReadonlyArray<string>,
  budget: number,
  schedule: Schedule = swarm
): Build => ({ rules, budget, schedule })

/** The type requires an entry for every bug. */
export const builds: Readonly<Record<Switch, Build>> = {
  commitEarlierTerms: build(["RA6", "RA4"], 2_000),
  voteTwice: build(["RA8", "RA1", "RA7"], 200),
  answerAppendEarly: build(["RA11", "RA9"], 200),
  answerVoteEarly: build(["RA11", "RA8"], 200),
  askVoteEarly: build(["RA11"], 200),
  readWithoutRound: build(["RA13", "RA12"], 500, isolations),
  readBeforeOwnCommit: build(["RA13", "RA12"], 500, duels),
  readWithAnyFollower: build(["RA13", "RA12"], 500, isolations),
  acceptStaleAppend: build(["RA3", "RA4", "RA5", "RA7", "RA9", "RA11"], 2_000, duels),
  countLearners: build(["RA9", "RA4"], 2_000),
  changeWhilePending: build(["RA10"], 2_000),
  campaignUnapplied: build(["RA16", "RA1"], 5_000),
  dropCommitFromBatch: build(["RA16", "RA1"], 5_000),
  staleStorageAnswer: build(["RA9"], 5_000, duels),
  voteForStaleLog: build(["RA4", "RA9"], 2_000),
  truncateOnEveryAppend: build(["RA7", "RA4", "RA9", "RA11"], 2_000),
  forgetVoteOnRestart: build(["RA8", "RA1"], 200),
  memoryKeepsId: build(["RA4", "RA7", "RA8", "RA9"], 500),
  answerBeforeSync: build(["RA11", "RA9"], 200),
  persistedBeforeSync: build(["RA9", "RA11"], 200),
  catchUpMissedTicks: build(["RA18"], 200),
  losesTruncation: build(["RA3", "RA16"], 500, duels),
  acceptTornBatch: build(["RA16", "RA7"], 200, duels),
  acknowledgeBeforeCommit: build(["RA12"], 200),
  snapshotWithoutSessions: build(["RA14", "RA12", "RA5"], 100),
  readBeforeApplied: build(["RA12", "RA13"], 500)
}

export const switches: ReadonlyArray<Switch> = Object.keys(rigBugs) as ReadonlyArray<Switch>

export const isSwitch = (name: string): name is Switch => Object.hasOwn(rigBugs, name)

/** Runs a simulation of the build with this bug. */
export const runWith = async (name: Switch) =>
  (await withBugs([name], () => import("./Simulation.ts"))).run

export interface Found {
  readonly options: RunOptions
  readonly report: Report
  /** The number of seeds run, including the failing one. */
  readonly seeds: number
}

/**
 * Runs up to `seeds` seeds, starting at `from`, until one violates a rule. With `only`, all other rules are
 * ignored, including the Raft core's own assertions.
 */
export const find = async (
  name: Switch,
  from: number,
  seeds: number,
  only?: ReadonlyArray<string>
): Promise<Found | undefined> => {
  const run = await runWith(name)
  const invariants = allInvariants.filter(({ rule }) => only?.includes(rule) ?? true)
  for (let seed = from; seed < from + seeds; seed++) {
    const options: RunOptions = {
      ...builds[name].schedule(seed),
      ...(only === undefined ? {} : { invariants })
    }
    const report = run(options)
    if (report.violation === undefined) continue
    if (only?.includes(report.violation.rule) ?? true) {
      return { options, report, seeds: seed - from + 1 }
    }
  }
  return undefined
}

/** `simulate cloud`: simulates whole clouds, and checks their clients' results. */
import { writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import type { Disk } from "@distri/log/storage/Disk"
import * as Effect from "effect/Effect"
import { describeFailure } from "../../src/program/describe.ts"
import type { Report } from "../../src/program/Report.ts"
import { shrinkRun } from "../../src/program/shrinkRun.ts"
import * as Sim from "../../src/Sim.ts"
import { bankOptions } from "../cloud/bank.ts"
import { type CloudRun, cloudOptions } from "../cloud/cloud.ts"
import { withFaultsInBuilds, withLanguage3 } from "../cloud/language3.ts"
import { withLastingFault } from "../cloud/lastingFault.ts"
import { withLiveness } from "../cloud/liveness.ts"
import { peerOptions } from "../peer/search.ts"
import { help, parse, runsOf } from "./cloudOptions.ts"
import { wholeOf } from "../../../harness/commandLine.ts"
import { print, progress } from "./progress.ts"
import { search } from "./search.ts"

interface Failure {
  readonly run: CloudRun
  readonly report: Report
}

interface Done {
  readonly ran: number
  readonly simulatedMs: number
  readonly events: number
  readonly calls: number
  readonly answered: number
  readonly faults: number
  readonly failures: ReadonlyArray<Failure>
}

const nothing: Done = {
  ran: 0,
  simulatedMs: 0,
  events: 0,
  calls: 0,
  answered: 0,
  faults: 0,
  failures: []
}

/** One in this many seeds is run twice, and both runs must have the same hash (SIM1). */
const twiceEvery = 20

const optionsOf = (run: CloudRun): Sim.Options<any, any, Disk> => {
  if (run.hasPeers === true) return peerOptions(run)
  if (run.hasTransactions === true) return bankOptions(run)
  const workload = withLanguage3(cloudOptions(run), run)
  return withFaultsInBuilds(withLastingFault(withLiveness(workload)), run)
}

const runOne = async (run: CloudRun): Promise<Done> => {
  const runOnce = run.seed % twiceEvery === 0 ? Sim.runTwice : Sim.run
  const report = await Effect.runPromise(runOnce(optionsOf(run)))
  const { history, events, simulatedMs, faults, violations } = report
  return {
    ran: 1,
    simulatedMs,
    events,
    calls: history.length,
    answered: history.filter(({ outcome }) => outcome !== undefined).length,
    faults: faults.length,
    // The history is too large to send between processes.
    failures: violations.length === 0 ? [] : [{ run, report: { ...report, history: [] } }]
  }
}

const added = (left: Done, right: Done): Done => ({
  ran: left.ran + right.ran,
  simulatedMs: left.simulatedMs + right.simulatedMs,
  events: left.events + right.events,
  calls: left.calls + right.calls,
  answered: left.answered + right.answered,
  faults: left.faults + right.faults,
  failures: [...left.failures, ...right.failures]
})

/** Runs a batch of seeds in one process. */
export const work = async (runs: ReadonlyArray<CloudRun>): Promise<Done> => {
  let done = nothing
  for (const run of runs) done = added(done, await runOne(run))
  return done
}

export const repeatLine = (
  run: CloudRun,
  faultsFile: string | undefined,
  bugs: ReadonlyArray<string> = []
): string => {
  const { seed, interleave, nodes, seconds, hasDisk, clients, rounds } = run
  const words = [
    `--seed ${seed}`,
    `--nodes ${nodes}`,
    ...(interleave === undefined ? [] : [`--interleave ${interleave}`]),
    ...(seconds === 60 ? [] : [`--seconds ${seconds}`]),
    ...(hasDisk === true ? ["--disk"] : []),
    ...(run.hasPeers === true ? ["--peers"] : []),
    ...(run.hasTransactions === true ? ["--transactions"] : []),
    ...(clients === undefined ? [] : [`--clients ${clients}`]),
    ...(rounds === undefined ? [] : [`--rounds ${rounds}`]),
    ...bugs.map((name) => `--break ${name}`),
    ...(faultsFile === undefined ? [] : [`--faults ${faultsFile}`])
  ]
  return `npx -y pnpm@12 simulate cloud ${words.join(" ")}`
}

const inShort = ({ run: { seed, nodes }, report: { violations } }: Failure): string =>
  `seed ${seed}, ${nodes} nodes: ${violations.map(({ rule, detail }) => `${rule} ${detail.split("\n")[0]}`).join("; ")}`

/** For a run whose faults differ from those that its replay command would draw. */
const kept = (run: CloudRun, faults: Report["faults"]): string => {
  const file = join(tmpdir(), `distri-faults-${run.seed}-${process.pid}.json`)
  writeFileSync(file, `${JSON.stringify(faults, undefined, 2)}\n`)
  return file
}

const tell = async (
  { run, report }: Failure,
  { break: bugs, kinds, shrink, faults }: ReturnType<typeof parse>["values"]
): Promise<void> => {
  const drawn = faults === undefined && kinds !== undefined ? ` --kinds ${kinds}` : ""
  const line = `${repeatLine(run, faults, bugs)}${drawn}`
  print(describeFailure(report, () => line))
  if (!shrink) return
  const small = await Effect.runPromise(shrinkRun(optionsOf(run), report, 200))
  if (small === undefined) return print("\nthe failure did not reproduce, so it cannot be shrunk")
  const { nodes, clients, rounds } = small.options
  const smaller = { ...run, nodes, clients, rounds }
  print(`\nsmallest after ${small.runs} runs:`)
  print(
    describeFailure(small.report, () => repeatLine(smaller, kept(run, small.report.faults), bugs))
  )
}

export const main = async (args: ReadonlyArray<string>): Promise<void> => {
  const { values } = parse(args)
  if (values.help) return print(help)
  const runs = runsOf(values)
  let total = nothing
  const report = progress(runs.length)
  await search<CloudRun, Done>({
    subject: "cloud",
    runs,
    chunk: 1,
    jobs: wholeOf("jobs", values.jobs, 1),
    work,
    onDone: (done) => {
      total = added(total, done)
      report(done, false)
      if (values.all) for (const failure of done.failures) print(inShort(failure))
      return done.failures.length > 0 && !values.all
    }
  })
  report(nothing, true)
  print(`${total.calls} calls, ${total.answered} answered, ${total.faults} faults`)
  const failures = total.failures.toSorted((left, right) => left.run.seed - right.run.seed)
  const [first] = failures
  if (first === undefined) return
  process.exitCode = 1
  await tell(first, values)
}

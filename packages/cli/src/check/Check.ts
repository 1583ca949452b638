/** `distri check`: simulates a project's `app` with drawn calls and faults, on all cores, and shrinks a failure. */
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import { availableParallelism } from "node:os"
import * as Deferred from "effect/Deferred"
import { AddressFlag } from "../terminal/Connection.ts"
import * as Files from "../terminal/Files.ts"
import {
  countFlag,
  durationFlag,
  optionalArgument,
  optionalFlag,
  textFlag
} from "../terminal/Flags.ts"
import {
  describe,
  formatDuration,
  formatNumber,
  note,
  noteIgnored,
  plural,
  report
} from "../terminal/Output.ts"
import { failCommand } from "../terminal/Program.ts"
import * as Progress from "../terminal/Progress.ts"
import type { RunProgress } from "./RunProgress.ts"
import * as Thread from "./Thread.ts"
import type { Finding } from "./worker.ts"

const defaults = { seeds: 100, stallMaxMs: 60_000 }
const defaultsWithBackup = { seeds: 2, stallMaxMs: 600_000 }

const seedFlag = (name: string, description: string) =>
  optionalFlag(
    Flag.Int(name).pipe(
      Flag.withMetavar("N"),
      Flag.filter(
        (seed) => seed >= 0 && seed < 2 ** 32,
        () => "an integer from 0 to 4294967295"
      )
    ),
    description
  )

const msFlag = (name: string, description: string) =>
  optionalFlag(Flag.map(durationFlag(name), Duration.toMillis), description)

const flags = {
  path: optionalArgument(
    "PATH",
    "A folder with app.ts and optionally check.ts, or a module that exports app. Default: this folder"
  ),
  seeds: countFlag(
    "seeds",
    `How many seeds to run. Default: as set in check.ts, else ${defaults.seeds}, or ${defaultsWithBackup.seeds} with --from`
  ),
  firstSeed: seedFlag("first-seed", "The first seed to run. Default: 1"),
  seed: seedFlag("seed", "Runs only this seed, and shows what the program prints"),
  timeMs: msFlag(
    "time",
    "Stops after this time, but runs at least one seed. Without --seeds, runs for the whole time"
  ),
  coverageMin: optionalFlag(
    Flag.Finite("coverage-min").pipe(
      Flag.withMetavar("SHARE"),
      Flag.filter(
        (share) => share >= 0 && share <= 1,
        () => "a fraction from 0 to 1, such as 0.9"
      )
    ),
    "The minimum fraction of services that must succeed. Default: as set in check.ts, else 0"
  ),
  workers: countFlag(
    "workers",
    "How many seeds run in parallel. Default: based on CPU cores and memory"
  ),
  timeoutMs: msFlag(
    "seed-timeout",
    "A wall-clock timeout for each seed. By default, a seed is limited only by the work that it does"
  ),
  from: optionalFlag(
    Flag.withMetavar(Flag.File("from", { mustExist: true }), "BACKUP"),
    "Starts the cloud from this backup"
  ),
  previous: textFlag(
    "previous",
    "DIR",
    "A checkout of the deployed release. Simulates a rolling deploy from that release, and the rollback"
  )
}

type Input = Command.Command.Config.Infer<typeof flags>

interface Failure {
  readonly seed: number
  readonly finding: Finding | Thread.ThreadLost
}

export const check = Command.make(
  "check",
  flags,
  Effect.fnUntraced(function* (input) {
    const { firstSeed, from, path = ".", previous, seed, seeds, timeMs } = input
    yield* noteIgnored({ address: (yield* AddressFlag) !== undefined }, "on a simulated cloud")
    if (seed !== undefined && (seeds ?? firstSeed ?? timeMs) !== undefined)
      return yield* failCommand("--seed runs one seed; leave out --seeds, --first-seed and --time")
    const settings = {
      path,
      from,
      previous,
      stallMaxMs: Math.max(defaultsOf(input).stallMaxMs, input.timeoutMs ?? 0),
      timeoutMs: input.timeoutMs ?? Infinity,
      showsOutput: seed !== undefined
    }
    const { failure, shortfall, summary, tables, text } = yield* Effect.scoped(
      search(input, settings)
    )
    if (failure === undefined) {
      if (shortfall === undefined) return yield* report({ passed: true, ...summary }, text)
      yield* report({ passed: false, rule: "Coverage", detail: shortfall, ...summary }, text)
      return yield* failCommand(shortfall)
    }

    const { detail, rule } = failure.finding
    const command = commandFor(input, failure.seed)
    const explanation = yield* Effect.scoped(explain(failure, settings))
    yield* report(
      {
        passed: false,
        seed: failure.seed,
        rule,
        detail,
        command,
        explanation,
        exposures: summary.exposures
      },
      [command, explanation, ...(tables.length > 0 ? ["", ...tables] : [])].join("\n")
    )
    return yield* failCommand(`seed ${failure.seed} failed the check ${rule}`)
  })
).pipe(
  describe(
    "Tests your program in the simulator, with generated calls and injected faults. Requires no running cloud and no test code. Exit status 1: a seed violates a rule, or too few services succeed",
    "distri check",
    "distri check --time 10m --first-seed 1000",
    "distri check --from shop.backup --previous ../deployed"
  )
)

const defaultsOf = ({ from }: Input) => (from === undefined ? defaults : defaultsWithBackup)

const search = Effect.fnUntraced(function* (input: Input, settings: Thread.Settings) {
  const startedMs = performance.now()
  const elapsedMs = () => Math.round(performance.now() - startedMs)
  let describeProgress: (() => string) | undefined = undefined
  yield* showProgress(() => describeProgress?.() ?? "importing the program")
  // One thread loads first, since the project may name the seeds.
  const [first, Coverage, Exposure] = yield* Effect.all(
    [
      Thread.start(settings),
      Effect.promise(() => import("@distri/simulation/app/Coverage")),
      Effect.promise(() => import("@distri/simulation/app/exposures/Exposure"))
    ],
    { concurrency: 3 }
  )
  const { at, count } = seedsOf(input, first.seeds)
  let [ran, coverage, access] = [0, Coverage.empty, Exposure.none]
  /** An exposure does not stop the search, so that one check lists all. */
  let exposed: Failure | undefined
  const notes = new Set<string>()
  const warnings: Record<string, string> = {}
  const ofCount = count === Infinity ? "" : ` of ${formatNumber(count)}`
  /** The seeds that are running, oldest first. */
  const running = new Map<number, RunProgress>()
  describeProgress = () => {
    const [oldest] = running
    return `checking: ${plural(ran, "seed")}${ofCount} done${oldest ? ` (${describeRun(...oldest)})` : ""}`
  }

  const runOn = (thread: Thread.Thread) => (seed: number) =>
    Effect.sync(() => running.set(seed, thread.progress)).pipe(
      Effect.andThen(thread.check(seed)),
      Effect.ensuring(Effect.sync(() => running.delete(seed))),
      Effect.map((result): Failure | undefined => {
        ran += 1
        coverage = Coverage.merge(coverage, result.coverage)
        access = Exposure.merge(access, result.access)
        const [finding] = result.exposed ?? []
        if (finding && seed < (exposed?.seed ?? Infinity)) exposed = { seed, finding }
        Object.assign(warnings, result.warnings)
        // Other seeds would repeat them, with other counts.
        if (notes.size === 0) for (const text of result.notes ?? []) notes.add(text)
        return result.finding && { seed, finding: result.finding }
      }),
      Effect.catchTag("ThreadLost", (finding) => Effect.succeed<Failure>({ seed, finding }))
    )
  const length = Math.min(count, input.workers ?? (yield* workersFor(input.from)))
  const workers = Array.from({ length }, (_, index) =>
    Effect.map(index === 0 ? Effect.succeed(first) : Thread.start(settings), runOn)
  )
  const isOver = () => elapsedMs() >= (input.timeMs ?? Infinity)
  const timeUp = Effect.sleep(Math.max(0, (input.timeMs ?? Infinity) - elapsedMs()))
  const failure = (yield* firstFailure(seedsUntil(isOver, at, count), workers, timeUp)) ?? exposed
  // The list of exposures is only as complete as the services that have succeeded.
  const hasRunAll = failure === exposed
  const tables = [...(hasRunAll ? [Coverage.describe(coverage)] : []), ...Exposure.describe(access)]
  const summary = {
    files: first.files,
    seeds: ran,
    ms: elapsedMs(),
    coverage: Coverage.withoutHints(coverage),
    neverReturnedData: Coverage.neverReturnedData(coverage),
    exposures: access.exposures
  }
  const coverageMin = input.coverageMin ?? (input.seed === undefined ? first.coverageMin : 0)
  const shortfall = Coverage.findShortfall(coverage, coverageMin)
  const verdict = `${first.files.join(" with ")}: ${plural(ran, "seed")} ${shortfall ? "ran" : "passed"} in ${formatDuration(summary.ms)}`
  return {
    failure,
    shortfall,
    summary,
    tables,
    text: [...tables, ...notes, ...Object.values(warnings), verdict].join("\n")
  }
})

const describeRun = (seed: number, { checkedCount, eventCount, simulatedMs }: RunProgress) =>
  `seed ${seed}: ${formatDuration(simulatedMs)} simulated, ${plural(eventCount, "event")}, ${plural(checkedCount, "check")}`

/** The first seed runs in any case. */
function* seedsUntil(isOver: () => boolean, at: (place: number) => number, count: number) {
  for (let place = 0; place < count && (place === 0 || !isOver()); place += 1) yield at(place)
}

/** A flag replaces the seeds of the project's options. */
const seedsOf = (input: Input, listed: Thread.Thread["seeds"]) => {
  const { firstSeed, seed, seeds, timeMs } = input
  if (seed !== undefined) return { count: 1, at: () => seed }
  if (Array.isArray(listed) && (seeds ?? firstSeed ?? timeMs) === undefined)
    return { count: listed.length, at: (place: number): number => listed[place] }
  const usual = typeof listed === "number" ? listed : defaultsOf(input).seeds
  const count = seeds ?? (timeMs === undefined ? usual : Infinity)
  return { count, at: (place: number) => (firstSeed ?? 1) + place }
}

/** A thread holds the database of each node, and their disks. */
const workersFor = Effect.fnUntraced(function* (backup: string | undefined) {
  const backupBytes = backup === undefined ? 0 : ((yield* Files.sizeOf(backup)) ?? 0)
  const fitting = Math.floor(process.availableMemory() / (400e6 + 100 * backupBytes))
  return Math.max(1, Math.min(availableParallelism(), fitting))
})

/** In a new thread, so that the text does not depend on the seeds that ran before. */
const explain = Effect.fnUntraced(function* (
  { finding, seed }: Failure,
  settings: Thread.Settings
) {
  const plain = `${finding.rule}: ${finding.detail}`
  if (finding instanceof Thread.ThreadLost) return plain
  let runs = 0
  yield* note(`seed ${seed} found ${plain.split("\n", 1)[0]}`)
  yield* showProgress(() => `shrinking the failure: ${plural(runs, "run")} done`)
  return yield* Thread.start({ ...settings, showsOutput: false }).pipe(
    Effect.flatMap((thread) => thread.explain(finding, (count) => (runs = count))),
    Effect.catch((error) =>
      Effect.succeed(`${plain}\n\nNot shrunk: ${"detail" in error ? error.detail : error.message}`)
    )
  )
})

/** Shows `status` with the time taken, until the scope closes. */
const showProgress = Effect.fnUntraced(function* (status: () => string) {
  const [show, startedMs] = [yield* Progress.line, performance.now()]
  yield* Effect.sync(() =>
    show(`${status()}, ${formatDuration(performance.now() - startedMs)}`)
  ).pipe(Effect.delay(250), Effect.forever, Effect.forkScoped)
})

const commandFor = ({ from, path, previous, timeoutMs }: Input, seed: number) =>
  [
    "npx distri check",
    path && quote(path),
    `--seed ${seed}`,
    from && `--from ${quote(from)}`,
    previous && `--previous ${quote(previous)}`,
    timeoutMs && `--seed-timeout ${timeoutMs / 1000}s`
  ]
    .filter(Boolean)
    .join(" ")

const quote = (word: string) =>
  /^[\w./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`

type Run<F, E> = (seed: number) => Effect.Effect<F | undefined, E>

/**
 * Shares a list of seeds among workers, so that the outcome is that of running them in order (SIM27).
 *
 * Returns the failure of the earliest seed that has one. After a failure no seed starts, earlier ones finish,
 * and later ones are interrupted. A worker takes seeds as soon as it has started. Once `timeUp` has ended and
 * some seed has run, the seeds that still run are given up.
 */
export const firstFailure = Effect.fnUntraced(function* <F, E, R>(
  seeds: Iterator<number>,
  workers: ReadonlyArray<Effect.Effect<Run<F, E>, E, R>>,
  timeUp: Effect.Effect<void> = Effect.never
) {
  const settled = yield* Deferred.make<void>()
  const hasRun = yield* Deferred.make<void>()
  const running = new Set<number>()
  let first: { readonly place: number; readonly failure: F } | undefined
  let taken = 0
  const work = Effect.fnUntraced(function* (run: Run<F, E>) {
    for (;;) {
      const next = first === undefined ? seeds.next() : undefined
      if (next === undefined || next.done) break
      const place = taken++
      running.add(place)
      const failure = yield* run(next.value)
      running.delete(place)
      if (failure !== undefined && place < (first?.place ?? Infinity)) first = { place, failure }
      yield* Deferred.succeed(hasRun, undefined)
    }
    if ([...running].every((place) => first !== undefined && place > first.place))
      yield* Deferred.succeed(settled, undefined)
  })
  const all = Effect.forEach(workers, Effect.flatMap(work), { concurrency: "unbounded" })
  const givingUp = Effect.andThen(timeUp, Deferred.await(hasRun))
  yield* Effect.raceFirst(all, Effect.raceFirst(Deferred.await(settled), givingUp))
  return first?.failure
})

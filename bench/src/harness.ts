/**
 * Runs the contenders of a benchmark (the systems compared, see `Benchmark.ts`) in rotation.
 *
 * Each contender keeps its processes for the whole benchmark, so they stay warm. Every round runs each
 * contender once. A busy machine then slows all contenders alike, so the ratios stay valid even when the
 * absolute numbers vary.
 */
import { awaitExit, launch, type Launched } from "@distri/harness/launch"
import { existsSync } from "node:fs"
import { fileURLToPath } from "node:url"
import {
  type Benchmark,
  casesOf,
  type Contender,
  type Load,
  type MeasuredRun,
  type Run,
  type Usage
} from "./Benchmark.ts"
import type { HarnessRequest, Reply } from "./contenderProcess.ts"
import { cpuUsBetween } from "./programs.ts"

export interface Options {
  readonly rounds: number
  /** Length of one run. */
  readonly durationMs: number
  /** The time limit for the JIT warm-up of one contender under one load. */
  readonly warmUpMaxMs: number
  /** The folder for the CPU profiles of Distri's client and server. Default: no profiles. */
  readonly profileFolder?: string | undefined
}

/** All rounds of one contender under one load, or why there are none. */
export interface Result {
  readonly contender: string
  readonly inFlight: number
  readonly task?: string | undefined
  /** The contender's external program and its version, if it has one. */
  readonly version?: string | undefined
  readonly rounds: ReadonlyArray<MeasuredRun>
  readonly error?: string
}

/** A contender whose processes are ready. */
export interface Runner {
  readonly name: string
  readonly version?: string | undefined
  readonly run: (load: Load) => Promise<MeasuredRun>
  readonly stop: () => Promise<void>
}

/** Where the benchmark sets `durationMs` or `rounds`, it overrides `options`. */
export const measure = async (
  benchmark: Benchmark,
  options: Options
): Promise<ReadonlyArray<Result>> => {
  const {
    durationMs = options.durationMs,
    rounds = options.rounds,
    warmUpRounds = 1,
    warmUpOperations = 0
  } = benchmark
  const results: Array<Result> = []
  const runners: Array<Runner> = []
  try {
    for (const [index, [name, module]] of benchmark.contenders.entries()) {
      // The first contender is Distri.
      const profileFolder = index === 0 ? options.profileFolder : undefined
      runners.push(
        await startRunner(name, module, profileFolder).catch((error) =>
          makeFailedRunner(name, error)
        )
      )
    }
    for (const each of casesOf(benchmark)) {
      const load = { ...each, durationMs }
      // Each load needs its own warm-up: under a heavy one, code that runs once per batch stays cold.
      for (const runner of runners) {
        // Only the rounds report a contender's failure.
        await warmUpJit(runner, load, warmUpOperations, options.warmUpMaxMs).catch(() => {})
      }
      results.push(...(await runRounds(runners, load, rounds, warmUpRounds)))
    }
  } finally {
    await Promise.all(runners.map(({ stop }) => stop()))
  }
  return results
}

/**
 * Repeats the load until `operationsMin` are done and a run is less than 5% faster than the best one before
 * it. Starts no run after `maxMs`.
 */
const warmUpJit = async ({ run }: Runner, load: Load, operationsMin: number, maxMs: number) => {
  if (operationsMin === 0) return
  const startMs = performance.now()
  let completedOperations = 0
  let bestRate = 0
  let isSteady = false
  while (
    (completedOperations < operationsMin || !isSteady) &&
    performance.now() - startMs < maxMs
  ) {
    const measurement = await run(load)
    const rate = measurement.operations / measurement.seconds
    isSteady = rate < bestRate * 1.05
    bestRate = Math.max(bestRate, rate)
    completedOperations += measurement.operations
  }
}

export const runRounds = async (
  runners: ReadonlyArray<Runner>,
  load: Load,
  measuredRounds: number,
  warmUpRounds: number
) => {
  const contenders = runners.map(({ name, run, version }) => ({
    run,
    result: {
      contender: name,
      version,
      inFlight: load.inFlight,
      task: load.task,
      rounds: [] as Array<MeasuredRun>,
      error: ""
    }
  }))
  for (let round = 0; round < warmUpRounds + measuredRounds; round++) {
    for (const { result, run } of orderForRound(contenders, round)) {
      if (result.error !== "") continue
      try {
        const measurement = await run(load)
        if (round >= warmUpRounds) result.rounds.push(measurement)
      } catch (error) {
        result.error = error instanceof Error ? error.message : String(error)
      }
    }
  }
  return contenders.map(({ result: { error, ...result } }) =>
    error === "" ? result : { ...result, error }
  )
}

/**
 * Orders the contenders of round r as r, r + 1, r - 1, r + 2, ... (a Williams design). With an even number
 * of contenders, each one follows every other one equally often.
 */
const orderForRound = <A>(contenders: ReadonlyArray<A>, round: number): ReadonlyArray<A> =>
  contenders.map((_, index) => {
    const offset = index % 2 === 0 ? -index / 2 : (index + 1) / 2
    return contenders[(round + offset + contenders.length) % contenders.length]!
  })

/** A placeholder for a contender that failed to start. Its line in the table shows the error. */
const makeFailedRunner = (name: string, error: unknown): Runner => ({
  name,
  run: () => Promise.reject(error),
  stop: () => Promise.resolve()
})

export const startRunner = async (
  name: string,
  module: URL,
  profileFolder?: string
): Promise<Runner> => {
  const contender: Contender = await import(module.href)
  const children: Array<Launched> = []
  const startChild = (...args: ReadonlyArray<string>) => {
    const child = startProcess(module, args, profileFolder)
    // Newest first, so that `stop` ends the client before its server.
    children.unshift(child)
    return child
  }
  const stop = async () => {
    for (const child of children) await stopProcess(child)
  }
  try {
    const server = contender.serve === undefined ? undefined : startChild("serve")
    const port = server === undefined ? 0 : await awaitReply<number>(server)
    const client = startChild("connect", String(port))
    // From a client, this reply only signals that it is ready.
    await awaitReply(client)
    const run = async (load: Load) => {
      const before = { client: await usageOf(client), server: await usageOf(server) }
      const measurement = await awaitReply<Run>(client, load)
      return {
        ...measurement,
        client: usageBetween(before.client, await usageOf(client)),
        server: usageBetween(before.server, await usageOf(server))
      }
    }
    return { name, version: contender.version?.(), run, stop }
  } catch (error) {
    await stop()
    throw error
  }
}

const usageOf = async (child: Launched | undefined): Promise<Usage> =>
  child === undefined
    ? { cpuUs: 0, programsCpuUs: 0, cpuUsByProgram: {}, pidByProgram: {}, memoryBytes: 0 }
    : awaitReply(child, "usage")

const usageBetween = (before: Usage, after: Usage): Usage => ({
  cpuUs: after.cpuUs - before.cpuUs,
  programsCpuUs: after.programsCpuUs - before.programsCpuUs,
  cpuUsByProgram: cpuUsBetween(before.cpuUsByProgram, after.cpuUsByProgram),
  pidByProgram: after.pidByProgram,
  memoryBytes: after.memoryBytes
})

/** The wait before SIGKILL. It lets a process stop its children and write a CPU profile. */
const stopTimeoutMs = 30_000

const stopProcess = ({ child }: Launched) => {
  if (child.connected) child.disconnect()
  return awaitExit(child, stopTimeoutMs)
}

/** A contender from another checkout registers its servers with that checkout's modules, and so needs its host. */
const hostOf = (module: URL) => {
  const beside = new URL("../contenderProcess.ts", module)
  return fileURLToPath(
    existsSync(beside) ? beside : new URL("contenderProcess.ts", import.meta.url)
  )
}

const startProcess = (
  module: URL,
  args: ReadonlyArray<string>,
  profileFolder?: string
): Launched => {
  const flags = profileFolder === undefined ? [] : ["--cpu-prof", `--cpu-prof-dir=${profileFolder}`]
  const all = [...flags, hostOf(module), module.href, ...args]
  // What a contender logs goes to the standard error, so that `--json` prints only JSON.
  return launch(process.execPath, all, { stdio: ["ignore", 2, 2, "ipc"] })
}

/** Without a request, waits for the first message. */
const awaitReply = async <A>({ ask, ended, nextMessage }: Launched, request?: HarnessRequest) => {
  const message = request === undefined ? nextMessage() : ask(request)
  const explainEnd = async () => ({ error: `its process ended with ${await ended}` })
  const reply = (await message.catch(explainEnd)) as Reply<A>
  if ("error" in reply) throw new Error(reply.error)
  return reply.value
}

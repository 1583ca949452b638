/**
 * Defines a benchmark: the contenders (the systems compared), the loads and the metrics.
 *
 * The first contender is Distri. Every ratio is "how many times better is Distri", whether more or
 * less of the metric is better.
 *
 * A run drives one contender under one load. A round is one run of each contender. A program is a child
 * process that a contender starts, such as a node or a Redis server.
 */

/** The number of concurrent operations, and the length of the run. */
export interface Load {
  readonly inFlight: number
  readonly durationMs: number
  /** One of the benchmark's `tasks`, if it has any. */
  readonly task?: string | undefined
  /** Ends a run of `loopPromise` or `loopEffect` after so many operations. */
  readonly operations?: number
  /** Makes a site (`site/Site.ts`) restart its servers first, and report the extra metric `startMs`. */
  readonly isCold?: boolean
}

/** The measurements of one run of a contender. */
export interface Run {
  readonly operations: number
  readonly seconds: number
  /** Absent if the operations are not timed one by one. */
  readonly p50Us?: number
  readonly p99Us?: number
  /** The name of the program that was the leader at the end of the run, if the benchmark records it. */
  readonly leader?: string | undefined
  /** The processor time of a site's programs, by name, without that of the checks around the run. */
  readonly cpuUsByProgram?: Usage["cpuUsByProgram"]
  /** Additional measurements, by name. */
  readonly extraMetrics?: Readonly<Record<string, number>>
}

/** Performs one run. */
export type RunLoad = (load: Load) => Promise<Run>

/** Processor time and memory of one process of a contender. */
export interface Usage {
  /** Processor time of the process itself, all its threads. */
  readonly cpuUs: number
  /** Processor time of the programs that it started. */
  readonly programsCpuUs: number
  /** The parts of `programsCpuUs`, by the names of the programs that still run. */
  readonly cpuUsByProgram: Readonly<Record<string, number>>
  readonly pidByProgram: Readonly<Record<string, number>>
  /** Resident memory, without that of the programs. */
  readonly memoryBytes: number
}

/** A run, with the processor time that it took and the memory at its end. */
export interface MeasuredRun extends Run {
  readonly client: Usage
  /** All zero if the contender has no server process. */
  readonly server: Usage
}

export interface Metric {
  readonly name: string
  /** Which direction is better. If absent, the printed table shows no ratio. */
  readonly better?: "more" | "less"
  readonly compute: (run: MeasuredRun) => number
}

export interface Benchmark {
  readonly name: string
  readonly title: string
  /** The printed table shows the minimum and maximum of the first metric only. */
  readonly metrics: ReadonlyArray<Metric>
  /** The values of `Load.inFlight`. Each is measured separately. */
  readonly loads: ReadonlyArray<number>
  /** Kinds of operations. The same processes are measured on each in turn, under each load. */
  readonly tasks?: ReadonlyArray<string>
  /** What the loads count, such as "nodes". Default: operations "in flight". */
  readonly loadLabel?: string
  /** Length of one run. Default: `--ms`. */
  readonly durationMs?: number
  /** The number of measured rounds. Default: `--rounds`. */
  readonly rounds?: number
  /** Unmeasured rounds before the measured ones, for each load. Default 1. */
  readonly warmUpRounds?: number
  /** The minimum number of operations that warm up V8's JIT, per contender and load. Default 0. */
  readonly warmUpOperations?: number
  /** Prints a line for each metric and a column for each contender, for a benchmark with many metrics. */
  readonly hasRowPerMetric?: boolean
  /** Its runs check what Distri promises, so the exit status is 1 if one of Distri's fails. */
  readonly mustSucceed?: boolean
  /** Contenders by name, with the module that implements `Contender`. Distri first. */
  readonly contenders: ReadonlyArray<readonly [name: string, module: URL]>
}

/** What a benchmark measures, in order. Each has its own table. */
export const casesOf = ({ loads, tasks }: Benchmark): ReadonlyArray<Omit<Load, "durationMs">> =>
  (tasks ?? [undefined]).flatMap((task) => loads.map((inFlight) => ({ inFlight, task })))

/** The exports of a contender's module. `serve` and `connect` each run in a process of their own. */
export interface Contender {
  /** Serves until the process ends; resolves with its port. Absent if there is no server. */
  readonly serve?: () => Promise<number>
  /** Connects, and resolves with a function that performs one run. */
  readonly connect: (port: number) => Promise<RunLoad>
  /**
   * The external program and its version, as in "etcd 3.4.23". Absent if the contender needs only Node.js.
   * Returns undefined if the program is missing or prints no version.
   */
  readonly version?: () => string | undefined
}

/**
 * Returns the URL of `<file>.ts`, relative to the module `from`, with `options` as its query string. The
 * contender reads the options from `import.meta.url`.
 */
export const contenderUrl = (
  from: string,
  file: string,
  options: Readonly<Record<string, string>> = {}
): URL => {
  const url = new URL(`${file}.ts`, from)
  url.search = String(new URLSearchParams(options))
  return url
}

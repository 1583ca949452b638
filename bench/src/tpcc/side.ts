/** Runs one side of `tpcc`, in its contender's process: the load, the warm-up, the turns, the crash and the check. */
import type { Load, Run, RunLoad } from "../Benchmark.ts"
import { besideBusyLoops } from "../busyLoops.ts"
import { summarize, timeOnce } from "../closedLoop.ts"
import * as Programs from "../programs.ts"
import { check } from "./check.ts"
import { makeDriver, type Turn } from "./driver.ts"
import { Ledger } from "./Ledger.ts"
import { type Chunk, population } from "./population.ts"
import { kinds, type Size, sizeOf } from "./spec.ts"
import type { Connection, System } from "./System.ts"
import { finalTask, type SideOptions } from "./tpcc.ts"

export const optionsOf = (moduleUrl: string): SideOptions =>
  JSON.parse(new URL(moduleUrl).searchParams.get("options")!)

interface MeasuredTurn extends Turn {
  readonly serversCpuUs: number
  readonly terminalsCpuUs: number
  readonly residentMb: number
}

/** Before each turn, the terminals run unmeasured for up to this long, while the servers recover from their pause. */
const settleMaxMs = 2000

/** Loads and warms up a system whose servers have started. */
export const runSide = async (system: System, options: SideOptions): Promise<RunLoad> => {
  const say = (text: string) =>
    process.stderr.write(
      `tpcc ${new Date().toISOString().slice(11, 19)}: ${options.name}: ${text}\n`
    )
  const size = sizeOf(options.warehouses, options.scale)
  const ledger = new Ledger(size)
  const drive = makeDriver(size, options.terminals, ledger)
  const turns: Array<MeasuredTurn> = []
  const throttled: Array<MeasuredTurn> = []

  const takeTurn = ({ durationMs, task }: Load) =>
    whileAwake(system, async (connection): Promise<Run> => {
      await drive(connection, Math.min(durationMs, settleMaxMs))
      const writeProfile = await system.profile?.(`turn-${turns.length + 1}`)
      const turn = await measure(() => drive(connection, durationMs))
      await writeProfile?.()
      turns.push(turn)
      say(`${task}: ${describe(turn)}`)
      if (options.busyLoops) {
        const measuring = () => measure(() => drive(connection, durationMs))
        throttled.push(await besideBusyLoops(options.busyLoops, measuring))
        say(`${task}, throttled: ${describe(throttled.at(-1)!)}`)
      }
      return { operations: countOf(turn), seconds: turn.seconds }
    })

  const finish = async (): Promise<Run> => {
    // The check follows a crash, so it also shows that the crash has lost nothing.
    say("killing and restarting the servers")
    const restart = await crashAndRestart(system)
    say("checking all rows")
    const { rows, violations } = await whileAwake(system, ({ scan }) => check(scan, size, ledger))
    for (const line of violations) say(line)
    for (const [name, { count, message }] of ledger.failures)
      say(`${count} times ${name}: ${message}`)
    const failedCalls = sum([...ledger.failures.values()], ({ count }) => count)
    const checked = { rows, failedCalls, violations: violations.length }
    return {
      operations: 1,
      seconds: 1,
      extraMetrics: {
        ...figuresOf(turns),
        ...throttledFiguresOf(throttled),
        ...restart,
        ...checked
      }
    }
  }

  await whileAwake(system, async (connection) => {
    await connection.load(withProgress(size, say))
    if (options.warmUpMs > 0) say(`warm-up: ${describe(await drive(connection, options.warmUpMs))}`)
  })
  // After a turn has failed, all later tasks fail with its error.
  let last: Promise<Run> | undefined
  return (load) =>
    (last = Promise.resolve(last).then(() => (load.task === finalTask ? finish() : takeTurn(load))))
}

/** Each use has a new connection, because an old one would have given up on the suspended servers. */
const whileAwake = async <A>(
  system: System,
  use: (connection: Connection) => Promise<A>
): Promise<A> => {
  Programs.thaw()
  try {
    const connection = await system.connect()
    return await use(connection).finally(connection.close)
  } finally {
    Programs.freeze()
  }
}

function* withProgress(size: Size, say: (text: string) => void): Generator<Chunk> {
  // An order has ten lines on average.
  const expected = size.items + size.warehouses * (size.items + 133 * size.customers)
  let rows = 0
  let saidMs = -Infinity
  for (const chunk of population(size)) {
    if (performance.now() - saidMs > 5000) {
      say(`loading: ${rows} of about ${expected} rows`)
      saidMs = performance.now()
    }
    yield chunk
    rows += chunk[1].length
  }
  say(`loading: all ${rows} rows are sent`)
}

const measure = async (run: () => Promise<Turn>): Promise<MeasuredTurn> => {
  const [serversBefore, ownBefore] = [Programs.cpuUs(), process.cpuUsage()]
  const turn = await run()
  const { system, user } = process.cpuUsage(ownBefore)
  return {
    ...turn,
    serversCpuUs: Programs.cpuUs() - serversBefore,
    terminalsCpuUs: system + user,
    residentMb: Programs.residentBytes() / 1e6
  }
}

/** The restart ends with the first reply. */
const crashAndRestart = async (system: System) => {
  const query = () =>
    whileAwake(system, ({ call }) => call("StockLevel", { w_id: 1, d_id: 1, threshold: 15 }))
  // This fails if a server has exited during the last turn, which the restart would hide.
  await query()
  await Programs.crash()
  const { seconds } = await timeOnce(1, () => system.restart().then(query))
  return { restartSeconds: seconds, restartedMb: Programs.residentBytes() / 1e6 }
}

const sum = <A>(all: ReadonlyArray<A>, valueOf: (each: A) => number) =>
  all.reduce((total, each) => total + valueOf(each), 0)

const countOf = ({ latenciesMs }: Turn) => sum(kinds, (kind) => latenciesMs[kind].length)

const perMinute = (...turns: ReadonlyArray<Turn>) =>
  Math.round(
    (60 * sum(turns, ({ latenciesMs }) => latenciesMs.NewOrder.length)) /
      sum(turns, ({ seconds }) => seconds)
  )

const describe = (turn: Turn) =>
  `${perMinute(turn)} new-orders per minute, at most ${Math.round(turn.longestGapMs)} ms without a write`

const throttledFiguresOf = (turns: ReadonlyArray<MeasuredTurn>): Record<string, number> => {
  const figures = turns.length === 0 ? [] : Object.entries(figuresOf(turns))
  return Object.fromEntries(figures.map(([key, value]) => [`throttled.${key}`, value]))
}

const figuresOf = (turns: ReadonlyArray<MeasuredTurn>): Record<string, number> => {
  const rates = turns.map((turn) => perMinute(turn))
  const latencies = kinds.flatMap((kind) => {
    const { p50Us, p99Us } = summarize(
      turns.flatMap(({ latenciesMs }) => latenciesMs[kind]),
      0,
      0
    )
    return [
      [`${kind}.p50Ms`, p50Us! / 1000],
      [`${kind}.p99Ms`, p99Us! / 1000]
    ]
  })
  const msPerTransaction = (key: "serversCpuUs" | "terminalsCpuUs") =>
    sum(turns, (turn) => turn[key]) / sum(turns, countOf) / 1000
  return {
    perMinute: perMinute(...turns),
    slowest: Math.min(...rates),
    fastest: Math.max(...rates),
    longestGapMs: Math.max(...turns.map(({ longestGapMs }) => longestGapMs)),
    ...Object.fromEntries(latencies),
    serversCpuMs: msPerTransaction("serversCpuUs"),
    terminalsCpuMs: msPerTransaction("terminalsCpuUs"),
    residentMb: turns.at(-1)!.residentMb
  }
}

/**
 * A thread that runs `worker.ts`. The simulator replaces globals, and a handler may loop or exit, so the user's
 * program never runs in the command's own thread. Unlike a child process, a thread cannot outlive the command.
 */
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Option from "effect/Option"
import { extname } from "node:path"
import { Worker } from "node:worker_threads"
import { formatDuration } from "../terminal/Output.ts"
import { failCommand, StandardStreams, type UserError } from "../terminal/Program.ts"
import { RunProgress } from "./RunProgress.ts"
import type { Reply, Requests, Subject } from "./worker.ts"

/** The program has ended or blocked its thread, which takes no further request. */
export class ThreadLost extends Data.TaggedError("ThreadLost")<{
  readonly rule: "Crashed" | "Stuck"
  readonly detail: string
}> {}

export interface Settings extends Subject {
  /** How long the program may compute or block at one instant of simulated time. */
  readonly stallMaxMs: number
  /** How much wall-clock time one run may take. May be `Infinity`. */
  readonly timeoutMs: number
  /** Whether the program's `console.log` goes to stderr, or nowhere. */
  readonly showsOutput: boolean
}

export type Thread = Effect.Success<ReturnType<typeof start>>

const workerUrl = new URL(`worker${extname(import.meta.url)}`, import.meta.url)
/** Fixed, so that a seed signs the same tokens in every process. */
const secret = "the secret of a simulated cloud, known to all"
const importMaxMs = 120_000
/** A thread inside a native call does not answer the inspector. */
const inspectionMaxMs = 2000
const exitMaxMs = 30_000

/** Returns once the program is loaded. The thread ends with the scope. */
export const start = Effect.fnUntraced(function* (settings: Settings) {
  const { stderr } = yield* StandardStreams
  const env = { ...process.env, DISTRI_SECRET: process.env["DISTRI_SECRET"] || secret }
  const progress = new RunProgress()
  const worker = yield* Effect.acquireRelease(
    Effect.sync(() => new Worker(workerUrl, { env, stdout: true, workerData: progress.memory })),
    (worker) => endWorker(worker, progress)
  )
  worker.stdout.on("data", (bytes) => settings.showsOutput && stderr.write(bytes))
  const ask = requester(worker)
  const probe = { progress: progress.total, cpuMs: cpuClockOf(worker) }

  /** Fails as `Stuck` when `limit` returns, with the place where the program is. */
  const stuckAfter = Effect.fnUntraced(function* (limit: Effect.Effect<string>) {
    const problem = yield* limit
    const noAnswer = awaitStall({ ...probe, progress: () => 0 }, inspectionMaxMs)
    const stack = yield* Effect.raceFirst(stackOf(worker), Effect.as(noAnswer, ""))
    const names = progress.awaitedServices
    const advice =
      names !== ""
        ? `It waits for native work of the threaded handler of ${names}. Set a longer --seed-timeout, or check an app that has a mock handler for ${names}`
        : "If it is slow and not in a loop, set a longer --seed-timeout"
    return yield* new ThreadLost({
      rule: "Stuck",
      detail: `${problem}. ${advice}${framesOf(stack)}`
    })
  })

  const { stallMaxMs, timeoutMs } = settings
  const importMs = Math.max(importMaxMs, stallMaxMs)
  const slowImport = Effect.as(
    awaitStall(probe, importMs),
    `the import was still running after ${formatDuration(importMs)}`
  )
  const loaded = yield* ask("load", settings).pipe(
    Effect.raceFirst(stuckAfter(slowImport)),
    Effect.catchTag("ThreadLost", ({ detail }) =>
      failCommand(`importing the program must not run it, but ${detail}`)
    )
  )

  const runEnded = Latch.makeUnsafe()
  const stall = Effect.as(
    awaitStall(probe, stallMaxMs),
    `the program used the CPU or blocked for ${formatDuration(stallMaxMs)} without letting simulated time advance`
  )
  // Shrinking makes many runs, and each one renews the timeout.
  const timeout = Effect.andThen(runEnded.close, runEnded.await).pipe(
    Effect.timeoutOption(timeoutMs),
    Effect.repeat({ until: Option.isNone }),
    Effect.map(
      () => `the program was still running after ${formatDuration(timeoutMs)} of real time`
    )
  )
  const stuck = stuckAfter(Effect.raceFirst(timeout, stall))
  return {
    ...loaded,
    progress,
    check: (seed: number) => Effect.raceFirst(ask("check", seed), stuck),
    explain: (finding: Parameters<Requests["explain"]>[0], onRun: (runs: number) => void) =>
      ask("explain", finding, (runs) => {
        runEnded.openUnsafe()
        onRun(runs)
      }).pipe(Effect.raceFirst(stuck))
  }
})

/** An addon such as ONNX Runtime aborts the process if its thread is terminated during a call (SIM76). */
const endWorker = Effect.fnUntraced(function* (worker: Worker, progress: RunProgress) {
  const isRunning = worker.threadId !== -1
  if (isRunning && progress.hasUsedNativeCode)
    yield* Effect.callback<void>((resume) => {
      worker.once("exit", () => resume(Effect.void)).postMessage(["exit"], [])
    }).pipe(Effect.interruptible, Effect.timeoutOption(exitMaxMs))
  yield* Effect.promise(() => worker.terminate())
})

/** One request at a time. */
const requester = (worker: Worker) => {
  let lost: ThreadLost | undefined
  let onLost: ((lost: ThreadLost) => void) | undefined
  const lose = (detail: string) => {
    lost ??= new ThreadLost({ rule: "Crashed", detail })
    onLost?.(lost)
  }
  let exitStack = ""
  worker.on("message", (reply: Reply) => "exit" in reply && (exitStack = reply.exit))
  worker.on("error", (error) => lose(describeCrash(error)))
  worker.on("exit", (status) =>
    lose(`the program called process.exit(${status})${framesOf(exitStack)}`)
  )
  return <Name extends keyof Requests>(
    name: Name,
    input: Parameters<Requests[Name]>[0],
    onRun?: (runs: number) => void
  ) =>
    Effect.callback<Awaited<ReturnType<Requests[Name]>>, UserError | ThreadLost>((resume) => {
      if (lost !== undefined) return resume(Effect.fail(lost))
      const stop = Effect.sync(() => {
        worker.off("message", onReply)
        onLost = undefined
      })
      const onReply = (reply: Reply) => {
        if ("runs" in reply) onRun?.(reply.runs)
        if ("result" in reply) resume(Effect.as(stop, reply.result as never))
        if ("issue" in reply) resume(Effect.andThen(stop, failCommand(reply.issue)))
      }
      onLost = (lost) => resume(Effect.andThen(stop, Effect.fail(lost)))
      worker.on("message", onReply).postMessage([name, input], [])
      return stop
    })
}

const describeCrash = (error: NodeJS.ErrnoException | undefined) =>
  error?.code === "ERR_WORKER_OUT_OF_MEMORY"
    ? "the heap is full. All simulated nodes share one heap; raise its limit with NODE_OPTIONS=--max-old-space-size=MIB"
    : `uncaught ${error?.stack ?? error}`

const libraryFolders = [
  // Contains this package and the other packages of Distri.
  new URL("../../../", import.meta.url).href,
  "/node_modules/@distri/",
  "/node_modules/effect/"
]

/** The innermost frames, without those of Node.js, Distri and Effect. */
const framesOf = (stack: string) =>
  (stack.match(/\n +at .*file:.*/g) ?? [])
    .filter((frame) => !libraryFolders.some((folder) => frame.includes(folder)))
    .slice(0, 3)
    .join("")

/** Where a busy thread is. The inspector interrupts it, and evaluates on top of its stack. */
const stackOf = Effect.fnUntraced(function* (worker: Worker) {
  if (!process.features.inspector) return ""
  const { Session } = yield* Effect.promise(() => import("node:inspector"))
  const session = new Session()
  session.connect()
  // A promise resumes the fiber outside the inspector's callback, where it is safe to disconnect.
  const stack = new Promise<string>((resolve) => {
    const params = { expression: "Error.stackTraceLimit = 100; new Error().stack" }
    const message = JSON.stringify({ id: 1, method: "Runtime.evaluate", params })
    session.on("NodeWorker.attachedToWorker", ({ params: { sessionId, workerInfo } }) => {
      if (workerInfo.title.startsWith(`[worker ${worker.threadId}]`))
        session.post("NodeWorker.sendMessageToWorker", { sessionId, message })
    })
    session.on("NodeWorker.receivedMessageFromWorker", ({ params }) =>
      resolve(JSON.parse(params.message).result?.result?.value ?? "")
    )
    session.post("NodeWorker.enable", { waitForDebuggerOnStart: false })
  })
  return yield* Effect.promise(() => stack).pipe(
    Effect.ensuring(Effect.sync(() => session.disconnect()))
  )
})

// Detects a thread that makes no progress, however busy the machine is (SIM28).
//
// Wall-clock time cannot tell an infinite loop from a thread that waits for a CPU. The watchdog therefore counts the
// thread's CPU time. A blocked thread uses no CPU, so an interval in which the thread hardly ran counts in full.

export interface Probe {
  /** A number that changes whenever the thread makes progress. */
  readonly progress: () => number
  /** The thread's CPU time so far. */
  readonly cpuMs: () => number
}

const intervalMs = 500
/** A thread that runs for less than this in an interval is blocked. */
const runningMinMs = 2

/** Returns once the thread has computed or been blocked for `limitMs` without progress. */
export const awaitStall = Effect.fnUntraced(function* (probe: Probe, limitMs: number) {
  const sample = () => ({ progress: probe.progress(), cpuMs: probe.cpuMs() })
  let previous = sample()
  let stalledMs = 0
  while (stalledMs < limitMs) {
    yield* Effect.sleep(intervalMs)
    const current = sample()
    // A sample can be stale, and the difference then includes earlier work.
    const ranMs = Math.min(current.cpuMs - previous.cpuMs, intervalMs)
    if (current.progress !== previous.progress) stalledMs = 0
    else stalledMs += ranMs < runningMinMs ? intervalMs : ranMs
    previous = current
  }
})

/**
 * Returns a function that gives the worker's last reported CPU time, and requests a new report. A worker inside a
 * native call does not report, and neither does a runtime without `cpuUsage`. Both count as blocked.
 */
const cpuClockOf = (worker: Worker): Probe["cpuMs"] => {
  let cpuMs = 0
  return () => {
    worker.cpuUsage?.().then(
      ({ system, user }) => (cpuMs = (system + user) / 1000),
      // The worker has exited, and its owner reports that.
      () => {}
    )
    return cpuMs
  }
}

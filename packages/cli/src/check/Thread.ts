/**
 * A thread that runs `worker.ts`. The simulator replaces globals, and a handler may loop or exit, so the user's
 * program never runs in the command's own thread. Unlike a child process, a thread cannot outlive the command.
 */
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import { extname } from "node:path"
import { Worker } from "node:worker_threads"
import { formatDuration } from "../Output.ts"
import { failCommand, StandardStreams, type UserError } from "../Program.ts"
import type { Reply, Requests, Subject } from "./worker.ts"

/** The program has ended or blocked its thread, which takes no further request. */
export class ThreadLost extends Data.TaggedError("ThreadLost")<{
  readonly rule: "Crashed" | "Stuck"
  readonly detail: string
}> {}

export interface Settings extends Subject {
  /** How long one run may take. */
  readonly timeoutMs: number
  /** Whether the program's `console.log` goes to stderr, or nowhere. */
  readonly showsOutput: boolean
}

export type Thread = Effect.Success<ReturnType<typeof start>>

const workerUrl = new URL(`worker${extname(import.meta.url)}`, import.meta.url)
/** Fixed, so that a seed signs the same tokens in every process. */
const secret = "the secret of a simulated cloud, known to all"
const loadMs = 120_000

/** Returns once the program is loaded. The thread ends with the scope. */
export const start = Effect.fnUntraced(function* (settings: Settings) {
  const { stderr } = yield* StandardStreams
  const env = { ...process.env, DISTRI_SECRET: process.env["DISTRI_SECRET"] || secret }
  const worker = yield* Effect.acquireRelease(
    Effect.sync(() => new Worker(workerUrl, { env, stdout: true })),
    (worker) => Effect.promise(() => worker.terminate())
  )
  worker.stdout.on("data", (bytes) => settings.showsOutput && stderr.write(bytes))
  const ask = requester(worker)
  const loaded = yield* ask("load", settings, loadMs).pipe(
    Effect.catchTag("ThreadLost", ({ detail }) =>
      failCommand(`importing the program must not run it, but ${detail}`)
    )
  )
  return {
    ...loaded,
    check: (seed: number) => ask("check", seed, settings.timeoutMs),
    explain: (finding: Parameters<Requests["explain"]>[0], onRun: (runs: number) => void) =>
      ask("explain", finding, settings.timeoutMs, onRun)
  }
})

/** One request at a time. Each run that the thread reports renews the timeout. */
const requester = (worker: Worker) => {
  let lost: ThreadLost | undefined
  let onLost: ((lost: ThreadLost) => void) | undefined
  const lose = (rule: ThreadLost["rule"], detail: string) => {
    lost ??= new ThreadLost({ rule, detail })
    onLost?.(lost)
  }
  let exitStack = ""
  worker.on("message", (reply: Reply) => "exit" in reply && (exitStack = reply.exit))
  worker.on("error", (error) => lose("Crashed", describeCrash(error)))
  worker.on("exit", (status) =>
    lose("Crashed", `the program called process.exit(${status})${framesOf(exitStack)}`)
  )
  return <Name extends keyof Requests>(
    name: Name,
    input: Parameters<Requests[Name]>[0],
    timeoutMs: number,
    onRun?: (runs: number) => void
  ) =>
    Effect.callback<Awaited<ReturnType<Requests[Name]>>, UserError | ThreadLost>((resume) => {
      if (lost !== undefined) return resume(Effect.fail(lost))
      const timer = setTimeout(
        async () => lose("Stuck", describeStuck(timeoutMs, await stackOf(worker))),
        Math.min(timeoutMs, 2 ** 31 - 1)
      )
      const stop = Effect.sync(() => {
        clearTimeout(timer)
        worker.off("message", onReply)
        onLost = undefined
      })
      const onReply = (reply: Reply) => {
        timer.refresh()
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

const describeStuck = (timeoutMs: number, stack: string) =>
  `the program was still running after ${formatDuration(timeoutMs)} of real time. If it is slow and not in a loop, raise --seed-timeout${framesOf(stack)}`

/** The innermost frames, without those of Node.js, this command and the simulator. */
const framesOf = (stack: string) =>
  (stack.match(/\n +at .*file:.*/g) ?? [])
    .filter((frame) => !/\/(cli|simulation)\/(src|dist)\//.test(frame))
    .slice(0, 3)
    .join("")

/** Where a busy thread is. The inspector interrupts it, and evaluates on top of its stack. */
const stackOf = async (worker: Worker) => {
  if (!process.features.inspector) return ""
  const session = new (await import("node:inspector")).Session()
  session.connect()
  return new Promise<string>((resolve) => {
    setTimeout(resolve, 2000, "").unref()
    const params = { expression: "new Error().stack" }
    const message = JSON.stringify({ id: 1, method: "Runtime.evaluate", params })
    session.on("NodeWorker.attachedToWorker", ({ params: { sessionId, workerInfo } }) => {
      if (workerInfo.title.startsWith(`[worker ${worker.threadId}]`))
        session.post("NodeWorker.sendMessageToWorker", { sessionId, message })
    })
    session.on("NodeWorker.receivedMessageFromWorker", ({ params }) =>
      resolve(JSON.parse(params.message).result?.result?.value ?? "")
    )
    session.post("NodeWorker.enable", { waitForDebuggerOnStart: false })
  }).finally(() => session.disconnect())
}

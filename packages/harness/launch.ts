/**
 * Starts a process, waits for its output or its messages, and stops it. Without Effect, like `ports.ts`;
 * `ProgramProcess.ts` ties a process to a scope.
 */
import {
  type ChildProcess,
  type Serializable,
  spawn,
  type SpawnOptions,
  type StdioOptions
} from "node:child_process"
import { once } from "node:events"

export interface Options extends SpawnOptions {
  /** What `stop` sends. Default SIGKILL. */
  readonly stopSignal?: NodeJS.Signals
}

export interface Launched {
  readonly child: ChildProcess
  /** How it ended, once its pipes have closed too: `status 0`, `signal SIGKILL`, or why it did not start. */
  readonly ended: Promise<string>
  /** All that it has written to its pipes. */
  readonly output: () => string
  /** The next match in the output, after the previous one. Rejects with the output if the process ends first. */
  readonly printed: (pattern: RegExp) => Promise<RegExpExecArray>
  /** The next message on its IPC channel. Rejects if the process ends first. */
  readonly nextMessage: () => Promise<unknown>
  /** Sends a message, and waits for the next one. */
  readonly ask: (message: Serializable) => Promise<unknown>
  /** Sends `stopSignal` unless the process has ended, and waits for `ended`. */
  readonly stop: () => Promise<string>
}

/** The `stdio` of a Node.js program that sends messages, and prints where this process does. */
export const withChannel: StdioOptions = ["ignore", "inherit", "inherit", "ipc"]

/** By default, the standard output is a pipe, and errors appear among those of this process. */
export const launch = (
  command: string,
  args: ReadonlyArray<string>,
  { stopSignal = "SIGKILL", ...options }: Options = {}
): Launched => {
  const child = spawn(command, args, { stdio: ["ignore", "pipe", "inherit"], ...options })
  let output = ""
  let readTo = 0
  for (const pipe of [child.stdout, child.stderr])
    pipe?.on("data", (text) => child.emit("output", (output += text)))
  const ended = new Promise<string>((resolve) => {
    child.once("error", ({ message }) => resolve(message))
    child.once("close", (status, signal) =>
      resolve(signal === null ? `status ${status}` : `signal ${signal}`)
    )
  })

  const failure = (what: string) =>
    new Error(`"${[command, ...args].join(" ")}" ${what}. It printed:\n${output}`)
  const next = (event: string, what: string) =>
    new Promise<unknown>((resolve, reject) => {
      child.once(event, resolve)
      void ended.then((how) => reject(failure(`ended (${how}) without ${what}`)))
    })

  const printed = async (pattern: RegExp): Promise<RegExpExecArray> => {
    while (true) {
      const match = pattern.exec(output.slice(readTo))
      if (match !== null) {
        readTo += match.index + match[0].length
        return match
      }
      await next("output", `printing ${pattern}`)
    }
  }

  return {
    child,
    ended,
    output: () => output,
    printed,
    nextMessage: () => next("message", "a message"),
    ask: (message) => {
      // Without a callback, a closed channel emits an "error" event.
      child.send(message, () => {})
      return next("message", "an answer")
    },
    stop: () => {
      if (!hasEnded(child)) child.kill(stopSignal)
      return ended
    }
  }
}

export interface Ended {
  /** Null if a signal has killed it. */
  readonly status: number | null
  readonly stdout: string
  readonly stderr: string
}

/** Like `launch`, for a test that checks the status and the two outputs. `outputs` grows while it runs. */
export const capture = (command: string, args: ReadonlyArray<string>, options?: Options) => {
  const { child, ended, printed } = launch(command, args, { ...options, stdio: "pipe" })
  const outputs = { stdout: "", stderr: "" }
  for (const name of ["stdout", "stderr"] as const)
    child[name]!.setEncoding("utf8").on("data", (text) => (outputs[name] += text))
  return {
    process: child,
    outputs,
    printed,
    ended: ended.then((): Ended => ({ status: child.exitCode, ...outputs }))
  }
}

/** Also true if it could not be started. */
export const hasEnded = ({ exitCode, pid, signalCode }: ChildProcess): boolean =>
  pid === undefined || exitCode !== null || signalCode !== null

/** Waits for a process that was asked to stop, and kills it if that takes longer than `timeoutMs`. */
export const awaitExit = async (child: ChildProcess, timeoutMs: number): Promise<void> => {
  if (hasEnded(child)) return
  const timer = setTimeout(() => child.kill("SIGKILL"), timeoutMs)
  await once(child, "exit")
  clearTimeout(timer)
}

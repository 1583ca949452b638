/** Runs a command, or a TypeScript program with an IPC channel, until the scope closes. */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import type * as childProcess from "node:child_process"
import * as fs from "node:fs"
import { awaitExit, capture, hasEnded, launch } from "./launch.ts"

export interface Program {
  readonly file: string
  readonly args: ReadonlyArray<string>
  /** The program's output is appended to this file. Default: discarded. */
  readonly logFile?: string | undefined
  readonly environment?: Readonly<Record<string, string>> | undefined
  /** Called with every message of the program, the first one included. */
  readonly onMessage?: (message: unknown) => void
}

export interface ProgramProcess {
  readonly pid: number
  /** Completes on the program's first message. */
  readonly ready: Effect.Effect<void>
  /** How the process ended: `status 0`, `signal SIGKILL`. */
  readonly ended: Effect.Effect<string>
  readonly hasEnded: () => boolean
  readonly signal: (signal: NodeJS.Signals) => Effect.Effect<void>
  /** A message to a process that has ended is dropped. */
  readonly send: (message: childProcess.Serializable) => Effect.Effect<void>
}

/** Like `launch`. The process is stopped when the scope closes, whatever state it is in. */
export const startCommand = (...command: Parameters<typeof launch>) =>
  Effect.acquireRelease(
    Effect.sync(() => launch(...command)),
    ({ stop }) => Effect.promise(stop)
  )

/** Like `capture`, for Node.js. When the scope closes, the program gets time to stop what it has started. */
export const startScript = (args: ReadonlyArray<string>, env?: NodeJS.ProcessEnv) =>
  Effect.acquireRelease(
    Effect.sync(() => capture(process.execPath, args, { env: { ...process.env, ...env } })),
    ({ process: child }) =>
      Effect.promise(() => {
        child.kill()
        return awaitExit(child, 20_000)
      })
  )

/** Runs Node.js with `args` to its end. */
export const runScript = (...args: ReadonlyArray<string>) =>
  Effect.scoped(Effect.flatMap(startScript(args), ({ ended }) => Effect.promise(() => ended)))

/** The process is killed when the scope closes. */
export const start = Effect.fnUntraced(function* (
  program: Program
): Effect.fn.Return<ProgramProcess, never, Scope.Scope> {
  const { args, environment, file, logFile, onMessage } = program
  const log = logFile === undefined ? "ignore" : fs.openSync(logFile, "a")
  const { child, ended } = yield* startCommand(process.execPath, [file, ...args], {
    stdio: ["ignore", log, log, "ipc"],
    env: { ...process.env, ...environment }
  })
  if (typeof log === "number") fs.closeSync(log)
  const ready = new Promise<void>((resolve) => child.once("message", () => resolve()))
  if (onMessage !== undefined) child.on("message", onMessage)
  return {
    pid: child.pid ?? 0,
    ready: Effect.promise(() => ready),
    ended: Effect.promise(() => ended),
    hasEnded: () => hasEnded(child),
    signal: (signal) => Effect.sync(() => void child.kill(signal)),
    send: (message) => Effect.sync(() => void (child.connected && child.send(message, () => {})))
  }
})

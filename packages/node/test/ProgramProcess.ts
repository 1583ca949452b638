/** Runs a TypeScript program as a child process with an IPC channel. */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as childProcess from "node:child_process"
import * as fs from "node:fs"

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

/** The process is killed when the scope closes, whatever state it is in. */
export const start = (program: Program): Effect.Effect<ProgramProcess, never, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.gen(function* () {
      const { args, environment, file, logFile, onMessage } = program
      const log = logFile === undefined ? "ignore" : fs.openSync(logFile, "a")
      const child = childProcess.spawn(process.execPath, [file, ...args], {
        stdio: ["ignore", log, log, "ipc"],
        env: { ...process.env, ...environment }
      })
      if (typeof log === "number") fs.closeSync(log)
      const ready = yield* Deferred.make<void>()
      const ended = yield* Deferred.make<string>()
      child.once("message", () => Deferred.doneUnsafe(ready, Effect.void))
      if (onMessage !== undefined) child.on("message", onMessage)
      child.once("error", (error) => Deferred.doneUnsafe(ended, Effect.succeed(error.message)))
      child.once("exit", (status, signal) =>
        Deferred.doneUnsafe(
          ended,
          Effect.succeed(signal === null ? `status ${status}` : `signal ${signal}`)
        )
      )
      const started: ProgramProcess = {
        pid: child.pid ?? 0,
        ready: Deferred.await(ready),
        ended: Deferred.await(ended),
        hasEnded: () => Deferred.isDoneUnsafe(ended),
        signal: (signal) => Effect.sync(() => void child.kill(signal)),
        send: (message) =>
          Effect.sync(() => void (child.connected && child.send(message, () => {})))
      }
      return started
    }),
    ({ ended, signal }) => Effect.andThen(signal("SIGKILL"), ended)
  )

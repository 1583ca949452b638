/**
 * Runs a command line program, prints its errors and sets the exit status.
 *
 * A failure is printed as one line that says what to do. Only a bug of the program itself is
 * printed with its stack.
 */
import { release } from "@distri/core"
import { KeyFileDamaged } from "@distri/node/KeyFile"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import * as NodeServices from "@effect/platform-node/NodeServices"
import * as Cause from "effect/Cause"
import * as CliConfig from "effect/cli/CliConfig"
import * as CliOutput from "effect/cli/CliOutput"
import * as Command from "effect/cli/Command"
import * as GlobalFlag from "effect/cli/GlobalFlag"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Runtime from "effect/Runtime"
import * as Schema from "effect/Schema"
import type { Readable, Writable } from "node:stream"
import { escapeControls } from "../values/escapeControls.ts"

/** A user error, such as a wrong argument or an unreadable input. `issue` explains how to fix it. */
export class UserError extends Schema.TaggedError<UserError>()("Unusable", {
  issue: Schema.String
}) {
  override get message() {
    return this.issue
  }
}

/** Fails the command: prints `issue` as an error, and exits with status 1. */
export const failCommand = (issue: string) => Effect.fail(new UserError({ issue }))

/**
 * Runs `command` as the main program. `interruptedStatus` returns the exit status after SIGTERM, Ctrl-C or a
 * closed output pipe; the default is that of shells, 128 + SIGINT. It is called at exit, because only the
 * command knows whether the interruption was its normal end.
 */
export const run = <Name extends string, Input, E, R extends PlatformServices, ContextInput>(
  command: Command.Command<Name, Input, ContextInput, E, R>,
  interruptedStatus: () => number = () => 130
) => {
  const hasOutputFailed = stopOnOutputError()
  NodeRuntime.runMain(main(command, process.argv.slice(2)), {
    disableErrorReporting: true,
    teardown: (exit, onExit) =>
      Exit.isFailure(exit) && Cause.hasInterruptsOnly(exit.cause)
        ? onExit(hasOutputFailed() ? 1 : interruptedStatus())
        : Runtime.defaultTeardown(exit, onExit)
  })
}

/** Runs `command` with `args` and prints its errors. Installs no signal handlers and does not exit. */
export const main = <Name extends string, Input, E, R extends PlatformServices, ContextInput>(
  command: Command.Command<Name, Input, ContextInput, E, R>,
  args: ReadonlyArray<string>
) =>
  // `pnpm run x -- --flag` passes the `--` through.
  Command.runWith(command, { version: release })(args[0] === "--" ? args.slice(1) : args).pipe(
    Effect.provide(
      Layer.mergeAll(NodeServices.layer, usageErrorPresenter(args), helpAndVersionFlags)
    ),
    Effect.tapCause((cause) => printFailure(args, cause))
  ) as Effect.Effect<void, unknown>

/**
 * Stops the program when a write to stdout or stderr fails. A closed pipe (`| head -1`) stops it silently.
 * Any other error, such as a full disk, is printed, and makes the returned function return true.
 */
const stopOnOutputError = () => {
  let hasFailed = false
  for (const stream of [process.stdout, process.stderr]) {
    stream.on("error", ({ code, message }: NodeJS.ErrnoException) => {
      if (code !== "EPIPE" && !hasFailed) {
        hasFailed = true
        process.stderr.write(`error: the output is incomplete: ${message}\n`)
      }
      process.kill(process.pid, "SIGTERM")
    })
  }
  return () => hasFailed
}

/** The Effect services that a command may require. */
type PlatformServices = Layer.Success<typeof NodeServices.layer>

type Terminal = Partial<Pick<NodeJS.WriteStream, "columns" | "isTTY" | "rows">>

/** The streams of the process. Tests replace them. */
export const StandardStreams = Context.Reference<{
  readonly stdin: Readable & Terminal
  readonly stdout: Writable & Terminal
  readonly stderr: Writable & Terminal
}>("@distri/cli/Program/StandardStreams", { defaultValue: () => process })

export const print = (line: string) =>
  Effect.map(StandardStreams, ({ stdout }) => void stdout.write(`${line}\n`))
/** Prints a line to stderr. */
export const warn = (line: string) =>
  Effect.map(StandardStreams, ({ stderr }) => void stderr.write(`${line}\n`))

/** Prints text, or JSON with `--json`. Searches the raw `args`, because a usage error has no parsed flags. */
const printError = (args: ReadonlyArray<string>, error: unknown) =>
  warn(
    args.includes("--json") && error instanceof Error
      ? escapeControls(
          JSON.stringify({
            error: {
              // The `issue` of a `UserError` would only repeat `message`.
              ...(error instanceof UserError ? { _tag: error._tag } : error),
              message: error.message
            }
          })
        )
      : errorLine(error)
  )

const printFailure = (
  args: ReadonlyArray<string>,
  cause: Cause.Cause<unknown>
): Effect.Effect<void> => {
  if (Cause.hasInterruptsOnly(cause)) return Effect.void
  const error = Cause.squash(cause)
  // A damaged key file is not a bug, but the layer that reads it can report it only as a defect.
  if (Cause.hasDies(cause) && !(error instanceof KeyFileDamaged))
    return warn(`internal error (a bug):\n${escapeControls(Cause.pretty(cause))}`)
  // `usageErrorPresenter`, below, has already printed usage errors.
  const isPrinted = error instanceof Object && "_tag" in error && error._tag === "ShowHelp"
  return isPrinted ? Effect.void : printError(args, error)
}

/** Indents further lines, and escapes control characters: the message may come from another process. */
export const errorLine = (error: unknown): string =>
  escapeControls(`error: ${error instanceof Error ? error.message : error}`).replaceAll(
    "\n",
    "\n  "
  )

const collapseWhitespace = (text: string) => text.replaceAll(/\s+/g, " ")

const helpAndVersionFlags = CliConfig.layer({ builtIns: [GlobalFlag.Help, GlobalFlag.Version] })

/** Prints a usage error as one line. The full help text would bury it. */
const usageErrorPresenter = (args: ReadonlyArray<string>) =>
  CliOutput.layerPresenter({
    present: (event) => {
      if (event._tag !== "InvalidInvocation") return CliOutput.defaultPresenter.present(event)
      const messages = event.errors.map(({ message }) => collapseWhitespace(message))
      // `--sort -age` would also list -a, -g and -e as unknown flags.
      const issues =
        messages.length > 1 && messages[0]!.startsWith("Missing value")
          ? [messages[0], "if the value begins with -, write --flag=-value"]
          : messages
      return printError(
        args,
        new UserError({ issue: `${issues.join("; ")} (--help shows all flags)` })
      )
    }
  })

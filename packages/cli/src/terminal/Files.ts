/** Reads and writes the files that commands name. The name `-` stands for standard input or output. */
import * as Effect from "effect/Effect"
import * as FileSystem from "effect/FileSystem"
import * as Stream from "effect/Stream"
import * as fs from "node:fs"
import { open, realpath, rename, rm, stat } from "node:fs/promises"
import * as path from "node:path"
import { getSystemErrorMap } from "node:util"
import { escapeControls } from "../values/escapeControls.ts"
import { StandardStreams, UserError, failCommand } from "./Program.ts"

export type Bytes = Stream.Stream<Uint8Array, UserError>

const fileError = (action: string, file: string) => (error: unknown) => {
  const { errno = 0, message } = error as NodeJS.ErrnoException
  return new UserError({
    issue: `cannot ${action} ${file}: ${getSystemErrorMap().get(errno)?.[1] ?? message}`
  })
}

/** The name of an input file in messages. */
export const inputNameOf = (file: string) => (file === "-" ? "standard input" : file)

const statOf = (file: string) => Effect.promise(() => stat(file).catch(() => undefined))

/** The size of `file` in bytes. Undefined unless it is a regular file. */
export const sizeOf = (file: string) =>
  Effect.map(statOf(file), (found) => (found?.isFile() ? found.size : undefined))

/** `start` is an offset into a regular file. */
export const read = (file: string, start?: number): Bytes =>
  Stream.unwrap(
    Effect.map(StandardStreams, (streams) =>
      Stream.fromAsyncIterable<Uint8Array, UserError>(
        file === "-" ? streams.stdin : fs.createReadStream(file, { start }),
        fileError("read", inputNameOf(file))
      )
    )
  )

/** Reads an argument that is literal data, `@FILE` for a file, or `-` for standard input. */
export const readArgument = (argument: string): Bytes =>
  argument === "-" || argument.startsWith("@")
    ? read(argument.replace(/^@/, ""))
    : Stream.make(Buffer.from(argument))

export const readAll = (bytes: Bytes, maxMiB: number) =>
  Stream.mkUint8Array(
    Stream.limitBytes(bytes, maxMiB * 1024 * 1024, () =>
      Stream.fromEffect(failCommand(`the input exceeds the limit of ${maxMiB} MiB`))
    )
  )

/** Copies `data` to a file that exists within the scope, and returns its name. */
export const toTemporary = Effect.fnUntraced(function* <E, R>(
  data: Stream.Stream<Uint8Array | string, E, R>
) {
  const { makeTempDirectoryScoped } = yield* FileSystem.FileSystem
  const file = path.join(yield* makeTempDirectoryScoped({ prefix: "distri-" }), "data")
  yield* writeTo(file, false, (write) => Stream.runForEach(data, write))
  return file
})

/** Returns a stream of `data` that can be run repeatedly within the scope. */
export const spool = <E, R>(data: Stream.Stream<Uint8Array | string, E, R>) =>
  Effect.map(toTemporary(data), (file) => read(file))

type Write = (data: Uint8Array | string) => Effect.Effect<void, UserError>

/**
 * Waits until the data is written, so that a slow reader applies backpressure. If stdout is a terminal,
 * escapes a string's control characters, except tabs and line ends (CM7). Bytes are written as they are.
 */
export const toStdout: Write = (data) =>
  Effect.flatMap(StandardStreams, ({ stdout }) =>
    Effect.callback<void>((resume) => {
      const safe =
        stdout.isTTY && typeof data === "string"
          ? data.replaceAll("\r\n", "\n").replaceAll(/[^\t]+/g, escapeControls)
          : data
      // After an error, waits for `Program.run`, which handles the error and interrupts the command.
      stdout.write(safe, (error) => resume(error ? Effect.never : Effect.void))
    })
  )

/**
 * Runs `use` with a function that writes to `file`. Unless it is `-`, the file appears only after `use` has
 * succeeded and the data is on disk (CM3), and only its owner can read it.
 */
export const writeTo = Effect.fnUntraced(function* <A, E, R>(
  file: string,
  mayOverwrite: boolean,
  use: (write: Write) => Effect.Effect<A, E, R>
) {
  if (file === "-") return yield* use(toStdout)
  const attempt = <B>(run: () => Promise<B>) =>
    Effect.tryPromise({ try: run, catch: fileError("write", file) })
  const openScoped = (name: string, flags: string) =>
    Effect.acquireRelease(
      attempt(() => open(name, flags, 0o600)),
      (handle) => Effect.promise(() => handle.close())
    )
  const existing = yield* statOf(file)
  if (existing?.isFile() === false)
    return yield* failCommand(
      `${file} is not a regular file; name a file, or - for standard output`
    )
  const failAsExisting = () =>
    failCommand(`${file} exists; choose another name, or overwrite it with --force`)
  if (existing && !mayOverwrite) return yield* failAsExisting()

  // If `file` is a symbolic link, replaces its target and keeps the link.
  const target = existing ? yield* attempt(() => realpath(file)) : file
  const tempFile = `${target}.${crypto.randomUUID()}.part`
  yield* Effect.addFinalizer(() => Effect.ignore(attempt(() => rm(tempFile))))
  const handle = yield* openScoped(tempFile, "wx")
  const result = yield* use((data) => attempt(() => handle.appendFile(data)))
  yield* attempt(() => handle.sync())
  // The file may have appeared meanwhile. `link` would check atomically, but some file systems lack it.
  if (!mayOverwrite && (yield* statOf(file))) return yield* failAsExisting()
  yield* attempt(() => rename(tempFile, target))
  // Makes the rename durable. Windows cannot sync a folder.
  yield* Effect.ignore(
    Effect.flatMap(openScoped(path.dirname(target), "r"), (folder) => attempt(() => folder.sync()))
  )
  return result
}, Effect.scoped)

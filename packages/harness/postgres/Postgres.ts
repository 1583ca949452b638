/** Runs PostgreSQL servers on loopback until the scope closes. */
import * as PgConnection from "@effect/sql-pg/PgConnection"
import * as Effect from "effect/Effect"
import * as Redacted from "effect/Redacted"
import { execFile, execFileSync } from "node:child_process"
import * as fs from "node:fs"
import * as os from "node:os"
import * as path from "node:path"
import { promisify } from "node:util"
import * as FreePorts from "../FreePorts.ts"
import { launch, type Launched } from "../launch.ts"
import { newFolder } from "../newFolder.ts"
import { installed, notInstalled, user } from "./installation.ts"

export { installed, notInstalled }

export const tempFolder = Effect.map(newFolder, (folder) => {
  const { gid = -1, uid = -1 } = user()
  fs.chownSync(folder, uid, gid)
  return folder
})

export const runProgram = (name: string, ...args: ReadonlyArray<string>) =>
  Effect.promise(() => {
    if (installed === undefined) throw new Error(notInstalled)
    return promisify(execFile)(path.join(installed, name), args, { ...user(), cwd: os.tmpdir() })
  })

export type Settings = Readonly<Record<string, string | number>>

export type Postgres = Effect.Success<ReturnType<typeof serve>>

/** A new server. Its superuser `distri` needs no password. */
export const start = Effect.fnUntraced(function* (settings: Settings = {}) {
  const folder = yield* tempFolder
  const locale = ["-E", "UTF8", "--no-locale"]
  yield* runProgram("initdb", "-D", folder, "-A", "trust", "-U", "distri", "--no-sync", ...locale)
  return yield* serve(folder, settings)
})

/** A standby of `primary`, which knows it by `name`. */
export const startStandby = Effect.fnUntraced(function* (
  primary: { readonly url: string },
  name: string,
  settings: Settings = {}
) {
  const folder = yield* tempFolder
  const from = `${primary.url}?application_name=${name}`
  yield* runProgram("pg_basebackup", "-D", folder, "-d", from, "-R", "--no-sync", "-c", "fast")
  return yield* serve(folder, settings)
})

/** A server on a copy of the files of `stopped`, as from a snapshot of its disk. */
export const startCopy = Effect.fnUntraced(function* (stopped: { readonly folder: string }) {
  const folder = yield* tempFolder
  execFileSync("cp", ["-a", `${stopped.folder}/.`, folder])
  return yield* serve(folder, {})
})

const serve = Effect.fnUntraced(function* (folder: string, settings: Settings) {
  const address = (yield* FreePorts.find(1))[0]!
  const [host, port] = address.split(":")
  const all = { listen_addresses: host, port, unix_socket_directories: "", max_connections: 300 }
  const flags = Object.entries({ ...all, ...settings }).map(([name, value]) => `--${name}=${value}`)
  const url = `postgres://distri@${address}/postgres`
  const runs: Array<Launched> = []

  const start = Effect.promise(async () => {
    const run = launch(path.join(installed!, "postgres"), ["-D", folder, ...flags], {
      ...user(),
      cwd: folder,
      stdio: ["ignore", "ignore", "pipe"],
      stopSignal: "SIGQUIT"
    })
    runs.push(run)
    await run.printed(/is ready to accept/)
  })
  /** An immediate shutdown: no checkpoint, so the next start recovers from the write-ahead log. */
  const crash = Effect.promise(async () => void (await runs.at(-1)?.stop()))
  const log = () => runs.map(({ output }) => output()).join("")
  /** Runs one statement on a connection of its own. */
  const sql = (text: string, ...params: ReadonlyArray<unknown>) =>
    PgConnection.make({ url: Redacted.make(url) }).pipe(
      Effect.flatMap((connection) => connection.query(text, params)),
      Effect.map(({ rows }) => rows),
      Effect.scoped,
      Effect.orDie
    )

  yield* Effect.addFinalizer(() => crash)
  yield* start
  return { address, url, folder, start, crash, sql, log }
})

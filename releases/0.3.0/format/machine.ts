/** What make.ts and open.ts need of the machine: ports, folders, `distri`, and PostgreSQL. */
import type { Address } from "distri"
import { Effect } from "effect"
import { execFile, execFileSync } from "node:child_process"
import { once } from "node:events"
import * as fs from "node:fs"
import { findPackageJSON } from "node:module"
import * as net from "node:net"
import * as os from "node:os"
import * as path from "node:path"
import { promisify } from "node:util"

/** Loopback addresses that were free a moment ago. */
export const freeAddresses = (count: number) =>
  Effect.promise(async () => {
    const servers = Array.from({ length: count }, () => net.createServer().listen(0, "127.0.0.1"))
    await Promise.all(servers.map((server) => once(server, "listening")))
    const ports = servers.map((server) => (server.address() as net.AddressInfo).port)
    await Promise.all(servers.map((server) => once(server.close(), "close")))
    return ports.map((port) => `127.0.0.1:${port}` as Address.Address)
  })

/** A folder that is removed when the scope closes. */
export const temporaryFolder = Effect.acquireRelease(
  Effect.sync(() => fs.mkdtempSync(path.join(os.tmpdir(), "distri-record-"))),
  (folder) => Effect.sync(() => fs.rmSync(folder, { recursive: true, force: true }))
)

const manifestPath = findPackageJSON("distri", import.meta.url)!

/** The `package.json` of the installed Distri. */
export const manifest = JSON.parse(fs.readFileSync(manifestPath, "utf8"))

/** Runs the installed command `distri`, which has to succeed. */
export const distri = (...args: ReadonlyArray<string>) => {
  const command = path.join(path.dirname(manifestPath), manifest.bin.distri)
  return Effect.promise(() => promisify(execFile)(process.execPath, [command, ...args]))
}

const hasPostgres = (folder: string) =>
  ["initdb", "pg_ctl", "psql"].every((name) => fs.existsSync(path.join(folder, name)))

/** The folder of PostgreSQL's programs: `POSTGRES_BIN`, one on the `PATH`, or Debian's newest. */
export const postgresBin =
  process.env["POSTGRES_BIN"] ??
  process.env["PATH"]?.split(path.delimiter).find(hasPostgres) ??
  fs.globSync("/usr/lib/postgresql/*/bin").toSorted().findLast(hasPostgres)

/** PostgreSQL refuses to run as root. */
const postgresUser = () => {
  if (process.getuid!() !== 0) return undefined
  const uid = Number(execFileSync("id", ["-u", "postgres"]))
  const gid = Number(execFileSync("id", ["-g", "postgres"]))
  return { uid, gid }
}

/** Runs an empty server on a free port until the scope closes. */
export const postgresServer = Effect.gen(function* () {
  if (postgresBin === undefined) {
    return yield* Effect.die("PostgreSQL is not installed; POSTGRES_BIN names its programs' folder")
  }
  const cwd = yield* temporaryFolder
  const user = postgresUser()
  if (user !== undefined) fs.chownSync(cwd, user.uid, user.gid)
  const env = Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !name.startsWith("PG"))
  )
  const run = (program: string, args: ReadonlyArray<string>, input = "") =>
    execFileSync(path.join(postgresBin, program), args, {
      ...user,
      cwd,
      env,
      input,
      encoding: "utf8",
      stdio: "pipe",
      maxBuffer: 64 * 1024 * 1024
    })

  run("initdb", "-D data -U postgres -A trust -E UTF8 --no-locale --no-sync".split(" "))
  const [address] = yield* freeAddresses(1)
  const port = address!.split(":")[1]
  run("pg_ctl", ["-D", "data", "-l", "log", "-o", `-h 127.0.0.1 -p ${port} -k ''`, "start"])
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => run("pg_ctl", ["-D", "data", "-m", "immediate", "stop"]))
  )

  const url = `postgres://postgres@${address}/postgres`
  const strictly = ["--no-psqlrc", "--single-transaction", "--set=ON_ERROR_STOP=1"]
  return {
    url,
    sql: (text: string) => run("psql", [...strictly, "-Atq", "--file=-", url], text).trim(),
    dump: (schema: string) => run("pg_dump", [`--schema=${schema}`, "--no-owner", url])
  }
})

/** A PostgreSQL server for make.ts and open.ts. */
import { Effect } from "effect"
import { execFileSync } from "node:child_process"
import { once } from "node:events"
import * as fs from "node:fs"
import * as net from "node:net"
import * as path from "node:path"
import { temporaryFolder } from "../api/support.ts"

/** A loopback port that was free a moment ago. */
const freePort = Effect.promise(async () => {
  const server = net.createServer().listen(0, "127.0.0.1")
  await once(server, "listening")
  const { port } = server.address() as net.AddressInfo
  await once(server.close(), "close")
  return port
})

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
  const cwd = temporaryFolder()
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
  const port = yield* freePort
  run("pg_ctl", ["-D", "data", "-l", "log", "-o", `-h 127.0.0.1 -p ${port} -k ''`, "start"])
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => run("pg_ctl", ["-D", "data", "-m", "immediate", "stop"]))
  )

  const url = `postgres://postgres@127.0.0.1:${port}/postgres`
  const strictly = ["--no-psqlrc", "--single-transaction", "--set=ON_ERROR_STOP=1"]
  return {
    url,
    sql: (text: string) => run("psql", [...strictly, "-Atq", "--file=-", url], text).trim(),
    dump: (schema: string) => run("pg_dump", [`--schema=${schema}`, "--no-owner", url])
  }
})

/**
 * Runs PostgreSQL on loopback, for the benchmarks that compare Distri with it. With the storage "memory",
 * `fsync` is off. Needs Debian's package `postgresql`.
 */
import { freePort } from "@distri/harness/ports"
import { installed, user } from "@distri/harness/postgres/installation"
import { execFileSync } from "node:child_process"
import { chownSync, readFileSync } from "node:fs"
import { findPackageJSON } from "node:module"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import postgres from "postgres"
import * as Programs from "./programs.ts"

/** The connections that the clients of one server may open together. */
export const poolSize = 64
const installHint = "apt-get install postgresql"

/** Starts the server, and resolves with its port once it accepts connections. */
export const servePostgres = async (storage: Programs.Storage): Promise<number> =>
  (await startPostgres(storage)).port

export interface Server {
  readonly port: number
  /** Starts it again, after it was stopped. Resolves once it accepts connections. */
  readonly restart: () => Promise<void>
}

type Settings = Readonly<Record<string, string>>

/** Like `servePostgres`, for a benchmark that changes the settings or restarts the server. */
export const startPostgres = (storage: Programs.Storage, settings?: Settings): Promise<Server> =>
  startServer("postgres", storage, "initdb", ["-A", "trust", "-E", "UTF8"], settings)

const standbys = ["standby1", "standby2"]

/** Gives the server at `port` two streaming standbys. From then on, a commit waits until one has synced it. */
export const addStandbys = async (port: number): Promise<ReadonlyArray<Server>> => {
  const servers: Array<Server> = []
  for (const name of standbys) {
    const source = `host=127.0.0.1 port=${port} application_name=${name}`
    const args = [
      "-d",
      source,
      "--write-recovery-conf",
      "--checkpoint=fast",
      "--create-slot",
      `--slot=${name}`
    ]
    servers.push(await startServer(name, "disk", "pg_basebackup", args))
  }
  const sql = connectPostgres(port, 1)
  await sql.unsafe(`alter system set synchronous_standby_names = 'ANY 1 (${standbys.join()})'`)
  await sql`select pg_reload_conf()`
  for (let tries = 0; tries < 200 && !(await hasQuorum(sql)); tries += 1) await sleep(50)
  await checkStandbys(sql)
  await sql.end()
  return servers
}

/** Fails unless both standbys stream, and commits wait for the disk of either. */
export const checkStandbys = async (sql: postgres.Sql): Promise<void> => {
  if (!(await hasQuorum(sql))) throw new Error("commits do not wait for one of two standbys")
}

const hasQuorum = async (sql: postgres.Sql) => {
  const rows = await sql`
    select pid from pg_stat_replication
    where state = 'streaming' and sync_state = 'quorum' and current_setting('synchronous_commit') = 'on'`
  return rows.length === standbys.length
}

/** `tool` makes the server's folder. */
const startServer = async (
  name: string,
  storage: Programs.Storage,
  tool: string,
  toolArgs: ReadonlyArray<string>,
  overrides?: Settings
): Promise<Server> => {
  if (installed === undefined) throw new Error(`skipped, it is not installed: ${installHint}`)
  const folder = Programs.makeTempFolder("postgres", storage)
  const spawnOptions = { ...user(), cwd: folder }
  chownSync(folder, spawnOptions.uid ?? -1, spawnOptions.gid ?? -1)
  execFileSync(join(installed, tool), ["-D", folder, "-U", "benchmark", ...toolArgs], {
    ...spawnOptions,
    stdio: "ignore"
  })
  const port = await freePort()
  const settings = {
    listen_addresses: "127.0.0.1",
    unix_socket_directories: "",
    max_connections: String(poolSize + 10),
    shared_buffers: "512MB",
    max_wal_size: "8GB",
    ...(storage === "memory" && { fsync: "off" }),
    ...overrides
  }
  const args = Object.entries(settings).flatMap(([name, value]) => ["-c", `${name}=${value}`])
  const command = join(installed, "postgres")
  const start = async () => {
    await Programs.start(command, ["-D", folder, "-p", String(port), ...args], {
      ...spawnOptions,
      name,
      installHint,
      // SIGINT is a fast shutdown, which does not wait for clients to disconnect.
      stopSignal: "SIGINT"
    })
    // A new client for each attempt, because a client waits longer after each failure.
    await Programs.awaitServer(name, () => {
      const sql = connectPostgres(port, 1)
      return sql`select 1`.finally(() => sql.end({ timeout: 0 }))
    })
  }
  await start()
  return { port, restart: start }
}

export const version = () => installed && Programs.versionOf(join(installed, "postgres"))

/** The version of a library, and that of the server on which it runs. */
export const versionWith = (library: string): string => {
  const manifest = readFileSync(findPackageJSON(library, import.meta.url)!, "utf8")
  return `${library} ${JSON.parse(manifest).version} on ${version()}`
}

/** Opens a pool of up to `max` connections. Group commit only combines commits of different connections. */
export const connectPostgres = (port: number, max = poolSize) =>
  postgres({ host: "127.0.0.1", port, user: "benchmark", database: "postgres", max })

export const urlOf = (port: number) => `postgres://benchmark@127.0.0.1:${port}/postgres`

/** The SQL side of `tpcc`: PostgreSQL, and one Node.js application server. */
import { withChannel } from "@distri/harness/launch"
import { once } from "node:events"
import { readFileSync } from "node:fs"
import { createConnection } from "node:net"
import { join } from "node:path"
import { Readable } from "node:stream"
import { pipeline } from "node:stream/promises"
import type { Contender } from "../Benchmark.ts"
import * as Postgres from "../postgres.ts"
import * as Programs from "../programs.ts"
import { startDatabase } from "./database.ts"
import type { Chunk } from "./population.ts"
import { optionsOf, runSide } from "./side.ts"
import { connect as connectSql } from "./sql/connect.ts"
import { readLines, writeLine } from "./sql/lines.ts"
import type { Connection } from "./System.ts"
import { hasStandbys } from "./tpcc.ts"

export { version } from "../postgres.ts"

export const connect: Contender["connect"] = async () => {
  const options = optionsOf(import.meta.url)
  const database = await startDatabase(options.latencyMs)
  const standbys = hasStandbys(options) ? await Postgres.addStandbys(database.port) : []
  let port = await startApplication(database.url)
  const restart = async () => {
    const databases = [database, ...standbys].map((server) => server.restart())
    ;[port] = await Promise.all([startApplication(database.url), ...databases])
  }
  return runSide({ restart, connect: () => open(port, Postgres.urlOf(database.port)) }, options)
}

/** Resolves with the server's port. */
const startApplication = async (url: string): Promise<number> => {
  const server = await Programs.start(
    process.execPath,
    [join(import.meta.dirname, "sql/server.ts")],
    {
      name: "application",
      env: { ...process.env, TPCC_URL: url },
      stdio: withChannel,
      ...Programs.inOneGroup
    }
  )
  return (await server.nextMessage()) as number
}

interface Reply {
  readonly id: number
  readonly value?: unknown
  readonly error?: unknown
}

/** Calls go to the application server at `port`. Loads and scans go directly to PostgreSQL at `url`. */
const open = async (port: number, url: string): Promise<Connection> => {
  const socket = createConnection({ port, host: "127.0.0.1", noDelay: true })
  await once(socket, "connect")
  const waiting = new Map<number, (reply: Omit<Reply, "id">) => void>()
  const closed = new Error("the application server has closed the connection")
  readLines(socket, (reply: Reply) => {
    waiting.get(reply.id)!(reply)
    waiting.delete(reply.id)
  })
  socket.on("close", () => waiting.forEach((settle) => settle({ error: closed })))
  let lastId = 0
  const sql = connectSql(url, 1)
  return {
    load: (chunks) => load(sql, chunks),
    call: (kind, input) =>
      new Promise((resolve, reject) => {
        if (socket.destroyed) return reject(closed)
        waiting.set(++lastId, ({ error, value }) => (error ? reject(error) : resolve(value)))
        writeLine(socket, { id: lastId, kind, input })
      }),
    scan: (table, fields) => sql.unsafe(`select ${fields.join()} from ${table}`).cursor(10_000),
    close: () => (socket.destroy(), sql.end())
  }
}

const load = async (sql: ReturnType<typeof connectSql>, chunks: Iterable<Chunk>) => {
  await sql.unsafe(readFileSync(join(import.meta.dirname, "sql/schema.sql"), "utf8"))
  for (const [table, rows] of chunks) {
    const text = rows.map((row) => `${Object.values(row).map(csv).join()}\n`).join("")
    const copy = sql.unsafe(`copy ${table} (${Object.keys(rows[0]!).join()}) from stdin csv`)
    await pipeline(Readable.from([text]), await copy.writable())
  }
  await sql`vacuum analyze`
}

const csv = (value: unknown) =>
  value instanceof Date
    ? value.toISOString()
    : Array.isArray(value)
      ? `"{${value.join()}}"`
      : (value ?? "")

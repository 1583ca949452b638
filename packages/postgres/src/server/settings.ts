/** Reads the settings and the standbys of a server, and says which are refused and which deserve a warning. */
import * as Effect from "effect/Effect"
import { type Connection, queryJson } from "./connection.ts"
import { refused } from "./failure.ts"
import type { Config } from "./options.ts"

const names = [
  "server_version",
  "server_version_num",
  "server_encoding",
  "fsync",
  "full_page_writes",
  "synchronous_commit",
  "synchronous_standby_names",
  "default_transaction_read_only",
  "autovacuum"
] as const

export type Settings = { readonly [Name in (typeof names)[number]]: string } & {
  readonly is_standby: boolean
  /** Differs for each server, and after each restart. */
  readonly started: number
  readonly pid: number
}

const sql = `select to_json(s) from (select ${names.map((name) => `current_setting('${name}') as ${name}`)},
  pg_is_in_recovery() as is_standby, extract(epoch from pg_postmaster_start_time()) as started,
  pg_backend_pid() as pid) s`

/** Fails if the server cannot be used, or could lose an acknowledged write (PG12). */
export const check = (connection: Connection, config: Config) =>
  Effect.flatMap(queryJson<Settings>(connection, sql), (settings) => {
    const issue = issueOf(settings, config)
    return issue === undefined ? Effect.succeed(settings) : Effect.fail(refused(issue))
  })

const issueOf = (
  settings: Settings,
  { atomicPages, durableStorage }: Config
): string | undefined => {
  if (Number(settings.server_version_num) < 150_000)
    return `its version is ${settings.server_version}; Distri needs 15 or later`
  if (settings.is_standby)
    return "it is a standby; name the primary in the url, or promote it if its recovery has reached the target"
  if (settings.server_encoding !== "UTF8")
    return `server_encoding is ${settings.server_encoding}; use a database that was created with "encoding 'UTF8'"`
  if (settings.default_transaction_read_only === "on")
    return "default_transaction_read_only is on; turn it off for the role. Some hosts turn it on when the disk is full"
  if (settings.fsync === "off" && !durableStorage)
    return "fsync is off, so a crash can lose acknowledged writes; turn it on, or if the storage makes commits durable by itself, as on Neon, add the parameter durableStorage=true to the url"
  if (settings.synchronous_commit === "off")
    return "synchronous_commit is off, so a crash can lose acknowledged writes; turn it on"
  if (settings.full_page_writes === "off" && !atomicPages)
    return "full_page_writes is off, so a power loss can corrupt the tables; turn it on, or if the storage never tears a page, add the parameter atomicPages=true to the url"
  return undefined
}

/** How many standbys a commit waits for, and whether one of this name can be among them. */
export const synchronous = (
  settings: Pick<Settings, `synchronous_${"commit" | "standby_names"}`>
) => {
  const text = settings.synchronous_standby_names.trim().toLowerCase()
  const [, count = 1, list = text] = /^(?:first|any)?\s*(\d+)\s*\((.*)\)$/s.exec(text) ?? []
  const listed = Array.from(list.matchAll(/"((?:[^"]|"")*)"|[^\s,]+/g), ([bare, quoted]) =>
    quoted === undefined ? bare : quoted.replaceAll('""', '"')
  )
  const needed = text === "" || settings.synchronous_commit === "local" ? 0 : Number(count)
  const includes = (name: string) =>
    needed > 0 && (listed.includes("*") || listed.includes(name.toLowerCase()))
  return { needed, includes }
}

export function* warningsOf(settings: Settings) {
  if (synchronous(settings).needed === 0)
    yield "commits wait for no standby, so a failover can lose acknowledged writes; set synchronous_standby_names, with synchronous_commit = on, unless the storage is replicated"
  if (settings.autovacuum === "off")
    yield "autovacuum is off, so the tables grow and get slower with each write; turn it on"
}

/**
 * Finds the session that a statement has waited for in vain, and ends it if it is a frozen node (PG15).
 *
 * The server ends a holder of the write lock that is idle. One that stops in the middle of a message is not idle, and
 * would block all writes for good. A holder that waits for a synchronous standby must stay: without it, its commit
 * would become visible before it is safe.
 */
import * as Effect from "effect/Effect"
import { lockIdleMs } from "../sql/tables.ts"
import { type Connection, queryJson } from "./connection.ts"

interface Blocker {
  readonly pid: number
  readonly who: string
  /** Null for the write lock. */
  readonly relation: string | null
  readonly mode: string
  /** Null for a session of another role, unless this one has `pg_monitor`. */
  readonly wait_event: string | null
  /** The sessions that it waits for in turn. */
  readonly behind: ReadonlyArray<number>
  readonly is_ended: boolean
}

/**
 * Readers and the server's own work block no node. A lock on a whole table is the likeliest cause, even one that is
 * only asked for.
 */
const sql = `with own as (select c.oid, relname from pg_class c join pg_namespace n on n.oid = relnamespace
    where nspname = $1 and relkind = 'r'),
  first as materialized (select pid, relname as relation, mode, wait_event,
      concat_ws(', ', 'role ' || usename, nullif(application_name, ''), host(client_addr)) as who,
      locktype = 'advisory' and wait_event in ('ClientRead', 'ClientWrite')
        and state_change < clock_timestamp() - interval '${lockIdleMs} ms' as is_frozen
    from pg_locks l join pg_stat_activity using (pid) left join own on own.oid = l.relation
    where database = datid and datname = current_database() and usename is not null
      and (relname is not null and mode not in ('AccessShareLock', 'ShareUpdateExclusiveLock')
        or locktype = 'advisory' and classid in (select oid from own where relname = 'commits'))
      and case when granted then wait_event_type is distinct from 'Lock' else mode = 'AccessExclusiveLock' end
    order by is_frozen desc nulls last, mode like 'Row%', xact_start nulls first limit 1)
  select to_json(b) from (select *, pg_blocking_pids(pid) as behind,
    case when is_frozen then pg_terminate_backend(pid) else false end as is_ended from first) b`

/** Returns the cause and the cure, unless the blocker has gone. */
export const resolve = (connection: Connection, schema: string) =>
  Effect.map(queryJson<Blocker | null>(connection, sql, schema), (blocker) => {
    if (blocker === null) return undefined
    const { behind, is_ended, mode, pid, relation, wait_event, who } = blocker
    const session = `session ${pid} (${who})`
    if (is_ended) return `${session} had frozen with the write lock, so this node has ended it`
    if (wait_event === "SyncRep")
      return `the commit of ${session} waits for a synchronous standby; start the standby, or correct synchronous_standby_names`
    if (relation === null) return `${session} has held the write lock for several seconds`
    if (behind.length > 0)
      return `${session} waits behind session ${behind.join(", ")} to lock ${schema}.${relation}, as VACUUM FULL does behind a report, and nodes wait behind it; run "select pg_cancel_backend(${pid})"`
    return `${session} holds a lock on ${schema}.${relation} (${mode}); end its transaction, or run "select pg_terminate_backend(${pid})". Give people roles that can only read`
  })

/**
 * An era is a run of versions that one server process has written into one copy of the tables. Any restore, copy or
 * failover ends it, and so does a restart, which looks the same as the restore of a disk.
 *
 * The next era begins at a version that the clock gives, which runs faster than commits do. So versions that were
 * lost lie in the gap before it, and are never used again. If none were lost, the gap harms nobody (PG60).
 */

/** The versions above `after` and below `version`. */
export interface Gap {
  readonly after: number
  readonly version: number
}

export const gapAround = (gaps: ReadonlyArray<Gap>, version: number): Gap | undefined =>
  gaps.find((gap) => gap.after < version && version < gap.version)

/** Never pruned: a resume token of a collection without changes does not expire. */
export const table =
  "eras (version bigint primary key, after bigint not null, origin text not null)"

/** 100,000 a second since 2026. That stays below 2^45 until 2037, and 0.1.0 misorders mutations from there on. */
const clockVersion = `(extract(epoch from clock_timestamp()) - ${Date.UTC(2026, 0) / 1000}) * 100000`

/**
 * A copy of the files runs in another process, or as another database. A copy of the rows has another `xmin`, the
 * transaction that has written them. `prefix` is the schema and a dot, or empty for the search path.
 */
const origin = (prefix: string, xmin: string) =>
  `concat_ws(' ', extract(epoch from pg_postmaster_start_time()),
    (select oid from pg_database where datname = current_database()),
    (select tableoid || ' ' || log from ${prefix}cloud limit 1), ${xmin})`

const ownOrigin = origin("", "pg_current_xact_id()::xid")

export const hasEnded = (prefix: string) =>
  `(select origin = ${origin(prefix, "e.xmin")} from ${prefix}eras e order by version desc limit 1) is not true`

/** A SQLSTATE of our own. */
export const ended = "57D01"

/** Each commit checks for itself: behind a pooler, or during a restore, a connection outlives its era. */
export const requireCurrent = `if ${hasEnded("")} then
  raise 'the server or its tables are new, so writes wait until a node has checked them' using errcode = '${ended}'; end if;`

export const first = `insert into eras select 0, 0, ${ownOrigin}`

/** Begins an era with an empty commit, if the last has ended. It needs the write lock. */
export const next = `with head as (select * from commits order by version desc limit 1),
  era as (insert into eras
    select greatest(${clockVersion}, version + 1, (select max(version) + 1 from eras)), version, ${ownOrigin}
    from head where ${hasEnded("")} returning version)
  insert into commits select era.version, greatest(time_ms, floor(extract(epoch from clock_timestamp()) * 1000)),
    language, numbers, changed, gen_random_uuid() from era, head`

/** As JSON, or null if there are none. */
export const gapsAfter = (version: string) =>
  `(select json_agg(g)::text from (select after, version from eras where version > ${version}) g)`

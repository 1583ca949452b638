/**
 * The steps from format 1 to format 2, which `server/migrator.ts` takes while nodes of both formats serve.
 *
 * No progress is stored: the server's catalog tells whether a step is due. So any node can go on, also on a copy.
 */
import * as Eras from "./eras.ts"
import * as Tables from "./tables.ts"
import * as View from "./view.ts"
import { digestOfRest } from "./write.ts"

/** Statements of PL/pgSQL for one short transaction, if the condition `isDue` holds. */
export interface Step {
  readonly isDue: string
  readonly statements: ReadonlyArray<string>
  /** A slow statement that follows, outside of a transaction. */
  readonly build?: (schema: string) => string
}

const takeWriteLock = "perform pg_advisory_xact_lock('commits'::regclass::oid::int, 0)"

/** Whoever needs a table queues behind a statement that waits to alter it. */
const waitBriefly = "set local lock_timeout = '100ms'"

const ownFunctions = `pg_proc where pronamespace = quote_ident(current_schema())::regnamespace`

/** The setting tells them from a user's function of the same name. */
const oldFunctions = `${ownFunctions} and 'plan_cache_mode=force_generic_plan' = any(proconfig)
  and proname = any('{${Tables.functionNames}}')`

/**
 * The functions of format 1 name the schema in which they were created, and their callers set no search path. So each
 * body moves to `NAME_1`, without that name, and `NAME` sets the path. The server binds a `begin atomic` to objects
 * and not to names, so that follows a rename.
 *
 * A node of format 1 would walk through a gap for days, so its history begins after that (PG65).
 */
const confineOldFunctions = `declare f record; body text; begin
  for f in select proname, prosrc,
      format('(%s) returns %s %s', pg_get_function_arguments(oid), pg_get_function_result(oid),
        case provolatile when 's' then 'stable' end) as signature,
      (select string_agg('$' || n, ', ') from generate_series(1, pronargs) n) as arguments
    from ${oldFunctions}
  loop
    body := regexp_replace(f.prosrc, '"[^"]+"[.]', '', 'g');
    body := regexp_replace(body, 'pg_notify[(][^,]+', 'pg_notify(current_schema()');
    body := replace(body, 'into entries select *', $$into entries select *, ${digestOfRest}$$);
    body := replace(body, 'select horizon + 1',
      'select greatest(horizon, (select max(version) from eras where after < _through)) + 1');
    execute format($$create or replace function %s_1 %s ${Tables.settings} as %L$$, f.proname, f.signature, body);
    execute format($$create or replace function %1$I %2$s language sql begin atomic
        select set_config('search_path',
          (pg_identify_object('pg_proc'::regclass, '%1$s_1'::regproc, 0)).schema || ', pg_temp', true);
        select * from %1$s_1(%3$s);
      end$$, f.proname, f.signature, f.arguments);
  end loop; end`

const grantee = "coalesce(nullif(g.grantee, 0)::regrole::text, 'public')"

/** Whoever may use or dump the other tables needs the new one. */
const grantEras = `declare g record; begin
  for g in select a.* from pg_class, aclexplode(relacl) a where oid = 'commits'::regclass and grantee <> relowner loop
    execute format('grant %s on eras to %s', g.privilege_type, ${grantee});
  end loop; end`

/** A database may give nobody the right to run a new function. */
const grantFunctions = `declare g record; begin
  for g in select f.oid::regprocedure as name, grantee
    from (select oid from ${ownFunctions} and proname ~ '^(${Tables.functionNames.join("|")})_[12]$') f,
      (select coalesce(proacl, acldefault('f', proowner)) as acl from ${ownFunctions} and proname = 'lock' and pronargs = 0) l,
      aclexplode(acl)
  loop
    execute format('grant execute on function %s to %s', g.name, ${grantee});
  end loop; end`

/** No gap is needed if a node has run since the server's start, and no restore has written the last commits. */
const continueEra = `${Eras.first} from leader where until > pg_postmaster_start_time()
  and (select count(distinct xmin::text) from (select xmin from commits order by version desc limit 2) c) = 2
  on conflict do nothing`

/** What a node of format 2 needs in order to start. Its time does not depend on the size of the tables. */
export const first: Step = {
  isDue: `exists (select from ${oldFunctions})`,
  statements: [
    takeWriteLock,
    waitBriefly,
    ...Tables.additions,
    grantEras,
    continueEra,
    // Until it has its key, so that a publication does not stop the deletes.
    "alter table entries replica identity full",
    ...Tables.functions,
    confineOldFunctions,
    grantFunctions
  ]
}

const buildIndex = (name: string, build: (schema: string) => string): Step => ({
  isDue: `not exists (select from pg_index where indexrelid = to_regclass('${name}') and indisvalid)`,
  // A build that has failed leaves an invalid index. The sleep turns away the nodes that have started with this one.
  statements: ["perform pg_sleep(0.05)", waitBriefly, `drop index if exists ${name}`],
  build
})

/** The entries need their digests before this. */
export const buildKey = buildIndex(
  Tables.entriesKey.name,
  (schema) => `create unique index concurrently if not exists ${Tables.entriesKey.name}
    on ${schema}.entries ${Tables.entriesKey.columns}`
)

const lacksDigest = "rest <> '' and digest = ''"
const stepPages = 16

export const pagesWithoutDigests = `select distinct (ctid::text::point)[0]::bigint / ${stepPages} * ${stepPages}::float8 as page
  from entries where ${lacksDigest}`

/** Under the write lock, because a commit deletes a row by its place, which an update changes. */
export const addDigests = (page: number): Step => ({
  isDue: buildKey.isDue,
  statements: [
    takeWriteLock,
    `update entries set digest = ${digestOfRest}
      where ctid >= '(${page},0)' and ctid < '(${page + stepPages},0)' and ${lacksDigest}`
  ]
})

const useKey: Step = {
  isDue: `not exists (select from pg_index where indexrelid = to_regclass('${Tables.entriesKey.name}') and indisprimary)`,
  statements: [
    waitBriefly,
    `alter table entries drop constraint if exists entries_pkey,
      add primary key using index ${Tables.entriesKey.name}, replica identity default`,
    "drop index if exists entries_index_key_id_idx"
  ]
}

/** A replaced view keeps its grants and the views on it, but not options such as `security_invoker`. */
const replaceView: Step = {
  isDue: `not exists (select from pg_depend join pg_rewrite r on r.oid = objid
    where ev_class = to_regclass('documents') and refobjid = to_regproc('id_text'))`,
  statements: [
    // Otherwise the planner expects many documents for each id.
    "analyze stored",
    waitBriefly,
    `execute format($$create or replace view documents %s as ${View.query}$$,
      (select 'with (' || array_to_string(reloptions, ', ') || ')' from pg_class where oid = to_regclass('documents')))`
  ]
}

/** No node of format 1 knows language 4, so this ends no way back that was still open. */
const retireOldFunctions: Step = {
  isDue: `to_regproc('lock_1') is not null
    and ((select format from cloud) > 1 or (select language from commits order by version desc limit 1) > 3)`,
  statements: [
    "update cloud set format = 2",
    // With each goes the function that calls it.
    "drop function lock_1, since_1, history_1, recall_1, read_1, write_1, prune_1 cascade"
  ]
}

/** In their order. Nodes serve without them. */
export const later: ReadonlyArray<Step> = [
  buildKey,
  useKey,
  buildIndex(
    "stored_by_id",
    (schema) => `create index concurrently if not exists ${View.index(schema)}`
  ),
  replaceView,
  retireOldFunctions
]

/** Autovacuum takes the same lock, but has no user. */
const isBuilding = `exists (select from pg_locks join pg_stat_activity using (pid)
  where mode = 'ShareUpdateExclusiveLock' and datname = current_database() and usename is not null
    and relation = any('{${Tables.names}}'::regclass[]))`

/**
 * One node at a time takes a step, as the owner of the tables. The lock on them stops no read or write, and makes
 * autovacuum give way. A step must not wait for a build: that waits for the step in turn, and the server ends the build.
 */
export const sqlOf = ({ isDue, statements }: Step) => `do $step$ begin
  if ${isBuilding} or not pg_try_advisory_xact_lock('cloud'::regclass::oid::int, 0) then
    raise lock_not_available using message = 'another node is migrating the tables';
  end if;
  lock table ${Tables.names} in share update exclusive mode;
  perform set_config('role', pg_get_userbyid(relowner), true) from pg_class where oid = 'cloud'::regclass;
  if ${isDue} then ${statements.join(";\n")}; end if;
end $step$`

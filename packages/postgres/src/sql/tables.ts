/**
 * The tables, and the functions through which nodes use them. Together they are a stored format.
 *
 * A function keeps its query plans on the server and carries its own planner settings. It names no schema: its caller
 * sets the search path. Nodes of two releases share the functions, so one that changes needs a new name.
 *
 * No row is updated by every commit: it would become slow to read while some long transaction keeps the server from
 * vacuuming. In `catalog`, `sessions` and `keys`, a commit adds a row with its version, and deletes the earlier one.
 *
 * To change a table or function, increment `format`, add steps to `migration.ts`, and create a dump of the new format:
 * `node packages/postgres/test/format/make.ts`.
 */
import type { Statement } from "./statements.ts"
import * as Eras from "./eras.ts"
import * as Prune from "./prune.ts"
import * as Read from "./read.ts"
import * as View from "./view.ts"
import * as Write from "./write.ts"

/**
 * `test/format/` has a dump of each format, which every later release must open.
 *
 * Once released, a format changes only by a migration (`migration.ts`), which adds what the next one needs beside it.
 * `cloud.format` is the oldest format whose nodes can use the tables, so it stays while a deploy can be rolled back.
 */
export const format = 2

/** The log language with which a cloud begins. The engine needs it. The first write enables `Language.floor`. */
export const firstLanguage = 3

/** A node that holds the write lock, and sends nothing for this long, loses its connection and the lock. */
export const lockIdleMs = 3000

/** As in format 1. `stored` and `entries` name a collection or an index by a number, which is never used again. */
const tables = [
  // `horizon` is the oldest version that can be read.
  "cloud (format int not null, cluster text not null, log text not null, horizon bigint not null)",
  "leader (node text, address text, term int not null, until timestamptz not null)",
  // `follower.ts` explains these fields, and `catalog.ts` those of `state`, which is null after a drop.
  `commits (version bigint primary key, time_ms bigint not null, language int not null, numbers int not null,
    changed bigint not null, stamp text not null)`,
  "catalog (version bigint, name text, number int, state json, primary key (version, name))",
  // The collections and indexes whose rows are no longer needed from this version on.
  "dropped (number int primary key, version bigint not null, after bytea not null default '')",
  `stored (collection int, id bytea, rev bigint not null, fingerprint bigint not null, bytes int not null,
    document jsonb not null, exact text, primary key (collection, id)) with (fillfactor = 90)`,
  "entries (index int not null, key bytea not null, rest bytea not null, id bytea not null)",
  // `collection` is 0 if the change has not touched a row of `stored` that was there before its commit.
  `changes (version bigint, op int, collection int not null, name text not null, uid bigint not null, id bytea,
    kind text not null, before_rev bigint, before text, after text, primary key (version, op))`,
  `sessions (id bytea, version bigint, owner bytea not null, lowest bigint not null, time_ms bigint not null,
    primary key (id, version))`,
  `results (session bytea, seq bigint, version bigint not null, time_ms bigint not null, result text not null,
    primary key (session, seq))`,
  `keys (name bytea, version bigint, time_ms bigint not null, fingerprint bigint not null, result text not null,
    mutation text, primary key (name, version))`
]

export const names = tables.map((table) => table.slice(0, table.indexOf(" ")))

/**
 * What format 2 adds, to new tables and to those that nodes of format 1 are using. So none may scan or rewrite a large
 * table. Logical replication needs a key in each table; an operator may have added one.
 */
export const additions = [
  "alter table cloud drop constraint if exists cloud_pkey, add primary key (cluster)",
  "alter table leader drop constraint if exists leader_pkey, add primary key (term)",
  "alter table entries add if not exists digest bytea not null default ''",
  `create table if not exists ${Eras.table}`,
  View.idText,
  // The readers of the view need it, whatever the default privileges are.
  "grant execute on function id_text to public"
]

/** `digest` stands for `rest`, which may be too long for a B-tree. Even one document can have a `key` twice. */
export const entriesKey = { name: "entries_by_key", columns: "(index, key, digest) include (id)" }

export const addEntriesKey = `alter table entries add constraint ${entriesKey.name} primary key ${entriesKey.columns}`

/** Each query has one right plan, which must not depend on statistics. */
export const settings = `language plpgsql set plan_cache_mode = force_generic_plan set enable_seqscan = off
  set enable_bitmapscan = off set enable_hashjoin = off set enable_mergejoin = off set enable_sort = off set jit = off`

/** The statements that fill the empty schema `name`, for one transaction. */
export const create = (name: string, cluster: string): ReadonlyArray<Statement> => {
  const schema = `"${name}"`
  const statements = [
    `select set_config('search_path', '${schema}, pg_temp', true)`,
    ...tables.map((table) => `create table ${schema}.${table}`),
    ...additions,
    addEntriesKey,
    "create index on keys (version)",
    `create index ${View.index(schema)}`,
    `create view documents as ${View.query}`,
    ...functions,
    `insert into ${schema}.leader (term, until) values (0, '-infinity')`,
    `insert into ${schema}.commits values (0, 0, ${firstLanguage}, 0, 0, '')`
  ]
  return [
    ...statements.map((sql) => ({ sql })),
    {
      sql: `insert into ${schema}.cloud values (${format}, $1, gen_random_uuid(), 0)`,
      params: [cluster]
    },
    { sql: Eras.first }
  ]
}

/**
 * Takes the write lock until the end of the transaction, and returns the server's time. A reload changes settings in
 * connections that were already checked, so it refuses a commit that would not be durable (PG12).
 */
const lock = [
  "lock_2() returns float8",
  `begin
      perform set_config('idle_in_transaction_session_timeout', '${lockIdleMs}', true),
        pg_advisory_xact_lock('commits'::regclass::oid::int, 0);
      if 'off' in (current_setting('fsync'), current_setting('synchronous_commit')) then
        raise '% is off, so a crash can lose acknowledged writes; turn it on',
          case current_setting('fsync') when 'off' then 'fsync' else 'synchronous_commit' end;
      end if;
      return floor(extract(epoch from clock_timestamp()) * 1000);
    end`
] as const

const changeColumns =
  "kind text, version float8, op int, name text, uid float8, before_rev float8, before text, after text"

/**
 * What has happened after a commit: nothing, or the last commit with the gaps, rows of the catalog, and the changes.
 * It is `lost` if the server no longer has that commit, or has another log (PG43). From before the horizon, the
 * `whole` catalog comes without changes. Changes of more than `_bytes` are `skipped`.
 */
const since = [
  `since_2(_log text, _version bigint, _stamp text, _bytes int) returns table (${changeColumns}) stable`,
  `declare head commits; known commits; how text; begin
      ${Read.requirePrimary}
      if _log <> (select log from cloud) then kind := 'lost'; return next; return; end if;
      select * into head from commits order by version desc limit 1;
      if head.version = _version and head.stamp = _stamp then return; end if;
      select * into known from commits where version = _version;
      how := case when _version < (select horizon from cloud) then 'whole'
        when known.stamp is distinct from _stamp then 'lost'
        when head.changed - known.changed > _bytes then 'skipped' else 'head' end;
      kind := how; before := ${Eras.gapsAfter("_version")}; after := to_json(head); return next;
      if how = 'lost' then return; end if;
      return query select 'catalog', version::float8, 0, name, null::float8, null::float8, null, state::text
        from catalog where version > case how when 'whole' then -1 else _version end order by version;
      if how = 'head' then
        return query select kind, version::float8, op, name, uid::float8, before_rev::float8, before, after
          from changes where version > _version order by version, op;
      end if;
    end`
] as const

/**
 * The changes of a collection from a position on, up to a version: at most `_max`, and about 1 MiB beyond the first.
 * The last row is `head` if those are all, and otherwise `skipped`. If some are `lost`, it has the oldest version.
 */
const history = [
  `history_2(_name text, _version bigint, _op int, _through bigint, _max int) returns table (${changeColumns}) stable`,
  `declare taken int := 0; size int := 0; ending text := 'head'; begin
      select horizon + 1 into version from cloud;
      if _version < version then kind := 'lost'; return next; return; end if;
      for kind, version, op, name, uid, before_rev, before, after in
        select kind, version, op, name, uid, before_rev, before, after from changes
        where (version, op) >= (_version, _op) and version <= _through and name = _name order by version, op limit _max
      loop
        return next;
        taken := taken + 1; size := size + coalesce(octet_length(before), 0) + coalesce(octet_length(after), 0);
        if taken = _max or taken > 1 and size > ${2 ** 20} then ending := 'skipped'; exit; end if;
      end loop;
      kind := ending; before := null; after := null; return next;
    end`
] as const

/**
 * For each name: the result under that key, or the session with the numbers of its results, or its result `_seqs`.
 * Beyond `_bytes`, the answer is `cut` before the next of the `_commands`.
 */
const recall = [
  `recall_2(_commands int[], _kinds text[], _names bytea[], _seqs float8[], _bytes int) returns table (kind text,
      name bytea, number float8, version float8, time_ms float8, owner bytea, value text, mutation text) stable`,
  `declare size bigint := 0; begin
      for i in 1 .. cardinality(_names) loop
        kind := _kinds[i]; name := _names[i];
        if size > _bytes and _commands[i] > _commands[i - 1] then
          kind := 'cut'; number := _commands[i]; value := null; mutation := null; return next; return;
        elsif kind = 'session' then
          select lowest, version, time_ms, owner,
              (select json_agg(seq)::text from results where session = s.id and seq >= s.lowest)
            into number, version, time_ms, owner, value, mutation
            from (select * from sessions where id = _names[i] order by version desc limit 1) s;
        elsif kind = 'result' then
          select seq, version, time_ms, result into number, version, time_ms, value, mutation
            from results where session = _names[i] and seq = _seqs[i]::bigint;
        else
          select fingerprint, version, time_ms, result, mutation into number, version, time_ms, value, mutation
            from keys where name = _names[i] order by version desc limit 1;
        end if;
        if found then return next; size := size + octet_length(concat(value, mutation)); end if;
      end loop;
    end`
] as const

/**
 * Rolls back if the search path leads elsewhere than to the function's own schema, or to that of the transaction's
 * first function (PG51). The default of `_home` is bound to an object, whereas a body looks names up. A rename waits
 * for no lock, so this comes last.
 */
const requireHome = `if 'id_text'::regproc::oid <> any(array[_home::oid, coalesce(
    nullif(current_setting('distri.home', true), ''), set_config('distri.home', _home::oid::text, true))::oid]) then
  raise 'the schema was renamed, or search_path names another; behind a pooler, set the option pooled'; end if;`

const define = ([signature, body]: readonly [string, string]) => {
  const home = `${signature.includes("()") ? "" : ", "}_home regproc default 'id_text')`
  const checked = body.replaceAll(/\breturn\b(?! next| query)|\bend$/g, `${requireHome} $&`)
  return `create or replace function ${signature.replace(")", home)} ${settings}
    as $$ #variable_conflict use_column\n${checked} $$`
}

/**
 * Removes the check of `fsync` from the write lock, or restores it, as the option `durableStorage` says (PG113). Nodes
 * of every release can use both versions. It needs the owner of the functions only if the option has changed.
 */
export const setFsyncCheck = (isChecked: boolean) => {
  const [signature, body] = lock
  const fsync = "current_setting('fsync')"
  return `do $do$ begin
    perform pg_advisory_xact_lock('commits'::regclass::oid::int, 1);
    if (select prosrc like '%fsync''), %' from pg_proc where oid = 'lock_2'::regproc) <> ${isChecked} then
      ${define([signature, isChecked ? body : body.replaceAll(fsync, "'on'")])};
    end if; end $do$`
}

/** Each has the number of its format behind this, as in `lock_2`. */
export const functionNames = ["lock", "since", "history", "recall", "read", "write", "prune"]

/** The statements that create them in the schema of the search path. */
export const functions = [
  lock,
  since,
  history,
  recall,
  Read.definition,
  Write.definition,
  Prune.definition
].map(define)

/**
 * The function `prune`, which deletes a little of one kind of rows that are no longer needed, and returns whether it
 * has left some. Rows that become old meanwhile do not count: under steady writes, there always are some.
 */

const hourMs = 60 * 60_000
/** As in the embedded store. */
export const sessionIdleMs = hourMs
const keyLifetimeMs = 24 * hourMs

/** Of the changes of one step, as `Head.changed` counts them. A step takes at least one commit. */
const stepBytes = 8 * 1024 * 1024
const stepRows = 2000
const stepSessions = 20

/** The horizon moves in the transaction that deletes, so no read sees a part of the changes that it needs. */
const history = `
  select horizon into old from cloud for update;
  select max(version) into new from (
      select version, time_ms, lag(changed) over (order by version) - first_value(changed) over (order by version) as taken
      from commits where version >= old order by version limit ${stepRows}) c
    where time_ms < now_ms - _history_ms and taken < ${stepBytes};
  if new > old then
    update cloud set horizon = new;
    delete from changes where version > old and version <= new;
    delete from commits where version >= old and version < new;
    delete from catalog where version > old and version <= new and state is null;
  end if;
  return coalesce((select time_ms < now_ms - _history_ms from commits where version > new order by version limit 1), false);`

/** `after` saves each step from passing the dead rows of the earlier ones. */
const deleteSome = (table: string, number: string, key: string) => `
  with deleted as (delete from ${table} where ctid = any(array(select ctid from ${table}
      where ${number} = gone.number and ${key} >= gone.after order by ${key} limit ${stepRows})) returning ${key})
    select ${key} into last from deleted order by ${key} desc limit 1;`

/** Without the lock, the second of two leaders would delete no row, and take that for the end. */
const dropped = `
  if not exists (select from dropped) then return false; end if;
  select horizon into old from cloud for update;
  select * into gone from dropped where version <= old order by number limit 1;
  if not found then return false; end if;
  ${deleteSome("stored", "collection", "id")}
  if last is null then ${deleteSome("entries", "index", "key")} end if;
  if last is null then delete from dropped where number = gone.number;
  else update dropped set after = last where number = gone.number; end if;
  return true;`

/** A commit may be replacing one of them, and must not wait for this step in turn. */
const keys = `
  delete from keys where ctid = any(array(
    select ctid from keys where ctid = any(array(select ctid from keys order by version limit ${stepRows}))
      and time_ms < now_ms - ${keyLifetimeMs} for update skip locked));
  get diagnostics removed = row_count;
  return removed = ${stepRows};`

/** Under the write lock, because a commit could otherwise revive a session without its results. */
const sessions = `
  idle := array(select id from sessions where time_ms < now_ms - ${sessionIdleMs} limit ${stepSessions});
  if cardinality(idle) = 0 then return false; end if;
  perform lock_2();
  with ended as (delete from sessions where id = any(idle) and time_ms < now_ms - ${sessionIdleMs} returning id)
    delete from results using ended where session = ended.id;
  return cardinality(idle) = ${stepSessions};`

const steps = { history, dropped, keys, sessions }

export const kinds = Object.keys(steps) as ReadonlyArray<keyof typeof steps>

export const definition = [
  "prune_2(_kind text, _history_ms float8) returns bool",
  `declare now_ms bigint := extract(epoch from clock_timestamp()) * 1000; old bigint; new bigint;
      gone dropped; last bytea; idle bytea[]; removed int;
    begin case _kind ${kinds.map((kind) => `when '${kind}' then ${steps[kind]}`).join("\n")} end case; end`
] as const

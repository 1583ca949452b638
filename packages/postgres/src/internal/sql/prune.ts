/** The function `prune`, which deletes a little of what is no longer needed, and returns whether there may be more. */

const hourMs = 60 * 60_000
/** As in the embedded store. */
const sessionIdleMs = hourMs
const keyLifetimeMs = 24 * hourMs

/** Of the changes of one step, as `Head.changed` counts them. A step takes at least one commit. */
const stepBytes = 8 * 1024 * 1024
const stepRows = 2000

/** The horizon moves in the transaction that deletes, so no read sees a part of the changes that it needs. */
const history = (schema: string) => `
  select horizon into old from ${schema}.cloud for update;
  select max(version) into new from (
      select version, time_ms, lag(changed) over (order by version) - first_value(changed) over (order by version) as taken
      from ${schema}.commits where version >= old order by version limit ${stepRows}) c
    where time_ms < now_ms - _history_ms and taken < ${stepBytes};
  if new > old then
    update ${schema}.cloud set horizon = new;
    delete from ${schema}.changes where version > old and version <= new;
    delete from ${schema}.commits where version >= old and version < new;
    delete from ${schema}.catalog where version > old and version <= new and state is null;
    return true;
  end if;`

/** `after` saves each step from passing the dead rows of the earlier ones. */
const dropped = (schema: string) => {
  const step = (table: string, number: string, key: string) => `
    with deleted as (delete from ${schema}.${table} where ctid = any(array(select ctid from ${schema}.${table}
        where ${number} = gone.number and ${key} >= gone.after order by ${key} limit ${stepRows})) returning ${key})
      select ${key} into last from deleted order by ${key} desc limit 1;`
  return `
  select * into gone from ${schema}.dropped where version <= old order by number limit 1;
  if found then
    ${step("stored", "collection", "id")}
    if last is null then ${step("entries", "index", "key")} end if;
    if last is null then delete from ${schema}.dropped where number = gone.number;
    else update ${schema}.dropped set after = last where number = gone.number; end if;
    return true;
  end if;`
}

/** A commit may be replacing one of them, and must not wait for this step in turn. */
const keys = (schema: string) => `
  delete from ${schema}.keys where ctid = any(array(
    select ctid from ${schema}.keys where ctid = any(array(select ctid from ${schema}.keys order by version limit ${stepRows}))
      and time_ms < now_ms - ${keyLifetimeMs} for update skip locked));
  if found then return true; end if;`

/** Under the write lock, because a commit could otherwise revive a session without its results. */
const sessions = (schema: string) => `
  idle := array(select id from ${schema}.sessions where time_ms < now_ms - ${sessionIdleMs} limit 20);
  if cardinality(idle) = 0 then return false; end if;
  perform ${schema}.lock();
  with ended as (delete from ${schema}.sessions where id = any(idle) and time_ms < now_ms - ${sessionIdleMs} returning id)
    delete from ${schema}.results using ended where session = ended.id;
  return true;`

export const definition = (schema: string) =>
  [
    "prune(_history_ms float8) returns bool",
    `declare now_ms bigint := extract(epoch from clock_timestamp()) * 1000; old bigint; new bigint;
      gone ${schema}.dropped; last bytea; idle bytea[];
    begin ${[history, dropped, keys, sessions].map((step) => step(schema)).join("")} end`
  ] as const

/** The function `prune`, which deletes a little of what is no longer needed, and returns whether there may be more. */

const hourMs = 60 * 60_000
/** As in the embedded store. */
export const sessionIdleMs = hourMs
const keyLifetimeMs = 24 * hourMs

/** Of the changes of one step, as `Head.changed` counts them. A step takes at least one commit. */
const stepBytes = 8 * 1024 * 1024
const stepRows = 2000

/** The horizon moves in the transaction that deletes, so no read sees a part of the changes that it needs. */
const history = () => `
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
    return true;
  end if;`

/** `after` saves each step from passing the dead rows of the earlier ones. */
const dropped = () => {
  const step = (table: string, number: string, key: string) => `
    with deleted as (delete from ${table} where ctid = any(array(select ctid from ${table}
        where ${number} = gone.number and ${key} >= gone.after order by ${key} limit ${stepRows})) returning ${key})
      select ${key} into last from deleted order by ${key} desc limit 1;`
  return `
  select * into gone from dropped where version <= old order by number limit 1;
  if found then
    ${step("stored", "collection", "id")}
    if last is null then ${step("entries", "index", "key")} end if;
    if last is null then delete from dropped where number = gone.number;
    else update dropped set after = last where number = gone.number; end if;
    return true;
  end if;`
}

/** A commit may be replacing one of them, and must not wait for this step in turn. */
const keys = () => `
  delete from keys where ctid = any(array(
    select ctid from keys where ctid = any(array(select ctid from keys order by version limit ${stepRows}))
      and time_ms < now_ms - ${keyLifetimeMs} for update skip locked));
  if found then return true; end if;`

/** Under the write lock, because a commit could otherwise revive a session without its results. */
const sessions = () => `
  idle := array(select id from sessions where time_ms < now_ms - ${sessionIdleMs} limit 20);
  if cardinality(idle) = 0 then return false; end if;
  perform lock_2();
  with ended as (delete from sessions where id = any(idle) and time_ms < now_ms - ${sessionIdleMs} returning id)
    delete from results using ended where session = ended.id;
  return true;`

export const definition = () =>
  [
    "prune_2(_history_ms float8) returns bool",
    `declare now_ms bigint := extract(epoch from clock_timestamp()) * 1000; old bigint; new bigint;
      gone dropped; last bytea; idle bytea[];
    begin ${[history, dropped, keys, sessions].map((step) => step()).join("")} end`
  ] as const

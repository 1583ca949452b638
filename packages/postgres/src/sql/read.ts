/**
 * The function `read`, which answers several requests, each for its own version.
 *
 * A version is read without a transaction. Rows that are newer are left out, and `changes` supplies the documents as
 * they were: the *undo* rows. So each statement stands alone, and can be repeated.
 *
 * A statement returns about `statementMaxBytes`, and leaves later requests unanswered.
 */

/**
 * What a request asks for. Its limit is negative if it goes backwards, and its index is 0 for that of the ids.
 * `vectors.ts` answers the last kind.
 */
export const Kind = { document: 0, page: 1, keys: 2, count: 3, skip: 4, vectors: 5 } as const

/**
 * What a row is. Request 0 has one row, with the last version as `rev` and the log id as `document`. It is `gone` if
 * the server lacks the commit that the node knows.
 */
export const Part = {
  /** An entry that has not changed since the version. */
  row: 0,
  undo: 1,
  /**
   * The last row of an answer. `key` is the last that a page covers, if more may follow. `rev` is the number of
   * entries counted or skipped. `bytes` is the number of the request whose undo rows apply.
   */
  end: 2,
  /** The version can no longer be read. */
  gone: 3
} as const

/** A B-tree of PostgreSQL takes about 2,700 bytes in a key. The rest of a longer key is in `rest`. */
export const keyMaxBytes = 2000

const mebibyte = 1024 * 1024
const statementMaxBytes = 2 * mebibyte
const pageMaxBytes = mebibyte
/** The documents that a version's readers can undo at once. */
const undoMaxBytes = 16 * mebibyte
/** What a row costs beyond its document. */
const rowBytes = 100

/** Behind a pooler, a checked connection may lead to a standby, which would seem to have lost commits (PG45). */
export const requirePrimary = `if pg_is_in_recovery() then
  raise 'the server is a standby; promote it, or connect to the primary' using errcode = 'cannot_connect_now'; end if;`

const output = "n, part, key, rev, bytes, fingerprint, document"

/** The entries of the request's range, as `key`, `rest` and `id`. */
const ranges = {
  ids: `select id as key, ''::bytea as rest, id from stored where collection = c and id >= lo and id < hi`,
  entries: `select key, rest, id from entries where index = x
    and key between substr(lo, 1, ${keyMaxBytes}) and substr(hi, 1, ${keyMaxBytes})
    and key || rest >= lo and key || rest < hi`,
  /** Short bounds need only the index. */
  shortEntries: `select id from entries where index = x and key >= lo and key < hi`
}

const isUnchanged = "(changed is null or id not in (select unnest(changed)))"
const stored = "s.rev, s.bytes, s.fingerprint, coalesce(s.exact, s.document::text)"

const bothWays = (statement: (order: string) => string) =>
  `if _limit[i] > 0 then ${statement("asc")} else ${statement("desc")} end if;`

/**
 * A row that is newer than the version counts towards the limit, but is not returned. Its text may be far longer than
 * its `bytes`, because `jsonb` writes a number without an exponent.
 */
const page = (query: string) => `
  for key, rev, bytes, fingerprint, document in ${query} loop
    taken := taken + 1;
    if rev <= v then return next; size := size + coalesce(octet_length(document), bytes) + ${rowBytes}; end if;
    exit when size > ${pageMaxBytes};
  end loop;`

const lookups = `
  for ${output} in
    select r.n, case when r.version < oldest then ${Part.gone} else coalesce(f.part, ${Part.end}) end, null,
      f.rev, f.bytes, f.fingerprint, f.document
    from unnest(_kind, _collection, _from, _version) with ordinality r(kind, collection, id, version, n)
    left join lateral (
      (select ${Part.row}, ${stored} from stored s
        where s.collection = r.collection and s.id = r.id and s.rev <= r.version::bigint)
      union all
      (select ${Part.undo}, before_rev, octet_length(before), null, before from changes h
        where r.version < head and h.version > r.version::bigint
          and h.collection = r.collection and h.id = r.id and h.before_rev <= r.version::bigint)
      limit 1) f(part, rev, bytes, fingerprint, document) on true
    where r.kind = ${Kind.document}
  loop
    return next;
    spent := spent + coalesce(octet_length(document), 0);
    if spent > ${statementMaxBytes} then return; end if;
  end loop;`

/** Requests that follow each other often need the same rows, which are sent once. */
const undo = `
  if _seen[i] >= head then undone := null; undone_by := 0;
  elsif undone is distinct from array[c, v, _seen[i]::bigint] then
    undone := array[c, v, _seen[i]::bigint]; undone_by := i; part := ${Part.undo}; size := 0;
    for rev, document in select before_rev, before from changes
      where version > _seen[i]::bigint and collection = c and before_rev <= v
    loop
      size := size + octet_length(document) + ${rowBytes};
      if size > ${undoMaxBytes} then part := ${Part.gone}; document := null; undone := null; end if;
      return next;
      continue requests when part = ${Part.gone};
    end loop;
    spent := spent + size;
  end if;
  if _kind[i] <> ${Kind.page} and changed_for is distinct from array[c, v] then
    changed_for := array[c, v]; changed := null;
    if v < head then
      select array_agg(id) into changed from changes where version > v and collection = c;
    end if;
  end if;`

const ofIds = (order: string) =>
  page(`select s.id, ${stored} from stored s
      where collection = c and id >= lo and id < hi order by id ${order} limit l`)
const ofEntries = (order: string) =>
  page(`select e.key || e.rest, ${stored}
      from (${ranges.entries} order by key ${order}, rest ${order} limit l) e
      left join lateral (select * from stored where collection = c and id = e.id offset 0) s on true
      order by e.key ${order}, e.rest ${order}`)
const ofKeys = (order: string) =>
  page(`select key || rest, 0, octet_length(key || rest), null, null
      from (${ranges.entries} and ${isUnchanged} order by key ${order}, rest ${order} limit l) e`)

const pages = `
    if _kind[i] = ${Kind.keys} then ${bothWays(ofKeys)}
    elsif x = 0 then ${bothWays(ofIds)}
    else ${bothWays(ofEntries)} end if;
    if taken < l and size <= ${pageMaxBytes} then key := null; end if;`

const count = (range: string) =>
  `select count(*) into taken from (${range} and ${isUnchanged} limit l) e;`

const counts = `
    if x = 0 then ${count(ranges.ids)}
    elsif greatest(octet_length(lo), octet_length(hi)) < ${keyMaxBytes} then ${count(ranges.shortEntries)}
    else ${count(ranges.entries)} end if;`

const skip = (range: string, by: (order: string) => string) => (order: string) =>
  `select e.passed, e.key || e.rest, ${stored} into taken, key, rev, bytes, fingerprint, document
      from (select * from (select *, row_number() over () as passed
          from (${range} and ${isUnchanged} order by ${by(order)} limit l) e) e order by passed desc limit 1) e,
        lateral (select * from stored where collection = c and id = e.id offset 0) s;`

/** Each changed document may have had an entry among those skipped, so that many fewer are. */
const skips = `
    l := greatest(0, l - coalesce(cardinality(changed), 0));
    if x = 0 then ${bothWays(skip(ranges.ids, (order) => `id ${order}`))}
    else ${bothWays(skip(ranges.entries, (order) => `key ${order}, rest ${order}`))} end if;
    if taken > 0 then return next; size := octet_length(document); end if;`

/** `_seen`: the request has the undo rows up to this version already. */
export const definition = [
  `read_2(_known bigint, _stamp text, _kind int[], _collection int[], _index int[], _from bytea[], _to bytea[],
      _limit int[], _version float8[], _seen float8[])
    returns table (n int, part int, key bytea, rev float8, bytes int, fingerprint float8, document text) stable`,
  `declare head bigint; oldest bigint; c int; x int; v bigint; lo bytea; hi bytea; l int; taken int; size int;
      spent int := 0; undone bigint[]; undone_by int := 0; changed bytea[]; changed_for bigint[];
    begin
      ${requirePrimary}
      select h.version, w.horizon, w.log, case when h.version = _known and h.stamp = _stamp or _known < w.horizon
          or _stamp = (select stamp from commits where version = _known)
          then ${Part.end} else ${Part.gone} end
        into head, oldest, document, part
        from (select * from commits order by version desc limit 1) h, cloud w;
      n := 0; rev := head; return next;
      if ${Kind.document} = any(_kind) then ${lookups} end if;
      <<requests>> for i in 1 .. cardinality(_kind) loop
        continue when _kind[i] = ${Kind.document};
        exit when spent > ${statementMaxBytes};
        n := i; key := null; document := null; fingerprint := null;
        c := _collection[i]; x := _index[i]; v := _version[i]; lo := _from[i]; hi := _to[i]; l := abs(_limit[i]);
        if v < oldest then part := ${Part.gone}; return next; continue; end if;
        ${undo}
        part := ${Part.row}; taken := 0; size := 0;
        if _kind[i] = ${Kind.count} then ${counts}
        elsif _kind[i] = ${Kind.skip} then ${skips}
        else ${pages} end if;
        spent := spent + size;
        part := ${Part.end}; rev := taken; bytes := undone_by; document := null; return next;
      end loop;
    end`
] as const

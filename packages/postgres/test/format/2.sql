-- The tables of format 2, after the commands of ../sample.ts. Written by make.ts.

SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;

CREATE SCHEMA shop;

CREATE FUNCTION shop.id_text(id bytea) RETURNS text
    LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE
    AS $$ begin
    if position(E'\\x00'::bytea in id) + position(E'\\xf0'::bytea in id) = 0 then
      return convert_from(id, 'UTF8');
    end if;
    id := decode(replace(regexp_replace(encode(id, 'hex'), '..', E'\\& ', 'g'), '00', 'efbfbd'), 'hex');
    return (select '"' || string_agg(
        E'\\u' || lpad(to_hex(ascii(c) - ascii(c) / 65536 * 10240), 4, '0'), '' order by n) || '"'
      from string_to_table(convert_from(id, 'UTF8'), null) with ordinality t(c, n))::json #>> '{}';
  end $$;

CREATE FUNCTION shop.history_2(_name text, _version bigint, _op integer, _through bigint, _max integer, _home regproc DEFAULT 'shop.id_text'::regproc) RETURNS TABLE(kind text, version double precision, op integer, name text, uid double precision, before_rev double precision, before text, after text)
    LANGUAGE plpgsql STABLE
    SET plan_cache_mode TO 'force_generic_plan'
    SET enable_seqscan TO 'off'
    SET enable_bitmapscan TO 'off'
    SET enable_hashjoin TO 'off'
    SET enable_mergejoin TO 'off'
    SET enable_sort TO 'off'
    SET jit TO 'off'
    AS $$ #variable_conflict use_column
declare taken int := 0; size int := 0; ending text := 'head'; begin
      select horizon + 1 into version from cloud;
      if _version < version then kind := 'lost'; return next; if 'id_text'::regproc::oid <> any(array[_home::oid, coalesce(
    nullif(current_setting('distri.home', true), ''), set_config('distri.home', _home::oid::text, true))::oid]) then
  raise 'the schema was renamed, or search_path names another; behind a pooler, set the option pooled'; end if; return; end if;
      for kind, version, op, name, uid, before_rev, before, after in
        select kind, version, op, name, uid, before_rev, before, after from changes
        where (version, op) >= (_version, _op) and version <= _through and name = _name order by version, op limit _max
      loop
        return next;
        taken := taken + 1; size := size + coalesce(octet_length(before), 0) + coalesce(octet_length(after), 0);
        if taken = _max or taken > 1 and size > 1048576 then ending := 'skipped'; exit; end if;
      end loop;
      kind := ending; before := null; after := null; return next;
    if 'id_text'::regproc::oid <> any(array[_home::oid, coalesce(
    nullif(current_setting('distri.home', true), ''), set_config('distri.home', _home::oid::text, true))::oid]) then
  raise 'the schema was renamed, or search_path names another; behind a pooler, set the option pooled'; end if; end $$;

CREATE FUNCTION shop.lock_2(_home regproc DEFAULT 'shop.id_text'::regproc) RETURNS double precision
    LANGUAGE plpgsql
    SET plan_cache_mode TO 'force_generic_plan'
    SET enable_seqscan TO 'off'
    SET enable_bitmapscan TO 'off'
    SET enable_hashjoin TO 'off'
    SET enable_mergejoin TO 'off'
    SET enable_sort TO 'off'
    SET jit TO 'off'
    AS $$ #variable_conflict use_column
begin
      perform set_config('idle_in_transaction_session_timeout', '3000', true),
        pg_advisory_xact_lock('commits'::regclass::oid::int, 0);
      if 'off' in (current_setting('fsync'), current_setting('synchronous_commit')) then
        raise '% is off, so a crash can lose acknowledged writes; turn it on',
          case current_setting('fsync') when 'off' then 'fsync' else 'synchronous_commit' end;
      end if;
      if 'id_text'::regproc::oid <> any(array[_home::oid, coalesce(
    nullif(current_setting('distri.home', true), ''), set_config('distri.home', _home::oid::text, true))::oid]) then
  raise 'the schema was renamed, or search_path names another; behind a pooler, set the option pooled'; end if; return floor(extract(epoch from clock_timestamp()) * 1000);
    if 'id_text'::regproc::oid <> any(array[_home::oid, coalesce(
    nullif(current_setting('distri.home', true), ''), set_config('distri.home', _home::oid::text, true))::oid]) then
  raise 'the schema was renamed, or search_path names another; behind a pooler, set the option pooled'; end if; end $$;

CREATE FUNCTION shop.prune_2(_kind text, _history_ms double precision, _home regproc DEFAULT 'shop.id_text'::regproc) RETURNS boolean
    LANGUAGE plpgsql
    SET plan_cache_mode TO 'force_generic_plan'
    SET enable_seqscan TO 'off'
    SET enable_bitmapscan TO 'off'
    SET enable_hashjoin TO 'off'
    SET enable_mergejoin TO 'off'
    SET enable_sort TO 'off'
    SET jit TO 'off'
    AS $$ #variable_conflict use_column
declare now_ms bigint := extract(epoch from clock_timestamp()) * 1000; old bigint; new bigint;
      gone dropped; last bytea; idle bytea[]; removed int;
    begin case _kind when 'history' then 
  select horizon into old from cloud for update;
  select max(version) into new from (
      select version, time_ms, lag(changed) over (order by version) - first_value(changed) over (order by version) as taken
      from commits where version >= old order by version limit 2000) c
    where time_ms < now_ms - _history_ms and taken < 8388608;
  if new > old then
    update cloud set horizon = new;
    delete from changes where version > old and version <= new;
    delete from commits where version >= old and version < new;
    delete from catalog where version > old and version <= new and state is null;
  end if;
  if 'id_text'::regproc::oid <> any(array[_home::oid, coalesce(
    nullif(current_setting('distri.home', true), ''), set_config('distri.home', _home::oid::text, true))::oid]) then
  raise 'the schema was renamed, or search_path names another; behind a pooler, set the option pooled'; end if; return coalesce((select time_ms < now_ms - _history_ms from commits where version > new order by version limit 1), false);
when 'dropped' then 
  if not exists (select from dropped) then if 'id_text'::regproc::oid <> any(array[_home::oid, coalesce(
    nullif(current_setting('distri.home', true), ''), set_config('distri.home', _home::oid::text, true))::oid]) then
  raise 'the schema was renamed, or search_path names another; behind a pooler, set the option pooled'; end if; return false; end if;
  select horizon into old from cloud for update;
  select * into gone from dropped where version <= old order by number limit 1;
  if not found then if 'id_text'::regproc::oid <> any(array[_home::oid, coalesce(
    nullif(current_setting('distri.home', true), ''), set_config('distri.home', _home::oid::text, true))::oid]) then
  raise 'the schema was renamed, or search_path names another; behind a pooler, set the option pooled'; end if; return false; end if;
  
  with deleted as (delete from stored where ctid = any(array(select ctid from stored
      where collection = gone.number and id >= gone.after order by id limit 2000)) returning id)
    select id into last from deleted order by id desc limit 1;
  if last is null then 
  with deleted as (delete from entries where ctid = any(array(select ctid from entries
      where index = gone.number and key >= gone.after order by key limit 2000)) returning key)
    select key into last from deleted order by key desc limit 1; end if;
  if last is null then delete from dropped where number = gone.number;
  else update dropped set after = last where number = gone.number; end if;
  if 'id_text'::regproc::oid <> any(array[_home::oid, coalesce(
    nullif(current_setting('distri.home', true), ''), set_config('distri.home', _home::oid::text, true))::oid]) then
  raise 'the schema was renamed, or search_path names another; behind a pooler, set the option pooled'; end if; return true;
when 'keys' then 
  delete from keys where ctid = any(array(
    select ctid from keys where ctid = any(array(select ctid from keys order by version limit 2000))
      and time_ms < now_ms - 86400000 for update skip locked));
  get diagnostics removed = row_count;
  if 'id_text'::regproc::oid <> any(array[_home::oid, coalesce(
    nullif(current_setting('distri.home', true), ''), set_config('distri.home', _home::oid::text, true))::oid]) then
  raise 'the schema was renamed, or search_path names another; behind a pooler, set the option pooled'; end if; return removed = 2000;
when 'sessions' then 
  idle := array(select id from sessions where time_ms < now_ms - 3600000 limit 20);
  if cardinality(idle) = 0 then if 'id_text'::regproc::oid <> any(array[_home::oid, coalesce(
    nullif(current_setting('distri.home', true), ''), set_config('distri.home', _home::oid::text, true))::oid]) then
  raise 'the schema was renamed, or search_path names another; behind a pooler, set the option pooled'; end if; return false; end if;
  perform lock_2();
  with ended as (delete from sessions where id = any(idle) and time_ms < now_ms - 3600000 returning id)
    delete from results using ended where session = ended.id;
  if 'id_text'::regproc::oid <> any(array[_home::oid, coalesce(
    nullif(current_setting('distri.home', true), ''), set_config('distri.home', _home::oid::text, true))::oid]) then
  raise 'the schema was renamed, or search_path names another; behind a pooler, set the option pooled'; end if; return cardinality(idle) = 20; end case; if 'id_text'::regproc::oid <> any(array[_home::oid, coalesce(
    nullif(current_setting('distri.home', true), ''), set_config('distri.home', _home::oid::text, true))::oid]) then
  raise 'the schema was renamed, or search_path names another; behind a pooler, set the option pooled'; end if; end $$;

CREATE FUNCTION shop.read_2(_known bigint, _stamp text, _kind integer[], _collection integer[], _index integer[], _from bytea[], _to bytea[], _limit integer[], _version double precision[], _seen double precision[], _home regproc DEFAULT 'shop.id_text'::regproc) RETURNS TABLE(n integer, part integer, key bytea, rev double precision, bytes integer, fingerprint double precision, document text)
    LANGUAGE plpgsql STABLE
    SET plan_cache_mode TO 'force_generic_plan'
    SET enable_seqscan TO 'off'
    SET enable_bitmapscan TO 'off'
    SET enable_hashjoin TO 'off'
    SET enable_mergejoin TO 'off'
    SET enable_sort TO 'off'
    SET jit TO 'off'
    AS $$ #variable_conflict use_column
declare head bigint; oldest bigint; c int; x int; v bigint; lo bytea; hi bytea; l int; taken int; size int;
      spent int := 0; undone bigint[]; undone_by int := 0; changed bytea[]; changed_for bigint[];
    begin
      if pg_is_in_recovery() then
  raise 'the server is a standby; promote it, or connect to the primary' using errcode = 'cannot_connect_now'; end if;
      select h.version, w.horizon, w.log, case when h.version = _known and h.stamp = _stamp or _known < w.horizon
          or _stamp = (select stamp from commits where version = _known)
          then 2 else 3 end
        into head, oldest, document, part
        from (select * from commits order by version desc limit 1) h, cloud w;
      n := 0; rev := head; return next;
      if 0 = any(_kind) then 
  for n, part, key, rev, bytes, fingerprint, document in
    select r.n, case when r.version < oldest then 3 else coalesce(f.part, 2) end, null,
      f.rev, f.bytes, f.fingerprint, f.document
    from unnest(_kind, _collection, _from, _version) with ordinality r(kind, collection, id, version, n)
    left join lateral (
      (select 0, s.rev, s.bytes, s.fingerprint, coalesce(s.exact, s.document::text) from stored s
        where s.collection = r.collection and s.id = r.id and s.rev <= r.version::bigint)
      union all
      (select 1, before_rev, octet_length(before), null, before from changes h
        where r.version < head and h.version > r.version::bigint
          and h.collection = r.collection and h.id = r.id and h.before_rev <= r.version::bigint)
      limit 1) f(part, rev, bytes, fingerprint, document) on true
    where r.kind = 0
  loop
    return next;
    spent := spent + coalesce(octet_length(document), 0);
    if spent > 2097152 then if 'id_text'::regproc::oid <> any(array[_home::oid, coalesce(
    nullif(current_setting('distri.home', true), ''), set_config('distri.home', _home::oid::text, true))::oid]) then
  raise 'the schema was renamed, or search_path names another; behind a pooler, set the option pooled'; end if; return; end if;
  end loop; end if;
      <<requests>> for i in 1 .. cardinality(_kind) loop
        continue when _kind[i] = 0;
        exit when spent > 2097152;
        n := i; key := null; document := null; fingerprint := null;
        c := _collection[i]; x := _index[i]; v := _version[i]; lo := _from[i]; hi := _to[i]; l := abs(_limit[i]);
        if v < oldest then part := 3; return next; continue; end if;
        
  if _seen[i] >= head then undone := null; undone_by := 0;
  elsif undone is distinct from array[c, v, _seen[i]::bigint] then
    undone := array[c, v, _seen[i]::bigint]; undone_by := i; part := 1; size := 0;
    for rev, document in select before_rev, before from changes
      where version > _seen[i]::bigint and collection = c and before_rev <= v
    loop
      size := size + octet_length(document) + 100;
      if size > 16777216 then part := 3; document := null; undone := null; end if;
      return next;
      continue requests when part = 3;
    end loop;
    spent := spent + size;
  end if;
  if _kind[i] <> 1 and changed_for is distinct from array[c, v] then
    changed_for := array[c, v]; changed := null;
    if v < head then
      select array_agg(id) into changed from changes where version > v and collection = c;
    end if;
  end if;
        part := 0; taken := 0; size := 0;
        if _kind[i] = 3 then 
    if x = 0 then select count(*) into taken from (select id as key, ''::bytea as rest, id from stored where collection = c and id >= lo and id < hi and (changed is null or id not in (select unnest(changed))) limit l) e;
    elsif greatest(octet_length(lo), octet_length(hi)) < 2000 then select count(*) into taken from (select id from entries where index = x and key >= lo and key < hi and (changed is null or id not in (select unnest(changed))) limit l) e;
    else select count(*) into taken from (select key, rest, id from entries where index = x
    and key between substr(lo, 1, 2000) and substr(hi, 1, 2000)
    and key || rest >= lo and key || rest < hi and (changed is null or id not in (select unnest(changed))) limit l) e; end if;
        elsif _kind[i] = 4 then 
    l := greatest(0, l - coalesce(cardinality(changed), 0));
    if x = 0 then if _limit[i] > 0 then select e.passed, e.key || e.rest, s.rev, s.bytes, s.fingerprint, coalesce(s.exact, s.document::text) into taken, key, rev, bytes, fingerprint, document
      from (select * from (select *, row_number() over () as passed
          from (select id as key, ''::bytea as rest, id from stored where collection = c and id >= lo and id < hi and (changed is null or id not in (select unnest(changed))) order by id asc limit l) e) e order by passed desc limit 1) e,
        lateral (select * from stored where collection = c and id = e.id offset 0) s; else select e.passed, e.key || e.rest, s.rev, s.bytes, s.fingerprint, coalesce(s.exact, s.document::text) into taken, key, rev, bytes, fingerprint, document
      from (select * from (select *, row_number() over () as passed
          from (select id as key, ''::bytea as rest, id from stored where collection = c and id >= lo and id < hi and (changed is null or id not in (select unnest(changed))) order by id desc limit l) e) e order by passed desc limit 1) e,
        lateral (select * from stored where collection = c and id = e.id offset 0) s; end if;
    else if _limit[i] > 0 then select e.passed, e.key || e.rest, s.rev, s.bytes, s.fingerprint, coalesce(s.exact, s.document::text) into taken, key, rev, bytes, fingerprint, document
      from (select * from (select *, row_number() over () as passed
          from (select key, rest, id from entries where index = x
    and key between substr(lo, 1, 2000) and substr(hi, 1, 2000)
    and key || rest >= lo and key || rest < hi and (changed is null or id not in (select unnest(changed))) order by key asc, rest asc limit l) e) e order by passed desc limit 1) e,
        lateral (select * from stored where collection = c and id = e.id offset 0) s; else select e.passed, e.key || e.rest, s.rev, s.bytes, s.fingerprint, coalesce(s.exact, s.document::text) into taken, key, rev, bytes, fingerprint, document
      from (select * from (select *, row_number() over () as passed
          from (select key, rest, id from entries where index = x
    and key between substr(lo, 1, 2000) and substr(hi, 1, 2000)
    and key || rest >= lo and key || rest < hi and (changed is null or id not in (select unnest(changed))) order by key desc, rest desc limit l) e) e order by passed desc limit 1) e,
        lateral (select * from stored where collection = c and id = e.id offset 0) s; end if; end if;
    if taken > 0 then return next; size := octet_length(document); end if;
        else 
    if _kind[i] = 2 then if _limit[i] > 0 then 
  for key, rev, bytes, fingerprint, document in select key || rest, 0, octet_length(key || rest), null, null
      from (select key, rest, id from entries where index = x
    and key between substr(lo, 1, 2000) and substr(hi, 1, 2000)
    and key || rest >= lo and key || rest < hi and (changed is null or id not in (select unnest(changed))) order by key asc, rest asc limit l) e loop
    taken := taken + 1;
    if rev <= v then return next; size := size + coalesce(octet_length(document), bytes) + 100; end if;
    exit when size > 1048576;
  end loop; else 
  for key, rev, bytes, fingerprint, document in select key || rest, 0, octet_length(key || rest), null, null
      from (select key, rest, id from entries where index = x
    and key between substr(lo, 1, 2000) and substr(hi, 1, 2000)
    and key || rest >= lo and key || rest < hi and (changed is null or id not in (select unnest(changed))) order by key desc, rest desc limit l) e loop
    taken := taken + 1;
    if rev <= v then return next; size := size + coalesce(octet_length(document), bytes) + 100; end if;
    exit when size > 1048576;
  end loop; end if;
    elsif x = 0 then if _limit[i] > 0 then 
  for key, rev, bytes, fingerprint, document in select s.id, s.rev, s.bytes, s.fingerprint, coalesce(s.exact, s.document::text) from stored s
      where collection = c and id >= lo and id < hi order by id asc limit l loop
    taken := taken + 1;
    if rev <= v then return next; size := size + coalesce(octet_length(document), bytes) + 100; end if;
    exit when size > 1048576;
  end loop; else 
  for key, rev, bytes, fingerprint, document in select s.id, s.rev, s.bytes, s.fingerprint, coalesce(s.exact, s.document::text) from stored s
      where collection = c and id >= lo and id < hi order by id desc limit l loop
    taken := taken + 1;
    if rev <= v then return next; size := size + coalesce(octet_length(document), bytes) + 100; end if;
    exit when size > 1048576;
  end loop; end if;
    else if _limit[i] > 0 then 
  for key, rev, bytes, fingerprint, document in select e.key || e.rest, s.rev, s.bytes, s.fingerprint, coalesce(s.exact, s.document::text)
      from (select key, rest, id from entries where index = x
    and key between substr(lo, 1, 2000) and substr(hi, 1, 2000)
    and key || rest >= lo and key || rest < hi order by key asc, rest asc limit l) e
      left join lateral (select * from stored where collection = c and id = e.id offset 0) s on true
      order by e.key asc, e.rest asc loop
    taken := taken + 1;
    if rev <= v then return next; size := size + coalesce(octet_length(document), bytes) + 100; end if;
    exit when size > 1048576;
  end loop; else 
  for key, rev, bytes, fingerprint, document in select e.key || e.rest, s.rev, s.bytes, s.fingerprint, coalesce(s.exact, s.document::text)
      from (select key, rest, id from entries where index = x
    and key between substr(lo, 1, 2000) and substr(hi, 1, 2000)
    and key || rest >= lo and key || rest < hi order by key desc, rest desc limit l) e
      left join lateral (select * from stored where collection = c and id = e.id offset 0) s on true
      order by e.key desc, e.rest desc loop
    taken := taken + 1;
    if rev <= v then return next; size := size + coalesce(octet_length(document), bytes) + 100; end if;
    exit when size > 1048576;
  end loop; end if; end if;
    if taken < l and size <= 1048576 then key := null; end if; end if;
        spent := spent + size;
        part := 2; rev := taken; bytes := undone_by; document := null; return next;
      end loop;
    if 'id_text'::regproc::oid <> any(array[_home::oid, coalesce(
    nullif(current_setting('distri.home', true), ''), set_config('distri.home', _home::oid::text, true))::oid]) then
  raise 'the schema was renamed, or search_path names another; behind a pooler, set the option pooled'; end if; end $$;

CREATE FUNCTION shop.recall_2(_commands integer[], _kinds text[], _names bytea[], _seqs double precision[], _bytes integer, _home regproc DEFAULT 'shop.id_text'::regproc) RETURNS TABLE(kind text, name bytea, number double precision, version double precision, time_ms double precision, owner bytea, value text, mutation text)
    LANGUAGE plpgsql STABLE
    SET plan_cache_mode TO 'force_generic_plan'
    SET enable_seqscan TO 'off'
    SET enable_bitmapscan TO 'off'
    SET enable_hashjoin TO 'off'
    SET enable_mergejoin TO 'off'
    SET enable_sort TO 'off'
    SET jit TO 'off'
    AS $$ #variable_conflict use_column
declare size bigint := 0; begin
      for i in 1 .. cardinality(_names) loop
        kind := _kinds[i]; name := _names[i];
        if size > _bytes and _commands[i] > _commands[i - 1] then
          kind := 'cut'; number := _commands[i]; value := null; mutation := null; return next; if 'id_text'::regproc::oid <> any(array[_home::oid, coalesce(
    nullif(current_setting('distri.home', true), ''), set_config('distri.home', _home::oid::text, true))::oid]) then
  raise 'the schema was renamed, or search_path names another; behind a pooler, set the option pooled'; end if; return;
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
    if 'id_text'::regproc::oid <> any(array[_home::oid, coalesce(
    nullif(current_setting('distri.home', true), ''), set_config('distri.home', _home::oid::text, true))::oid]) then
  raise 'the schema was renamed, or search_path names another; behind a pooler, set the option pooled'; end if; end $$;

CREATE FUNCTION shop.since_2(_log text, _version bigint, _stamp text, _bytes integer, _home regproc DEFAULT 'shop.id_text'::regproc) RETURNS TABLE(kind text, version double precision, op integer, name text, uid double precision, before_rev double precision, before text, after text)
    LANGUAGE plpgsql STABLE
    SET plan_cache_mode TO 'force_generic_plan'
    SET enable_seqscan TO 'off'
    SET enable_bitmapscan TO 'off'
    SET enable_hashjoin TO 'off'
    SET enable_mergejoin TO 'off'
    SET enable_sort TO 'off'
    SET jit TO 'off'
    AS $$ #variable_conflict use_column
declare head commits; known commits; how text; begin
      if pg_is_in_recovery() then
  raise 'the server is a standby; promote it, or connect to the primary' using errcode = 'cannot_connect_now'; end if;
      if _log <> (select log from cloud) then kind := 'lost'; return next; if 'id_text'::regproc::oid <> any(array[_home::oid, coalesce(
    nullif(current_setting('distri.home', true), ''), set_config('distri.home', _home::oid::text, true))::oid]) then
  raise 'the schema was renamed, or search_path names another; behind a pooler, set the option pooled'; end if; return; end if;
      select * into head from commits order by version desc limit 1;
      if head.version = _version and head.stamp = _stamp then if 'id_text'::regproc::oid <> any(array[_home::oid, coalesce(
    nullif(current_setting('distri.home', true), ''), set_config('distri.home', _home::oid::text, true))::oid]) then
  raise 'the schema was renamed, or search_path names another; behind a pooler, set the option pooled'; end if; return; end if;
      select * into known from commits where version = _version;
      how := case when _version < (select horizon from cloud) then 'whole'
        when known.stamp is distinct from _stamp then 'lost'
        when head.changed - known.changed > _bytes then 'skipped' else 'head' end;
      kind := how; before := (select json_agg(g)::text from (select after, version from eras where version > _version) g); after := to_json(head); return next;
      if how = 'lost' then if 'id_text'::regproc::oid <> any(array[_home::oid, coalesce(
    nullif(current_setting('distri.home', true), ''), set_config('distri.home', _home::oid::text, true))::oid]) then
  raise 'the schema was renamed, or search_path names another; behind a pooler, set the option pooled'; end if; return; end if;
      return query select 'catalog', version::float8, 0, name, null::float8, null::float8, null, state::text
        from catalog where version > case how when 'whole' then -1 else _version end order by version;
      if how = 'head' then
        return query select kind, version::float8, op, name, uid::float8, before_rev::float8, before, after
          from changes where version > _version order by version, op;
      end if;
    if 'id_text'::regproc::oid <> any(array[_home::oid, coalesce(
    nullif(current_setting('distri.home', true), ''), set_config('distri.home', _home::oid::text, true))::oid]) then
  raise 'the schema was renamed, or search_path names another; behind a pooler, set the option pooled'; end if; end $$;

CREATE FUNCTION shop.write_2(_log text, _stamp text, commits_version double precision[], commits_time_ms double precision[], commits_language integer[], commits_numbers integer[], commits_changed double precision[], commits_stamp text[], removecatalog_version double precision[], removecatalog_name text[], catalog_version double precision[], catalog_name text[], catalog_number integer[], catalog_state text[], dropped_number integer[], dropped_version double precision[], removedocuments_collection integer[], removedocuments_id bytea[], replacedocuments_collection integer[], replacedocuments_id bytea[], replacedocuments_rev double precision[], replacedocuments_fingerprint double precision[], replacedocuments_bytes integer[], replacedocuments_document text[], replacedocuments_exact text[], documents_collection integer[], documents_id bytea[], documents_rev double precision[], documents_fingerprint double precision[], documents_bytes integer[], documents_document text[], documents_exact text[], removeentries_index integer[], removeentries_key bytea[], removeentries_rest bytea[], entries_index integer[], entries_key bytea[], entries_rest bytea[], entries_id bytea[], changes_version double precision[], changes_op integer[], changes_collection integer[], changes_name text[], changes_uid double precision[], changes_id bytea[], changes_kind text[], changes_before_rev double precision[], changes_before text[], changes_after text[], removesessions_id bytea[], removesessions_version double precision[], removesessions_low double precision[], removesessions_high double precision[], sessions_id bytea[], sessions_version double precision[], sessions_owner bytea[], sessions_lowest double precision[], sessions_time_ms double precision[], results_session bytea[], results_seq double precision[], results_version double precision[], results_time_ms double precision[], results_result text[], removekeys_name bytea[], removekeys_version double precision[], keys_name bytea[], keys_version double precision[], keys_time_ms double precision[], keys_fingerprint double precision[], keys_result text[], keys_mutation text[], _home regproc DEFAULT 'shop.id_text'::regproc) RETURNS text
    LANGUAGE plpgsql
    SET plan_cache_mode TO 'force_generic_plan'
    SET enable_seqscan TO 'off'
    SET enable_bitmapscan TO 'off'
    SET enable_hashjoin TO 'off'
    SET enable_mergejoin TO 'off'
    SET enable_sort TO 'off'
    SET jit TO 'off'
    AS $$ #variable_conflict use_column
begin
      if _log is not null then
        perform lock_2();
        if not exists (select from cloud, (select stamp from commits order by version desc limit 1) head
          where log = _log and stamp = _stamp) then if 'id_text'::regproc::oid <> any(array[_home::oid, coalesce(
    nullif(current_setting('distri.home', true), ''), set_config('distri.home', _home::oid::text, true))::oid]) then
  raise 'the schema was renamed, or search_path names another; behind a pooler, set the option pooled'; end if; return 'overtaken'; end if;
      end if;
      if cardinality(commits_version) > 0 then if (select origin = concat_ws(' ', extract(epoch from pg_postmaster_start_time()),
    (select oid from pg_database where datname = current_database()),
    (select tableoid || ' ' || log from cloud limit 1), e.xmin) from eras e order by version desc limit 1) is not true then
  raise 'the server or its tables are new, so writes wait until a node has checked them' using errcode = '57D01'; end if; insert into commits select * from unnest(commits_version,commits_time_ms,commits_language,commits_numbers,commits_changed,commits_stamp) r(version,time_ms,language,numbers,changed,stamp); end if;
if cardinality(removeCatalog_version) > 0 then delete from catalog where ctid = any(array(select place from unnest(removeCatalog_version,removeCatalog_name) r(version,name), lateral (select ctid as place from catalog t where t.version = r.version::bigint and t.name = r.name offset 0) found)); end if;
if cardinality(catalog_version) > 0 then insert into catalog select version, name, number, state::json from unnest(catalog_version,catalog_name,catalog_number,catalog_state) r(version,name,number,state); end if;
if cardinality(dropped_number) > 0 then insert into dropped select * from unnest(dropped_number,dropped_version) r(number,version); end if;
if cardinality(removeDocuments_collection) > 0 then delete from stored where ctid = any(array(select place from unnest(removeDocuments_collection,removeDocuments_id) r(collection,id), lateral (select ctid as place from stored t where t.collection = r.collection and t.id = r.id offset 0) found)); end if;
if cardinality(replaceDocuments_collection) > 0 then update stored s set (rev, fingerprint, bytes, document, exact) =
      (r.rev, r.fingerprint, r.bytes, r.document::jsonb, r.exact)
      from unnest(replaceDocuments_collection,replaceDocuments_id,replaceDocuments_rev,replaceDocuments_fingerprint,replaceDocuments_bytes,replaceDocuments_document,replaceDocuments_exact) r(collection,id,rev,fingerprint,bytes,document,exact), lateral (select ctid as place from stored t where t.collection = r.collection and t.id = r.id offset 0) found where s.ctid = place; end if;
if cardinality(documents_collection) > 0 then insert into stored select collection, id, rev, fingerprint, bytes, document::jsonb, exact from unnest(documents_collection,documents_id,documents_rev,documents_fingerprint,documents_bytes,documents_document,documents_exact) r(collection,id,rev,fingerprint,bytes,document,exact); end if;
if cardinality(removeEntries_index) > 0 then delete from entries where ctid = any(array(select place from unnest(removeEntries_index,removeEntries_key,removeEntries_rest) r(index,key,rest), lateral (select ctid as place from entries t where t.index = r.index and t.key = r.key and t.rest = r.rest offset 0) found)); end if;
if cardinality(entries_index) > 0 then insert into entries select *, case rest when '' then rest else sha256(rest) end from unnest(entries_index,entries_key,entries_rest,entries_id) r(index,key,rest,id); end if;
if cardinality(changes_version) > 0 then insert into changes select * from unnest(changes_version,changes_op,changes_collection,changes_name,changes_uid,changes_id,changes_kind,changes_before_rev,changes_before,changes_after) r(version,op,collection,name,uid,id,kind,before_rev,before,after); end if;
if cardinality(removeSessions_id) > 0 then delete from results where ctid = any(array(select place from unnest(removeSessions_id,removeSessions_version,removeSessions_low,removeSessions_high) r(id,version,low,high), lateral (select ctid as place from results t where t.session = r.id and t.seq >= r.low::bigint and t.seq < r.high::bigint offset 0) found));
      delete from sessions where ctid = any(array(select place from unnest(removeSessions_id,removeSessions_version,removeSessions_low,removeSessions_high) r(id,version,low,high), lateral (select ctid as place from sessions t where t.id = r.id and t.version = r.version::bigint offset 0) found)); end if;
if cardinality(sessions_id) > 0 then insert into sessions select * from unnest(sessions_id,sessions_version,sessions_owner,sessions_lowest,sessions_time_ms) r(id,version,owner,lowest,time_ms); end if;
if cardinality(results_session) > 0 then insert into results select * from unnest(results_session,results_seq,results_version,results_time_ms,results_result) r(session,seq,version,time_ms,result); end if;
if cardinality(removeKeys_name) > 0 then delete from keys where ctid = any(array(select place from unnest(removeKeys_name,removeKeys_version) r(name,version), lateral (select ctid as place from keys t where t.name = r.name and t.version = r.version::bigint offset 0) found)); end if;
if cardinality(keys_name) > 0 then insert into keys select * from unnest(keys_name,keys_version,keys_time_ms,keys_fingerprint,keys_result,keys_mutation) r(name,version,time_ms,fingerprint,result,mutation); end if;
      if 'id_text'::regproc::oid <> any(array[_home::oid, coalesce(
    nullif(current_setting('distri.home', true), ''), set_config('distri.home', _home::oid::text, true))::oid]) then
  raise 'the schema was renamed, or search_path names another; behind a pooler, set the option pooled'; end if; return 'written';
    if 'id_text'::regproc::oid <> any(array[_home::oid, coalesce(
    nullif(current_setting('distri.home', true), ''), set_config('distri.home', _home::oid::text, true))::oid]) then
  raise 'the schema was renamed, or search_path names another; behind a pooler, set the option pooled'; end if; end $$;

CREATE TABLE shop.catalog (
    version bigint NOT NULL,
    name text NOT NULL,
    number integer,
    state json
);

CREATE TABLE shop.changes (
    version bigint NOT NULL,
    op integer NOT NULL,
    collection integer NOT NULL,
    name text NOT NULL,
    uid bigint NOT NULL,
    id bytea,
    kind text NOT NULL,
    before_rev bigint,
    before text,
    after text
);

CREATE TABLE shop.cloud (
    format integer NOT NULL,
    cluster text NOT NULL,
    log text NOT NULL,
    horizon bigint NOT NULL
);

CREATE TABLE shop.commits (
    version bigint NOT NULL,
    time_ms bigint NOT NULL,
    language integer NOT NULL,
    numbers integer NOT NULL,
    changed bigint NOT NULL,
    stamp text NOT NULL
);

CREATE TABLE shop.stored (
    collection integer NOT NULL,
    id bytea NOT NULL,
    rev bigint NOT NULL,
    fingerprint bigint NOT NULL,
    bytes integer NOT NULL,
    document jsonb NOT NULL,
    exact text
)
WITH (fillfactor='90');

CREATE VIEW shop.documents AS
 SELECT c.name AS collection,
    shop.id_text(s.id) AS id,
    s.rev,
    s.document
   FROM (shop.catalog c
     JOIN shop.stored s ON ((s.collection = c.number)))
  WHERE (NOT starts_with(c.name, 'distri--'::text));

CREATE TABLE shop.dropped (
    number integer NOT NULL,
    version bigint NOT NULL,
    after bytea DEFAULT '\x'::bytea NOT NULL
);

CREATE TABLE shop.entries (
    index integer NOT NULL,
    key bytea NOT NULL,
    rest bytea NOT NULL,
    id bytea NOT NULL,
    digest bytea DEFAULT '\x'::bytea NOT NULL
);

CREATE TABLE shop.eras (
    version bigint NOT NULL,
    after bigint NOT NULL,
    origin text NOT NULL
);

CREATE TABLE shop.keys (
    name bytea NOT NULL,
    version bigint NOT NULL,
    time_ms bigint NOT NULL,
    fingerprint bigint NOT NULL,
    result text NOT NULL,
    mutation text
);

CREATE TABLE shop.leader (
    node text,
    address text,
    term integer NOT NULL,
    until timestamp with time zone NOT NULL
);

CREATE TABLE shop.results (
    session bytea NOT NULL,
    seq bigint NOT NULL,
    version bigint NOT NULL,
    time_ms bigint NOT NULL,
    result text NOT NULL
);

CREATE TABLE shop.sessions (
    id bytea NOT NULL,
    version bigint NOT NULL,
    owner bytea NOT NULL,
    lowest bigint NOT NULL,
    time_ms bigint NOT NULL
);

INSERT INTO shop.catalog (version, name, number, state) VALUES (4, 'empty', 5, '{"number":5,"size":0,"uid":4,"version":4,"options":{},"bytes":0,"sum":0,"indexes":[]}');
INSERT INTO shop.catalog (version, name, number, state) VALUES (17, 'users', 1, '{"number":1,"size":4,"uid":3,"version":17,"options":{"expires":"until","documentsMax":100},"bytes":14889,"sum":2480391162846646,"indexes":[{"number":2,"size":4,"name":"_expires","keys":["until"],"unique":false,"multi":false,"shapes":[0,0,0],"bytes":35},{"number":3,"size":4,"name":"name","keys":["name"],"unique":true,"multi":false,"shapes":[0,0,0],"bytes":9636},{"number":4,"size":6,"name":"tags","keys":["tags"],"unique":false,"multi":true,"shapes":[1,0,0],"bytes":38}]}');
INSERT INTO shop.catalog (version, name, number, state) VALUES (19, 'dropped', NULL, NULL);
INSERT INTO shop.catalog (version, name, number, state) VALUES (29, 'failed', 8, '{"number":8,"size":3,"uid":7,"version":27,"options":{},"bytes":63,"sum":202074980943158,"indexes":[],"build":{"_tag":"Failed","collection":"failed","id":28,"target":{"options":{},"indexes":[{"name":"n","keys":["n"],"unique":true}]},"reason":{"_tag":"DuplicateKey","collection":"failed","index":"n","id":"1"}}}');
INSERT INTO shop.catalog (version, name, number, state) VALUES (30, 'building', 7, '{"number":7,"size":4,"uid":6,"version":30,"options":{},"bytes":83,"sum":1713769148914522,"indexes":[],"build":{"_tag":"Running","collection":"building","id":23,"target":{"options":{},"indexes":[{"name":"n","keys":["n"],"unique":true}]},"cursor":"1","last":"3","partial":{"number":7,"size":2,"uid":6,"version":6,"options":{},"bytes":90,"sum":232296607530181,"indexes":[{"number":9,"size":4,"name":"n","keys":["n"],"unique":true,"multi":true,"shapes":[1,0,0],"bytes":51}]}}}');

INSERT INTO shop.changes (version, op, collection, name, uid, id, kind, before_rev, before, after) VALUES (8, 0, 1, 'users', 3, '\x616e6e', 'added', NULL, NULL, '{"_id":"ann","name":"Ann","tags":["a","b"],"visits":0,"text":"Zoë 😀 ￿ \\u0000","numbers":[0,-1.5,1e+21,5e-324,9007199254740991],"flags":[true,false,null],"at":{"$date":-1},"bytes":{"$bytes":"AP8B"},"nested":{"b":[[],{}],"a":{"9":2,"10":1}}}');
INSERT INTO shop.changes (version, op, collection, name, uid, id, kind, before_rev, before, after) VALUES (9, 0, 1, 'users', 3, '\x6e756c00', 'added', NULL, NULL, '{"_id":"nul\u0000","name":"a\u0000b","field\u0000":1}');
INSERT INTO shop.changes (version, op, collection, name, uid, id, kind, before_rev, before, after) VALUES (10, 0, 1, 'users', 3, '\x616e6e', 'updated', 8, '{"_id":"ann","name":"Ann","tags":["a","b"],"visits":0,"text":"Zoë 😀 ￿ \\u0000","numbers":[0,-1.5,1e+21,5e-324,9007199254740991],"flags":[true,false,null],"at":{"$date":-1},"bytes":{"$bytes":"AP8B"},"nested":{"b":[[],{}],"a":{"9":2,"10":1}}}', '{"_id":"ann","name":"Ann","tags":["a","b"],"visits":1,"text":"Zoë 😀 ￿ \\u0000","numbers":[0,-1.5,1e+21,5e-324,9007199254740991],"flags":[true,false,null],"at":{"$date":-1},"bytes":{"$bytes":"AP8B"},"nested":{"b":[[],{}],"a":{"9":2,"10":1}}}');
INSERT INTO shop.changes (version, op, collection, name, uid, id, kind, before_rev, before, after) VALUES (11, 0, 1, 'users', 3, '\xf09080bdf0909880', 'added', NULL, NULL, '{"_id":"😀","name":"longlonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglong","until":{"$date":7258118400000}}');
INSERT INTO shop.changes (version, op, collection, name, uid, id, kind, before_rev, before, after) VALUES (12, 0, 1, 'users', 3, '\xf0929fbf', 'added', NULL, NULL, '{"_id":"￿","name":"longlonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonger"}');
INSERT INTO shop.changes (version, op, collection, name, uid, id, kind, before_rev, before, after) VALUES (13, 0, 1, 'users', 3, '\x676f6e65', 'added', NULL, NULL, '{"_id":"gone"}');
INSERT INTO shop.changes (version, op, collection, name, uid, id, kind, before_rev, before, after) VALUES (14, 0, 1, 'users', 3, '\x676f6e65', 'deleted', 13, '{"_id":"gone"}', NULL);
INSERT INTO shop.changes (version, op, collection, name, uid, id, kind, before_rev, before, after) VALUES (15, 0, 1, 'users', 3, '\x616e6e', 'updated', 10, '{"_id":"ann","name":"Ann","tags":["a","b"],"visits":1,"text":"Zoë 😀 ￿ \\u0000","numbers":[0,-1.5,1e+21,5e-324,9007199254740991],"flags":[true,false,null],"at":{"$date":-1},"bytes":{"$bytes":"AP8B"},"nested":{"b":[[],{}],"a":{"9":2,"10":1}}}', '{"_id":"ann","name":"Ann","tags":["a","b"],"visits":2,"text":"Zoë 😀 ￿ \\u0000","numbers":[0,-1.5,1e+21,5e-324,9007199254740991],"flags":[true,false,null],"at":{"$date":-1},"bytes":{"$bytes":"AP8B"},"nested":{"b":[[],{}],"a":{"9":2,"10":1}}}');
INSERT INTO shop.changes (version, op, collection, name, uid, id, kind, before_rev, before, after) VALUES (17, 0, 1, 'users', 3, '\x616e6e', 'updated', 15, '{"_id":"ann","name":"Ann","tags":["a","b"],"visits":2,"text":"Zoë 😀 ￿ \\u0000","numbers":[0,-1.5,1e+21,5e-324,9007199254740991],"flags":[true,false,null],"at":{"$date":-1},"bytes":{"$bytes":"AP8B"},"nested":{"b":[[],{}],"a":{"9":2,"10":1}}}', '{"_id":"ann","name":"Ann","tags":["a","b"],"visits":3,"text":"Zoë 😀 ￿ \\u0000","numbers":[0,-1.5,1e+21,5e-324,9007199254740991],"flags":[true,false,null],"at":{"$date":-1},"bytes":{"$bytes":"AP8B"},"nested":{"b":[[],{}],"a":{"9":2,"10":1}}}');
INSERT INTO shop.changes (version, op, collection, name, uid, id, kind, before_rev, before, after) VALUES (17, 1, 1, 'users', 3, '\x616e6e', 'updated', 17, '{"_id":"ann","name":"Ann","tags":["a","b"],"visits":3,"text":"Zoë 😀 ￿ \\u0000","numbers":[0,-1.5,1e+21,5e-324,9007199254740991],"flags":[true,false,null],"at":{"$date":-1},"bytes":{"$bytes":"AP8B"},"nested":{"b":[[],{}],"a":{"9":2,"10":1}}}', '{"_id":"ann","name":"Ann","tags":["a","b"],"visits":4,"text":"Zoë 😀 ￿ \\u0000","numbers":[0,-1.5,1e+21,5e-324,9007199254740991],"flags":[true,false,null],"at":{"$date":-1},"bytes":{"$bytes":"AP8B"},"nested":{"b":[[],{}],"a":{"9":2,"10":1}}}');
INSERT INTO shop.changes (version, op, collection, name, uid, id, kind, before_rev, before, after) VALUES (18, 0, 6, 'dropped', 5, '\x31', 'added', NULL, NULL, '{"_id":"1"}');
INSERT INTO shop.changes (version, op, collection, name, uid, id, kind, before_rev, before, after) VALUES (19, 0, 0, 'dropped', 5, NULL, 'dropped', NULL, NULL, NULL);
INSERT INTO shop.changes (version, op, collection, name, uid, id, kind, before_rev, before, after) VALUES (20, 0, 7, 'building', 6, '\x31', 'added', NULL, NULL, '{"_id":"1","n":[1,-1]}');
INSERT INTO shop.changes (version, op, collection, name, uid, id, kind, before_rev, before, after) VALUES (21, 0, 7, 'building', 6, '\x32', 'added', NULL, NULL, '{"_id":"2","n":[2,-2]}');
INSERT INTO shop.changes (version, op, collection, name, uid, id, kind, before_rev, before, after) VALUES (22, 0, 7, 'building', 6, '\x33', 'added', NULL, NULL, '{"_id":"3","n":[3,-3]}');
INSERT INTO shop.changes (version, op, collection, name, uid, id, kind, before_rev, before, after) VALUES (25, 0, 8, 'failed', 7, '\x31', 'added', NULL, NULL, '{"_id":"1","n":[1,0]}');
INSERT INTO shop.changes (version, op, collection, name, uid, id, kind, before_rev, before, after) VALUES (26, 0, 8, 'failed', 7, '\x32', 'added', NULL, NULL, '{"_id":"2","n":[2,0]}');
INSERT INTO shop.changes (version, op, collection, name, uid, id, kind, before_rev, before, after) VALUES (27, 0, 8, 'failed', 7, '\x33', 'added', NULL, NULL, '{"_id":"3","n":[3,0]}');
INSERT INTO shop.changes (version, op, collection, name, uid, id, kind, before_rev, before, after) VALUES (30, 0, 7, 'building', 6, '\x34', 'added', NULL, NULL, '{"_id":"4","n":4}');

INSERT INTO shop.cloud (format, cluster, log, horizon) VALUES (2, 'shop', '4f2e72e4-f099-47f9-bc1c-ac45782afd98', 0);

INSERT INTO shop.commits (version, time_ms, language, numbers, changed, stamp) VALUES (0, 0, 3, 0, 0, '');
INSERT INTO shop.commits (version, time_ms, language, numbers, changed, stamp) VALUES (1, 1796083200000, 3, 0, 0, 'e813f83f-05ec-4dd2-8fc9-b8cf4e6c9451');
INSERT INTO shop.commits (version, time_ms, language, numbers, changed, stamp) VALUES (2, 1796083200000, 3, 0, 0, '143b693a-45f0-47cf-a7d1-b360c81905ae');
INSERT INTO shop.commits (version, time_ms, language, numbers, changed, stamp) VALUES (3, 1796083200000, 3, 4, 0, '94ef9dc6-5bbc-4504-8bbf-24a73b245c4e');
INSERT INTO shop.commits (version, time_ms, language, numbers, changed, stamp) VALUES (4, 1796083200000, 3, 5, 0, 'c30fa787-21dc-4ef4-944c-1054c1927bf0');
INSERT INTO shop.commits (version, time_ms, language, numbers, changed, stamp) VALUES (5, 1796083200000, 3, 6, 0, '213b53b6-8442-4bb1-9e36-9caee85f23b4');
INSERT INTO shop.commits (version, time_ms, language, numbers, changed, stamp) VALUES (6, 1796083200000, 3, 7, 0, '6e9c2ead-d483-4b32-a21a-572e5023e98b');
INSERT INTO shop.commits (version, time_ms, language, numbers, changed, stamp) VALUES (7, 1796083200000, 3, 8, 0, '706313fe-fea8-4cc4-bb18-d1849704f9f0');
INSERT INTO shop.commits (version, time_ms, language, numbers, changed, stamp) VALUES (8, 1796083200000, 3, 8, 1712, '3da5d83a-b1df-4af5-9bc7-b0bebe5581d7');
INSERT INTO shop.commits (version, time_ms, language, numbers, changed, stamp) VALUES (9, 1796083200000, 3, 8, 2249, '3af477da-cacd-4ff4-99dc-72b9ef039bd9');
INSERT INTO shop.commits (version, time_ms, language, numbers, changed, stamp) VALUES (10, 1796083200000, 3, 8, 5473, '66e9a202-75a4-44bf-a22f-74dd7718a01a');
INSERT INTO shop.commits (version, time_ms, language, numbers, changed, stamp) VALUES (11, 1796083200000, 3, 8, 8413, 'c5bf4302-6876-4b68-b44f-9508e88f50af');
INSERT INTO shop.commits (version, time_ms, language, numbers, changed, stamp) VALUES (12, 1796083200000, 3, 8, 11241, 'fb6671e3-0dac-488e-91ce-808ba81155e8');
INSERT INTO shop.commits (version, time_ms, language, numbers, changed, stamp) VALUES (13, 1796083200000, 3, 8, 11649, '994a95ec-8d76-4655-a930-41ea65a07457');
INSERT INTO shop.commits (version, time_ms, language, numbers, changed, stamp) VALUES (14, 1796083200000, 3, 8, 12057, '2f006f5d-2724-4937-8323-6ddda45a0b3b');
INSERT INTO shop.commits (version, time_ms, language, numbers, changed, stamp) VALUES (15, 1796083200000, 3, 8, 15281, 'ee274d4c-7e93-4419-9ea2-983df6add130');
INSERT INTO shop.commits (version, time_ms, language, numbers, changed, stamp) VALUES (16, 1796083200000, 3, 8, 15281, 'acc9e7b3-e9a2-44c0-831d-8b888473807e');
INSERT INTO shop.commits (version, time_ms, language, numbers, changed, stamp) VALUES (17, 1796083200000, 3, 8, 21729, 'b9198e39-53bc-48b0-8b62-210fc5d00662');
INSERT INTO shop.commits (version, time_ms, language, numbers, changed, stamp) VALUES (18, 1796083200000, 3, 8, 22134, '58336d45-8507-43cd-97b0-f1b8806b4f53');
INSERT INTO shop.commits (version, time_ms, language, numbers, changed, stamp) VALUES (19, 1796083200000, 3, 8, 22334, '2e5d4142-cb88-410b-8719-b56112c93849');
INSERT INTO shop.commits (version, time_ms, language, numbers, changed, stamp) VALUES (20, 1796083200000, 3, 8, 22803, 'd055ee2e-61ab-45f1-b678-69d9689528c9');
INSERT INTO shop.commits (version, time_ms, language, numbers, changed, stamp) VALUES (21, 1796083200000, 3, 8, 23272, 'a504cdce-afdc-40bf-9a6a-15fb748c6da0');
INSERT INTO shop.commits (version, time_ms, language, numbers, changed, stamp) VALUES (22, 1796083200000, 3, 8, 23741, '4894306e-5e38-47b2-869e-fdd5ea4bba06');
INSERT INTO shop.commits (version, time_ms, language, numbers, changed, stamp) VALUES (23, 1796083200000, 3, 9, 23741, '96725f2e-8c71-4c13-8418-679beba01f03');
INSERT INTO shop.commits (version, time_ms, language, numbers, changed, stamp) VALUES (24, 1796083200000, 3, 9, 23741, '423e9393-90a1-41e4-adc5-3f1f55cf0640');
INSERT INTO shop.commits (version, time_ms, language, numbers, changed, stamp) VALUES (25, 1796083200000, 3, 9, 24210, '84b03fed-5fd5-4021-8295-63cc096efd70');
INSERT INTO shop.commits (version, time_ms, language, numbers, changed, stamp) VALUES (26, 1796083200000, 3, 9, 24679, '7e481ff3-4b52-41e6-8235-ccdbc4985365');
INSERT INTO shop.commits (version, time_ms, language, numbers, changed, stamp) VALUES (27, 1796083200000, 3, 9, 25148, 'ec33b61d-ae74-469a-be87-30c0854126c7');
INSERT INTO shop.commits (version, time_ms, language, numbers, changed, stamp) VALUES (28, 1796083200000, 3, 10, 25148, '959ea0b7-fbec-4231-af7d-6f3d17f83bf1');
INSERT INTO shop.commits (version, time_ms, language, numbers, changed, stamp) VALUES (29, 1796083200000, 3, 10, 25148, 'd2f929f1-5e7f-42ec-abdd-b8f9459fb3d8');
INSERT INTO shop.commits (version, time_ms, language, numbers, changed, stamp) VALUES (30, 1796083200000, 3, 10, 25553, '46eba2f7-b9fa-44b7-9f92-6a7557ffb581');

INSERT INTO shop.dropped (number, version, after) VALUES (6, 19, '\x');
INSERT INTO shop.dropped (number, version, after) VALUES (10, 29, '\x');

INSERT INTO shop.entries (index, key, rest, id, digest) VALUES (2, '\x01616e6e', '\x', '\x616e6e', '\x');
INSERT INTO shop.entries (index, key, rest, id, digest) VALUES (3, '\x03416e6e00616e6e', '\x', '\x616e6e', '\x');
INSERT INTO shop.entries (index, key, rest, id, digest) VALUES (4, '\x036100616e6e', '\x', '\x616e6e', '\x');
INSERT INTO shop.entries (index, key, rest, id, digest) VALUES (4, '\x036200616e6e', '\x', '\x616e6e', '\x');
INSERT INTO shop.entries (index, key, rest, id, digest) VALUES (4, '\x0503610003620000616e6e', '\x', '\x616e6e', '\x');
INSERT INTO shop.entries (index, key, rest, id, digest) VALUES (2, '\x016e756c00', '\x', '\x6e756c00', '\x');
INSERT INTO shop.entries (index, key, rest, id, digest) VALUES (3, '\x0361010262006e756c00', '\x', '\x6e756c00', '\x');
INSERT INTO shop.entries (index, key, rest, id, digest) VALUES (4, '\x016e756c00', '\x', '\x6e756c00', '\x');
INSERT INTO shop.entries (index, key, rest, id, digest) VALUES (2, '\x09c382c29a67c2a646c2a00000f09080bdf0909880', '\x', '\xf09080bdf0909880', '\x');
INSERT INTO shop.entries (index, key, rest, id, digest) VALUES (3, '\x036c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e', '\x676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e6700f09080bdf0909880', '\xf09080bdf0909880', '\x863f1d774ee4e1b9278a97f74b96825f9c3ce37cbe00d6c3e6b7b10a00e68cb1');
INSERT INTO shop.entries (index, key, rest, id, digest) VALUES (4, '\x01f09080bdf0909880', '\x', '\xf09080bdf0909880', '\x');
INSERT INTO shop.entries (index, key, rest, id, digest) VALUES (2, '\x01f0929fbf', '\x', '\xf0929fbf', '\x');
INSERT INTO shop.entries (index, key, rest, id, digest) VALUES (3, '\x036c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e', '\x676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e676c6f6e67657200f0929fbf', '\xf0929fbf', '\xa5470126a2bebf8ec0a32ff8601e3e9cb5abbcadca10c23095342405d5bd4ea2');
INSERT INTO shop.entries (index, key, rest, id, digest) VALUES (4, '\x01f0929fbf', '\x', '\xf0929fbf', '\x');
INSERT INTO shop.entries (index, key, rest, id, digest) VALUES (9, '\x02400fc3bfc3bfc3bfc3bfc3bfc3bf31', '\x', '\x31', '\x');
INSERT INTO shop.entries (index, key, rest, id, digest) VALUES (9, '\x02c2bfc3b000000000000031', '\x', '\x31', '\x');
INSERT INTO shop.entries (index, key, rest, id, digest) VALUES (9, '\x0502c2bfc3b000000000000002400fc3bfc3bfc3bfc3bfc3bfc3bf0031', '\x', '\x31', '\x');
INSERT INTO shop.entries (index, key, rest, id, digest) VALUES (9, '\x02c3801000000000000034', '\x', '\x34', '\x');

INSERT INTO shop.eras (version, after, origin) VALUES (0, 0, '1798569704.271394 5 16385 4f2e72e4-f099-47f9-bc1c-ac45782afd98 724');

INSERT INTO shop.keys (name, version, time_ms, fingerprint, result, mutation) VALUES ('\x5b22616e6e222c227669736974225d', 15, 1796083200000, 3190343680140114, '{"_tag":"Written","version":15,"matched":1,"modified":1,"id":"ann"}', NULL);
INSERT INTO shop.keys (name, version, time_ms, fingerprint, result, mutation) VALUES ('\x5b22616e6e222c2272656675736564225d', 16, 1796083200000, 367104696730213, '{"_tag":"DuplicateKey","collection":"users","index":"name","id":"ann"}', NULL);
INSERT INTO shop.keys (name, version, time_ms, fingerprint, result, mutation) VALUES ('\x6d75746174696f6e205b2261225d', 17, 1796083200000, 7, '{"_tag":"Written","version":17,"matched":0,"modified":0}', '{"position":1,"seq":0,"outcome":"success \"a\u0000\""}');
INSERT INTO shop.keys (name, version, time_ms, fingerprint, result, mutation) VALUES ('\x6d75746174696f6e205b227a225d', 17, 1796083200000, 7, '{"_tag":"Written","version":17,"matched":0,"modified":0}', '{"position":0,"seq":0,"outcome":"success \"z\u0000\""}');

INSERT INTO shop.leader (node, address, term, until) VALUES (NULL, NULL, 0, '-infinity');

INSERT INTO shop.results (session, seq, version, time_ms, result) VALUES ('\x7331', 2, 9, 1796083200000, '{"_tag":"Written","version":9,"matched":0,"modified":1,"id":"nul\u0000"}');
INSERT INTO shop.results (session, seq, version, time_ms, result) VALUES ('\x7331', 3, 10, 1796083200000, '{"_tag":"Written","version":10,"matched":1,"modified":1,"id":"ann","found":[{"document":{"_id":"ann","name":"Ann","tags":["a","b"],"visits":1,"text":"Zoë 😀 ￿ \\u0000","numbers":[0,-1.5,1e+21,5e-324,9007199254740991],"flags":[true,false,null],"at":{"$date":-1},"bytes":{"$bytes":"AP8B"},"nested":{"b":[[],{}],"a":{"9":2,"10":1}}},"rev":10}]}');

INSERT INTO shop.sessions (id, version, owner, lowest, time_ms) VALUES ('\x7332', 2, '\x626f62', 1, 1796083200000);
INSERT INTO shop.sessions (id, version, owner, lowest, time_ms) VALUES ('\x7331', 10, '\x616e6e', 2, 1796083200000);

INSERT INTO shop.stored (collection, id, rev, fingerprint, bytes, document, exact) VALUES (1, '\x6e756c00', 9, 3402227727820326, 53, '{"_id": "nul�", "name": "a�b", "field�": 1}', '{"_id":"nul\u0000","name":"a\u0000b","field\u0000":1}');
INSERT INTO shop.stored (collection, id, rev, fingerprint, bytes, document, exact) VALUES (1, '\xf09080bdf0909880', 11, 1595407502129184, 2456, '{"_id": "😀", "name": "longlonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglong", "until": {"$date": 7258118400000}}', NULL);
INSERT INTO shop.stored (collection, id, rev, fingerprint, bytes, document, exact) VALUES (1, '\xf0929fbf', 12, 1036735972664416, 2425, '{"_id": "￿", "name": "longlonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonglonger"}', NULL);
INSERT INTO shop.stored (collection, id, rev, fingerprint, bytes, document, exact) VALUES (1, '\x616e6e', 17, 2222402153031478, 246, '{"at": {"$date": -1}, "_id": "ann", "name": "Ann", "tags": ["a", "b"], "text": "Zoë 😀 ￿ \\u0000", "bytes": {"$bytes": "AP8B"}, "flags": [true, false, null], "nested": {"a": {"9": 2, "10": 1}, "b": [[], {}]}, "visits": 4, "numbers": [0, -1.5, 1000000000000000000000, 0.000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000005, 9007199254740991]}', '{"_id":"ann","name":"Ann","tags":["a","b"],"visits":4,"text":"Zoë 😀 ￿ \\u0000","numbers":[0,-1.5,1e+21,5e-324,9007199254740991],"flags":[true,false,null],"at":{"$date":-1},"bytes":{"$bytes":"AP8B"},"nested":{"b":[[],{}],"a":{"9":2,"10":1}}}');
INSERT INTO shop.stored (collection, id, rev, fingerprint, bytes, document, exact) VALUES (6, '\x31', 18, 1492219965292352, 11, '{"_id": "1"}', NULL);
INSERT INTO shop.stored (collection, id, rev, fingerprint, bytes, document, exact) VALUES (7, '\x31', 20, 3072244981034195, 22, '{"n": [1, -1], "_id": "1"}', NULL);
INSERT INTO shop.stored (collection, id, rev, fingerprint, bytes, document, exact) VALUES (7, '\x32', 21, 4127125416255198, 22, '{"n": [2, -2], "_id": "2"}', NULL);
INSERT INTO shop.stored (collection, id, rev, fingerprint, bytes, document, exact) VALUES (7, '\x33', 22, 2579603228594854, 22, '{"n": [3, -3], "_id": "3"}', NULL);
INSERT INTO shop.stored (collection, id, rev, fingerprint, bytes, document, exact) VALUES (8, '\x31', 25, 3194022152840918, 21, '{"n": [1, 0], "_id": "1"}', NULL);
INSERT INTO shop.stored (collection, id, rev, fingerprint, bytes, document, exact) VALUES (8, '\x32', 26, 1082200136099299, 21, '{"n": [2, 0], "_id": "2"}', NULL);
INSERT INTO shop.stored (collection, id, rev, fingerprint, bytes, document, exact) VALUES (8, '\x33', 27, 4068638531257762, 21, '{"n": [3, 0], "_id": "3"}', NULL);
INSERT INTO shop.stored (collection, id, rev, fingerprint, bytes, document, exact) VALUES (7, '\x34', 30, 88283937740282, 17, '{"n": 4, "_id": "4"}', NULL);

ALTER TABLE ONLY shop.catalog
    ADD CONSTRAINT catalog_pkey PRIMARY KEY (version, name);

ALTER TABLE ONLY shop.changes
    ADD CONSTRAINT changes_pkey PRIMARY KEY (version, op);

ALTER TABLE ONLY shop.cloud
    ADD CONSTRAINT cloud_pkey PRIMARY KEY (cluster);

ALTER TABLE ONLY shop.commits
    ADD CONSTRAINT commits_pkey PRIMARY KEY (version);

ALTER TABLE ONLY shop.dropped
    ADD CONSTRAINT dropped_pkey PRIMARY KEY (number);

ALTER TABLE ONLY shop.entries
    ADD CONSTRAINT entries_by_key PRIMARY KEY (index, key, digest) INCLUDE (id);

ALTER TABLE ONLY shop.eras
    ADD CONSTRAINT eras_pkey PRIMARY KEY (version);

ALTER TABLE ONLY shop.keys
    ADD CONSTRAINT keys_pkey PRIMARY KEY (name, version);

ALTER TABLE ONLY shop.leader
    ADD CONSTRAINT leader_pkey PRIMARY KEY (term);

ALTER TABLE ONLY shop.results
    ADD CONSTRAINT results_pkey PRIMARY KEY (session, seq);

ALTER TABLE ONLY shop.sessions
    ADD CONSTRAINT sessions_pkey PRIMARY KEY (id, version);

ALTER TABLE ONLY shop.stored
    ADD CONSTRAINT stored_pkey PRIMARY KEY (collection, id);

CREATE INDEX keys_version_idx ON shop.keys USING btree (version);

CREATE INDEX stored_by_id ON shop.stored USING btree (shop.id_text(id) text_pattern_ops, collection);

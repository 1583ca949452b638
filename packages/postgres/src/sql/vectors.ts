/**
 * Reads the vectors in ranges of an index on `$vector`, without their documents.
 *
 * A row for each vector would cost far more than its bytes, so a page is one value. The query is appended to a call of
 * `read` (`read.ts`), and so sees the same snapshot. It leaves out the documents that are newer than a request's
 * version, for which `read` returns the undo rows.
 */
import { Kind } from "./read.ts"

/** Each request has one row of each part, with the value in `key`. The vectors stay in base64, which a node decodes faster. */
export const VectorPart = { rows: 4, ids: 5, last: 6 } as const

/** Follows each id. No encoded key has this byte. */
export const idEnd = 0xff

/** Takes the parameters of `read`, and the path of each request as JSON. */
export const query = (schema: string) => `
  select r.n::int, p.part, p.key, 0, 0, null, null
  from unnest($11::int[], $4::int[], $5::int[], $6::bytea[], $7::bytea[], $12::int[], $9::float8[], $13::text[])
      with ordinality r(kind, collection, index, lo, hi, size, version, path, n),
    lateral (select array(select json_array_elements_text(r.path::json)) || '{$bytes}' as names offset 0) field,
    lateral (
      select textsend(string_agg(s.vector, '')) as rows,
        string_agg(e.id || '\\x${idEnd.toString(16)}'::bytea, ''::bytea) filter (where s.vector is not null) as ids,
        string_agg(e.key, ''::bytea) filter (where e.number = r.size) as last
      from (select key, id, row_number() over () as number from (select key, id from ${schema}.entries
          where index = r.index and key >= r.lo and key < r.hi order by key limit r.size) e) e
        left join lateral (select document #>> field.names as vector from ${schema}.stored
          where collection = r.collection and id = e.id and rev <= r.version::bigint offset 0) s on true
    ) page,
    lateral (values (${VectorPart.rows}, page.rows), (${VectorPart.ids}, page.ids), (${VectorPart.last}, page.last))
      p(part, key)
  where r.kind = ${Kind.vectors}`

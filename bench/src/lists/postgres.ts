/**
 * PostgreSQL in `lists-pages`: one connection, and one prepared statement for each list.
 *
 * PostgreSQL's index on arrays (GIN) cannot order its matches by another column. So the equivalent of
 * Distri's index on `tagList` and `createdAt` is the table `tags`, with a row for each tag of an article.
 */
import * as Struct from "effect/Struct"
import type { Sql } from "postgres"
import type { Contender } from "../Benchmark.ts"
import { loopPromise } from "../closedLoop.ts"
import { connectPostgres, servePostgres } from "../postgres.ts"
import {
  type Article,
  followedAuthors,
  measureLists,
  pageSize,
  popularTag,
  type Reader
} from "./articles.ts"

export { version } from "../postgres.ts"

// Unlogged tables load faster, and read the same. The collation "C" is the fastest, and Distri's order.
// Parallel workers and the JIT compiler would add processor time.
const schema = `
  create unlogged table articles (
    _id text collate "C" primary key, slug text collate "C" unique, title text, description text,
    body text, "tagList" text[], "authorId" text collate "C", "favoritesCount" int,
    "createdAt" timestamptz, "updatedAt" timestamptz);
  create index on articles ("createdAt");
  create index on articles ("authorId", "createdAt");
  create unlogged table tags (tag text collate "C", "createdAt" timestamptz, _id text collate "C");
  create index on tags (tag, "createdAt") include (_id);
  set max_parallel_workers_per_gather = 0;
  set jit = off`

const newest = `order by "createdAt" desc limit ${pageSize}`

const statements = {
  all: `select *, (select count(*)::int from articles) as total from articles ${newest}`,
  byTag: `
    select articles.*, (select count(*)::int from tags where tag = $1) as total
    from (select _id from tags where tag = $1 ${newest}) as page join articles using (_id) ${newest}`,
  byAuthors: `
    select *, (select count(*)::int from articles where "authorId" = any($1)) as total
    from articles where "authorId" = any($1) ${newest}`,
  // Skips through the index from tag to tag. `select distinct` would read all of it.
  tags: `
    with recursive found as (
      select min(tag) as tag from tags
      union all
      select (select min(tag) from tags where tag > found.tag) from found where tag is not null)
    select tag from found where tag is not null`
}

export const connect: Contender["connect"] = async () => {
  const sql = connectPostgres(await servePostgres("disk"), 1)
  await sql.unsafe(schema)
  const page = async (statement: string, ...values: Array<string | Array<string>>) => {
    const rows = await sql.unsafe<Array<Article & { total: number }>>(statement, values, prepared)
    return {
      articles: Array.from(rows, (row) => Struct.omit(row, ["total"])),
      total: rows[0]!.total
    }
  }
  const tags = async () =>
    Array.from(await sql.unsafe(statements.tags, [], prepared), (row): string => row["tag"])
  return measureLists({
    warmUpRequests: 10,
    grow: (from, to) => grow(sql, from, to),
    readers: {
      all: readerOf(() => page(statements.all)),
      byTag: readerOf(() => page(statements.byTag, popularTag)),
      byAuthors: readerOf(() => page(statements.byAuthors, followedAuthors)),
      tags: readerOf(tags)
    }
  })
}

/** Without `simple: false`, a statement that has no parameters would not be prepared. */
const prepared = { prepare: true, simple: false }

/** Repeats `makeArticle` in SQL, which is several times as fast as sending the articles. */
const grow = async (sql: Sql, from: number, to: number) => {
  await sql`
    with added as (
      insert into articles
      select 'a' || lpad(n::text, 21, '0'), 'article-' || n, 'Article ' || n, 'About it',
        repeat('word' || lpad((n % 100000)::text, 5, '0') || ' ', 100),
        array_remove(array['tag' || n % 49, case when n % 20 < 3 then ${popularTag} end], null),
        'u' || lpad((n * 617 % 1000)::text, 21, '0'), 0, created, created
      from generate_series(${from}::bigint, ${to - 1}) as n,
        lateral (select timestamptz '2025-01-01Z' + n * interval '1 minute' as created) as time
      returning _id, "tagList", "createdAt")
    insert into tags select unnest("tagList"), "createdAt", _id from added`
  // Renews the statistics, and lets a count read only the index.
  await sql`vacuum analyze articles, tags`
}

const readerOf = <A>(read: () => Promise<A>): Reader<A> => ({ once: read, loop: loopPromise(read) })

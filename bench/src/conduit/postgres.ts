/**
 * The rivals in `conduit`: `hono.ts` on PostgreSQL.
 *
 * The tags have a table of their own for the reason that `lists/postgres.ts` gives.
 */
import type { Sql } from "postgres"
import type { Contender } from "../Benchmark.ts"
import { times } from "../limits/operations.ts"
import { connectPostgres, servePostgres } from "../postgres.ts"
import { startHonoSite } from "../site/hono.ts"
import * as Blog from "./blog.ts"
import { measureSite } from "./requests.ts"

export { version } from "../postgres.ts"

// The collation "C" is the fastest. The fill factor leaves room to update a count without touching the indexes.
const tables = `
  create domain key as text collate "C";
  create table users (id key primary key, username key unique, email key unique, bio text, image text);
  create table follows (follower key, followee key, primary key (follower, followee));
  create table articles (
    id key primary key, slug key unique, title text, description text, body text, tag_list text[],
    author_id key, favorites_count int, created_at timestamptz, updated_at timestamptz
  ) with (fillfactor = 90);
  create table favorites (user_id key, article_id key, primary key (user_id, article_id));
  create table comments (
    id int generated always as identity primary key, article_id key, author_id key, body text,
    created_at timestamptz default now());
  create unlogged table limits (user_id key primary key, calls timestamptz[]) with (fillfactor = 50)`

// Parallel workers and the JIT compiler would add processor time. The disk is as fast at random reads.
const indexes = `
  create table tags as
    select unnest(tag_list)::key as tag, created_at, id as article_id from articles;
  create index on tags (tag, created_at) include (article_id);
  create index on articles (created_at) include (id);
  create index on articles (author_id, created_at) include (id);
  create index on favorites (article_id);
  create index on comments (article_id, id);
  alter database postgres set max_parallel_workers_per_gather = 0;
  alter database postgres set jit = off;
  alter database postgres set random_page_cost = 1.1`

export const connect: Contender["connect"] = async () => {
  const blog = Blog.blogOf(import.meta.url)
  const port = await servePostgres("disk")
  const sql = connectPostgres(port, 1)
  await sql.unsafe(tables)
  await fill(sql, blog)
  await sql.unsafe(indexes)
  // Renews the statistics, and lets a count read only the index.
  await sql`vacuum analyze`
  await sql`checkpoint`
  const count = () =>
    sql`select ((select count(*) from favorites) + (select count(*) from comments))::int as count`
  const site = await startHonoSite(import.meta.url, port)
  return measureSite(blog, site, async () => (await count())[0]!["count"])
}

const rowsOfInsert = 1000

const fill = async (sql: Sql, { favorites, makeArticle, size }: Blog.Blog) => {
  const { articleId, follows, userId } = Blog
  const insert = async (table: string, count: number, rowOf: (n: number) => object) => {
    for (let from = 0; from < count; from += rowsOfInsert) {
      const rows = times(Math.min(rowsOfInsert, count - from), (n) => rowOf(from + n))
      await sql`
        insert into ${sql(table)}
        select * from jsonb_populate_recordset(null::${sql(table)}, ${sql.json(rows as never)})`
    }
  }
  await insert("users", Blog.userCount, (n) => ({ id: userId(n), ...Blog.makeUser(n) }))
  await insert("follows", follows.length, (n) => {
    const [follower, followee] = follows[n]!
    return { follower, followee }
  })
  await insert("favorites", favorites.length, (n) => {
    const [user, article] = favorites[n]!
    return { user_id: user, article_id: article }
  })
  await insert("articles", size, (n) => {
    const { createdAt, favoritesCount, tagList, updatedAt, ...texts } = makeArticle(n)
    return {
      ...texts,
      id: articleId(n),
      tag_list: tagList,
      author_id: userId(Blog.authorOf(n)),
      favorites_count: favoritesCount,
      created_at: createdAt,
      updated_at: updatedAt
    }
  })
}

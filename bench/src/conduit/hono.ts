/**
 * The measured routes of Conduit, on Hono and PostgreSQL: `node hono.ts POSTGRES_PORT POOL_SIZE`. It sends its
 * port to its parent process.
 *
 * Each request is one prepared statement, so it reads one snapshot, or is one transaction.
 */
import { serve } from "@hono/node-server"
import { type Context, Hono } from "hono"
import { HTTPException } from "hono/http-exception"
import { verify } from "hono/jwt"
import type { PendingQuery, Row } from "postgres"
import { connectPostgres } from "../postgres.ts"
import { favoritesPerMinute, secret } from "./requests.ts"

const sql = connectPostgres(Number(process.argv[2]), Number(process.argv[3]))

const key = await crypto.subtle.importKey(
  "raw",
  Buffer.from(secret),
  { name: "HMAC", hash: "SHA-256" },
  false,
  ["verify"]
)

/** A valid token is remembered until it expires, as by Distri's `Jwt`. */
const logins = new Map<string, { readonly id: string; readonly untilMs: number }>()

const userOf = async (c: Context): Promise<string> => {
  const token = c.req.header("authorization")?.slice("Token ".length) ?? ""
  const known = logins.get(token)
  if (known !== undefined && Date.now() < known.untilMs) return known.id
  const { exp, sub } = await verify(token, key, "HS256").catch(() => {
    throw new HTTPException(401)
  })
  logins.set(token, { id: String(sub), untilMs: exp! * 1000 })
  return String(sub)
}

const integerOf = (c: Context, name: string, byDefault: number) => {
  const value = Number(c.req.query(name) ?? byDefault)
  if (Number.isSafeInteger(value) && value >= 0) return value
  throw new HTTPException(422)
}

/** The columns that `showArticle` needs, of the article `a` and its author `u`. */
const columns = (me: string) => sql`
  a.slug, a.title, a.description, a.tag_list, a.created_at, a.updated_at, a.favorites_count,
  u.username, u.bio, u.image,
  exists (select from favorites where user_id = ${me} and article_id = a.id) as favorited,
  exists (select from follows where follower = ${me} and followee = a.author_id) as following`

const showProfile = ({ bio, following, image, username }: Row) => ({
  username,
  bio,
  image,
  following
})

const showArticle = (row: Row) => ({
  slug: row["slug"],
  title: row["title"],
  description: row["description"],
  body: row["body"],
  tagList: row["tag_list"],
  createdAt: row["created_at"].toISOString(),
  updatedAt: row["updated_at"].toISOString(),
  favorited: row["favorited"],
  favoritesCount: row["favorites_count"],
  author: showProfile(row)
})

/** `matches` selects `id` and `created_at`, from an index alone. */
const list = async (c: Context, me: string, matches: PendingQuery<Array<Row>>) => {
  const [limit, offset] = [integerOf(c, "limit", 20), integerOf(c, "offset", 0)]
  // The outer join keeps the total of an empty page.
  const rows = await sql`
    select total, ${columns(me)}
    from (select count(*)::int as total from (${matches}) as matches) as counted
    left join (
      (${matches} order by created_at desc limit ${limit} offset ${offset}) as page
      join articles a using (id) join users u on u.id = a.author_id) on true
    order by a.created_at desc`
  const articles = rows[0]!["slug"] === null ? [] : rows.map(showArticle)
  return c.json({ articles, articlesCount: rows[0]!["total"] })
}

/**
 * Counts a favourite, and returns a row if the limit admits it. As Conduit's, the window slides, holds across
 * the servers, and outlasts their restart. It costs no round trip, and its table is not in the log.
 */
const admit = (me: string) => sql`
  insert into limits as l values (${me}, array[now()])
  on conflict (user_id) do update set calls = now() || l.calls[:${favoritesPerMinute - 1}]
  where coalesce(l.calls[${favoritesPerMinute}] <= now() - interval '1 minute', true)
  returning user_id`

const app = new Hono().basePath("/api/articles")

app.get("/", async (c) => {
  const tag = c.req.query("tag")
  const matches =
    tag === undefined
      ? sql`select id, created_at from articles`
      : sql`select article_id as id, created_at from tags where tag = ${tag}`
  return list(c, await userOf(c), matches)
})

app.get("/feed", async (c) => {
  const me = await userOf(c)
  const followed = sql`select followee from follows where follower = ${me}`
  return list(c, me, sql`select id, created_at from articles where author_id in (${followed})`)
})

app.get("/:slug", async (c) => {
  const [row] = await sql`
    select a.body, ${columns(await userOf(c))}
    from articles a join users u on u.id = a.author_id where slug = ${c.req.param("slug")}`
  return row === undefined ? c.notFound() : c.json({ article: showArticle(row) })
})

app.post("/:slug/favorite", async (c) => {
  const [me, slug] = [await userOf(c), c.req.param("slug")]
  const [row] = await sql`
    with admitted as (${admit(me)}),
    added as (
      insert into favorites select user_id, id from admitted, articles where slug = ${slug}
      on conflict do nothing returning article_id),
    a as (
      update articles set favorites_count = favorites_count + (select count(*) from added)
      where slug = ${slug} and exists (select from admitted) returning *)
    select a.body, ${columns(me)}
    from admitted left join (a join users u on u.id = a.author_id) on true`
  if (row === undefined) return c.json({ errors: { body: ["too many calls"] } }, 429)
  if (row["slug"] === null) return c.notFound()
  return c.json({ article: { ...showArticle(row), favorited: true } })
})

app.post("/:slug/comments", async (c) => {
  const me = await userOf(c)
  const body = (await c.req.json<{ comment?: { body?: unknown } }>()).comment?.body
  if (typeof body !== "string" || body === "") throw new HTTPException(422)
  const [row] = await sql`
    with added as (
      insert into comments (article_id, author_id, body)
      select id, ${me}, ${body} from articles where slug = ${c.req.param("slug")}
      returning id, author_id, created_at)
    select added.id, created_at, username, bio, image, false as following
    from added join users on users.id = author_id`
  if (row === undefined) return c.notFound()
  const createdAt = row["created_at"].toISOString()
  const comment = { id: row["id"], createdAt, updatedAt: createdAt, body, author: showProfile(row) }
  return c.json({ comment }, 201)
})

process.once("disconnect", () => process.exit())
serve({ fetch: app.fetch, hostname: "127.0.0.1", port: 0 }, ({ port }) => process.send!(port))

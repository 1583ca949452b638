/**
 * The requests of `conduit`, and how a contender is measured on them.
 *
 * Each request has a login, and differs from the last in its user and its article or page. Before any run, a
 * sample of the answers must equal those of `blog.ts`, and the limit must hold. In a run, every status must be
 * 2xx, and each write must add a row.
 */
import { deepStrictEqual } from "node:assert"
import { createHmac } from "node:crypto"
import type { Load, Run } from "../Benchmark.ts"
import { openConnection } from "../httpConnection.ts"
import { times } from "../limits/operations.ts"
import { runSite, type Site } from "../site/Site.ts"
import * as Blog from "./blog.ts"

export const secret = "the secret of the benchmark, which signs its tokens"

/** Conduit's limit for each user. No other measured route has one. */
export const favoritesPerMinute = 120

/** The reads come first, because the writes change their answers. */
export const tasks = ["list", "list by tag", "feed", "one article", "favourite", "comment"] as const
type Task = (typeof tasks)[number]

interface Request {
  readonly user: number
  readonly target: string
  /** Makes it a POST. */
  readonly body?: string
  readonly answer: () => object
}

/** The lists ask for one of their first five pages. */
const offsetOf = (n: number) => (Math.floor(n / 7) % 5) * Blog.pageSize

/** Request number `n` of each task. */
const requestsOf = ({ show, showList, size }: Blog.Blog): Record<Task, (n: number) => Request> => {
  const list = (n: number, target: string, matches: (article: number) => boolean) => {
    const [user, offset] = [n % Blog.authorCount, offsetOf(n)]
    return {
      user,
      target: `${target}limit=${Blog.pageSize}&offset=${offset}`,
      answer: () => showList(user, offset, matches)
    }
  }
  /** No pair comes twice, and no article is a favourite from the start. */
  const writeOf = (n: number) => {
    const user = n % Blog.userCount
    const article = (user * 997 + Math.floor(n / Blog.userCount)) % (size - Blog.likedCount)
    return { user, article, path: `/api/articles/${Blog.slugOf(article)}` }
  }
  return {
    list: (n) => list(n, "/api/articles?", () => true),
    "list by tag": (n) => {
      const tag = `tag${n % Blog.tagCount}`
      return list(n, `/api/articles?tag=${tag}&`, (article) => Blog.tagsOf(article).includes(tag))
    },
    feed: (n) => {
      const followed = Blog.followedBy(n % Blog.authorCount)
      return list(n, "/api/articles/feed?", (article) => followed.includes(Blog.authorOf(article)))
    },
    "one article": (n) => {
      const [user, article] = [n % Blog.authorCount, size - 1 - ((n * 7919) % size)]
      const target = `/api/articles/${Blog.slugOf(article)}`
      return { user, target, answer: () => ({ article: show(user, article) }) }
    },
    favourite: (n) => {
      const { article, path, user } = writeOf(n)
      const answer = () => ({
        article: { ...show(user, article), favorited: true, favoritesCount: 1 }
      })
      return { user, target: `${path}/favorite`, body: "", answer }
    },
    comment: (n) => {
      const { path, user } = writeOf(n)
      const body = `Comment ${n}: thank you for this article, which I have read with pleasure.`
      return {
        user,
        target: `${path}/comments`,
        body: JSON.stringify({ comment: { body } }),
        answer: () => ({ comment: { body, author: Blog.showProfile(user, user) } })
      }
    }
  }
}

const toBase64Url = (value: object) => Buffer.from(JSON.stringify(value)).toString("base64url")

const tokenOf = (user: number) => {
  const iat = Math.floor(Date.now() / 1000)
  const claims = { sub: Blog.userId(user), iat, exp: iat + 86_400 }
  const signed = `${toBase64Url({ alg: "HS256", typ: "JWT" })}.${toBase64Url(claims)}`
  return `${signed}.${createHmac("sha256", secret).update(signed).digest("base64url")}`
}

const samples = 12

/**
 * Checks the answers of `site`, and returns the function that performs one run. `countRows` counts the favourites
 * and comments in its database.
 */
export const measureSite = async (
  blog: Blog.Blog,
  site: Site,
  countRows: () => Promise<number>
) => {
  const requests = requestsOf(blog)
  const tokens = times(Blog.userCount + 1, tokenOf)
  const sent = new Map(tasks.map((task) => [task, 0]))
  const next = (task: Task) => {
    const n = sent.get(task)!
    sent.set(task, n + 1)
    return requests[task](n)
  }
  const format = ({ body, target, user }: Omit<Request, "answer">) => {
    const head = `${target} HTTP/1.1\r\nHost: 127.0.0.1\r\nAuthorization: Token ${tokens[user]}\r\n`
    return body === undefined
      ? `GET ${head}\r\n`
      : `POST ${head}Content-Type: application/json\r\nContent-Length: ${body.length}\r\n\r\n${body}`
  }

  for (const task of tasks)
    for (let at = 0; at < samples; at += 1) {
      const request = next(task)
      checkAnswer(request, await sendOne(site, at, format(request)))
    }
  // This user sends no other request.
  await checkLimit(
    site,
    format({ user: Blog.userCount, target: "/api/articles/none/favorite", body: "" })
  )

  return async (load: Load): Promise<Run> => {
    const task = load.task as Task
    const [rowsBefore, sentBefore] = [await countRows(), sent.get(task)!]
    const run = await runSite(site, () => format(next(task)), load)
    const writes = requests[task](0).body === undefined ? 0 : sent.get(task)! - sentBefore
    const added = (await countRows()) - rowsBefore
    if (added !== writes) throw new Error(`${writes} writes have added ${added} rows`)
    return run
  }
}

const sendOne = ({ ports }: Site, n: number, request: string) => {
  const { close, send } = openConnection(ports[n % ports.length]!)
  return send(request).finally(close)
}

/** A favourite counts even if it fails. */
const checkLimit = async (site: Site, favorite: string) => {
  for (let n = 1; n <= favoritesPerMinute + 1; n += 1) {
    const answer = await sendOne(site, n, favorite).catch(({ message }: Error) => message)
    const isRefused = answer.startsWith("HTTP/1.1 429")
    if (isRefused !== n > favoritesPerMinute)
      throw new Error(`the limit is not ${favoritesPerMinute}: favourite ${n} got ${answer}`)
  }
}

const checkAnswer = ({ answer, target }: Request, json: string) => {
  const actual = JSON.parse(json)
  // Only the server knows these.
  for (const field of ["id", "createdAt", "updatedAt"]) delete actual.comment?.[field]
  deepStrictEqual({ [target]: actual }, { [target]: JSON.parse(JSON.stringify(answer())) })
}

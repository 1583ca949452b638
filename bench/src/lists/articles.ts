/**
 * The workload of `lists-pages`: the articles of a blog, the lists that its readers ask for, and how a
 * contender is measured on them.
 *
 * Every contender's answers must equal those that this file computes from the same articles.
 */
import { isDeepStrictEqual } from "node:util"
import type { Load, Run } from "../Benchmark.ts"
import * as Programs from "../programs.ts"

export const pageSize = 20
export const popularTag = "popular"

const idOf = (prefix: string, n: number) => prefix + String(n).padStart(21, "0")

/** 700 of the 1,000 authors. */
export const followedAuthors = Array.from({ length: 700 }, (_, n) => idOf("u", n))

/** About 1 KB. Later articles are newer. Each has one of 49 tags, and 15 % also have the popular tag. */
export const makeArticle = (n: number) => {
  const createdAt = new Date(Date.UTC(2025, 0, 1) + n * 60_000)
  return {
    _id: idOf("a", n),
    slug: `article-${n}`,
    title: `Article ${n}`,
    description: "About it",
    // The same length at every size, so that a page does not grow with the collection.
    body: `word${String(n % 100_000).padStart(5, "0")} `.repeat(100),
    tagList: [`tag${n % 49}`, ...(n % 20 < 3 ? [popularTag] : [])] as ReadonlyArray<string>,
    // The authors take turns, in a scattered order.
    authorId: idOf("u", (n * 617) % 1000),
    favoritesCount: 0,
    createdAt,
    updatedAt: createdAt
  }
}
export type Article = ReturnType<typeof makeArticle>

/** The newest `pageSize` matches, and the number of all. */
export interface Page {
  readonly articles: ReadonlyArray<Article>
  readonly total: number
}

interface Answers {
  readonly all: Page
  readonly byTag: Page
  readonly byAuthors: Page
  /** In ascending order. */
  readonly tags: ReadonlyArray<string>
}
export type List = keyof Answers

const lists: ReadonlyArray<List> = ["all", "byTag", "byAuthors", "tags"]

/** One list of one contender. */
export interface Reader<A> {
  readonly once: () => Promise<A>
  readonly loop: (load: Load) => Promise<Run>
}

/** A contender. Its server must be a program of this process (`programs.ts`). */
export interface Blog {
  /** Unmeasured requests for each list, at the first size. A cold start there would hide the growth. */
  readonly warmUpRequests: number
  /** Adds the articles numbered `from` to `to - 1`, and resolves when they are ready to be read. */
  readonly grow: (from: number, to: number) => Promise<void>
  readonly readers: { readonly [L in List]: Reader<Answers[L]> }
}

/**
 * Returns the function that performs one run. It reads `load.inFlight` as the number of articles, and grows
 * the blog to it. The lists share the run's time, one request at a time. `extraMetrics` has the server's
 * processor time for one request of each list, in microseconds.
 */
export const measureLists = ({ grow, readers, warmUpRequests }: Blog) => {
  let size = 0
  return async ({ inFlight: wantedSize, durationMs }: Load): Promise<Run> => {
    if (size < wantedSize) {
      await grow(size, wantedSize)
      const warmUps = size === 0 ? warmUpRequests : 0
      size = wantedSize
      await checkAnswers(readers, size)
      for (let n = 0; n < warmUps; n++) for (const list of lists) await readers[list].once()
    }
    const extraMetrics: Record<string, number> = {}
    let [operations, seconds] = [0, 0]
    for (const list of lists) {
      const cpuBeforeUs = Programs.cpuUs()
      const run = await readers[list].loop({ inFlight: 1, durationMs: durationMs / lists.length })
      extraMetrics[list] = (Programs.cpuUs() - cpuBeforeUs) / run.operations
      operations += run.operations
      seconds += run.seconds
    }
    return { operations, seconds, extraMetrics }
  }
}

const checkAnswers = async (readers: Blog["readers"], size: number) => {
  const expected = answersByScan(size)
  for (const list of lists)
    if (!isDeepStrictEqual(await readers[list].once(), expected[list]))
      throw new Error(`the list "${list}" of ${size} articles differs from that of a plain scan`)
}

const emptyPage = () => ({ articles: [] as Array<Article>, total: 0 })

const answersByScan = (size: number): Answers => {
  const [all, byTag, byAuthors] = [emptyPage(), emptyPage(), emptyPage()]
  const followed = new Set(followedAuthors)
  const tags = new Set<string>()
  for (let n = size - 1; n >= 0; n--) {
    const article = makeArticle(n)
    const addTo = (page: typeof all) => page.total++ < pageSize && page.articles.push(article)
    addTo(all)
    if (article.tagList.includes(popularTag)) addTo(byTag)
    if (followed.has(article.authorId)) addTo(byAuthors)
    for (const tag of article.tagList) tags.add(tag)
  }
  return { all, byTag, byAuthors, tags: [...tags].toSorted() }
}

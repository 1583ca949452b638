/**
 * Finds and counts the documents of a model, however many there are (AC34).
 *
 * The database does it in one read where it can. Otherwise the matches are read in pages, and tested or sorted here:
 * better-auth sorts by any field, and has conditions that no filter says.
 */
import { DbRead } from "@distri/functions/DbRead"
import { matchesMax } from "@distri/store/command/Limits"
import * as Selection from "@distri/store/query/Selection"
import { compare } from "@distri/store/value/Compare"
import type { Fields } from "@distri/store/value/Value"
import * as Work from "@distri/store/Work"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Predicate from "effect/Predicate"
import type { Model } from "./models.ts"

export interface Search {
  readonly filter: Fields
  /** If present, `filter` only narrows the candidates. */
  readonly test?: (document: Fields) => boolean
  /** If present, these find the candidates faster than `filter`: one after the other, in the order of the ids. */
  readonly pieces?: ReadonlyArray<Fields>
}

export interface Window {
  /** Default: all. */
  readonly limit?: number
  readonly skip?: number
  readonly order?: readonly [key: string, direction: 1 | -1] | undefined
}

export const pageSize = 1000

interface Page {
  readonly found: ReadonlyArray<{ readonly document: Fields }>
  readonly next?: string
}

/** Reads the matches after `cursor`, in the order of their ids. The default is for a mutation. */
export const ReadPage = Context.Reference<
  (model: Model, filter: Fields, cursor?: string) => Effect.Effect<Page, unknown, DbRead>
>("@distri/better-auth/ReadPage", {
  defaultValue: () =>
    Effect.fnUntraced(function* ({ definition }, filter, cursor) {
      const all = { collection: definition.collection, filter: {}, limit: pageSize }
      const found = yield* (yield* DbRead).find(definition, {
        ...all,
        filter,
        ...(cursor && { cursor })
      })
      if (found.length < pageSize) return { found }
      const byId = Selection.parse(all) as Selection.Selection
      return { found, next: Work.finish(Selection.cursorAfter(byId, found.at(-1)!)) }
    })
})

export const find = (model: Model, search: Search, window: Window = {}) => {
  const { limit = Infinity, order, skip = 0 } = window
  const inPages = Effect.suspend(() => findInPages(model, search, window))
  if (search.test || limit > matchesMax) return inPages
  const query = { filter: search.filter, limit, skip, ...(order && { sort: [order] }) }
  return Effect.catchIf(read(model, query), Predicate.isTagged("SortTooLarge"), () => inPages)
}

export const count = Effect.fnUntraced(function* (model: Model, search: Search) {
  const { definition } = model
  const query = { collection: definition.collection, filter: search.filter, count: true } as const
  if (!search.test) return yield* (yield* DbRead).count(definition, query)
  let total = 0
  yield* scan(model, search, (page) => ((total += page.length), true))
  return total
})

const findInPages = Effect.fnUntraced(function* (model: Model, search: Search, window: Window) {
  const { limit = Infinity, order, skip = 0 } = window
  const [key, direction] = order ?? ["_id", 1]
  const end = skip + limit
  const inOrder = (a: Fields, b: Fields) =>
    direction * (compare(a[key], b[key]) || compare(a["_id"], b["_id"]))
  let kept: Array<Fields> = []
  yield* scan(model, search, (page) => {
    kept.push(...page)
    if (kept.length > 2 * end) kept = kept.toSorted(inOrder).slice(0, end)
    return order !== undefined || kept.length < end
  })
  return kept.toSorted(inOrder).slice(skip, end)
})

/** In the order of the ids, for as long as `visit` returns true. */
const scan = Effect.fnUntraced(function* (
  model: Model,
  { filter, pieces = [filter], test }: Search,
  visit: (page: ReadonlyArray<Fields>) => boolean
) {
  const readPage = yield* ReadPage
  for (const piece of pieces) {
    let cursor: string | undefined
    do {
      const { found, next } = yield* readPage(model, piece, cursor)
      const page = found.map(({ document }) => document)
      if (!visit(test ? page.filter(test) : page)) return
      cursor = next
    } while (cursor !== undefined)
  }
})

type Query = Omit<Parameters<DbRead["Service"]["find"]>[1], "collection">

const read = ({ definition }: Model, query: Query): Effect.Effect<Array<Fields>, unknown, DbRead> =>
  Effect.map(
    DbRead.use((reads) => reads.find(definition, { ...query, collection: definition.collection })),
    (found) => found.map(({ document }) => document)
  )

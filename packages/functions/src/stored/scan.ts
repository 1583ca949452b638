/**
 * Finds the matches of a read among documents that are not stored as a handler must see them: outdated ones
 * (`upgraded.ts`), and those that a cascade has yet to reach (`references/orphans.ts`).
 *
 * The store finds the candidates, by the conditions for which that makes no difference. Each candidate is corrected,
 * and then tested against the whole filter.
 */
import * as Effect from "effect/Effect"
import type { Read } from "@distri/store/command/Command"
import { pageMax } from "@distri/store/command/Limits"
import * as Matcher from "@distri/store/filter/Matcher"
import { find } from "@distri/store/query/find"
import * as Selection from "@distri/store/query/Selection"
import * as Sort from "@distri/store/query/Sort"
import * as Base from "@distri/store/state/Base"
import type { State, Stored } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import * as Work from "@distri/store/Work"
import {
  type Differences,
  fieldOf,
  loosen,
  scoredFieldsOf
} from "@distri/database/collection/upgrades/differences"
import type { FunctionHost } from "@distri/database/node/FunctionHost"
import { die } from "../die.ts"
import type { Uncounted } from "./uncounted.ts"

/** One state. No commit validates what is read from it, and no live query follows that. */
export interface Source {
  readonly host: FunctionHost
  readonly state: State
  readonly run: <A>(begin: () => Work.Work<A>) => Effect.Effect<A>
  /** Whether it is read for a command, whose filters follow the rules of the log (TX10). */
  readonly isForLog: boolean
  /** By collection. Only a draft has these. */
  readonly uncounted?: ReadonlyMap<string, Uncounted> | undefined
  /** Whether the state may include the leader's uncommitted entries. */
  readonly hasSlot?: boolean | undefined
}

/** For the work of the node itself, which no handler waits for. */
export const sourceOf = (host: FunctionHost, state = host.current()): Source => ({
  host,
  state,
  run: (begin) => Effect.orDie(host.run(begin)),
  isForLog: true
})

export interface Correction {
  readonly differences: Differences
  /** Returns `stored` itself if it is right, and undefined if it must not be seen. */
  readonly apply: (stored: Stored) => Effect.Effect<Stored | undefined>
  /** Lets an engine load together what `apply` will read for these documents. */
  readonly preload?: (page: ReadonlyArray<Stored>) => Effect.Effect<void>
}

export const noCorrection: Correction = { differences: () => undefined, apply: Effect.succeed }

export interface Scanned {
  /** The result depends on the stored documents that this finds, and on no others. */
  readonly candidates: Read
  readonly examined: number
  readonly corrected: number
}

/** Gets each match, and the form in which it is stored. */
export type Visit = (match: Stored, stored: Stored) => void

/** Without an index in its order, each page visits all candidates. So pages grow. */
const [firstPageMin, pageMaxInMemory] = [16, 16_384]

/** The paths whose values decide the order and the window of a read. */
export const pathsOf = (read: Read): Array<string> => [
  ...(read.sort ?? []).flatMap(([path]) => (path === "$score" ? [] : path)),
  ...scoredFieldsOf(read),
  ...(read.due === undefined ? [] : [read.due])
]

/** Visits at least the first `read.limit` matches after its cursor. If its order is affected, it visits all. */
export const scan = Effect.fnUntraced(function* (
  { isForLog, run, state }: Source,
  { apply, differences, preload }: Correction,
  read: Read,
  visit: Visit
): Effect.fn.Return<Scanned> {
  const { cursor, due, limit = Infinity, sort } = read
  const isOrdered =
    due === undefined && pathsOf(read).every((path) => differences(fieldOf(path)) === undefined)
  const loose = { collection: read.collection, filter: loosen(read.filter, differences) }
  const candidates = isOrdered
    ? { ...loose, ...(sort && { sort }), ...(cursor && { cursor }) }
    : loose
  const whole = yield* parse(read, isForLog)
  const { filter, sort: order, after: start } = yield* parse(candidates, isForLog)
  const collection = Tree.get(state.collections, read.collection)
  if (collection === undefined) return { candidates, examined: 0, corrected: 0 }
  const { matches } = Matcher.make(whole.filter)
  const enough = isOrdered ? limit : Infinity
  const sizeMax = collection.base === undefined ? pageMaxInMemory : pageMax
  let [examined, corrected, matched, after] = [0, 0, 0, start]
  let size = Math.min(Math.max(enough, firstPageMin), sizeMax)
  while (matched < enough) {
    const page = yield* run(() => find(collection, filter, state.time, size, order, after))
    if ("_tag" in page) return yield* die(page)
    if (preload) yield* preload(page)
    for (const stored of page) {
      const shown = yield* apply(stored)
      examined += 1
      if (shown !== stored) corrected += 1
      if (shown === undefined || !matches(shown.document)) continue
      visit(shown, stored)
      if (++matched === enough)
        return { candidates: { ...candidates, limit: examined }, examined, corrected }
    }
    if (page.length < size) break
    after = Work.finish(Sort.positionOf(order, page.at(-1)!))
    size = Math.min(4 * size, sizeMax)
  }
  return { candidates, examined, corrected }
})

const parse = (read: Read, isForLog: boolean): Effect.Effect<Selection.Selection> => {
  const selection = isForLog ? Selection.parse(read) : Selection.parseRead(read)
  return selection._tag === "Selection" ? Effect.succeed(selection) : die(selection)
}

/** The document as it is stored, unless it has expired. */
export const getStored = (
  { run, state }: Source,
  name: string,
  id: string
): Effect.Effect<Stored | undefined> => {
  const collection = Tree.get(state.collections, name)
  if (collection === undefined) return Effect.undefined
  const get = () => {
    const stored = Base.get(collection, id)
    return stored !== undefined && stored.expiresMs > state.time ? stored : undefined
  }
  return collection.base === undefined ? Effect.succeed(get()) : run(get)
}

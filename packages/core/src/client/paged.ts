/** Follows the pages of a query as one list. `pure/PagedList.ts` has the rules. */
import * as Result from "effect/Result"
import type * as Schema from "effect/Schema"
import type * as Query from "@distri/functions/Query"
import { InvalidPayload } from "@distri/rpc/request/InvalidPayload"
import type * as Service from "@distri/rpc/service/Service"
import type { Current, Follow } from "./live/live.ts"
import { type Cursor, type Failure, type Outcome, type Page, PagedList } from "./pure/PagedList.ts"

/** What a live list has besides the fields of a page. @category models */
export interface More {
  readonly hasMore: boolean
  readonly loadingMore: boolean
  /** Adds a page. Does nothing while one is loading, or without `hasMore`. */
  readonly loadMore: () => void
}

/** Requires `cursor` in the payload of `Q`, and `documents` and `next` in its result. @category models */
export type WithPages<Q extends Query.Any> = ["cursor", "documents" | "next"] extends [
  keyof Service.Payload<Q>,
  keyof Service.Success<Q>
]
  ? unknown
  : "the payload needs an optional cursor, and the result documents and next, as db.page has them"

/** @category models */
export type Paged<Q extends Query.Any> = Query.Any & {
  readonly payloadSchema: Schema.Schema<Omit<Service.Payload<Q>, "cursor">>
  readonly successSchema: Schema.Schema<Service.Success<Q> & More>
  readonly errorSchema: Schema.Schema<Service.Error<Q>>
}

/**
 * A query with pages as one list, for `live` and `subscribe`. Its value has the `documents` of all loaded pages,
 * without a gap or a double, the other fields of the first page, and `loadMore`.
 *
 * @category constructors
 */
export const paged = <Q extends Query.Any>(query: Q & WithPages<Q>): Paged<Q> =>
  Object.create(query, {
    "~follow": { value: follow(query) },
    successSchema: {
      get: () => {
        throw new TypeError(`paged(${query._tag}) can only be followed; call ${query._tag} itself`)
      }
    }
  })

type Answered = Page & Query.Result<object>

const follow =
  (query: Query.Any): Follow =>
  (open, payload, onChange, isCurrent) => {
    const { cursor: start, ...rest } = Object(payload)
    if (start !== undefined)
      throw new TypeError(`a list of ${query._tag} sets the cursor itself; leave it out`)
    const list = new PagedList()
    const pages = new Map<Cursor, ReturnType<typeof open>>()
    let current: Current | undefined
    /** The last outcome, and what `current` was made of. */
    let last: Outcome<Answered>
    let parts: ReadonlyArray<unknown> = []
    let state: "idle" | "busy" | "again" | "closed" = "idle"
    const loadMore = () => {
      if (Array.isArray(last) && last.at(-1).next !== undefined) list.loadMore()
      advance()
    }

    const show = (outcome: Outcome<Answered> & {}) => {
      const before = parts
      parts = partsOf(outcome, list.isLoadingMore)
      if (isSame(before, parts)) return
      current = resultOf(query, outcome, { loadingMore: list.isLoadingMore, loadMore })
      onChange(current)
    }
    /** Returns whether other pages are needed now. */
    const step = () => {
      const { cursors } = list
      // The new pages first: a stream without subscriptions would close.
      for (const cursor of cursors) {
        if (!pages.has(cursor))
          pages.set(cursor, open(query, cursor ? { ...rest, cursor } : rest, advance))
      }
      for (const [cursor, { close }] of pages)
        if (!cursors.includes(cursor) && pages.delete(cursor)) close()
      const outcome = list.advance(
        cursors.map((cursor) => answerOf(query, pages.get(cursor)?.current(), last !== undefined))
      )
      last = outcome ?? last
      if (last !== undefined) show(last)
      if (outcome === undefined) isCurrent.closeUnsafe()
      else isCurrent.openUnsafe()
      return !isSame(cursors, list.cursors)
    }
    /** A step runs the code of subscribers, which may call this again. */
    const advance = () => {
      if (state === "busy") state = "again"
      if (state !== "idle") return
      state = "busy"
      const isDue = step() || (state as string) === "again"
      if ((state as string) === "closed") return
      state = "idle"
      if (isDue) advance()
    }
    advance()
    return {
      // Another subscriber may ask before the pages have told of their results.
      current: () => (advance(), current),
      close: () => {
        state = "closed"
        for (const page of pages.values()) page.close()
      }
    }
  }

const outages =
  /^(CloudUnreachable|DeadlineExceeded|Draining|NotReady|StreamBroken|UnknownOutcome)$/
const refusals = /^(NotAuthorized|Overloaded|ServiceNotFound|TooManyCalls|VersionMismatch)$/

/** A list that has a result keeps it through an outage, as any subscription does. */
const answerOf = (
  query: Query.Any,
  current: Current | undefined,
  hasResult: boolean
): Answered | Failure | undefined => {
  if (current === undefined) return undefined
  if (Result.isSuccess(current)) {
    const { documents, next } = Object(current.success.value)
    return Array.isArray(documents)
      ? { ...(current.success as Query.Result<object>), documents, next: next || undefined }
      : { error: misuse(query, "its result has no documents"), of: "query" }
  }
  const error = current.failure
  const { _tag: tag } = Object(error)
  if (outages.test(tag)) return hasResult ? undefined : { error, of: "cloud" }
  return { error, of: refusals.test(tag) ? "cloud" : tag === "CursorInvalid" ? "cursor" : "query" }
}

const partsOf = (outcome: Outcome<Answered> & {}, isLoadingMore: boolean) => {
  if (outcome === "circle") return [outcome]
  return "error" in outcome
    ? [outcome.error]
    : [isLoadingMore, ...outcome.map(({ value }) => value)]
}

const resultOf = (
  query: Query.Any,
  outcome: Outcome<Answered> & {},
  more: Omit<More, "hasMore">
): Current => {
  if (outcome === "circle") return Result.fail(misuse(query, "its handler ignores the cursor"))
  if ("error" in outcome) return Result.fail(outcome.error)
  const { next } = outcome.at(-1)!
  const documents = outcome.flatMap((page) => page.documents)
  return Result.succeed({
    value: { ...outcome[0]!.value, documents, next, hasMore: next !== undefined, ...more },
    version: Math.max(...outcome.map(({ version }) => version))
  })
}

const misuse = ({ _tag: service }: Query.Any, cause: string) =>
  new InvalidPayload({
    service,
    issue: `${cause}; give the payload an optional cursor, and return the documents and next of db(...).page({ cursor })`
  })

const isSame = (a: ReadonlyArray<unknown>, b: ReadonlyArray<unknown>) =>
  a.length === b.length && a.every((each, at) => each === b[at])

/**
 * What the watches of nodes and clients share: where they begin, and when they emit `ready`.
 *
 * `from: "start"` reads all matching documents from one version of the database (a snapshot), then streams
 * the changes after it.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import { pageMax } from "@distri/store/command/Limits"
import { millisOf } from "@distri/rpc/base/millisOf"
import { CursorExpired, type ReadError, type WatchError } from "../protocol/DatabaseError.ts"
import type { ChangeEvent, Documents, Page, ResumeToken, WatchSpec } from "../protocol/Documents.ts"
import type { OutageOptions } from "../protocol/Documents.ts"
import type { WatchPoll, WatchReply } from "../protocol/WatchPoll.ts"

export interface SnapshotPage extends Page {
  /** The id of the log that `version` refers to. A node sets it in snapshot mode, once it knows the id. */
  readonly log?: string
}

type Read<E> = (
  ...args: Parameters<Documents<E>["read"]>
) => Effect.Effect<SnapshotPage, ReadError | E>

/** The version of a snapshot, with its log id if known. The changes begin after it. */
type StartPosition = Exclude<WatchPoll["after"], ResumeToken | undefined>

/** `changesAfter` gets `undefined` for a watch that begins now. */
export const startWatch = <E>(
  read: Read<E>,
  spec: WatchSpec,
  changesAfter: (after: WatchPoll["after"]) => Stream.Stream<ChangeEvent, WatchError | E>
): Stream.Stream<ChangeEvent, WatchError | E> => {
  const { from = "now" } = spec
  if (from === "start") return fromStart(read, spec, changesAfter)
  return changesAfter(from === "now" ? undefined : from)
}

/** How long a watch with `progress` waits for a change: less than the usual interval of SSE heartbeats. */
export const progressMs = 10_000

/**
 * Turns the replies of one run of a watch into its events. `ready` comes first, unless the watch resumes from
 * a token. With `progress`, it is repeated after a wait in which only the position has advanced (DB32).
 */
export const makeToEvents = ({ progress = false }: WatchSpec, after: WatchPoll["after"]) => {
  /** The consumer's newest token. */
  let known = typeof after === "string" ? after : undefined
  return ({ events, start, token }: Omit<WatchReply, "node">, hasWaited: boolean) => {
    const hasProgressed = progress && hasWaited && events.length === 0 && token !== known
    const ready = known === undefined ? start : hasProgressed ? token : undefined
    known = events.at(-1)?.token ?? ready ?? known
    const emitted: ReadonlyArray<ChangeEvent> =
      ready === undefined ? events : [{ kind: "ready", token: ready }, ...events]
    return emitted
  }
}

/**
 * Emits the current documents, then the changes after their version.
 *
 * All pages come from one snapshot, so no change is missed between two pages or after the last. The node
 * may expire the snapshot, so that a stalled watcher cannot keep an old version in memory.
 */
export const fromStart = <E>(
  read: Read<E>,
  { collection, filter }: WatchSpec,
  changesAfter: (position: StartPosition) => Stream.Stream<ChangeEvent, WatchError | E>
): Stream.Stream<ChangeEvent, WatchError | E> => {
  const query = { collection, ...(filter !== undefined && { filter }) }
  const readPage = (cursor?: string) =>
    Effect.mapError(
      read(query, { mode: "snapshot", consistency: "session", limit: pageMax, cursor }),
      asWatchError<E>
    )
  const remainingPages = (cursor: string) =>
    Stream.paginate(cursor, (cursor) =>
      Effect.map(
        readPage(cursor),
        (page) => [initialEvents(page), Option.fromUndefinedOr(page.next)] as const
      )
    )
  return Stream.unwrap(
    Effect.map(readPage(), (first) =>
      Stream.fromArray(initialEvents(first)).pipe(
        Stream.concat(first.next === undefined ? Stream.empty : remainingPages(first.next)),
        Stream.concat(changesAfter(positionOf(first)))
      )
    )
  )
}

const positionOf = ({ log, version }: SnapshotPage): StartPosition => ({
  version,
  ...(log !== undefined && { log })
})

const initialEvents = ({ found }: Page): ReadonlyArray<ChangeEvent> =>
  found.map(({ document, rev }) => ({
    kind: "initial",
    id: document["_id"] as string,
    document,
    rev
  }))

/**
 * The caller of a watch passes no sort or cursor, so it cannot fix errors about those. They become
 * `CursorExpired`, which tells it to start again.
 */
const asWatchError = <E>(error: ReadError | E): WatchError | E =>
  queryErrorTags.has((error as { readonly _tag?: string })._tag ?? "")
    ? new CursorExpired()
    : (error as WatchError | E)

const queryErrorTags: ReadonlySet<string> = new Set<ReadError["_tag"]>([
  "InvalidQuery",
  "SortTooLarge",
  "CursorInvalid",
  "CursorElsewhere"
])

/** Converts the option `outageTimeout`. */
export const graceMsOf = ({ outageTimeout = Infinity }: OutageOptions) => millisOf(outageTimeout)

/**
 * Reads the lists that the cloud keeps (peers, resources, requests, grants): page by page, as a whole, or
 * as a stream of changes.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schedule from "effect/Schedule"
import * as Stream from "effect/Stream"
import type { ResumeToken } from "@distri/database/protocol/Documents"
import type { CloudError } from "../Protocol.ts"
import type { ListChange } from "../Records.ts"

/** `cursor` is the `next` of the previous page, or "" for the first page. */
export const streamPages = <A, E>(
  fetchPage: (
    cursor: string
  ) => Effect.Effect<{ readonly items: ReadonlyArray<A>; readonly next?: string | undefined }, E>
): Stream.Stream<A, E> =>
  Stream.paginate("", (cursor) =>
    Effect.map(
      fetchPage(cursor),
      ({ items, next }) => [items, Option.fromUndefinedOr(next)] as const
    )
  )

/** Without `after`, returns the whole list as one `list` change. With it, waits for later changes. */
type Poll<A> = (
  after?: ResumeToken
) => Effect.Effect<
  { readonly changes: ReadonlyArray<ListChange<A>>; readonly token: ResumeToken },
  CloudError
>

export const readAll = <A>(poll: Poll<A>): Effect.Effect<ReadonlyArray<A>, CloudError> =>
  Effect.map(poll(), ({ changes }) =>
    changes.flatMap((change) => (change.kind === "list" ? change.items : []))
  )

/** Errors that a retry cannot fix. */
const permanentErrors: ReadonlyArray<CloudError["_tag"]> = [
  "NotAuthorized",
  "ServiceNotFound",
  "VersionMismatch",
  "InvalidPayload"
]

/** Streams the list, then its changes. Retries all but permanent errors, and resumes without gaps (PE13). */
export const streamChanges = <A>(poll: Poll<A>): Stream.Stream<ListChange<A>, CloudError> =>
  Stream.paginate(undefined as ResumeToken | undefined, (after) =>
    poll(after).pipe(
      Effect.retry({
        while: ({ _tag }) => !permanentErrors.includes(_tag),
        schedule: Schedule.jittered(Schedule.spaced("1 second"))
      }),
      Effect.map(({ changes, token }) => [changes, Option.some(token)] as const)
    )
  )

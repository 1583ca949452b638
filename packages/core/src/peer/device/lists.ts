/** Reads the lists that the cloud keeps: page by page, as a whole, or as a stream of changes. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schedule from "effect/Schedule"
import * as Stream from "effect/Stream"
import type { ResumeToken } from "../../database/Documents.ts"
import type { CloudError } from "../Protocol.ts"
import type { ListChange } from "../Records.ts"

export const pages = <A, E>(
  page: (
    after?: string
  ) => Effect.Effect<{ readonly items: ReadonlyArray<A>; readonly next?: string | undefined }, E>
): Stream.Stream<A, E> =>
  Stream.paginate("", (after) =>
    Effect.map(page(after), ({ items, next }) => [items, Option.fromUndefinedOr(next)] as const)
  )

type Round<A> = (
  after?: ResumeToken
) => Effect.Effect<
  { readonly changes: ReadonlyArray<ListChange<A>>; readonly token: ResumeToken },
  CloudError
>

export const whole = <A>(round: Round<A>): Effect.Effect<ReadonlyArray<A>, CloudError> =>
  Effect.map(round(), ({ changes }) =>
    changes.flatMap((change) => (change.kind === "list" ? change.items : []))
  )

/** These do not pass by waiting. */
const lasting: ReadonlyArray<CloudError["_tag"]> = [
  "NotAuthorized",
  "ServiceNotFound",
  "VersionMismatch",
  "InvalidPayload"
]

/** Waits for a cloud that is away, and goes on where it was (PE13). */
export const changes = <A>(round: Round<A>): Stream.Stream<ListChange<A>, CloudError> =>
  Stream.paginate(undefined as ResumeToken | undefined, (after) =>
    round(after).pipe(
      Effect.retry({
        while: ({ _tag }) => !lasting.includes(_tag),
        schedule: Schedule.jittered(Schedule.spaced("1 second"))
      }),
      Effect.map(({ changes, token }) => [changes, Option.some(token)] as const)
    )
  )

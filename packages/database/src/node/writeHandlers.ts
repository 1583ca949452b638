/** The handlers of the services that write. They redirect a write that another node may be able to finish. */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type { UserOperation as Operation } from "@distri/store/command/Command"
import { CurrentRequest, timeLeft } from "@distri/rpc/request/RequestContext"
import type { Database } from "./Database.ts"
import { redirectAmbiguous, redirectUnavailable } from "./replica/redirect.ts"

/**
 * The idempotency key as the caller sent it. The server may have prefixed `idempotencyKey` with the caller's
 * identity, but the database keeps the keys of different callers apart itself.
 */
const unprefixedKey = Effect.map(CurrentRequest, ({ idempotencyKey, sent }) =>
  sent === undefined ? idempotencyKey : sent.key
)

export const makeWriteHandlers = ({
  executeAll,
  executeForRemoteCaller,
  openSession
}: Database["Service"]) => ({
  execute: Effect.fnUntraced(function* (operation: Operation) {
    const idempotencyKey = yield* unprefixedKey
    return yield* executeForRemoteCaller(operation, {
      idempotencyKey,
      timeout: yield* timeLeft
    }).pipe(
      Effect.tapErrorTag("Unavailable", redirectUnavailable),
      // Without an idempotency key, another node could not deduplicate the retry.
      Effect.tapErrorTag("Ambiguous", () =>
        idempotencyKey === undefined ? Effect.void : redirectAmbiguous
      )
    )
  }),
  openSession: () =>
    Effect.flatMap(Effect.all([unprefixedKey, timeLeft]), ([sessionId, timeout]) =>
      openSession(sessionId, timeout)
    ).pipe(
      Effect.tapErrorTag("Unavailable", redirectUnavailable),
      // A retry is safe even without a session id: at worst it leaves an unused session.
      Effect.tapErrorTag("Ambiguous", () => redirectAmbiguous)
    ),
  executeAll: Effect.fnUntraced(
    function* ({ commands }: { readonly commands: ReadonlyArray<Uint8Array> }) {
      const results = yield* executeAll(commands, yield* timeLeft)
      const outcomes = results.map(Result.merge)
      const unavailable = outcomes.find((outcome) => outcome._tag === "Unavailable")
      const mayHaveTakenEffect = outcomes.some(
        ({ _tag }) => _tag === "Written" || _tag === "Ambiguous"
      )
      // A redirect ends this handler. The client retries on another node, which deduplicates the writes.
      if (unavailable !== undefined) yield* redirectUnavailable(unavailable, mayHaveTakenEffect)
      if (outcomes.some(({ _tag }) => _tag === "Ambiguous")) yield* redirectAmbiguous
      return outcomes
    },
    Effect.tapErrorTag("Unavailable", redirectUnavailable)
  )
})

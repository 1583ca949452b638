/** Lets an operator call as a user of the accounts, for `distri call --as` and the dashboard (DA42). */
import * as Effect from "effect/Effect"
import type { Client } from "../Client.ts"
import {
  KeepSession,
  LendSession,
  lentSessionMs
} from "@distri/features/admin/services/UserServices"

/**
 * Returns the user with this id or address, as JSON. Its session lasts until the scope closes. If this process dies
 * first, the session expires.
 */
export const borrowUser = Effect.fnUntraced(function* (
  { call }: Client["Service"],
  user: string,
  service: string
) {
  const keep = (session: string, isKept: boolean) =>
    Effect.ignore(call(KeepSession, { session, isKept }, { timeout: "5 seconds" }))
  const lent = yield* Effect.acquireRelease(
    call(LendSession, { user, service }),
    ({ session }) => keep(session, false),
    { interruptible: true }
  )
  yield* keep(lent.session, true).pipe(
    Effect.delay(lentSessionMs / 5),
    Effect.forever,
    Effect.forkScoped
  )
  return lent.user
})

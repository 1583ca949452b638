/** Accounts while a move to PostgreSQL holds the writes. */
// @module-tag long
import { assert } from "@effect/vitest"
import { BetterAuth } from "../src/index.ts"
import { bearer, emailAndPassword, live, Me, start } from "./program.ts"

live("[PG110] a session that is due for renewal works while a move holds the writes", function* () {
  const session = { updateAge: 0 }
  const { auth, documents, signUp, who } = yield* start(
    BetterAuth.make(Me, { emailAndPassword, session })
  )
  const { headers, login } = yield* signUp("ada")
  const collection = "distri--move"
  yield* documents.execute({ _tag: "CreateCollection", collection })
  assert.strictEqual(yield* who(bearer(headers.get("set-auth-token"))), "ada@example.com")
  const held = yield* auth("/get-session", undefined, login)
  assert.deepEqual([held.status, held.login.cookie], [200, ""])
  yield* documents.execute({ _tag: "DeleteCollection", collection })
  assert.isNotEmpty((yield* auth("/get-session", undefined, login)).login.cookie)
})

/** What a cloud goes through: 0.3.0 writes, and a later release starts twice. */
import { Effect } from "effect"
import * as Accounts from "./parts/accounts.ts"
import * as Cascade from "./parts/cascade.ts"
import * as Files from "./parts/files.ts"
import * as Jobs from "./parts/jobs.ts"
import * as Migration from "./parts/migration.ts"
import * as Runs from "./parts/runs.ts"

/** The nodes must be killed as soon as this returns, because nothing holds up the cascade. */
export const write = Effect.fnUntraced(function* (mailbox: Accounts.Mailbox) {
  yield* Jobs.write
  yield* Cascade.write
  yield* Migration.write
  const accounts = yield* Accounts.write(mailbox)
  const file = yield* Files.write("old.txt", yield* Accounts.logIn)
  const runs = yield* Runs.write
  // Lets the compensations reach the bank, and the file sweeper store its cursor.
  yield* Effect.sleep("8 seconds")
  yield* Cascade.begin
  return { accounts, file, runs }
})

export type Stored = Effect.Success<ReturnType<typeof write>>

const checkWork = Effect.fnUntraced(function* (stored: Stored, mailbox: Accounts.Mailbox) {
  yield* Cascade.check
  yield* Migration.check
  yield* Cascade.checkFinished
  yield* Runs.checkFinished(stored.runs)
  yield* Jobs.checkFinished
  yield* Accounts.checkFinished(stored.accounts, mailbox)
})

/** Migrations are off, so queries meet both forms of a price. All other work finishes. */
export const firstStart = Effect.fnUntraced(function* (stored: Stored, mailbox: Accounts.Mailbox) {
  yield* checkWork(stored, mailbox)
  yield* Accounts.goOn(stored.accounts)
})

/** The migration finishes, and no other work is repeated. */
export const secondStart = Effect.fnUntraced(function* (stored: Stored, mailbox: Accounts.Mailbox) {
  yield* Migration.checkFinished
  yield* checkWork(stored, mailbox)
  const login = yield* Accounts.logIn
  yield* Files.check(stored.file, login)
  yield* Files.check(yield* Files.write("new.txt", login), login)
})

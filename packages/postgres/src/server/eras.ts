/**
 * Begins a new era (`sql/eras.ts`) when the last has ended. That is a commit, which may wait for a synchronous standby.
 * So it runs beside the reads, and only writes wait for it.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Eras from "../sql/eras.ts"
import { type Connection, queryJson, transact } from "./connection.ts"
import { type Connector, within } from "./connector.ts"
import * as Copies from "./copies.ts"
import { explain } from "./failure.ts"
import type { Problems } from "./problems.ts"

export type Keeper = Effect.Success<ReturnType<typeof make>>

const retryMs = 250
/** How long a starting node waits for the commit. */
const startMs = 5000

export const make = Effect.fnUntraced(function* (
  { connect }: Connector,
  { fail }: Problems,
  name: string,
  isDueAtStart: boolean
) {
  const schema = `"${name}"`
  const isDue = Latch.makeUnsafe(isDueAtStart)
  const hasBegun = Latch.makeUnsafe(!isDueAtStart)
  const mayBegin = (connection: Connection) =>
    Effect.tap(queryJson<boolean>(connection, Eras.hasEnded(`${schema}.`)), (hasEnded) =>
      hasEnded ? Copies.check(connection, name) : Effect.void
    )
  const begin = Effect.gen(function* () {
    yield* isDue.close
    const connection = yield* connect
    if (yield* mayBegin(connection))
      yield* transact(connection, name, `select ${schema}.lock_2()`, Eras.next)
    yield* hasBegun.open
  }).pipe(
    Effect.scoped,
    within(10_000),
    Effect.catch(fail),
    Effect.catch(() => Effect.delay(isDue.open, retryMs))
  )
  yield* Effect.forkScoped(Effect.forever(Effect.andThen(isDue.await, begin)))
  yield* Effect.timeoutOption(hasBegun.await, startMs)
  return {
    /** For each new connection. Fails while the tables are being filled. */
    check: (connection: Connection) => Effect.when(isDue.open, mayBegin(connection)),
    onError: (error: Error) => (explain(error).code === Eras.ended ? isDue.open : Effect.void)
  }
})

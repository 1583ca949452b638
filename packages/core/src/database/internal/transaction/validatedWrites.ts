/** Executes the writes that have a validator (`validators.ts`), outside a transaction. */
import * as SecureRandom from "effect/crypto/SecureRandom"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Hash from "effect/Hash"
import * as Schema from "effect/Schema"
import * as Semaphore from "effect/Semaphore"
import { conflict, isConflict } from "@distri/store/apply/conflicts"
import type { UserOperation } from "@distri/store/command/Command"
import { Refusal } from "@distri/store/command/Refusal"
import type { Written } from "@distri/store/command/Result"
import * as Validate from "@distri/store/command/validate"
import { Overloaded } from "../../../rpc/RpcError.ts"
import type { WriteError } from "../../DatabaseError.ts"
import type { WriteOptions } from "../../Documents.ts"
import { TransactionTimedOut } from "../../Transaction.ts"
import { isUpgradeNeeded } from "../language.ts"
import { tryReplace } from "../migration.ts"
import { refuse, withIds } from "../writes.ts"
import * as Attempts from "./attempts.ts"
import { type Backend, keysOf } from "./protocol.ts"
import { findPendingUpgrades, validate } from "./validators.ts"

/** Lock striping: writes to one document take turns, to avoid conflicts. Also bounds writes in flight. */
const lockCount = 128

/**
 * No preview has this hash, so a write that carries it cannot take effect. The store returns the result that
 * it has for the write's idempotency key, if any. Otherwise it returns the write's refusal, or a conflict.
 */
const noMatchHash = 0

const isRefusal = Schema.is(Refusal)

/**
 * Each attempt previews the write, validates the outcome, and commits with the preview's hash. Special cases:
 *
 * - A document has an earlier schema: the attempt migrates it, and fails with a conflict to be retried.
 * - The cloud's language has no previews: the write is committed without validation.
 * - The outcome is invalid, but the write has an idempotency key: a stored result takes precedence.
 */
export const make = Effect.fnUntraced(function* <E>(backend: Backend<E>) {
  const random = yield* SecureRandom.SecureRandom
  const runAttempts = yield* Attempts.make(backend)
  const locks: Array<Semaphore.Semaphore> = []

  const prepare = Effect.fnUntraced(function* (
    write: UserOperation,
    idempotencyKey: string | undefined,
    preview: Attempts.Preview<E>
  ): Effect.fn.Return<Attempts.Commit<Written, WriteError | E>, WriteError | E> {
    const commit = (previewed?: number) => (timeout: Duration.Duration) =>
      backend.execute(
        { ...write, ...(previewed !== undefined && { previewed }) },
        { idempotencyKey, timeout }
      )

    const migrations = yield* findPendingUpgrades(write, (read) =>
      Effect.map(preview({ read }), ({ found }) => found)
    )
    yield* Effect.forEach(migrations, (each) => tryReplace(backend.execute, each), {
      concurrency: 100
    })
    if (migrations.length > 0) return yield* refuse(conflict)

    const outcome = yield* Effect.result(preview({ write }))
    if (outcome._tag === "Failure") {
      if (isUpgradeNeeded(outcome.failure)) return commit()
      // The preview's refusal is not final: this may be a retry, or a document may have expired meanwhile.
      return isRefusal(outcome.failure) ? commit(noMatchHash) : yield* Effect.fail(outcome.failure)
    }
    const validation = yield* Effect.result(validate(write, outcome.success))
    if (validation._tag === "Success") return commit(outcome.success.hash)
    if (idempotencyKey === undefined) return yield* validation.failure
    return (timeout) =>
      Effect.mapError(commit(noMatchHash)(timeout), (error) =>
        isConflict(error) ? validation.failure : error
      )
  })

  return (write: UserOperation, { idempotencyKey, timeout }: WriteOptions = {}) =>
    Effect.flatMap(withIds(random, write), (withId) => {
      const refused = Validate.check(withId)
      if (refused !== undefined) return refuse(refused)
      const stripe = Math.abs(Hash.string(keysOf({ write })[0]!)) % lockCount
      const lock = (locks[stripe] ??= Semaphore.makeUnsafe(1))
      return Effect.mapError(
        runAttempts((preview) => prepare(withId, idempotencyKey, preview), timeout, lock),
        (error) =>
          error instanceof TransactionTimedOut
            ? new Overloaded({ retryAfterMs: 1000, reason: "deadline" })
            : error
      )
    })
})

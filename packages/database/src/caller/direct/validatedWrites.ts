/**
 * Executes the writes that have a validator (`validators.ts`) or need defaults (`defaults.ts`, `dependentWrites.ts`),
 * outside a transaction.
 *
 * A validator is application code that checks the documents that an update produces. The writer gets those
 * documents from a preview (a dry run). The commit carries the preview's hash, and the store refuses it with
 * a conflict if the outcome has changed since.
 */
import * as SecureRandom from "effect/crypto/SecureRandom"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Hash from "effect/Hash"
import * as Predicate from "effect/Predicate"
import * as Schema from "effect/Schema"
import * as Semaphore from "effect/Semaphore"
import type { Read, UpdateDocument, UserOperation } from "@distri/store/command/Command"
import { matchesMax } from "@distri/store/command/Limits"
import { type BatchRefused, DuplicateKey, Refusal } from "@distri/store/command/Refusal"
import type { Written } from "@distri/store/command/Result"
import { conflict, isConflict } from "@distri/store/command/retries"
import * as Validate from "@distri/store/command/validate"
import { Overloaded } from "@distri/rpc/request/RpcError"
import type { WriteError } from "../../protocol/DatabaseError.ts"
import type { Found, WriteOptions } from "../../protocol/Documents.ts"
import { TransactionTimedOut } from "../../collection/Transaction.ts"
import { tryReplace } from "../../collection/migration.ts"
import { pickDefined } from "../../protocol/pickDefined.ts"
import { refuse } from "../../protocol/refusals.ts"
import { withRequestHash } from "../../protocol/requestHash.ts"
import { completionOf, isDependent } from "../../collection/defaults/completeUpdate.ts"
import { withIds } from "../withIds.ts"
import * as Attempts from "./attempts.ts"
import { hasChecks } from "./checkedBatch.ts"
import { asGiven, inBatch, resolveWrite, translator } from "./dependentWrites.ts"
import { type Backend, keysOf } from "../../protocol/transactionRequests.ts"
import {
  findDefaults,
  guarded,
  isGuardable,
  justRemoved,
  needsDefaults
} from "../../collection/defaults.ts"
import {
  findPendingUpgrades,
  hasValidator,
  operationsOf,
  validate,
  validatorOf,
  withChangesOf
} from "../../collection/validators.ts"

/**
 * The number of striped locks. A write takes the lock of the first document that it updates (of the
 * collection, if the update names no id), so that such writes run in turn instead of conflicting. The number
 * also bounds the writes in flight.
 */
const lockCount = 128

/**
 * No preview has this hash, so a write that carries it cannot take effect. Such a write only asks the store
 * for its verdict: the stored result of the write's idempotency key if there is one, otherwise the write's
 * refusal, or else a conflict.
 */
const noMatchHash = 0

type Replacement = typeof UpdateDocument.Type

/** An upgraded document, and the unique index that refuses it. */
interface Clash {
  readonly upgrade: Replacement
  readonly error: DuplicateKey
}

const isRefusal = Schema.is(Refusal)

export const isNeededFor = (write: UserOperation): boolean =>
  hasValidator(write) ||
  needsDefaults(write) ||
  hasChecks(write) ||
  operationsOf(write).some(completionOf)

/**
 * Makes the function that executes such a write. Each attempt previews the write, validates the outcome, and
 * commits with the preview's hash. Special cases:
 *
 * - A document has an earlier schema: the attempt upgrades it, and fails with a conflict to be retried.
 * - The outcome is invalid, but the write has an idempotency key: an earlier call with that key may have
 *   succeeded, and then its stored result is returned.
 */
export const make = Effect.fnUntraced(function* <E>(backend: Backend<E>) {
  const random = yield* SecureRandom.SecureRandom
  const runAttempts = yield* Attempts.make(backend)
  const locks: Array<Semaphore.Semaphore> = []

  return (write: UserOperation, { idempotencyKey, timeout }: WriteOptions = {}) =>
    Effect.flatMap(withIds(random, write), (writeWithIds) => {
      const refusal = Validate.check(writeWithIds)
      if (refusal !== undefined) return refuse(refusal)
      // `keysOf` has a key for each update, and none for a delete.
      const lockKey = keysOf({ write })[0] ?? ""
      const stripe = Math.abs(Hash.string(lockKey)) % lockCount
      const lock = hasValidator(write) ? (locks[stripe] ??= Semaphore.makeUnsafe(1)) : undefined
      const call = {
        backend,
        idempotencyKey,
        execute: executorOf(backend, writeWithIds, idempotencyKey)
      }
      const send = (sent: UserOperation, left = timeout): Sending<Written, E> => {
        if (sent._tag !== "Batch" && hasChecks(sent))
          return inBatch(sent, (batch) => send(batch, left))
        return hasValidator(sent) || needsReads(sent)
          ? runAttempts((preview) => prepare(call, sent, preview), left, lock)
          : call.execute(sent, left)
      }
      const store = () =>
        runAttempts((preview) => storeDefaults(backend, writeWithIds, preview), timeout)
      return Effect.mapError(
        needsDefaults(write)
          ? sendWithDefaults<E>(writeWithIds, idempotencyKey, send, store)
          : send(writeWithIds),
        (error) =>
          error instanceof TransactionTimedOut
            ? new Overloaded({ retryAfterMs: 1000, reason: "deadline" })
            : error
      )
    })
})

const needsReads = (write: UserOperation) =>
  hasChecks(write) || operationsOf(write).some(isDependent)

interface Call<E> {
  readonly backend: Backend<E>
  readonly idempotencyKey: string | undefined
  readonly execute: (
    sent: UserOperation,
    timeout: WriteOptions["timeout"]
  ) => Effect.Effect<Written, WriteError | E>
}

/** Sends any form of `write`, so that its key counts them all as the same request (DB83). */
const executorOf = <E>(
  backend: Backend<E>,
  write: UserOperation,
  idempotencyKey: string | undefined
): Call<E>["execute"] => {
  const execute: Call<E>["execute"] = (sent, timeout) =>
    backend.execute(sent, { idempotencyKey, timeout })
  const singles = operationsOf(write)
  // A gateway tells by the hash that it must not rebuild a resolved update.
  const needsHash =
    idempotencyKey === undefined
      ? singles.some(isDependent)
      : singles.some(completionOf) || hasChecks(write)
  if (!needsHash) return execute
  const given = asGiven(write)
  const hash = String(Validate.fingerprint(given))
  // A stored key of release 0.4.0 or earlier has the write as given, with or without its guard. A used key applies nothing.
  return (sent, timeout) =>
    [given, guarded(given)].reduce(
      (sending, form) =>
        Effect.catchIf(sending, isKeyReused, () =>
          execute(
            isDelete(form) ? form : ({ ...form, previewed: noMatchHash } as UserOperation),
            timeout
          )
        ),
      execute(withRequestHash(sent, hash), timeout)
    )
}

const isDelete = ({ _tag }: UserOperation) => _tag.startsWith("Delete")

const isKeyReused = (error: unknown): boolean => Predicate.isTagged(error, "IdempotencyKeyReused")

type Prepared<E> = Effect.fn.Return<Attempts.Commit<Written, WriteError | E>, WriteError | E>

const commitOf =
  <E>({ execute }: Call<E>, write: UserOperation, previewed?: number) =>
  (timeout: Duration.Duration) =>
    execute({ ...write, ...(previewed !== undefined && { previewed }) }, timeout)

/** Runs an attempt up to its commit, and returns the function that commits. */
const prepare = Effect.fnUntraced(function* <E>(
  call: Call<E>,
  write: UserOperation,
  preview: Attempts.Preview<E>
): Prepared<E> {
  const { backend, idempotencyKey } = call
  const upgrades = yield* findPendingUpgrades(write, (read) =>
    write._tag === "DeleteDocuments"
      ? findToDelete(preview, read)
      : Effect.map(preview({ read }), ({ found }) => found)
  )
  const [clash] = (yield* Effect.forEach(upgrades, (each) => upgradeOrClash(backend, each), {
    concurrency: 100
  })).flat()
  if (clash !== undefined) return yield* prepareCure(backend, write, clash, idempotencyKey)
  if (upgrades.length > 0) return yield* refuse(conflict)
  // A delete leaves no document to validate.
  if (isDelete(write)) return commitOf(call, write)
  return yield* (needsReads(write) ? prepareWithReads : prepareValidated)(call, write, preview)
})

const prepareWithReads = Effect.fnUntraced(function* <E>(
  call: Call<E>,
  write: UserOperation,
  preview: Attempts.Preview<E>
): Prepared<E> {
  const outcome = yield* Effect.result(
    resolveWrite(write, preview, call.idempotencyKey !== undefined)
  )
  if (outcome._tag === "Success") {
    const { translate, write: resolved } = outcome.success
    const commit = hasValidator(write)
      ? yield* prepareValidated(call, resolved, preview)
      : commitOf(call, resolved)
    return (timeout) => translate(commit(timeout))
  }
  const { failure } = outcome
  if (!isRefusal(failure) || call.idempotencyKey === undefined) return yield* Effect.fail(failure)
  return (timeout) =>
    Effect.mapError(translator(write)(commitOf(call, write, noMatchHash)(timeout)), (error) =>
      isConflict(error) ? failure : error
    )
})

const prepareValidated = Effect.fnUntraced(function* <E>(
  call: Call<E>,
  write: UserOperation,
  preview: Attempts.Preview<E>
): Prepared<E> {
  const outcome = yield* Effect.result(preview({ write }))
  if (outcome._tag === "Failure") {
    // The preview's refusal is not final: the write may be a retry, or a document may have expired.
    return isRefusal(outcome.failure)
      ? commitOf(call, write, noMatchHash)
      : yield* Effect.fail(outcome.failure)
  }
  const validation = yield* Effect.result(validate(write, outcome.success))
  if (validation._tag === "Success") return commitOf(call, write, outcome.success.hash)
  if (call.idempotencyKey === undefined) return yield* Effect.fail(validation.failure)
  return (timeout) =>
    Effect.mapError(commitOf(call, write, noMatchHash)(timeout), (error) =>
      isConflict(error) ? validation.failure : error
    )
})

type Sending<A, E> = Effect.Effect<A, WriteError | TransactionTimedOut | E>

/** Where it can, it tries the write first, since the fields are usually stored. A key would keep that refusal. */
const sendWithDefaults = <E>(
  write: UserOperation,
  idempotencyKey: string | undefined,
  send: (write: UserOperation, left?: Duration.Duration) => Sending<Written, E>,
  store: () => Sending<Duration.Duration, E>
): Sending<Written, E> => {
  // An earlier call with this key may have had no guard.
  const sendGuarded = (left?: Duration.Duration): Sending<Written, E> =>
    Effect.catchIf(send(guarded(write), left), isKeyReused, () => send(write, left))
  const afterDefaults = (retries = 2): Sending<Written, E> =>
    Effect.flatMap(store(), (left) =>
      sendGuarded(left).pipe(
        Effect.catch((error) =>
          retries > 0 && Object(error).issue === justRemoved
            ? afterDefaults(retries - 1)
            : Effect.fail(explained(write, error))
        )
      )
    )
  return idempotencyKey === undefined && operationsOf(write).every(isGuardable)
    ? Effect.catchIf(
        sendGuarded(),
        (error) => !!failedCondition(error),
        () => afterDefaults()
      )
    : afterDefaults()
}

const failedCondition = (error: unknown) =>
  [error, (error as BatchRefused).reason].find(Predicate.isTagged("ConditionFailed"))

const explained = <E>(write: UserOperation, error: E): E => {
  const failed = failedCondition(error)
  if (failed && !(operationsOf(write)[(error as BatchRefused).position ?? 0] as Replacement).if)
    Object.assign(failed, { issue: justRemoved })
  return error
}

/**
 * Moves each `ifRev` of `write` past the revision that this causes. Its commit only returns the time that is left.
 */
const storeDefaults = <E>(
  backend: Backend<E>,
  write: UserOperation,
  preview: Attempts.Preview<E>
) => {
  const together = { concurrency: 100 }
  const find = (read: Read) => findToDelete(preview, read)
  const store = (update: Replacement) =>
    tryReplace(
      () =>
        Effect.map(backend.execute(update), (written) => {
          for (const each of operationsOf(write) as Array<Replacement>)
            if (
              each.collection === update.collection &&
              each.id === update.id &&
              each.ifRev === update.ifRev
            )
              Object.assign(each, { ifRev: written.version })
          return written
        }),
      update
    )
  return Effect.forEach(operationsOf(write), (each) => findDefaults(each, find), together).pipe(
    Effect.flatMap((all) => Effect.forEach(all.flat(), store, together)),
    Effect.flatMap((stored) => (stored.includes(false) ? refuse(conflict) : Effect.void)),
    Effect.as((left: Duration.Duration) => Effect.succeed(left))
  )
}

/**
 * A delete may match more bytes than one preview returns. Then this reads each half of the matches, after a
 * dry run that deletes the `skip` earlier ones.
 */
const findToDelete = <E>(
  preview: Attempts.Preview<E>,
  read: Read,
  skip = 0
): Effect.Effect<ReadonlyArray<Found>, WriteError | E> => {
  const write = { ...read, _tag: "DeleteDocuments", limit: skip } as const
  const { limit = matchesMax } = read
  const half = Math.ceil(limit / 2)
  return Effect.catchIf(
    Effect.map(preview(skip === 0 ? { read } : { read, write }), ({ found }) => found),
    (error) => Predicate.isTagged(error, "LimitReached") && limit > 1,
    () =>
      Effect.zipWith(
        findToDelete(preview, { ...read, limit: half }, skip),
        findToDelete(preview, { ...read, limit: limit - half }, skip + half),
        (first, second) => [...first, ...second]
      )
  )
}

const upgradeOrClash = <E>(backend: Backend<E>, upgrade: Replacement) =>
  Effect.matchEffect(tryReplace(backend.execute, upgrade), {
    onSuccess: () => Effect.succeed<Array<Clash>>([]),
    onFailure: (error) =>
      error instanceof DuplicateKey ? Effect.succeed([{ upgrade, error }]) : Effect.fail(error)
  })

/** Stores an upgrade that a unique index has refused together with the update, which may change that key. */
const prepareCure = Effect.fnUntraced(function* <E>(
  backend: Backend<E>,
  write: UserOperation,
  { error, upgrade }: Clash,
  idempotencyKey: string | undefined
): Effect.fn.Return<Attempts.Commit<Written, WriteError | E>, WriteError | E> {
  const changed = withChangesOf(write, upgrade)
  if (changed === undefined) {
    const value = `"${upgrade.id}" cannot be upgraded, because ${error.message}. Give it another key with an update by id that has only set and unset`
    return yield* Object.defineProperty(error, "message", { value })
  }
  yield* validatorOf(write)!.check(changed.replace!)
  const cure = { ...changed, ...pickDefined(write, ["ifRev", "returning"]) }
  const isStale = (failure: unknown) =>
    Predicate.isTagged(failure, "RevisionMismatch") && !("ifRev" in write)
  return (timeout) =>
    Effect.catchIf(backend.execute(cure, { idempotencyKey, timeout }), isStale, () =>
      refuse(conflict)
    )
})

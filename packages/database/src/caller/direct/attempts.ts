/**
 * The attempts of a transaction or a validated write. Each previews (dry-runs) its reads and writes on one
 * snapshot, and then commits. After a conflict, it takes a turn (`turns.ts`) for all keys that it has used.
 * A key names a document or a whole collection.
 */
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Scope from "effect/Scope"
import * as Semaphore from "effect/Semaphore"
import { isConflict } from "@distri/store/command/retries"
import type { WriteError } from "../../protocol/DatabaseError.ts"
import { TransactionTimedOut } from "../../collection/Transaction.ts"
import { countdown } from "../writeSession.ts"
import {
  type Backend,
  collectionKeyOf,
  keysMax,
  keysOf,
  type PreviewReply,
  type PreviewRequest,
  type SnapshotRef,
  type PreviewHost
} from "../../protocol/transactionRequests.ts"
import { Turn } from "./turns.ts"

/** Dry-runs a write or a read. All previews of an attempt see the same version. */
export type Preview<E> = (
  request: Pick<PreviewRequest, "write" | "read">
) => Effect.Effect<PreviewReply, WriteError | E>

/** The last step of an attempt. The deadline does not interrupt it, because its outcome would be unknown. */
export type Commit<A, E> = (timeout: Duration.Duration) => Effect.Effect<A, E>

export const make = Effect.fnUntraced(function* <E>(backend: Backend<E>) {
  const { ulid: newName } = yield* SecureRandom.SecureRandom
  const queue = { reserve: backend.reserve, newName, leaseMinMs: 250, scope: yield* Effect.scope }

  const run = Effect.fnUntraced(function* <A, E1, E2, R>(
    timeout: Duration.Input,
    prepare: (preview: Preview<E>) => Effect.Effect<Commit<A, E2>, E1, R>,
    lock: Semaphore.Semaphore | undefined,
    scope: Scope.Scope
  ) {
    const timeLeft = yield* countdown(Duration.fromInputUnsafe(timeout))
    const keys = new Set<string>()
    const turn = new Turn(queue)
    const failTimedOut = () => Effect.fail(new TransactionTimedOut({ conflicts: turn.conflicts }))
    const beforeDeadline = <B, E3>(
      effect: Effect.Effect<B, E3, R>
    ): Effect.Effect<B, E3 | TransactionTimedOut, R> => {
      const duration = timeLeft()
      return Duration.isZero(duration)
        ? failTimedOut()
        : Effect.timeoutOrElse(effect, { duration, orElse: failTimedOut })
    }
    if (lock !== undefined) yield* beforeDeadline(Scope.provide(hold(lock), scope))
    // The first attempt has no reservation, so before it commits, it waits for those of other transactions.
    // A client's backend lacks `awaitReserved`, so there only the previews wait.
    const awaitOtherReservations = Effect.suspend(() =>
      !turn.isTaken && backend.awaitReserved !== undefined
        ? backend.awaitReserved(escalateKeys(keys))
        : Effect.void
    )
    return yield* turn.retry<A, E1 | E2 | TransactionTimedOut, R>(() => {
      const preview = makePreview(backend, keys, turn.isTaken, timeLeft)
      return beforeDeadline(Effect.tap(prepare(preview), awaitOtherReservations)).pipe(
        Effect.flatMap((commit) => commit(Duration.max(timeLeft(), commitTimeoutMin))),
        Effect.match({
          onSuccess: Effect.succeed,
          onFailure: (error) => {
            if (!isConflict(error)) return Effect.fail(error)
            turn.conflicts += 1
            return { keys: escalateKeys(keys) }
          }
        })
      )
    }, beforeDeadline)
  })
  /**
   * `prepare` runs once per attempt, and returns its commit. `lock` is held during all attempts, so that
   * local writes which share it do not conflict with each other.
   */
  return <A, E1, E2, R>(
    prepare: (preview: Preview<E>) => Effect.Effect<Commit<A, E2>, E1, R>,
    timeout: Duration.Input = "10 seconds",
    lock?: Semaphore.Semaphore
  ) => Effect.scopedWith((scope) => run(timeout, prepare, lock, scope))
})

const hold = (lock: Semaphore.Semaphore) =>
  Effect.acquireRelease(lock.take(1), () => lock.release(1), { interruptible: true })

/** A commit gets at least this long, even if the deadline is closer. */
const commitTimeoutMin = Duration.seconds(1)
/** A preview times out this long after the deadline, so that `TransactionTimedOut` comes first. */
const previewTimeoutMargin = Duration.seconds(1)

/** Lock escalation: replaces more than `keysMax` keys by those of their first `keysMax` collections. */
const escalateKeys = (keys: ReadonlySet<string>): ReadonlyArray<string> =>
  keys.size <= keysMax
    ? Array.from(keys)
    : Array.from(new Set(Array.from(keys, collectionKeyOf))).slice(0, keysMax)

/** Makes the `Preview` of one attempt. Each call adds the keys that its request depends on to `keys`. */
const makePreview = <E>(
  host: PreviewHost<E>,
  keys: Set<string>,
  isReserved: boolean,
  timeLeft: () => Duration.Duration
) => {
  const snapshotLock = Semaphore.makeUnsafe(1)
  let snapshot: SnapshotRef | undefined

  const send: Preview<E> = (request) =>
    host
      .preview(
        { ...request, ...(snapshot && { snapshot }), isReserved },
        Duration.sum(timeLeft(), previewTimeoutMargin)
      )
      .pipe(Effect.tap((reply) => Effect.sync(() => (snapshot = reply.snapshot))))

  return (request: Parameters<Preview<E>>[0]) => {
    for (const key of keysOf(request)) keys.add(key)
    // Concurrent previews wait until the first has chosen the snapshot.
    const sendIfFirst = Effect.suspend(() =>
      snapshot === undefined ? send(request) : Effect.undefined
    )
    return Effect.flatMap(snapshotLock.withPermits(1)(sendIfFirst), (reply) =>
      reply === undefined ? send(request) : Effect.succeed(reply)
    )
  }
}

/**
 * Orders the steps of a move and of its cancellation, so that at most one side accepts writes at any moment (PG103).
 *
 * ```
 *   lock the schema ─▶ hold ─▶ seal ─▶ copy and verify ─▶ check the hold ─▶ commit
 *   the cloud writes │            neither side writes                    │ PostgreSQL writes
 * ```
 *
 * Nodes refuse the schema until the commit. A move and a cancellation both lock it, and a finished copy cannot be
 * locked. So a hold ends only while no copy has committed, and none can. Nothing is written after the commit: the
 * copy has the id of its hold, by which a repeated command recognizes it.
 */
import { Client } from "@distri/core"
import {
  GetMove,
  type Move,
  SetMove,
  TakeMoveCopy
} from "@distri/features/admin/services/MoveServices"
import type { LogIndex } from "@distri/store/value/LogIndex"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import type * as Stream from "effect/Stream"
import { failCommand } from "../terminal/Program.ts"

/** A schema, on one connection. `postgres/move.ts` implements this. */
export interface Destination<A> {
  /** Identifies the server, the database and the schema, by whichever address they are reached. */
  readonly destination: string
  /** When the server started. Only this tells it from a physical copy. */
  readonly started: number
  readonly title: string
  /** The log id of the cloud in the schema, if it has one. */
  readonly logId: Effect.Effect<string | undefined, Error>
  /** Makes nodes refuse the schema, and locks it until the connection closes. Fails unless it is empty. */
  readonly lock: Effect.Effect<void, Error>
  /** Requires the lock. Only `commit` makes the copy visible. */
  readonly copy: (bytes: Stream.Stream<Uint8Array, Error>, logId: string) => Effect.Effect<A, Error>
  readonly commit: Effect.Effect<void, Error>
}

export type Status = typeof GetMove.successSchema.Type

export const status = Client.use(({ call }) => call(GetMove, undefined))

const setMove = Effect.fnUntraced(function* (ifRev: LogIndex | undefined, move?: Move) {
  const key = yield* (yield* SecureRandom.SecureRandom).ulid
  return yield* (yield* Client).call(SetMove, { key, ifRev, move }, { timeout: "30 seconds" })
})

export const alreadyOnPostgres = "this cloud already runs on PostgreSQL"

/** The end of a stored `destination`. A hold of 0.6.0 has none. */
const startedSuffix = /@[\d.]+$/
const destinationOf = (to: Destination<unknown>) => `${to.destination}@${to.started}`

const requireSame = (held: Move | undefined, { destination }: Destination<unknown>) =>
  held === undefined || held.destination.replace(startedSuffix, "") === destination
    ? Effect.void
    : failCommand(
        `writes are held for a move to another destination, ${held.title}; give its URL to finish or cancel that move`
      )

/** An empty schema on a physical copy of the server does not prove that the move has not committed (PG112). */
const requireSameServer = (held: Move | undefined, to: Destination<unknown>) =>
  held === undefined || [to.destination, destinationOf(to)].includes(held.destination)
    ? Effect.void
    : failCommand(
        `this server has restarted or failed over since the move began, or is a copy of the one that received it. Check that ${held.title} has no cloud: its schema must lack the table "cloud". Then run "distri engine move --cancel --force", and move again if you wish`
      )

/** Waits for the writes that were on their way, for up to 5 s. */
const awaitQuiet = Effect.gen(function* () {
  let before: number | undefined
  for (let round = 0; round < 20; round += 1) {
    const { version } = yield* status
    if (version === before) return
    before = version
    yield* Effect.sleep("250 millis")
  }
})

const stillHeld =
  "Writes may still be held: repeat the command to finish the move, or add --cancel to continue without it"

/** Returns undefined if an earlier run has finished the move. */
export const move = Effect.fnUntraced(function* <A>(
  to: Destination<A>,
  onStep: (text: string) => Effect.Effect<void>
) {
  const { held: earlier, isOnPostgres, optionIssues } = yield* status
  if (isOnPostgres) return yield* failCommand(alreadyOnPostgres)
  yield* requireSame(earlier, to)
  if (earlier !== undefined && earlier.id === (yield* to.logId)) return undefined
  yield* requireSameServer(earlier, to)
  yield* to.lock
  for (const issue of optionIssues) yield* onStep(`on PostgreSQL, the option ${issue}`)
  const id = yield* (yield* SecureRandom.SecureRandom).ulid
  const record = { id, destination: destinationOf(to), title: to.title }

  const copy = Effect.gen(function* () {
    yield* onStep("holding all writes; reads continue")
    let rev = earlier?.rev
    if (!earlier?.isSealed) {
      rev = yield* setMove(rev, { ...record, isSealed: false })
      yield* awaitQuiet
    }
    const sealed = yield* setMove(rev, { ...record, isSealed: true })
    yield* onStep(`copying to ${to.title}`)
    const copied = yield* to.copy((yield* Client).stream(TakeMoveCopy, undefined), id)
    if ((yield* status).held?.rev !== sealed)
      return yield* failCommand("another command has ended the hold")
    return copied
  })
  // Without a commit, the copy of this run can never accept writes.
  const release = Effect.flatMap(status, ({ held }) =>
    held?.id === id ? Effect.as(setMove(held.rev), true) : Effect.succeed(held === undefined)
  ).pipe(Effect.orElseSucceed(() => false))

  const copied = yield* copy.pipe(
    Effect.onInterrupt(() => Effect.flatMap(release, (is) => onStep(is ? released : stillHeld))),
    Effect.catch(
      Effect.fnUntraced(function* ({ message }) {
        if (yield* release) return yield* failCommand(`${message}\n${released}`)
        // Another move may have begun at the same time.
        yield* requireSame((yield* Effect.orElseSucceed(status, () => undefined))?.held, to)
        return yield* failCommand(`${message}\n${stillHeld}`)
      })
    )
  )
  yield* to.commit.pipe(
    Effect.onInterrupt(() => onStep(mayHaveCommitted)),
    Effect.catch(({ message }) => failCommand(`${message}\n${mayHaveCommitted}`))
  )
  return copied
})

const mayHaveCommitted = `The copy may have been committed. ${stillHeld}`
const released = "The move is cancelled, and the cloud accepts writes"

/** Returns false if no writes are held. Without `to`, the operator vouches that the copy accepts no writes. */
export const cancel = Effect.fnUntraced(function* (to: Destination<unknown> | undefined) {
  const { held } = yield* status
  if (held === undefined) return false
  if (to !== undefined) {
    yield* requireSame(held, to)
    if ((yield* to.logId) !== undefined)
      return yield* failCommand(
        `${held.title} has a cloud that may have accepted writes, so this one stays held. To keep those writes, use "distri engine copy --from URL --to DIR" instead. To discard them, stop its nodes, run "drop schema NAME cascade", and repeat this command`
      )
    yield* requireSameServer(held, to)
    yield* to.lock
  }
  yield* setMove(held.rev)
  return true
})

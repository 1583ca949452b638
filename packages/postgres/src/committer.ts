/**
 * Commits a group of commands. Versions become visible in order and without gaps, because a commit is written under
 * the write lock, and only on top of the one that it was computed from.
 *
 * A node takes that lock before it computes (`locked.ts`). If it finds that the last commit is its own, a *streak*
 * begins: for a second, it computes without the lock (`unlocked.ts`), and writes with one statement. During a streak it
 * also commits the entries of `slots.ts`, each of which extends the streak.
 */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Latch from "effect/Latch"
import { Ambiguous, type Unavailable } from "@distri/log/protocol/ReplicatedLog"
import type { Follower } from "./follower.ts"
import * as Guesses from "./guesses.ts"
import { lock, replyMs } from "./locked.ts"
import { type Committed, prepare, type Prepared, type Proposed } from "./prepare.ts"
import type { Publisher } from "./publisher.ts"
import type { Rows, Statement } from "./sql/statements.ts"
import type { Server } from "./server/server.ts"
import { ServerUnavailable } from "./server/failure.ts"
import { lockIdleMs } from "./sql/tables.ts"
import * as Write from "./sql/write.ts"
import type { Limits } from "./table.ts"
import * as Unlocked from "./unlocked.ts"

/**
 * Commits the first of the commands: fewer than all if they would need too much memory, and none if a guess of a
 * streak was wrong. The next call may begin when this one ends, or when it tells `onSent` how many it is writing.
 */
export type Committer = (
  proposed: ReadonlyArray<Proposed>,
  onSent?: (count: number, computeMs: number) => void
) => Effect.Effect<ReadonlyArray<Committed>, Unavailable | Ambiguous>

/** Commits entries that have been applied to the follower's state. No other commit of this node may be in progress. */
export interface SerialCommitter {
  /** The server's time. Undefined without a streak. */
  readonly nowMs: () => number | undefined
  /** Tells `distrust` of each wrong guess. Returns whether the commit is known to have succeeded. */
  readonly write: (
    prepared: Prepared,
    assumed: Guesses.Assumed,
    distrust: Guesses.Distrust
  ) => Effect.Effect<boolean>
}

interface Streak {
  readonly sinceMs: number
  /** The server's clock is this far ahead. */
  readonly offsetMs: number
  last: Prepared
  /** Waits for the end of `last`. */
  isWritten: Effect.Effect<boolean>
}

interface Node extends Effect.Success<ReturnType<typeof makeWriter>> {
  readonly server: Server
  readonly follower: Follower
  readonly basisAfter: ReturnType<typeof Unlocked.make>
  readonly maxBytes: number
  readonly timeMs: (() => number) | undefined
  streak?: Streak | undefined
}

const streakMs = 1000
const timeoutMs = 60_000
/** A large commit gets more time. */
const bytesPerMs = 1000
const ambiguous = new Ambiguous({ id: "" })
const none: ReadonlyArray<Committed> = []
const yes = Effect.succeed(true)

const commandsOf = (proposed: ReadonlyArray<Proposed>) => proposed.map(({ command }) => command)

export const make = Effect.fnUntraced(function* (
  server: Server,
  follower: Follower,
  publisher: Publisher,
  limits: Limits,
  timeMs?: () => number
) {
  // A document takes more memory than its text.
  const maxBytes = Math.floor(limits.workBytes / 2)
  const basisAfter = Unlocked.make(server, follower, limits, maxBytes)
  const writer = yield* makeWriter(server, follower, publisher)
  const node: Node = { ...writer, basisAfter, follower, maxBytes, server, timeMs }

  const commit: Committer = (all, onSent) =>
    Effect.flatMap(follower.ensureRunning, () => {
      // The end of a build changes a collection in ways that only its next edition shows.
      const end = all.findIndex(({ command }) => command.operation._tag === "ContinueBuild")
      const proposed = end < 0 ? all : all.slice(0, end + 1)
      const { streak } = node
      if (streak === undefined) return underLock(node, proposed)
      if (lasts(streak)) return inStreak(node, streak, proposed, onSent)
      return Effect.flatMap(streak.isWritten, (is) =>
        is ? underLock(node, proposed) : Effect.succeed(none)
      )
    })
  const serial: SerialCommitter = {
    nowMs: () => {
      const { streak } = node
      if (streak === undefined || !lasts(streak) || !writer.isOwn(follower.head())) return undefined
      return timeMs?.() ?? Date.now() + streak.offsetMs
    },
    write: (...args) => writeSerial(node, ...args)
  }
  return { commit, serial }
})

const lasts = ({ sinceMs }: Streak) => Math.abs(Date.now() - sinceMs) < streakMs

/** How far the server's clock is ahead, which has shown `nowMs` since `sinceMs`. Zero if the clocks may agree. */
const offsetOf = (nowMs: number, sinceMs: number) =>
  nowMs - Math.min(Math.max(sinceMs, nowMs), Date.now())

const writeSerial = (
  node: Node,
  ...[last, assumed, distrust]: Parameters<SerialCommitter["write"]>
) => {
  const { follower, server, write } = node
  const sinceMs = Date.now()
  let streak: Streak | undefined
  const send = (statement: Statement, timeoutMs: number) =>
    Effect.map(server.query(statement, timeoutMs), (rows) => {
      const { ms, outcome } = rows[0]!
      if (outcome === "wrong") {
        const wrong = Guesses.wrongOf(rows, assumed)
        for (const guess of wrong) distrust.add(guess)
        if (wrong.length === 0) distrust.addKeys()
        streak = node.streak
      }
      if (Write.isWritten(rows))
        streak = { sinceMs, offsetMs: offsetOf(ms as number, sinceMs), last, isWritten: yes }
      return rows
    })
  const writing = Effect.flatMap(follower.ensureRunning, () => write(last, send, assumed))
  return Effect.ensuring(
    Effect.match(writing, { onSuccess: (all) => all !== none, onFailure: () => false }),
    Effect.sync(() => (node.streak = streak))
  )
}

const underLock = Effect.fnUntraced(
  function* (node: Node, proposed: ReadonlyArray<Proposed>) {
    const { follower, isOwn, maxBytes, server, timeMs, write } = node
    node.streak = undefined
    const sinceMs = Date.now()
    const { basis, keepAlive, ...locked } = yield* lock(
      server,
      follower,
      commandsOf(proposed),
      maxBytes
    )
    const { head, nowMs } = basis
    const offsetMs = offsetOf(nowMs, sinceMs)
    const preparing = prepare({ ...basis, nowMs: timeMs?.() ?? nowMs }, proposed, maxBytes)
    const last = yield* Effect.raceFirst(preparing, keepAlive)
    const isAlone = isOwn(head)
    // One long step can still lose the lock. The rows are right all the same, unless another node has come first.
    const isLong = Date.now() - sinceMs > lockIdleMs / 2
    const committed = yield* Effect.catchIf(
      write(last, locked.write),
      (error) => isLong && error === ambiguous,
      () =>
        write(last, server.query).pipe(
          Effect.filterOrFail((all) => all !== none),
          Effect.mapError(() => ambiguous)
        )
    )
    if (isAlone && committed !== none) node.streak = { sinceMs, offsetMs, last, isWritten: yes }
    return committed
  },
  Effect.scoped,
  Effect.timeoutOrElse({ duration: timeoutMs, orElse: () => Effect.fail(ambiguous) })
)

const inStreak = Effect.fnUntraced(function* (
  node: Node,
  streak: Streak,
  ...[proposed, onSent]: Parameters<Committer>
) {
  const { basisAfter, maxBytes, server, timeMs, write } = node
  const [startMs, nowMs] = [performance.now(), timeMs?.() ?? Date.now() + streak.offsetMs]
  const basis = basisAfter(streak.last, commandsOf(proposed), nowMs)
  const exit = yield* Effect.exit(
    Effect.flatMap(basis, (each) => prepare(each, proposed, maxBytes))
  )
  const computeMs = performance.now() - startMs
  if (!(yield* streak.isWritten)) return none
  const next = yield* Effect.result(exit)
  if (next._tag === "Failure") {
    if (next.failure._tag !== "TooEarly") node.streak = undefined
    return next.failure._tag === "Unavailable" ? yield* next.failure : none
  }
  const ended = Deferred.makeUnsafe<boolean>()
  Object.assign(streak, { last: next.success, isWritten: Deferred.await(ended) })
  onSent?.(next.success.committed.length, computeMs)
  return yield* Effect.onExit(write(next.success, server.query), (exit) => {
    const isWritten = Exit.isSuccess(exit) && exit.value !== none
    if (!isWritten) node.streak = undefined
    return Deferred.succeed(ended, isWritten)
  })
})

const makeWriter = Effect.fnUntraced(function* (
  server: Server,
  follower: Follower,
  publisher: Publisher
) {
  const notify = yield* makeNotifier(server)
  let ownStamp: string | undefined
  const write = (
    { committed, previous, rows, update }: Prepared,
    send: (statement: Statement, timeoutMs: number) => Effect.Effect<Rows, Unavailable>,
    assumed?: Guesses.Assumed
  ): ReturnType<Committer> => {
    const { changed, stamp, time, version } = update.head
    const after = { ...previous, log: server.log }
    const sent = send(
      assumed === undefined
        ? Write.statement(server.schema, rows, after)
        : Guesses.statement(server.schema, rows, after, assumed),
      replyMs + Math.floor((changed - previous.changed) / bytesPerMs)
    )
    return Effect.matchEffect(follower.whileCommitting(update, Effect.map(sent, Write.isWritten)), {
      onFailure: (error) => Effect.fail(ServerUnavailable.isRollback(error) ? error : ambiguous),
      onSuccess: (isWritten) => {
        if (!isWritten) return Effect.succeed(none)
        ownStamp = stamp
        notify(version)
        return Effect.as(publisher.report(committed, time), committed)
      }
    })
  }
  return { isOwn: ({ stamp }: Prepared["previous"]) => stamp === ownStamp, write }
})

/** The commits of this time share the next notification. */
const restMs = 10

/**
 * Tells the other nodes of commits. A transaction that notifies holds a lock of the whole server until it has synced,
 * so this is a statement of its own, which has nothing to sync (PG85).
 */
const makeNotifier = Effect.fnUntraced(function* ({ query, schema }: Server) {
  const isDue = Latch.makeUnsafe()
  let latest = 0
  const notify = Effect.flatMap(isDue.await, () => {
    isDue.closeUnsafe()
    return query({
      sql: "select from pg_notify($1, $2)",
      params: [schema.slice(1, -1), String(latest)]
    })
  })
  yield* notify.pipe(
    Effect.ignore,
    Effect.andThen(Effect.sleep(restMs)),
    Effect.forever,
    Effect.forkScoped
  )
  return (version: number): void => {
    latest = version
    isDue.openUnsafe()
  }
})

/**
 * The writer's side of a session (Raft thesis §6.3), used by clients and by nodes for their own writes.
 *
 * Each write gets a sequence number, which the database uses to deduplicate retries. Each write also
 * acknowledges earlier results, which the database can then discard.
 */
import * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Semaphore from "effect/Semaphore"
import type { SessionExpired } from "@distri/store/command/Refusal"
import { Unavailable } from "@distri/log/protocol/requestErrors"
import type { Overloaded } from "@distri/rpc/request/RpcError"

/** Identifies a write in a session. `ack` acknowledges the results of all sequence numbers up to it. */
export interface Ticket {
  readonly session: string
  readonly seq: number
  readonly ack: number
}

/** The idempotency key with which a caller can retry this write. */
export const keyOf = ({ seq, session }: Pick<Ticket, "session" | "seq">): string =>
  `session/${session}/${seq}`

/** The inverse of `keyOf`, with `ack: 0`. Returns `undefined` for any other kind of key. */
export const ticketOf = (key: string): Ticket | undefined => {
  const [kind, session = "", seq = "", ...rest] = key.split("/")
  const seqNumber = Number(seq)
  const isTicket = kind === "session" && session !== "" && rest.length === 0
  return isTicket && Number.isSafeInteger(seqNumber) && seqNumber > 0
    ? { session, seq: seqNumber, ack: 0 }
    : undefined
}

/**
 * How far a new sequence number may be ahead of the oldest pending one. This keeps a session below the
 * database's limit on unacknowledged results. A write of unknown outcome can be retried until this many
 * writes have followed it.
 */
const windowSize = 1000

/** Sends one write within `timeout`. Without a `ticket`, the function must generate an idempotency key. */
export type Send<A, E> = (
  ticket: Ticket | undefined,
  timeout: Duration.Duration
) => Effect.Effect<A, E>

export interface WriteSession<E> {
  /**
   * Sends one write with the next ticket. While the window (`windowSize`) is full and at least half of its
   * writes are pending, first waits. If the window is still full after that, or the database has too many
   * sessions, the write is sent without a ticket.
   */
  <A, E2 extends { readonly _tag: string }>(
    timeout: Duration.Input,
    send: Send<A, E2 | SessionExpired>
  ): Effect.Effect<A, E | E2 | SessionExpired | Unavailable>
  /** Fast path: returns a ticket if one is available at once. The caller must then call `release`. */
  readonly take: () => Ticket | undefined
  /** Releases the ticket. Returns true if the write did not run because its session had expired. */
  readonly release: (ticket: Ticket, exit: Exit.Exit<unknown, { readonly _tag: string }>) => boolean
}

/**
 * The first write calls `open`. If the session has expired, a new one is opened and the write is resent. So
 * `send` must not fail with `SessionExpired` if an attempt of the write may have run.
 */
export const make = <E>(
  open: (timeout: Duration.Duration) => Effect.Effect<string, E | Overloaded>
): WriteSession<E> => {
  const holder = makeSessionHolder(open)
  const sequence = makeSequence()

  const attempt = Effect.fnUntraced(function* <A, E2 extends { readonly _tag: string }>(
    send: Send<A, E2>,
    timeout: Duration.Duration
  ) {
    const timeLeft = yield* countdown(timeout)
    const session = yield* holder.getOrOpen(timeout)
    while (sequence.isCongested() && Duration.isGreaterThan(timeLeft(), Duration.zero))
      yield* Effect.timeoutOption(sequence.awaitRoom, timeLeft())
    if (session === undefined || sequence.isFull()) return yield* send(undefined, timeLeft())
    return yield* Effect.acquireUseRelease(
      Effect.sync(() => sequence.take(session)),
      (ticket) => send(ticket, timeLeft()),
      ({ seq }, exit) => Effect.sync(() => sequence.settle(seq, isOutcomeUnknown(exit)))
    )
  })

  /** Forgets the expired session, so that the next write opens another. */
  const onExpired = ({ session }: SessionExpired): void => {
    if (holder.session() !== session) return
    holder.forget()
    sequence.clearUnknownOutcomes()
  }

  const write = <A, E2 extends { readonly _tag: string }>(
    timeout: Duration.Input,
    send: Send<A, E2 | SessionExpired>
  ): Effect.Effect<A, E | E2 | SessionExpired | Unavailable> =>
    Effect.flatMap(countdown(Duration.fromInputUnsafe(timeout)), (timeLeft) =>
      Effect.catchIf(
        attempt(send, timeLeft()),
        (error): error is SessionExpired => (error as { _tag?: string })._tag === "SessionExpired",
        (expired) => {
          onExpired(expired)
          return attempt(send, timeLeft())
        }
      )
    ) as Effect.Effect<A, E | E2 | SessionExpired | Unavailable>

  return Object.assign(write, {
    take: (): Ticket | undefined => {
      const session = holder.session()
      return session === undefined || sequence.hasWaiters() || sequence.isFull()
        ? undefined
        : sequence.take(session)
    },
    release: ({ seq }: Ticket, exit: Exit.Exit<unknown, { readonly _tag: string }>): boolean => {
      sequence.settle(seq, isOutcomeUnknown(exit))
      const expired = findSessionExpired(exit)
      if (expired !== undefined) onExpired(expired)
      return expired !== undefined
    }
  })
}

/** Holds the open session, and opens one when a write needs it. */
const makeSessionHolder = <E>(
  open: (timeout: Duration.Duration) => Effect.Effect<string, E | Overloaded>
) => {
  const openLock = Semaphore.makeUnsafe(1)
  let session: string | undefined
  const openIfNeeded = (timeout: Duration.Duration) =>
    Effect.suspend(() =>
      session === undefined
        ? open(timeout).pipe(
            Effect.tap((id) => Effect.sync(() => (session = id))),
            Effect.catchIf(isOverloaded, () => Effect.succeed<string | undefined>(undefined))
          )
        : Effect.succeed<string | undefined>(session)
    )
  return {
    session: () => session,
    /** Returns undefined if the database has too many sessions. */
    getOrOpen: (timeout: Duration.Duration) =>
      Effect.suspend(() =>
        session === undefined
          ? Effect.timeoutOrElse(openLock.withPermits(1)(openIfNeeded(timeout)), {
              duration: timeout,
              orElse: () => Effect.fail(new Unavailable({ reason: "NoLeader" }))
            })
          : Effect.succeed<string | undefined>(session)
      ),
    forget: () => {
      session = undefined
    }
  }
}

const findSessionExpired = (
  exit: Exit.Exit<unknown, { readonly _tag: string }>
): SessionExpired | undefined => {
  if (Exit.isSuccess(exit)) return undefined
  for (const reason of exit.cause.reasons)
    if (reason._tag === "Fail" && reason.error._tag === "SessionExpired")
      return reason.error as unknown as SessionExpired
  return undefined
}

/** Starts a countdown, and returns a function that reads the remaining time. */
export const countdown = (timeout: Duration.Duration) =>
  Effect.map(Clock.Clock, (clock) => {
    const startedNanos = clock.monotonicTimeNanosUnsafe()
    return () => {
      const elapsed = Duration.nanos(clock.monotonicTimeNanosUnsafe() - startedNanos)
      return Duration.max(Duration.subtract(timeout, elapsed), Duration.zero)
    }
  })

/** Assigns sequence numbers, and tracks which still await a result. A new session continues the numbering. */
const makeSequence = () => {
  /** The sequence numbers of writes that await a reply. */
  const pending = new Set<number>()
  /** Writes of unknown outcome. Their results stay unacknowledged, because the caller may retry. */
  const unknownOutcomes = new Set<number>()
  /** Resumes the writes that wait for a number. */
  const waiters = new Set<() => void>()
  let nextSeq = 1
  /** The lowest pending number, or `nextSeq` if none is pending. */
  let oldestPending = 1
  /** Whether the next number is so far ahead of the oldest pending one that it might be rejected. */
  const isFull = () => nextSeq - oldestPending >= windowSize
  /** Whether the window is full because many writes are pending, rather than because an old one hangs. */
  const isCongested = () => isFull() && pending.size >= windowSize / 2
  return {
    isFull,
    isCongested,
    hasWaiters: () => waiters.size > 0,
    /** Waits for a `settle` after which `isCongested` is false. */
    awaitRoom: Effect.callback<void>((resume) => {
      const wake = () => resume(Effect.void)
      waiters.add(wake)
      return Effect.sync(() => waiters.delete(wake))
    }),
    take: (session: string): Ticket => {
      let ack = oldestPending - 1
      // Drop the unknown outcomes that have left the window. Otherwise one of them would block all later
      // acknowledgements, until the database rejects the session's writes.
      for (const unknown of unknownOutcomes)
        if (nextSeq - unknown >= windowSize) unknownOutcomes.delete(unknown)
        else ack = Math.min(ack, unknown - 1)
      const seq = nextSeq++
      pending.add(seq)
      return { session, seq, ack }
    },
    settle: (seq: number, isUnknown: boolean) => {
      pending.delete(seq)
      while (oldestPending < nextSeq && !pending.has(oldestPending)) oldestPending += 1
      unknownOutcomes.delete(seq)
      if (isUnknown) unknownOutcomes.add(seq)
      for (const wake of waiters) {
        if (isCongested()) return
        waiters.delete(wake)
        wake()
      }
    },
    /** Called when the session has expired, and its stored results with it. */
    clearUnknownOutcomes: () => unknownOutcomes.clear()
  }
}

const isOverloaded = <E>(error: E | Overloaded): error is Overloaded =>
  (error as { readonly _tag?: string })._tag === "Overloaded"

const unknownOutcomeTags = ["Ambiguous", "DeadlineExceeded", "UnknownOutcome"]

/** An interrupted write does not count, because its caller will not retry it. */
const isOutcomeUnknown = (exit: Exit.Exit<unknown, { readonly _tag: string }>) =>
  Exit.isFailure(exit) &&
  exit.cause.reasons.some(
    (reason) => reason._tag === "Fail" && unknownOutcomeTags.includes(reason.error._tag)
  )

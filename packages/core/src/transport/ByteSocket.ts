/**
 * What a connection needs of a socket, as plain calls: bytes in, bytes out, and why it ended.
 *
 * Plain calls cost no fiber for a read or a write. A platform implements this interface where speed
 * counts; `fromSocket` makes it of any Effect `Socket`.
 */
import type * as Arr from "effect/Array"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import * as Socket from "effect/socket/Socket"
import type { Proof } from "./Proof.ts"

/**
 * One open socket. It is let go with the scope that it was opened in.
 *
 * @category models
 * @since 0.1.0
 */
export interface ByteSocket {
  /** What is proved of the other end. Absent: as `Local`. */
  readonly proof?: Proof
  /** Says where events go. Called once, before anything else. Nothing is read before `resume`. */
  readonly start: (events: Events) => void
  readonly resume: () => void
  /** Stops reading. Bytes that were read already may still come. */
  readonly pause: () => void
  /** Writes all pieces, in order. `false`: the next write has to wait for `onDrain`. */
  readonly write: (pieces: Arr.NonEmptyReadonlyArray<Uint8Array>) => boolean
  /** Ends this direction, after what was written. */
  readonly end: () => void
  /** Lets go at once. Bytes that were not written are lost. */
  readonly cut: () => void
  /** Runs `flush` at the end of the turn. */
  readonly later: (flush: () => void) => void
}

/**
 * What happens to a socket. After `onEnd` or `onBroken` nothing else counts.
 *
 * @category models
 * @since 0.1.0
 */
export interface Events {
  /**
   * The bytes belong to the connection: the socket does not write to them again, unless this returns `true`.
   * Then they are spent, as the parts of a large body are once they are copied to their place.
   */
  readonly onBytes: (chunk: Uint8Array) => unknown
  readonly onDrain: () => void
  /** The other side ended its direction, and all its bytes have been handed out. */
  readonly onEnd: () => void
  readonly onBroken: (detail: string) => void
}

const turn = Promise.resolve()
const afterTurn: ByteSocket["later"] = (flush) => void turn.then(flush)

/**
 * Opens an Effect socket. One fiber reads, for as long as the scope is open.
 *
 * `later` has a default for real time; simulated time brings its own.
 *
 * @category constructors
 * @since 0.1.0
 */
export const fromSocket = Effect.fnUntraced(function* (
  socket: Socket.Socket,
  later: ByteSocket["later"] = afterTurn
): Effect.fn.Return<ByteSocket, Socket.SocketError, Scope.Scope> {
  const run = Effect.runForkWith(yield* Effect.context<never>())
  const pull = yield* Socket.readerBytes(socket)
  const writeScope = yield* Scope.fork(yield* Effect.scope)
  const writer = yield* Scope.provide(socket.writer, writeScope)

  let events: Events
  let isPaused = true
  let wake: (() => void) | undefined
  const resumed = Effect.callback<void>((resume) => {
    wake = () => resume(Effect.void)
  })
  yield* Effect.gen(function* () {
    while (true) {
      if (isPaused) yield* resumed
      for (const chunk of yield* pull) events.onBytes(chunk)
    }
  }).pipe(
    Effect.catch((error) => Effect.sync(() => failed(events, error))),
    Effect.forkScoped({ startImmediately: true })
  )

  const wrote = (exit: Exit.Exit<void, Socket.SocketError>) => {
    if (Exit.isFailure(exit)) failed(events, Cause.squash(exit.cause) as Socket.SocketError)
  }
  return {
    start: (given) => {
      events = given
    },
    resume: () => {
      isPaused = false
      const woken = wake
      wake = undefined
      woken?.()
    },
    pause: () => {
      isPaused = true
    },
    write: (pieces) => {
      const written = run(writer.writeAll(pieces))
      const exit = written.pollUnsafe()
      if (exit === undefined) {
        written.addObserver((exit) => {
          wrote(exit)
          events.onDrain()
        })
        return false
      }
      wrote(exit)
      return true
    },
    end: () => void run(Scope.close(writeScope, Exit.void)),
    cut: () => void run(Effect.ignore(writer.write(new Socket.CloseEvent()))),
    later
  }
})

const failed = (events: Events, { reason }: Socket.SocketError): void => {
  if (reason._tag !== "SocketCloseError") {
    // The outer words are always the same.
    events.onBroken(reason.cause instanceof Error ? reason.cause.message : reason.message)
  } else if (reason.code === 1000) events.onEnd()
  else events.onBroken("it was cut")
}

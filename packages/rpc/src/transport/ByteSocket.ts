/**
 * The callback-based socket interface on which `FramedSocket` builds a connection.
 *
 * Callbacks avoid waking a fiber for each read and write. A platform implements this interface directly
 * if speed matters. `fromSocket` adapts any Effect `Socket`.
 */
import type * as Arr from "effect/Array"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import * as Socket from "effect/socket/Socket"
import type { Proof } from "./Proof.ts"

/**
 * An open socket. It is released when the scope in which it was opened closes.
 *
 * @category models
 */
export interface ByteSocket {
  /** Defaults to `Local`: the other end is unauthenticated, and on this machine. */
  readonly proof?: Proof
  /** Registers the callbacks. Call it once, before any other method. Reading starts with `resume`. */
  readonly start: (events: Events) => void
  readonly resume: () => void
  /** Stops reading. Bytes that were already read may still be delivered. */
  readonly pause: () => void
  /** Writes all buffers, in order. If it returns `false`, the next write must wait for `onDrain`. */
  readonly write: (buffers: Arr.NonEmptyReadonlyArray<Uint8Array>) => boolean
  /** Half-closes the socket once all pending bytes are written. */
  readonly end: () => void
  /** Aborts the connection immediately. Unwritten bytes are lost. */
  readonly destroy: () => void
  /** Schedules `flush` for the end of the current event loop tick. */
  readonly defer: (flush: () => void) => void
}

/**
 * The callbacks of a socket. Events after `onEnd` or `onError` are ignored.
 *
 * @category models
 */
export interface Events {
  /**
   * Delivers received bytes. Returns `true` if the receiver keeps no view on the chunk, so that the socket
   * may reuse its memory. Any other result forbids that.
   */
  readonly onData: (chunk: Uint8Array) => unknown
  readonly onDrain: () => void
  /** The other side has half-closed the connection, and all its bytes have been delivered. */
  readonly onEnd: () => void
  readonly onError: (detail: string) => void
}

const resolved = Promise.resolve()
const inMicrotask: ByteSocket["defer"] = (flush) => void resolved.then(flush)

/**
 * Adapts an Effect `Socket`. One fiber reads from it until the scope closes.
 *
 * `defer` defaults to a microtask. The simulator passes its own scheduler.
 *
 * @category constructors
 */
export const fromSocket = Effect.fnUntraced(function* (
  socket: Socket.Socket,
  defer: ByteSocket["defer"] = inMicrotask
): Effect.fn.Return<ByteSocket, Socket.SocketError, Scope.Scope> {
  const runFork = Effect.runForkWith(yield* Effect.context<never>())
  const pull = yield* Socket.readerBytes(socket)
  // The writer has its own scope, because closing that scope half-closes the socket.
  const writeScope = yield* Scope.fork(yield* Effect.scope)
  const writer = yield* Scope.provide(socket.writer, writeScope)

  let events: Events
  let isPaused = true
  let wakeReader: (() => void) | undefined
  const awaitResume = Effect.callback<void>((complete) => {
    wakeReader = () => complete(Effect.void)
  })
  yield* Effect.gen(function* () {
    while (true) {
      if (isPaused) yield* awaitResume
      for (const chunk of yield* pull) events.onData(chunk)
    }
  }).pipe(
    Effect.catch((error) => Effect.sync(() => emitEndOrError(events, error))),
    Effect.forkScoped({ startImmediately: true })
  )

  const emitIfFailed = (exit: Exit.Exit<void, Socket.SocketError>) => {
    if (Exit.isFailure(exit)) emitEndOrError(events, Cause.squash(exit.cause) as Socket.SocketError)
  }
  return {
    start: (callbacks) => {
      events = callbacks
    },
    resume: () => {
      isPaused = false
      const wake = wakeReader
      wakeReader = undefined
      wake?.()
    },
    pause: () => {
      isPaused = true
    },
    write: (buffers) => {
      const writeFiber = runFork(writer.writeAll(buffers))
      const immediateExit = writeFiber.pollUnsafe()
      if (immediateExit === undefined) {
        writeFiber.addObserver((exit) => {
          emitIfFailed(exit)
          events.onDrain()
        })
        return false
      }
      emitIfFailed(immediateExit)
      return true
    },
    end: () => void runFork(Scope.close(writeScope, Exit.void)),
    destroy: () => void runFork(Effect.ignore(writer.write(new Socket.CloseEvent()))),
    defer
  }
})

/** Effect's `Socket` also reports a normal close as an error, with the WebSocket close code 1000. */
const emitEndOrError = (events: Events, { reason }: Socket.SocketError): void => {
  if (reason._tag !== "SocketCloseError") {
    // Prefer the message of the cause: the wrapper's message is generic.
    events.onError(reason.cause instanceof Error ? reason.cause.message : reason.message)
  } else if (reason.code === 1000) events.onEnd()
  else events.onError("it was cut")
}

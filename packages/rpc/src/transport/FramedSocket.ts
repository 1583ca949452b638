/**
 * Builds a `Connection`, which carries frames (length-prefixed messages), on any `ByteSocket`: TCP, TLS or
 * in-memory.
 *
 * ```
 *            send                      receive, consume
 *   frames ───────▶ Outgoing        Incoming ──▶ frames
 *                      │               ▲
 *                      ▼               │
 *                       the ByteSocket
 * ```
 *
 * A connection has no fiber of its own. The socket calls back when bytes arrive, and the frames sent
 * during one event loop tick are written together, at its end at the latest. The first error or end of
 * stream ends both directions, and determines the error that callers get.
 */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import { invariant } from "../base/invariant.ts"
import type { ByteSocket } from "./ByteSocket.ts"
import { Incoming } from "./Incoming.ts"
import { Outgoing } from "./Outgoing.ts"
import { local } from "./Proof.ts"
import { type Connection, ConnectionLost, type FrameTooLarge } from "./Transport.ts"
import type { TransportLimits } from "./TransportLimits.ts"

const empty = new Uint8Array(0)

interface Options {
  /** Names the other side in errors. */
  readonly remote: string
  readonly limits: TransportLimits
  /** Called when the first complete frame arrives. */
  readonly onFirstFrame?: () => void
}

/**
 * Opens a socket and wraps it in a `Connection`, which closes with the scope.
 *
 * @category constructors
 */
export const make = Effect.fnUntraced(function* <E>(
  open: Effect.Effect<ByteSocket, E, Scope.Scope>,
  options: Options
): Effect.fn.Return<Connection, E, Scope.Scope> {
  const runFork = Effect.runForkWith(yield* Effect.context<never>())
  // The socket has its own scope, so that it is released as soon as the connection ends.
  const socketScope = yield* Effect.acquireRelease(Scope.make(), Scope.close)
  const socket = yield* Scope.provide(open, socketScope).pipe(
    Effect.onError(() => Scope.close(socketScope, Exit.void))
  )
  const released = Deferred.makeUnsafe<void>()
  const connection = makeConnection(socket, options, {
    begin: () =>
      runFork(
        Effect.ensuring(Scope.close(socketScope, Exit.void), Deferred.succeed(released, undefined))
      ),
    awaitDone: Deferred.await(released)
  })
  yield* Effect.addFinalizer(() => connection.close)
  return connection
})

/** Releases the socket: `begin` starts closing its scope, and `awaitDone` waits until it is closed. */
interface Release {
  readonly begin: () => void
  readonly awaitDone: Effect.Effect<void>
}

const makeConnection = (socket: ByteSocket, options: Options, release: Release): Connection => {
  const { limits, remote } = options
  const lostError = (reason: ConnectionLost["reason"], detail: string) =>
    new ConnectionLost({ remote, reason, detail })

  const closedError = lostError("Closed", "this side closed it")
  let hasEnded = false
  const end = (error: ConnectionLost | FrameTooLarge) => {
    if (hasEnded) return
    hasEnded = true
    outgoing.fail(error._tag === "ConnectionLost" ? error : lostError("Broken", error.message))
    // `incoming` fails second, because a receiving fiber resumes synchronously, and its sends must fail.
    incoming.fail(error)
    // A graceful close would wait for unwritten bytes, forever if the other side does not read.
    socket.destroy()
    release.begin()
  }
  const incoming = new Incoming({ ...options, ...limits, socket, onInvalidLength: end })
  const outgoing = new Outgoing(socket, limits.outgoingMaxBytes)
  socket.start({
    onData: (chunk) => {
      // Batches the frames that the receiver sends during `push`, and writes them right after it.
      const hasBegunBatch = outgoing.beginBatch()
      const isChunkReusable = incoming.push(chunk)
      if (hasBegunBatch) outgoing.endBatch()
      return isChunkReusable
    },
    onDrain: () => outgoing.onDrain(),
    onEnd: () =>
      end(
        incoming.hasPartialFrame
          ? lostError("Broken", "the other side ended in the middle of a frame")
          : lostError("Ended", "the other side ended it")
      ),
    onError: (detail) => end(lostError("Broken", detail))
  })

  return {
    remote,
    proof: socket.proof ?? local,
    send: (head, body = empty) => {
      const bytes = head.length + body.length
      return Effect.suspend(() => {
        invariant(bytes > 0, "TR3: a frame has at least one byte")
        invariant(bytes <= limits.frameMaxBytes, "TR3: a frame has at most FrameMaxBytes bytes")
        return outgoing.send({ head, body })
      })
    },
    offer: (head, headBytes, body, flush) => {
      const hasBegunBatch = flush === "now" && outgoing.beginBatch()
      const isQueued = outgoing.offer(head, headBytes, body)
      if (hasBegunBatch) outgoing.endBatch()
      return isQueued
    },
    limitNext: (bytes) => incoming.limitNext(bytes),
    placeLarge: (destinationFor) => void (incoming.destinationFor = destinationFor),
    receive: incoming.receive,
    consume: (onFrames) => incoming.consume(onFrames),
    cut: Effect.suspend(() => {
      end(closedError)
      return release.awaitDone
    }),
    close: Effect.suspend(() => {
      if (hasEnded) return release.awaitDone
      incoming.discard(closedError)
      outgoing.finish(closedError)
      // `outgoing` flushes and half-closes. When the other side closes too, `onEnd` begins the release.
      return release.awaitDone.pipe(
        Effect.timeoutOption(limits.closeTimeout),
        Effect.andThen(Effect.sync(() => end(closedError))),
        Effect.andThen(release.awaitDone)
      )
    })
  }
}

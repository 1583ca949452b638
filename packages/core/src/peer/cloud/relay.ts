/**
 * Passes frames between two peers that cannot dial each other.
 *
 * Both peers send the id of their connection request (`ConnectRequest.session`) in the handshake. The relay
 * accepts only the two identities in that request, so knowing the id is not enough. The peers encrypt end to
 * end, and the node sees only frame sizes (PE12).
 */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { Relay } from "@distri/rpc/server/ServerConnection"
import type { Connection } from "@distri/rpc/transport/Transport"
import { utf8 } from "../bytes.ts"
import type { PeerId } from "@distri/rpc/transport/PeerId"
import { currentPeerLimits, type PeerLimits } from "../PeerLimits.ts"
import { type ConnectRequest, pairedFrame, relayLimitReason } from "../Protocol.ts"
import { Directory, orUndefined, monotonicMs } from "./Directory.ts"

/** How long the first peer waits for the second. */
const pairTimeout = "5 seconds"
const idleMaxMs = 60_000

interface RelaySession {
  /** The peer that asked for the connection. The session counts towards its `relaysOfPeerMax`. */
  readonly caller: PeerId
  /** The peer that connected first. Its fiber forwards both directions. */
  readonly firstPeer: PeerId
  readonly secondConnection: Deferred.Deferred<Connection>
  readonly ended: Deferred.Deferred<void>
}

export const layer = Layer.effect(
  Relay,
  Effect.gen(function* () {
    const { connectRequests } = yield* Directory
    const limits = yield* currentPeerLimits
    const sessions = new Map<string, RelaySession>()

    const waitAndForward = Effect.fnUntraced(function* (
      request: ConnectRequest,
      firstPeer: PeerId,
      connection: Connection
    ) {
      const callerSessions = Array.from(sessions.values()).filter(
        ({ caller }) => caller === request.from
      )
      if (callerSessions.length >= limits.relaysOfPeerMax)
        return yield* Effect.fail(relayLimitReason)
      if (sessions.size >= limits.relaysMax) return yield* Effect.fail("it is full (relaysMax)")
      const secondConnection = Deferred.makeUnsafe<Connection>()
      const ended = Deferred.makeUnsafe<void>()
      sessions.set(request.session, { caller: request.from, firstPeer, secondConnection, ended })
      yield* Effect.addFinalizer(() => {
        sessions.delete(request.session)
        return Deferred.succeed(ended, undefined)
      })
      // A peer sends nothing before it gets `pairedFrame`, so `receive` ends only if the peer disconnects.
      const leftOrTimedOut = Effect.ignore(Effect.timeout(connection.receive, pairTimeout))
      const other = yield* Effect.raceFirst(
        Deferred.await(secondConnection),
        Effect.andThen(leftOrTimedOut, Effect.fail("the other peer did not come"))
      )
      yield* forward(connection, other, limits)
    }, Effect.scoped)

    return Effect.fnUntraced(
      function* (connection: Connection, peer: PeerId, sessionId: string) {
        const request = (yield* Effect.mapError(
          orUndefined(connectRequests.get(sessionId)),
          ({ message }) => message
        ))?.document
        if (request?.from !== peer && request?.to !== peer)
          return yield* Effect.fail("this peer has no such call")
        const session = sessions.get(sessionId)
        if (session === undefined) return yield* waitAndForward(request, peer, connection)
        // A peer may connect to itself, and is then both the first and the second.
        const isSecondPeer = session.firstPeer !== peer || request.from === request.to
        const hasJoined =
          isSecondPeer && (yield* Deferred.succeed(session.secondConnection, connection))
        if (!hasJoined) return yield* Effect.fail("this peer is in the call already")
        yield* Deferred.await(session.ended)
      },
      // On a failure, the peer gets the reason as its only frame.
      (relaying, connection) =>
        relaying.pipe(Effect.catch((reason) => Effect.ignore(connection.send(utf8(reason)))))
    )
  })
)

/**
 * Sends `pairedFrame` to both peers. Then forwards frames both ways, at a limited rate, until either
 * connection ends, both are idle, or `relayBytesMax` is reached.
 */
export const forward = Effect.fnUntraced(function* (
  one: Connection,
  other: Connection,
  limits: PeerLimits
) {
  let forwardedBytes = 0
  /** The time by which the frames so far would have been sent at the allowed rate. */
  let sendAtMs = yield* monotonicMs

  const pump = Effect.fnUntraced(function* (from: Connection, to: Connection) {
    yield* to.send(utf8(pairedFrame))
    while (forwardedBytes < limits.relayBytesMax) {
      for (const frame of yield* from.receive) {
        const nowMs = yield* monotonicMs
        forwardedBytes += frame.length
        sendAtMs =
          Math.max(sendAtMs, nowMs) +
          (1000 * Math.max(frame.length, frameCostBytes)) / limits.relayBytesPerSecond
        if (sendAtMs > nowMs + burstMs) yield* Effect.sleep(sendAtMs - nowMs - burstMs)
        yield* to.send(frame)
      }
    }
  })
  // Each frame advances `sendAtMs`, so it also marks the last activity.
  const untilIdle = Effect.gen(function* () {
    while ((yield* monotonicMs) < sendAtMs + idleMaxMs) yield* Effect.sleep("5 seconds")
  })
  yield* Effect.ignore(Effect.raceAllFirst([pump(one, other), pump(other, one), untilIdle]))
})

/** Smaller frames count as this size for the rate limit, since they cost the node as much work. */
const frameCostBytes = 512
/** How far a connection may run ahead of its rate limit. */
const burstMs = 50

/**
 * Sends the heartbeats of all WebSockets of a gateway from one fiber. A timer for each connection would allocate objects
 * that live just long enough to reach the old generation.
 */
import { encodeAlive } from "@distri/rpc/wire/Wire"
import { coarsePeriod } from "@distri/rpc/base/sharedTimer"
import { type Connection, offer } from "@distri/rpc/transport/Transport"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"

/** Below 3 s, the silence after which a client marks a node as suspect. */
const periodMs = 2000
/** The connections take turns in groups, so that their system calls do not hold the thread all at once. */
const groupCount = 4

/** Sends heartbeats to `connection` while `serving` runs. */
export type WithHeartbeats = <A, E>(
  connection: Connection,
  serving: Effect.Effect<A, E>
) => Effect.Effect<A, E>

export const make = Effect.gen(function* () {
  const groups = Array.from({ length: groupCount }, () => new Set<Connection>())
  const hasConnections = Latch.makeUnsafe(false)
  const [alive, noBody] = [encodeAlive(), new Uint8Array()]
  let turn = 0

  const sendToNextGroup = Effect.sync(() => {
    turn = (turn + 1) % groupCount
    // A full buffer rejects the heartbeat. The client then has other frames to read.
    for (const connection of groups[turn]!) offer(connection, alive, alive.length, noBody)
    if (groups.every(({ size }) => size === 0)) hasConnections.closeUnsafe()
  })
  yield* hasConnections.await.pipe(
    Effect.andThen(coarsePeriod(periodMs / groupCount)),
    Effect.andThen(sendToNextGroup),
    Effect.forever,
    Effect.forkScoped
  )

  const withHeartbeats: WithHeartbeats = (connection, serving) =>
    Effect.acquireUseRelease(
      Effect.sync(() => {
        const smallest = groups.reduce((a, b) => (b.size < a.size ? b : a))
        hasConnections.openUnsafe()
        return smallest.add(connection)
      }),
      () => serving,
      (group) => Effect.sync(() => group.delete(connection))
    )
  return withHeartbeats
})

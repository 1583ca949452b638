/**
 * Stops the HTTP server so that no request of a proxy is lost (GW9).
 *
 * A proxy takes a request elsewhere if its connection is refused. It cannot do so if the connection closes
 * after it has sent the request, which may have run. So an open connection is closed by a response.
 */
import { Database } from "@distri/database/node/Database"
import * as WriteHold from "@distri/database/node/replica/writeHold"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schedule from "effect/Schedule"
import type * as http from "node:http"
import * as net from "node:net"
import type { Deployment } from "./deployment.ts"
import type { Resources } from "./resources.ts"

/** How long an idle connection may still bring a request. A busy proxy uses all of its connections sooner. */
const idleGrace = "1 second"

export const stop = Effect.fnUntraced(function* (
  server: http.Server,
  settings: Deployment,
  resources: Resources
) {
  const { stopDelay } = settings
  resources.isStopping = true
  if (!Duration.isZero(stopDelay))
    yield* Effect.logInfo(
      `the gateway serves for its stopDelay of ${Duration.format(stopDelay)}, while /health/ready fails`
    )
  yield* Effect.sleep(stopDelay)
  const allClosed = yield* stopListening(server)
  yield* resources.draining.open
  yield* finishRequests(settings, resources, Effect.timeoutOption(allClosed, idleGrace))
  // Node.js passes the last responses to their sockets at the end of this tick.
  yield* Effect.yieldNow
  server.close()
  server.closeAllConnections()
})

/** While a move holds the writes, a mutation is retried until its timeout, so only reads are worth waiting for. */
const heldTimeout = Duration.seconds(2)

/** Whether a move holds the writes of the node in this process (PG100). */
const isHeld = Effect.map(Effect.serviceOption(Database), (database) =>
  WriteHold.isHeld(Option.getOrUndefined(database)?.host)
)

/** Waits for `lastArrival`, and then until no request runs, within `drainTimeout`. */
export const finishRequests = Effect.fnUntraced(function* (
  { drainTimeout }: Deployment,
  resources: Resources,
  lastArrival: Effect.Effect<unknown> = Effect.void
) {
  const [duration, reason] = (yield* isHeld)
    ? [Duration.min(drainTimeout, heldTimeout), "because a move holds all writes"]
    : [drainTimeout, "at its drainTimeout"]
  yield* lastArrival.pipe(
    Effect.andThen(
      Effect.repeat(Effect.void, {
        until: () => resources.requests === 0,
        schedule: Schedule.spaced("10 millis")
      })
    ),
    Effect.timeoutOrElse({
      duration,
      orElse: () =>
        resources.requests === 0
          ? Effect.void
          : Effect.logWarning(`the gateway interrupted ${resources.requests} requests ${reason}`)
    })
  )
})

/** Bounds the wait for an empty queue of connections. */
const turnsMax = 1000
/** A turn looks for connections at its start. If it then works or waits for a processor, more may have come. */
const quietTurnMaxMs = 0.2

/**
 * Closing the port resets the connections that wait to be accepted, so this waits for a short turn of the
 * event loop that accepts none. Returns an effect that completes when all connections have closed.
 */
export const stopListening = (server: http.Server) =>
  Effect.callback<Effect.Effect<void>>((resume) => {
    let hasAccepted = true
    server.on("connection", () => (hasAccepted = true))
    const closeIfQuiet = (turns: number, startMs: number) => {
      const nowMs = performance.now()
      if ((hasAccepted || nowMs - startMs > quietTurnMaxMs) && turns < turnsMax) {
        hasAccepted = false
        return void setImmediate(closeIfQuiet, turns + 1, nowMs)
      }
      // The HTTP server's own `close` would also close the idle connections.
      const closed = new Promise((resolve) => net.Server.prototype.close.call(server, resolve))
      resume(Effect.succeed(Effect.asVoid(Effect.promise(() => closed))))
    }
    setImmediate(closeIfQuiet, 0, performance.now())
  })

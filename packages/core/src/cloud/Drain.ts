/**
 * Shuts a node down gracefully, without losing requests.
 *
 * | step | time limit |
 * |---|---|
 * | the state is `draining`: nodes and clients are notified; the listener stays open | - |
 * | new and queued requests are rejected, and clients retry them on other nodes | - |
 * | a leader transfers leadership (3 s); a node without a disk leaves the log (stops being a voter) | 8 s |
 * | meanwhile, running handlers finish, and their replies are sent | `drainTimeout` minus 5 s |
 * | remaining handlers are interrupted; a stream fails with `Draining`, other calls get no reply | 1 s |
 * | if none was interrupted, clients close their connections; late requests still get a reply | 2 s |
 * | the other connections are flushed and closed when their scopes close | 2 s each |
 *
 * **Gotchas**
 *
 * The node must be the last layer built, so that it is closed first. A layer merged beside it would close in
 * parallel, and release resources that running handlers need.
 */
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import type { Server } from "@distri/rpc/server/Server"

/** Reserved for the steps after the handlers finish, so that the whole drain fits into `drainTimeout`. */
const closingTime = Duration.seconds(5)
/** How long interrupted handlers have to stop. */
const interruptTimeout = "1 second"
/** A longer wait for running requests is logged. */
const slowHandlersAfter = "1 second"
/**
 * A longer wait to leave the replicated log is logged. The last node of a cloud finishes sooner, so a normal
 * shutdown logs nothing about it.
 */
const slowLeaveAfter = "5 seconds"

/** The timeout of the leadership transfer. */
const transferTimeout = Duration.seconds(3)
/**
 * The timeout for leaving the log, including the leadership transfer. Exiting halfway can cost the log its
 * quorum, so this is most of the 10 s that `docker stop` allows.
 */
const leaveLogTimeout = Duration.seconds(8)

/** How long clients have to close their connections after everything was answered. */
const disconnectTimeout = "2 seconds"

interface Options {
  readonly server: Server["Service"]
  /** Notifies nodes and clients that this node drains. */
  readonly announce: Effect.Effect<void>
  /** The number of open client connections. */
  readonly clientCount: () => number
  /** Transfers leadership, if this node is the leader. */
  readonly transferLeadership: Effect.Effect<void>
  /** Removes this node from the members, if it should leave. By default, a node without a disk does. */
  readonly leave: Effect.Effect<void>
  readonly drainTimeout: Duration.Duration
}

/**
 * Drains `server`. Never fails. Handlers get `drainTimeout` minus 5 s to finish, and one more second to react
 * to interruption.
 *
 * @category constructors
 */
export const drain = Effect.fnUntraced(function* (options: Options) {
  const { announce, clientCount, server } = options
  yield* announce
  yield* server.drain
  // Leaves the log in parallel with the handlers, in case the process is killed before they finish.
  const [haveHandlersFinished] = yield* Effect.all(
    [awaitHandlers(server, options.drainTimeout), transferLeadershipAndLeave(options)],
    { concurrency: 2 }
  )
  // A client disconnects once it has all its replies. An interrupted call may get none, so do not wait.
  if (!haveHandlersFinished) return
  yield* Effect.sync(clientCount).pipe(
    Effect.repeat({ until: (open) => open === 0, schedule: Schedule.spaced("10 millis") }),
    Effect.timeoutOption(disconnectTimeout)
  )
})

const transferLeadershipAndLeave = Effect.fnUntraced(function* ({
  drainTimeout,
  transferLeadership,
  leave
}: Options) {
  const timeout = Duration.min(drainTimeout, leaveLogTimeout)
  const result = yield* Effect.andThen(
    Effect.timeoutOption(transferLeadership, transferTimeout),
    leave
  ).pipe(
    logIfSlow(
      () =>
        `this node waits up to ${Duration.format(timeout)} to leave the log; killing a node without a disk before then may lose the database`,
      slowLeaveAfter
    ),
    Effect.timeoutOption(timeout)
  )
  if (result._tag === "None")
    yield* Effect.logWarning(
      `this node could not leave the log within ${Duration.format(timeout)}; unless it has a disk, entries that only this node holds are lost`
    )
})

/** Logs `message()` if the wrapped effect takes longer than `after`. */
const logIfSlow =
  (message: () => string, after: Duration.Input) =>
  <A, E>(effect: Effect.Effect<A, E>): Effect.Effect<A, E> =>
    Effect.raceFirst(
      effect,
      Effect.suspend(() => Effect.logInfo(message())).pipe(
        Effect.delay(after),
        Effect.andThen(Effect.never)
      )
    )

/** Waits for running handlers, and interrupts them on timeout. Returns whether all finished in time. */
const awaitHandlers = Effect.fnUntraced(function* (
  server: Server["Service"],
  drainTimeout: Duration.Duration
) {
  const timeout = Duration.max(Duration.subtract(drainTimeout, closingTime), Duration.zero)
  const idle = yield* server.awaitIdle.pipe(
    logIfSlow(
      () =>
        `this node waits up to ${Duration.format(timeout)} for ${server.requestStats().running} running requests (drainTimeout); give it that time before you kill it, as docker stop --time does`,
      slowHandlersAfter
    ),
    Effect.timeoutOption(timeout)
  )
  if (idle._tag === "Some") return true
  const { running } = server.requestStats()
  yield* Effect.logWarning(
    `${running} requests were still running at the drain timeout and were interrupted`
  )
  yield* server.stop
  yield* Effect.timeoutOption(server.awaitIdle, interruptTimeout)
  return false
})

/**
 * Ends a node without losing a request.
 *
 * | step | bound |
 * |---|---|
 * | the state is `draining`: nodes and clients are told at once; the listener stays open | - |
 * | nothing new is taken; what waits is handed back, and clients send it elsewhere | - |
 * | another node leads the log, if this one did; then, in memory, this node gives up its vote, so that the others need it no more | 8 s, beside the next |
 * | running handlers finish, and their answers leave | `drainTimeout` less 5 s |
 * | what still runs is interrupted; its callers see a broken connection | 1 s |
 * | clients close their connections, since they were told; what they still send is answered | 2 s |
 * | the other connections are flushed and closed, by whoever owns them | 2 s each |
 *
 * **Gotchas**
 *
 * The node must be the last layer that is built and so the first that is closed: a layer merged
 * beside it would close in parallel, and take away what running handlers need.
 */
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import type { Server } from "../rpc/Server.ts"

/** Kept for the steps after the handlers, so that the whole fits into `drainTimeout`. */
const closingTime = Duration.seconds(5)
const stopMax = "1 second"
/** A longer wait is explained: for requests, */
const explainAfter = "1 second"
/** and for the log. Where no other node is left, that is known before. */
const explainLogAfter = "5 seconds"

/** How long another node may take to lead, */
const handOverMax = Duration.seconds(3)
/**
 * and how long the log may take to go on without this node. One that ends halfway may take it along, so this
 * is nearly all the time there is before `docker stop` kills.
 */
const leaveLogMax = Duration.seconds(8)

/** How long clients have to close their connections after everything was answered. */
const leaveMax = "2 seconds"

/**
 * Drains `server`. `announce` tells nodes and clients that this node leaves; `clients` counts
 * their connections. Never fails. Handlers get `drainTimeout` less 5 s for leaving, and a
 * second at least.
 *
 * @category constructors
 * @since 0.1.0
 */
export const drain = Effect.fnUntraced(function* (options: Options) {
  const { announce, clients, server } = options
  yield* announce
  yield* server.drain
  // A client whose handler was interrupted learns it from the end of the connection.
  // Beside the handlers, so that it is done when the node is killed before they end, as by `docker stop` after 10 s.
  const [isDone] = yield* Effect.all([finish(server, options.drainTimeout), leaveLog(options)], {
    concurrency: 2
  })
  if (!isDone) return
  yield* Effect.sync(clients).pipe(
    Effect.repeat({ until: (open) => open === 0, schedule: Schedule.spaced("10 millis") }),
    Effect.timeoutOption(leaveMax)
  )
})

interface Options {
  readonly server: Server["Service"]
  readonly announce: Effect.Effect<void>
  readonly clients: () => number
  /** Another node leads the log, if this one did. */
  readonly handOver: Effect.Effect<void>
  /** This node gives up its vote. */
  readonly leave: Effect.Effect<void>
  readonly drainTimeout: Duration.Duration
}

const leaveLog = Effect.fnUntraced(function* ({ drainTimeout, handOver, leave }: Options) {
  const max = Duration.min(drainTimeout, leaveLogMax)
  const gone = yield* Effect.andThen(Effect.timeoutOption(handOver, handOverMax), leave).pipe(
    explained(
      () =>
        `this node waits up to ${Duration.format(max)} until the log goes on without it; killed before, one that has no disk may take the database along`,
      explainLogAfter
    ),
    Effect.timeoutOption(max)
  )
  if (gone._tag === "None")
    yield* Effect.logWarning(
      `the log did not go on without this node within ${Duration.format(max)}; what only it holds ends with it, unless it has a disk`
    )
})

/** Says what is waited for, if that takes longer. */
const explained =
  (why: () => string, after: Duration.Input = explainAfter) =>
  <A, E>(waiting: Effect.Effect<A, E>): Effect.Effect<A, E> =>
    Effect.raceFirst(
      waiting,
      Effect.suspend(() => Effect.logInfo(why())).pipe(
        Effect.delay(after),
        Effect.andThen(Effect.never)
      )
    )

/** Whether all handlers ended by themselves. */
const finish = Effect.fnUntraced(function* (
  server: Server["Service"],
  drainTimeout: Duration.Duration
) {
  const max = Duration.max(Duration.subtract(drainTimeout, closingTime), Duration.zero)
  const idle = yield* server.idle.pipe(
    explained(
      () =>
        `this node waits up to ${Duration.format(max)} for ${server.requestStats().running} requests that run (drainTimeout); give it that time before you kill it, as docker stop --time does`
    ),
    Effect.timeoutOption(max)
  )
  if (idle._tag === "Some") return true
  const { running } = server.requestStats()
  yield* Effect.logWarning(
    `${running} requests still ran after the time for draining; they were interrupted`
  )
  yield* server.stop
  yield* Effect.timeoutOption(server.idle, stopMax)
  return false
})

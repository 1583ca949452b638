/**
 * Tracks the health of NATS, and logs each change once. `lease.ts` reports the outcome of each lease check,
 * and calls `inspect` before it acquires or renews the lease.
 */
import type { StreamInfo } from "@nats-io/jetstream"
import * as Effect from "effect/Effect"
import { attempt, type NatsError } from "./connection.ts"
import type { LogState } from "./logState.ts"
import { requireSettings, type Streams } from "./streams.ts"

/** After this many failed checks in a row, the node tries another server: its own may be partitioned. */
const failuresPerReconnect = 3
/** A stream that has used this fraction of its limit is compacted at once. */
const compactAtRatio = 0.75
/** A NATS server that the stream's leader has not heard from for this long counts as failed. */
const silenceMaxNanos = 3e9

/** `EngineStatus` reports an outage as a negative fault tolerance. */
export const outageFaultTolerance = -1

export const make = ({ api, id, log, nats, offset }: Streams, state: LogState) => {
  let consecutiveFailures = 0
  let lastIssue: string | undefined
  /** Logs the issue if it is new. `undefined` clears it, so that a recurrence is logged again. */
  const setIssue = Effect.fnUntraced(function* (issue: string | undefined) {
    if (issue !== undefined && issue !== lastIssue) yield* Effect.logError(issue)
    lastIssue = issue
  })

  const inspect = Effect.gen(function* () {
    const info = yield* attempt(() => api.info(log.name))
    const { max_bytes, metadata } = info.config
    if (metadata?.["id"] !== id) {
      // The stream was replaced, so its entries are lost. This makes all further calls of the log fail.
      state.recordRegression(`the log ${id}`, `a new stream ${log.name}`)
      return outageFaultTolerance
    }
    yield* Effect.matchEffect(requireSettings(info.config, log), {
      onSuccess: () => setIssue(undefined),
      onFailure: ({ issue }) => setIssue(issue)
    })
    // Records the committed index. The index of an entry is `offset` plus its sequence number in the stream.
    state.observe(offset + info.state.last_seq)
    const needsCompaction = max_bytes > 0 && info.state.bytes > max_bytes * compactAtRatio
    state.isShortOfRoom = needsCompaction && state.snapshotLacksRoom
    if (needsCompaction) yield* state.needsCompaction.open
    return faultToleranceOf(info)
  }).pipe(
    Effect.catch(({ message }) =>
      Effect.as(setIssue(`cannot reach the stream ${log.name}: ${message}`), outageFaultTolerance)
    )
  )

  return {
    /** Checks the log stream, and returns how many more servers may fail: negative if it is unavailable. */
    inspect,
    isFailing: () => consecutiveFailures > 0,
    onSuccess: Effect.fnUntraced(function* () {
      if (consecutiveFailures > 0)
        yield* Effect.logInfo(`NATS at ${nats.getServer()} serves the log again`)
      consecutiveFailures = 0
    }),
    onFailure: Effect.fnUntraced(function* ({ message }: NatsError) {
      consecutiveFailures += 1
      if (consecutiveFailures === 1)
        yield* Effect.logWarning(
          `NATS does not serve the log ${log.name} (${message}); retrying. If this lasts, check that a majority of the NATS servers is running`
        )
      if (consecutiveFailures % failuresPerReconnect === 0)
        yield* Effect.ignore(attempt(() => nats.reconnect()))
    })
  }
}

/** The number of live followers beyond those that the leader needs for a majority. */
const faultToleranceOf = ({ cluster, config }: StreamInfo) => {
  if (config.num_replicas > 1 && !cluster?.leader) return outageFaultTolerance
  // A silence of 0 is taken to mean that the leader has not heard from the follower yet.
  const liveFollowers = (cluster?.replicas ?? []).filter(
    ({ active: silenceNanos, offline }) =>
      !offline && silenceNanos > 0 && silenceNanos < silenceMaxNanos
  )
  return liveFollowers.length - Math.floor(config.num_replicas / 2)
}

/**
 * Detects a node that stops responding while its connection stays open, because its process is paused or the
 * network drops packets.
 *
 * Any frame counts as a sign of life, except a report or heartbeat of a node that owes a client an answer:
 * it may be able to send, but not to receive (CL33). A ping is `probe("")`: a request for the node's load,
 * which runs no handler. `closeWhenSilent` and `failOverWhenSilent` both ping and check again before they act:
 * after a pause of the local process every node appears silent, until the buffered frames have been read.
 */
import * as Effect from "effect/Effect"
import { coarseSleepUntil } from "../base/sharedTimer.ts"
import type { ClientConnection } from "./ClientConnection.ts"
import type { PendingRequests } from "./pendingRequests.ts"

/** The connection is closed after this much silence, despite pings. */
const silentMaxMs = 10_000
const pingAfterSilentMs = 4_500
/** Keeps an idle connection open: a node closes one on which it has received nothing for a minute. */
const keepaliveEveryMs = 25_000

/** Closes the connection if the node stays silent. Pings only while no other frames arrive. */
export const closeWhenSilent = (
  connection: ClientConnection,
  /** Sends a frame that needs no reply. */
  sendKeepalive: () => void,
  lastReceivedAtMs: () => number,
  nowMs: () => number,
  close: Effect.Effect<void>
) =>
  Effect.gen(function* () {
    const ping = Effect.ignore(connection.probe(""))
    const silentMs = () => nowMs() - lastReceivedAtMs()
    /** When this loop last sent a ping or a keepalive. */
    let lastSentAtMs = nowMs()
    while (true) {
      yield* coarseSleepUntil(() =>
        Math.min(lastReceivedAtMs() + pingAfterSilentMs, lastSentAtMs + keepaliveEveryMs)
      )
      if (silentMs() >= silentMaxMs) {
        yield* Effect.timeoutOption(ping, "1 second")
        if (silentMs() >= silentMaxMs) return yield* close
        continue
      }
      lastSentAtMs = nowMs()
      if (silentMs() < pingAfterSilentMs) {
        sendKeepalive()
        continue
      }
      yield* Effect.forkChild(ping)
      const pingSentAtMs = nowMs()
      // Sleeps until the silence reaches `silentMaxMs`. A frame that arrives after the ping moves the due
      // time into the past, which ends the sleep when the timer next checks it.
      yield* coarseSleepUntil(() =>
        lastReceivedAtMs() > pingSentAtMs ? pingSentAtMs : lastReceivedAtMs() + silentMaxMs
      )
    }
  })

const checkEveryMs = 1000
/**
 * The first check that finds the node silent sends a ping, so the node has two seconds to reply before the
 * third check.
 */
const silentChecksMax = 3

/**
 * If the node is silent for 3 s, fails the requests that can be retried on another node (CL26). The
 * connection stays open in case the node resumes. While there are no such requests, the checks pause
 * until the latch `retryableAdded` opens.
 */
export const failOverWhenSilent = (
  connection: ClientConnection,
  pending: PendingRequests,
  silentMs: () => number
) =>
  Effect.gen(function* () {
    yield* pending.retryableAdded.await
    pending.retryableAdded.closeUnsafe()
    let silentChecks = 0
    yield* Effect.sleep(checkEveryMs)
    while (pending.hasRetryable) {
      silentChecks = silentMs() < checkEveryMs ? 0 : silentChecks + 1
      if (silentChecks === 1) yield* Effect.forkChild(Effect.ignore(connection.probe("")))
      if (silentChecks >= silentChecksMax) pending.failRetryable()
      yield* Effect.sleep(checkEveryMs)
    }
  }).pipe(Effect.forever)

/**
 * Notices a node that says nothing any more, while its connection stays open: its process stands
 * still, or the network drops what it sends.
 *
 * Any frame is a sign of life, and both rules ask for one before they decide. They count how often
 * they looked: after a pause of this process everybody has been silent for long, but what waits in
 * the socket is read before they look again.
 */
import * as Effect from "effect/Effect"
import { until } from "../../sharedTimer.ts"
import type { ClientConnection } from "../ClientConnection.ts"
import type { PendingRequests } from "./pendingRequests.ts"

/** A node that is silent for this long, though it was pinged, is gone. */
const silentMaxMs = 10_000
const pingAfterMs = 4_500
/** A node closes a connection that says nothing for a minute. */
const speakEveryMs = 25_000

/** Closes a connection whose node stays silent. Pings only where nothing else is heard. */
export const end = (
  node: ClientConnection,
  /** Says something that nobody answers. */
  speak: () => void,
  heardMs: () => number,
  nowMs: () => number,
  close: Effect.Effect<void>
) =>
  Effect.gen(function* () {
    const ping = Effect.ignore(node.probe(""))
    let spokeMs = nowMs()
    while (true) {
      yield* until(() => Math.min(heardMs() + pingAfterMs, spokeMs + speakEveryMs))
      if (nowMs() - heardMs() >= silentMaxMs) {
        yield* Effect.timeoutOption(ping, "1 second")
        if (nowMs() - heardMs() >= silentMaxMs) return yield* close
        continue
      }
      spokeMs = nowMs()
      if (nowMs() - heardMs() < pingAfterMs) {
        speak()
        continue
      }
      yield* Effect.forkChild(ping)
      const askedMs = nowMs()
      yield* until(() => (heardMs() > askedMs ? askedMs : heardMs() + silentMaxMs))
    }
  })

const lookEveryMs = 1000
/** Of so many looks in a row the first asks for a sign, so a node has two seconds to give one. */
const looksMax = 3

/**
 * Lets go of what may be made again elsewhere, as soon as the node is silent for 3 s (CL26). The
 * connection stays, for a node that wakes up. Looks only while something may be let go.
 */
export const release = (node: ClientConnection, pending: PendingRequests, silentMs: () => number) =>
  Effect.gen(function* () {
    yield* pending.leavable.await
    pending.leavable.closeUnsafe()
    let looks = 0
    yield* Effect.sleep(lookEveryMs)
    while (pending.hasLeavable) {
      looks = silentMs() < lookEveryMs ? 0 : looks + 1
      if (looks === 1) yield* Effect.forkChild(Effect.ignore(node.probe("")))
      if (looks >= looksMax) pending.failLeavable()
      yield* Effect.sleep(lookEveryMs)
    }
  }).pipe(Effect.forever)

/**
 * The limits of a transport. A layer reads them once, when it is built.
 *
 * Together they bound the memory of a listener: it has at most `ConnectionsMax` connections. For sending,
 * each buffers up to `OutgoingMaxBytes`, or one longer frame. For receiving, it buffers one incomplete frame,
 * in at most eight times the bytes received so far (`growthFactor` in `pure/Framing.ts`).
 */
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"

/**
 * The maximum size of a frame, head and body together, in bytes. Default: 1 MiB for the body plus 64 KiB
 * for the head. If the other side announces a longer frame, the connection is aborted, so both sides
 * should use the same value.
 *
 * @category configuration
 */
export const FrameMaxBytes = Context.Reference<number>(
  "@distri/core/transport/TransportLimits/FrameMaxBytes",
  { defaultValue: () => 1024 * 1024 + 64 * 1024 }
)

/**
 * How many bytes one connection may queue for writing before `send` suspends. Default 1 MiB. A longer
 * frame waits until the queue is empty. A higher limit means fewer stalls on a slow network, and more
 * memory held if the other side does not read.
 *
 * @category configuration
 */
export const OutgoingMaxBytes = Context.Reference<number>(
  "@distri/core/transport/TransportLimits/OutgoingMaxBytes",
  { defaultValue: () => 1024 * 1024 }
)

/**
 * The maximum number of open connections per listener. Default 4,096. At the limit, a new connection
 * evicts one that has neither authenticated nor sent a frame. If there is none, the new connection is
 * closed. A node with a cloud key reserves 64 of the connections for other nodes, or half if that is fewer.
 *
 * @category configuration
 */
export const ConnectionsMax = Context.Reference<number>(
  "@distri/core/transport/TransportLimits/ConnectionsMax",
  { defaultValue: () => 4096 }
)

/**
 * How long opening a connection may take. Default 5 s.
 *
 * @category configuration
 */
export const DialTimeout = Context.Reference<Duration.Duration>(
  "@distri/core/transport/TransportLimits/DialTimeout",
  { defaultValue: () => Duration.seconds(5) }
)

/**
 * How long a graceful close may take to write the queued frames and wait for the other side. Default 2 s.
 * After that the connection is aborted, and unwritten frames are lost.
 *
 * @category configuration
 */
export const CloseTimeout = Context.Reference<Duration.Duration>(
  "@distri/core/transport/TransportLimits/CloseTimeout",
  { defaultValue: () => Duration.seconds(2) }
)

/** @category models */
export interface TransportLimits {
  readonly frameMaxBytes: number
  readonly outgoingMaxBytes: number
  readonly connectionsMax: number
  readonly dialTimeout: Duration.Duration
  readonly closeTimeout: Duration.Duration
}

/**
 * The limits of the current context.
 *
 * @category getters
 */
export const current: Effect.Effect<TransportLimits> = Effect.gen(function* () {
  return {
    frameMaxBytes: yield* FrameMaxBytes,
    outgoingMaxBytes: yield* OutgoingMaxBytes,
    connectionsMax: yield* ConnectionsMax,
    dialTimeout: yield* DialTimeout,
    closeTimeout: yield* CloseTimeout
  }
})

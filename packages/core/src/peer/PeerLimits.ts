/** The limits of peers, and of the nodes that serve them. A layer reads them once, when it is built. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Options from "@distri/rpc/base/Options"
import { withDefaults } from "@distri/rpc/base/withDefaults"

/** @category configuration */
export interface PeerLimits {
  /** On a node: published resources per owner. */
  readonly resourcesMax: number
  /** On a node: requests for a grant that await the owner's decision, per viewer. */
  readonly requestsMax: number
  /** On a node: grants per owner. A grant that has ended counts for 30 more days. */
  readonly grantsMax: number
  /** On a node: requests to connect to another peer, per requesting peer per minute. */
  readonly connectsPerMinute: number
  /** On a node: attempts to access a granted resource (`accessResource`) per peer per minute. */
  readonly viewsPerMinute: number
  /** On a node: concurrent connections that it relays between peers that cannot dial each other. */
  readonly relaysMax: number
  /** On a node: concurrent relayed connections initiated by one peer. */
  readonly relaysOfPeerMax: number
  /** On a node: the bandwidth of one relayed connection. Relaying shares a thread with the Raft log. */
  readonly relayBytesPerSecond: number
  /** On a node: a relayed connection is closed after this many bytes. */
  readonly relayBytesMax: number
  /** On a peer: concurrent downloads. Additional downloads are queued. */
  readonly transfersMax: number
  /** On a peer: the size of the download cache on disk. The least recently used file is evicted first. */
  readonly cacheBytesMax: number
}

const mebibyte = 1024 * 1024

/** @category configuration */
export const defaultPeerLimits: PeerLimits = {
  resourcesMax: 1000,
  requestsMax: 100,
  grantsMax: 10_000,
  connectsPerMinute: 60,
  viewsPerMinute: 600,
  relaysMax: 16,
  relaysOfPeerMax: 2,
  relayBytesPerSecond: 8_000_000,
  relayBytesMax: 256 * mebibyte,
  transfersMax: 4,
  cacheBytesMax: 1024 * mebibyte
}

/**
 * To change a limit, provide `Layer.succeed(PeerLimits, { ...defaultPeerLimits, relaysMax: 64 })`.
 *
 * @category configuration
 */
export const PeerLimits = Context.Reference<PeerLimits>("@distri/core/peer/PeerLimits", {
  defaultValue: () => defaultPeerLimits
})

const checkLimits = Options.checker(
  "PeerLimits",
  Options.each(defaultPeerLimits, Options.nonNegative)
)

/** The provided limits, checked, and with a default for each that is not set. @internal */
export const currentPeerLimits: Effect.Effect<PeerLimits> = Effect.map(PeerLimits, (limits) => {
  checkLimits(limits)
  return withDefaults(defaultPeerLimits, limits)
})

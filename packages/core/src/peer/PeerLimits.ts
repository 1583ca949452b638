/** The limits of peers, and of the nodes that serve them. A layer reads them once, when it is built. */
import * as Context from "effect/Context"

/**
 * @category configuration
 * @since 0.1.0
 */
export interface PeerLimits {
  /** Node: catalog entries of one owner. */
  readonly resourcesMax: number
  /** Node: open requests of one viewer. */
  readonly requestsMax: number
  /** Node: grants of one owner. A grant that has ended counts for 30 more days. */
  readonly grantsMax: number
  /** Node: connections that one peer asks for in a minute. */
  readonly connectsPerMinute: number
  /** Node: views that one peer asks for in a minute. */
  readonly viewsPerMinute: number
  /** Node: connections that it relays at once. */
  readonly relaysMax: number
  /** Node: how many of these one peer has asked for. */
  readonly relaysOfPeerMax: number
  /** Node: the speed of one relayed connection. Relaying shares a thread with the log. */
  readonly relayBytesPerSecond: number
  /** Node: a relayed connection is closed after this many bytes. */
  readonly relayBytesMax: number
  /** Peer: downloads at once. Further ones wait. */
  readonly transfersMax: number
  /** Peer: ciphertext of other owners on its disk. The least recently used is deleted first. */
  readonly cacheBytesMax: number
}

const mebibyte = 1024 * 1024

/**
 * @category configuration
 * @since 0.1.0
 */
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
 * To change one, provide `Layer.succeed(PeerLimits, { ...defaultPeerLimits, relaysMax: 64 })`.
 *
 * @category configuration
 * @since 0.1.0
 */
export const PeerLimits = Context.Reference<PeerLimits>("@distri/core/peer/PeerLimits", {
  defaultValue: () => defaultPeerLimits
})

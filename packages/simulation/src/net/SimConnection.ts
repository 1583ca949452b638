/**
 * A simulated TCP connection: two byte streams, and what each side observes when the other side closes,
 * crashes or loses power.
 *
 * **Gotchas**
 *
 * A connection can be half-open: the remaining side notices only if it sends data and receives a reset. A
 * reset sent across a network partition is lost, as in real TCP.
 */
import type { Host } from "./Host.ts"
import type { Link } from "./Link.ts"
import type { SimProcess } from "../kernel/SimProcess.ts"
import { resetError, closedError } from "./socketErrors.ts"
import { SimStream, type Route } from "./SimStream.ts"

/** The machine and process at one end of a connection. */
export interface Endpoint {
  readonly host: Host
  readonly process: SimProcess
}

/** One side of a connection. */
export interface Side extends Endpoint {
  readonly incoming: SimStream
  readonly outgoing: SimStream
  /** This side has discarded its state of the connection. */
  isClosed: boolean
  /** This side has sent its FIN, so it does not answer the other side's FIN with a reset. */
  sentFin: boolean
}

export class SimConnection {
  /** `client` dialed, and `server` accepted. */
  readonly client: Side
  readonly server: Side
  /** The pseudo-process that owns the network's timers. */
  private readonly networkProcess: SimProcess
  private readonly links: readonly [forward: Link, reverse: Link]
  /** How long a sender waits for an acknowledgement before it drops the connection. */
  private readonly ackTimeoutMs: number

  constructor(
    networkProcess: SimProcess,
    client: Endpoint,
    server: Endpoint,
    links: readonly [forward: Link, reverse: Link]
  ) {
    this.networkProcess = networkProcess
    this.links = links
    const [forward, reverse] = links
    const { giveUpMinMs, giveUpMaxMs } = forward.profile
    this.ackTimeoutMs = forward.random.between(giveUpMinMs, giveUpMaxMs)
    const toServer = this.makeStream({ networkProcess, forward, reverse }, client, server, () => [
      this.client,
      this.server
    ])
    const toClient = this.makeStream(
      { networkProcess, forward: reverse, reverse: forward },
      server,
      client,
      () => [this.server, this.client]
    )
    this.client = {
      ...client,
      incoming: toClient,
      outgoing: toServer,
      isClosed: false,
      sentFin: false
    }
    this.server = {
      ...server,
      incoming: toServer,
      outgoing: toClient,
      isClosed: false,
      sentFin: false
    }
  }

  get isFullyClosed(): boolean {
    return this.client.isClosed && this.server.isClosed
  }

  sideOf(process: SimProcess): Side | undefined {
    return [this.client, this.server].find((side) => side.process === process && !side.isClosed)
  }

  /** Sends the written data and then a FIN. If this side has unread data, aborts instead, as TCP does. */
  close(side: Side): void {
    if (side.isClosed) return
    if (side.incoming.hasUnread) return this.abort(side)
    side.isClosed = true
    side.sentFin = true
    side.incoming.stopReading(closedError)
    side.outgoing.finish()
  }

  /** Drops this side and sends a reset to the other side. */
  abort(side: Side): void {
    if (side.isClosed) return
    this.dropSilently(side)
    this.sendReset(side)
  }

  /** Drops this side without notifying the other side. */
  dropSilently(side: Side): void {
    if (side.isClosed) return
    side.isClosed = true
    // Stop sending first. Otherwise the program could react to the read error by sending more data.
    side.outgoing.dropUnsent()
    side.incoming.stopReading(resetError)
  }

  /** Drops this side after a power loss. Unlike `dropSilently`, fails no read: the process has ended. */
  powerOff(side: Side): void {
    side.isClosed = true
    side.outgoing.dropUnsent()
  }

  /** Resets both sides. A random prefix of the data in flight is delivered before the error. */
  reset(): void {
    for (const side of [this.client, this.server]) {
      side.incoming.truncateInFlight()
      this.dropSilently(side)
    }
  }

  private makeStream(
    route: Route,
    from: Endpoint,
    to: Endpoint,
    // A function, because the sides are created after their streams.
    sides: () => readonly [from: Side, to: Side]
  ): SimStream {
    let isAckTimerSet = false
    return new SimStream(route, {
      sender: from.process,
      receiver: to.process,
      onPacket: (isFin) => {
        const [, receiver] = sides()
        const isReceiverOpen = !receiver.isClosed
        const completesClose = isFin && receiver.sentFin
        if (!isReceiverOpen && !completesClose) this.sendReset(receiver)
        return isReceiverOpen
      },
      onUnacknowledged: () => {
        if (isAckTimerSet) return
        isAckTimerSet = true
        this.networkProcess.kernel.setTimer(this.networkProcess, this.ackTimeoutMs, () => {
          isAckTimerSet = false
          const [sender] = sides()
          const isStillCut = route.forward.isCut || route.reverse.isCut
          if (isStillCut) this.dropSilently(sender)
        })
      }
    })
  }

  /** Sends a TCP reset to the other side. */
  private sendReset(from: Side): void {
    const other = from === this.client ? this.server : this.client
    const [toServer, toClient] = this.links
    const link = from === this.client ? toServer : toClient
    if (from.host.isPoweredOff || link.isCut) return
    const { kernel } = this.networkProcess
    kernel.setTimer(this.networkProcess, link.drawDelayMs(kernel.nowMs, /* bytes */ 1), () =>
      this.dropSilently(other)
    )
  }
}

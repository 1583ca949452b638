/**
 * A simulated TCP connection: two byte streams, and what each side observes when the other side closes,
 * crashes or loses power.
 *
 * **Gotchas**
 *
 * A connection can be half-open: the remaining side notices only if it sends data and receives a reset. A
 * reset sent over a cut link is lost, as in real TCP.
 */
import type { Host } from "./Host.ts"
import type { Link } from "./Link.ts"
import type { SimProcess } from "../kernel/SimProcess.ts"
import { broken, refused } from "./socketErrors.ts"
import { SimStream, type Way } from "./SimStream.ts"

/** The machine and process at one end of a connection. */
export interface Place {
  readonly host: Host
  readonly process: SimProcess
}

/** One side of a connection. */
export interface Side extends Place {
  readonly incoming: SimStream
  readonly outgoing: SimStream
  /** This side has discarded its state of the connection. */
  isGone: boolean
  /** This side has sent its FIN, so it does not answer the other side's FIN with a reset. */
  saidEnd: boolean
}

export class SimConnection {
  readonly left: Side
  readonly right: Side
  private readonly net: SimProcess
  private readonly links: readonly [there: Link, back: Link]
  private readonly giveUpMs: number

  constructor(net: SimProcess, from: Place, to: Place, links: readonly [there: Link, back: Link]) {
    this.net = net
    this.links = links
    const [there, back] = links
    const { giveUpMinMs, giveUpMaxMs } = there.profile
    this.giveUpMs = there.random.between(giveUpMinMs, giveUpMaxMs)
    const forth = this.stream({ net, there, back }, from, to, () => [this.left, this.right])
    const home = this.stream({ net, there: back, back: there }, to, from, () => [
      this.right,
      this.left
    ])
    this.left = { ...from, incoming: home, outgoing: forth, isGone: false, saidEnd: false }
    this.right = { ...to, incoming: forth, outgoing: home, isGone: false, saidEnd: false }
  }

  get isOver(): boolean {
    return this.left.isGone && this.right.isGone
  }

  sideOf(process: SimProcess): Side | undefined {
    return [this.left, this.right].find((side) => side.process === process && !side.isGone)
  }

  /** Closes a side gracefully: written data arrives, then the end of the stream. With unread data, aborts. */
  close(side: Side): void {
    if (side.isGone) return
    if (side.incoming.hasUnread) return this.abort(side)
    side.isGone = true
    side.saidEnd = true
    side.incoming.stopReading(refused)
    side.outgoing.finish()
  }

  /** Drops this side and sends a reset to the other side. */
  abort(side: Side): void {
    if (side.isGone) return
    this.lose(side)
    this.sendReset(side)
  }

  /** Drops this side without notifying the other side. */
  lose(side: Side): void {
    if (side.isGone) return
    side.isGone = true
    // Stop sending first. Otherwise the program could react to the read error by sending more data.
    side.outgoing.vanish()
    side.incoming.stopReading(broken)
  }

  /** Drops this side because its machine lost power. */
  vanish(side: Side): void {
    side.isGone = true
    side.outgoing.vanish()
  }

  /** Breaks both sides. A random prefix of the data in flight is delivered before the error. */
  reset(): void {
    for (const side of [this.left, this.right]) {
      side.incoming.tear()
      this.lose(side)
    }
  }

  private stream(
    way: Way,
    from: Place,
    to: Place,
    sides: () => readonly [from: Side, to: Side]
  ): SimStream {
    let isStuck = false
    return new SimStream(way, {
      sender: from.process,
      receiver: to.process,
      takes: (isEnd) => {
        const [, receiver] = sides()
        if (receiver.isGone && !(isEnd && receiver.saidEnd)) this.sendReset(receiver)
        return !receiver.isGone
      },
      onStuck: () => {
        if (isStuck) return
        isStuck = true
        this.net.kernel.setTimer(this.net, this.giveUpMs, () => {
          isStuck = false
          if (way.there.isCut || way.back.isCut) this.lose(sides()[0])
        })
      }
    })
  }

  /** Sends a TCP reset to the other side. */
  private sendReset(from: Side): void {
    const other = from === this.left ? this.right : this.left
    const link = from === this.left ? this.links[0] : this.links[1]
    if (from.host.isDark || link.isCut) return
    const { kernel } = this.net
    kernel.setTimer(this.net, link.delayMs(kernel.nowMs, 1), () => this.lose(other))
  }
}

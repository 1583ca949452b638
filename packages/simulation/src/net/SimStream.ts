/**
 * One direction of a simulated TCP connection. It delivers bytes in order at the speed of the link, and
 * blocks the writer while the receive window is full.
 *
 * ```
 *   write --> in flight (timers) --> arrived --> read
 *     ^                                           |
 *     +------ window update, on reverse link -----+
 * ```
 */
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import type * as Socket from "effect/socket/Socket"
import type { SimProcess } from "../kernel/SimProcess.ts"
import type { Timer } from "../kernel/TimerHeap.ts"
import type { Link } from "./Link.ts"
import { resetError, endOfStream, closedError } from "./socketErrors.ts"

/** The links between a sender and a receiver. */
export interface Route {
  /** The network's pseudo-process. It never crashes, so packets in flight outlive their sender. */
  readonly net: SimProcess
  readonly forward: Link
  readonly reverse: Link
}

/** The processes at both ends of the stream, and callbacks to its connection. */
export interface Ends {
  readonly sender: SimProcess
  readonly receiver: SimProcess
  /** Called when a packet arrives. Returns whether the receiving side is still open. */
  readonly onPacket: (isEnd: boolean) => boolean
  /** Called when a packet is sent that cannot be acknowledged, because a partition cuts one of the links. */
  readonly onUnacknowledged: () => void
}

interface Packet {
  /** Undefined: the end of the stream. */
  readonly bytes: Uint8Array | undefined
  /** The timer of the arrival. Undefined while the packet waits at the sender for a cut link. */
  timer: Timer | undefined
}

type ReadResult = Effect.Effect<Arr.NonEmptyReadonlyArray<Uint8Array>, Socket.SocketError>
type WriteResult = Effect.Effect<void, Socket.SocketError>

const windowBytes = 64 * 1024
const packetMaxBytes = 16 * 1024

export class SimStream {
  private readonly route: Route
  private readonly ends: Ends
  private readonly inFlight: Array<Packet> = []
  private lastArrivalMs = 0
  private unreadBytes = 0
  private arrived: Array<Uint8Array> = []
  private writeError: Socket.SocketError | undefined = undefined
  private readError: Socket.SocketError | undefined = undefined
  private resumeWriter: ((result: WriteResult) => void) | undefined = undefined
  private resumeReader: ((read: ReadResult) => void) | undefined = undefined

  constructor(route: Route, ends: Ends) {
    this.route = route
    this.ends = ends
  }

  get hasUnread(): boolean {
    return this.arrived.length > 0
  }

  readonly read: ReadResult = Effect.callback((resume) => {
    this.resumeReader = resume
    this.wakeReader()
    return Effect.sync(() => {
      if (this.resumeReader === resume) this.resumeReader = undefined
    })
  })

  write(bytes: Uint8Array): WriteResult {
    return Effect.callback((resume) => {
      if (!this.ends.sender.isAlive) return
      if (this.writeError !== undefined) return resume(Effect.fail(closedError))
      this.unreadBytes += bytes.length
      for (const piece of this.splitIntoPackets(bytes)) this.send(piece)
      if (this.unreadBytes <= windowBytes) return resume(Effect.void)
      this.resumeWriter = resume
      return Effect.sync(() => {
        if (this.resumeWriter === resume) this.resumeWriter = undefined
      })
    })
  }

  /** Ends the stream. Data written earlier still arrives. */
  finish(): void {
    if (this.writeError !== undefined) return
    this.stopSending(closedError)
    this.send(undefined)
  }

  stopSending(error: Socket.SocketError): void {
    if (this.writeError !== undefined) return
    this.writeError = error
    this.wakeWriter(Effect.fail(closedError))
  }

  /** Discards unread data and fails the reader with `error`. */
  stopReading(error: Socket.SocketError): void {
    if (this.readError !== undefined && this.readError !== endOfStream) return
    this.arrived = []
    this.readError = error
    this.ends.receiver.deliver(() => this.wakeReader())
  }

  /** Delivers a random prefix of the bytes in flight now, and drops the rest. */
  truncateInFlight(): void {
    let bytes = this.route.forward.random.below(
      1 + this.inFlight.reduce((sum, packet) => sum + (packet.bytes?.length ?? 0), 0)
    )
    for (const { bytes: sent, timer } of this.inFlight.splice(0)) {
      if (timer !== undefined) this.route.net.kernel.cancel(timer)
      if (sent === undefined || bytes === 0) continue
      this.bufferForReader(sent.subarray(0, bytes))
      bytes -= Math.min(bytes, sent.length)
    }
  }

  /** Fails the writer and drops the packets that have not left the sender's machine. */
  dropUnsent(): void {
    this.stopSending(resetError)
    const sent = this.inFlight.filter(({ timer }) => timer !== undefined)
    this.inFlight.splice(0, Infinity, ...sent)
  }

  readonly resend = (): void => {
    for (const packet of this.inFlight) if (packet.timer === undefined) this.transmit(packet)
  };

  private *splitIntoPackets(bytes: Uint8Array): Iterable<Uint8Array> {
    const { random } = this.route.forward
    const isSplit = random.chance(this.route.forward.profile.splitRatio)
    const first = random.below(bytes.length)
    let at = 0
    if (isSplit && first > 0 && first < packetMaxBytes) yield bytes.subarray(0, (at = first))
    for (; at < bytes.length; at += packetMaxBytes) yield bytes.subarray(at, at + packetMaxBytes)
  }

  private send(bytes: Uint8Array | undefined): void {
    const packet: Packet = { bytes, timer: undefined }
    const { forward, reverse } = this.route
    this.inFlight.push(packet)
    if (forward.isCut) forward.resendWhenRestored(this)
    else this.transmit(packet)
    if (forward.isCut || reverse.isCut) this.ends.onUnacknowledged()
  }

  private transmit(packet: Packet): void {
    const { forward, net } = this.route
    const { kernel } = net
    const atMs = kernel.nowMs + forward.delayMs(kernel.nowMs, packet.bytes?.length ?? 1)
    this.lastArrivalMs = Math.max(this.lastArrivalMs, atMs)
    packet.timer = kernel.setTimer(net, this.lastArrivalMs - kernel.nowMs, () => this.arrive())
  }

  private arrive(): void {
    const { bytes } = this.inFlight.shift()!
    const { hash } = this.route.net.kernel
    hash.mix(this.route.forward.number)
    if (bytes !== undefined) hash.mixBytes(bytes)
    if (!this.ends.onPacket(bytes === undefined)) return
    if (bytes !== undefined) return this.bufferForReader(bytes)
    this.readError ??= endOfStream
    this.ends.receiver.deliver(() => this.wakeReader())
  }

  private bufferForReader(bytes: Uint8Array): void {
    if (this.readError !== undefined) return
    this.arrived.push(bytes)
    this.ends.receiver.deliver(() => this.wakeReader())
  }

  private wakeReader(): void {
    const resume = this.resumeReader
    if (resume === undefined) return
    if (Arr.isArrayNonEmpty(this.arrived)) {
      const chunks = this.arrived
      this.arrived = []
      this.resumeReader = undefined
      this.freeWindow(chunks)
      resume(Effect.succeed(chunks))
    } else if (this.readError !== undefined) {
      this.resumeReader = undefined
      resume(Effect.fail(this.readError))
    }
  }

  /**
   * Frees window space for bytes that were read. If the window was full, notifies the writer over the reverse
   * link.
   */
  private freeWindow(chunks: ReadonlyArray<Uint8Array>): void {
    const wasFull = this.unreadBytes > windowBytes
    for (const { length } of chunks) this.unreadBytes -= length
    if (!wasFull || this.unreadBytes > windowBytes) return
    const { reverse } = this.route
    if (reverse.isCut) reverse.resendWhenRestored({ resend: () => this.sendWindowUpdate() })
    else this.sendWindowUpdate()
  }

  private sendWindowUpdate(): void {
    const { reverse, net } = this.route
    const { kernel } = net
    kernel.setTimer(net, reverse.delayMs(kernel.nowMs, 1), () => {
      if (this.unreadBytes <= windowBytes) this.wakeWriter(Effect.void)
    })
  }

  private wakeWriter(result: WriteResult): void {
    const resume = this.resumeWriter
    if (resume === undefined) return
    this.resumeWriter = undefined
    this.ends.sender.deliver(() => resume(result))
  }
}

/**
 * One direction of a simulated TCP connection. It delivers bytes in order at the speed of the link, and
 * blocks the writer while the receive window is full.
 *
 * ```
 *   write --> in flight (timers) --> buffer  --> read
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
import { endOfStream, closedError } from "./socketErrors.ts"

/** The links between a sender and a receiver. */
export interface Route {
  /** The network's pseudo-process. It never crashes, so packets in flight outlive their sender. */
  readonly networkProcess: SimProcess
  readonly forward: Link
  readonly reverse: Link
}

/** The processes at both ends of the stream, and callbacks to its connection. */
export interface Endpoints {
  readonly sender: SimProcess
  readonly receiver: SimProcess
  /** Called when a packet arrives. Returns whether the receiving side is still open. */
  readonly onPacket: (isFin: boolean) => boolean
  /** Called when a packet is sent that cannot be acknowledged, because a partition cuts one of the links. */
  readonly onUnacknowledged: () => void
}

interface Packet {
  /** Undefined in a FIN, which ends the stream. */
  readonly bytes: Uint8Array | undefined
  /** The timer of the arrival. Undefined while a partition holds the packet at the sender. */
  timer: Timer | undefined
}

type ReadResult = Effect.Effect<Arr.NonEmptyReadonlyArray<Uint8Array>, Socket.SocketError>
type WriteResult = Effect.Effect<void, Socket.SocketError>

const windowBytes = 64 * 1024
const packetMaxBytes = 16 * 1024

export class SimStream {
  private readonly route: Route
  private readonly endpoints: Endpoints
  private readonly inFlight: Array<Packet> = []
  /** The latest scheduled arrival. No later packet may arrive before it. */
  private lastArrivalMs = 0
  /** Written but not yet read, whether in flight or in `receiveBuffer`. */
  private windowUsedBytes = 0
  private receiveBuffer: Array<Uint8Array> = []
  private hasStoppedSending = false
  private readError: Socket.SocketError | undefined = undefined
  private resumeWriter: ((result: WriteResult) => void) | undefined = undefined
  private resumeReader: ((result: ReadResult) => void) | undefined = undefined

  constructor(route: Route, endpoints: Endpoints) {
    this.route = route
    this.endpoints = endpoints
  }

  get hasUnread(): boolean {
    return this.receiveBuffer.length > 0
  }

  readonly read: ReadResult = Effect.callback((resume) => {
    this.resumeReader = resume
    this.wakeReader()
    return Effect.sync(() => {
      if (this.resumeReader === resume) this.resumeReader = undefined
    })
  })

  /** Supports one writer at a time: a second blocked write would leave the first one waiting forever. */
  write(bytes: Uint8Array): WriteResult {
    return Effect.callback((resume) => {
      // A process that has ended sends nothing, and its fiber is never resumed.
      if (!this.endpoints.sender.isAlive) return
      if (this.hasStoppedSending) return resume(Effect.fail(closedError))
      this.windowUsedBytes += bytes.length
      for (const payload of this.splitIntoPackets(bytes)) this.send(payload)
      if (this.windowUsedBytes <= windowBytes) return resume(Effect.void)
      this.resumeWriter = resume
      return Effect.sync(() => {
        if (this.resumeWriter === resume) this.resumeWriter = undefined
      })
    })
  }

  /** Ends the stream with a FIN. Data written earlier still arrives. */
  finish(): void {
    if (this.hasStoppedSending) return
    this.stopSending()
    this.send(undefined)
  }

  /** Fails the blocked writer and later writes. */
  stopSending(): void {
    if (this.hasStoppedSending) return
    this.hasStoppedSending = true
    this.wakeWriter(Effect.fail(closedError))
  }

  /** Discards unread data and fails reads with `error`. An earlier error stays, except `endOfStream`. */
  stopReading(error: Socket.SocketError): void {
    if (this.readError !== undefined && this.readError !== endOfStream) return
    this.receiveBuffer = []
    this.readError = error
    this.endpoints.receiver.deliver(() => this.wakeReader())
  }

  /** Immediately delivers a random prefix of the bytes in flight, and drops the rest. */
  truncateInFlight(): void {
    let bytesLeft = this.route.forward.random.below(
      1 + this.inFlight.reduce((sum, packet) => sum + (packet.bytes?.length ?? 0), 0)
    )
    for (const { bytes, timer } of this.inFlight.splice(0)) {
      if (timer !== undefined) this.route.networkProcess.kernel.cancel(timer)
      if (bytes === undefined || bytesLeft === 0) continue
      this.bufferForReader(bytes.subarray(0, bytesLeft))
      bytesLeft -= Math.min(bytesLeft, bytes.length)
    }
  }

  /** Fails the writer and drops the packets that have not left the sender's machine. */
  dropUnsent(): void {
    this.stopSending()
    const transmitted = this.inFlight.filter(({ timer }) => timer !== undefined)
    this.inFlight.splice(0, Infinity, ...transmitted)
  }

  /** Transmits the packets that a partition held back. The link calls this when the partition heals. */
  readonly resend = (): void => {
    for (const packet of this.inFlight) if (packet.timer === undefined) this.transmit(packet)
  };

  /** Sometimes ends the first packet at a random offset, so that readers see partial messages. */
  private *splitIntoPackets(bytes: Uint8Array): Iterable<Uint8Array> {
    const { random } = this.route.forward
    const isSplit = random.chance(this.route.forward.profile.splitRatio)
    const splitOffset = random.below(bytes.length)
    const firstBytes = isSplit && splitOffset < packetMaxBytes ? splitOffset : 0
    if (firstBytes > 0) yield bytes.subarray(0, firstBytes)
    for (let offset = firstBytes; offset < bytes.length; offset += packetMaxBytes)
      yield bytes.subarray(offset, offset + packetMaxBytes)
  }

  private send(bytes: Uint8Array | undefined): void {
    const packet: Packet = { bytes, timer: undefined }
    const { forward, reverse } = this.route
    this.inFlight.push(packet)
    if (forward.isCut) forward.resendWhenRestored(this)
    else this.transmit(packet)
    if (forward.isCut || reverse.isCut) this.endpoints.onUnacknowledged()
  }

  private transmit(packet: Packet): void {
    const { forward, networkProcess } = this.route
    const { kernel } = networkProcess
    const atMs = kernel.nowMs + forward.drawDelayMs(kernel.nowMs, packet.bytes?.length ?? 1)
    this.lastArrivalMs = Math.max(this.lastArrivalMs, atMs)
    packet.timer = kernel.setTimer(networkProcess, this.lastArrivalMs - kernel.nowMs, () =>
      this.onArrival()
    )
  }

  private onArrival(): void {
    const { bytes } = this.inFlight.shift()!
    const { hash } = this.route.networkProcess.kernel
    // Every arrival goes into the hash that identifies the run.
    hash.mix(this.route.forward.id)
    if (bytes !== undefined) hash.mixBytes(bytes)
    if (!this.endpoints.onPacket(bytes === undefined)) return
    if (bytes !== undefined) return this.bufferForReader(bytes)
    this.readError ??= endOfStream
    this.endpoints.receiver.deliver(() => this.wakeReader())
  }

  private bufferForReader(bytes: Uint8Array): void {
    if (this.readError !== undefined) return
    this.receiveBuffer.push(bytes)
    this.endpoints.receiver.deliver(() => this.wakeReader())
  }

  private wakeReader(): void {
    const resume = this.resumeReader
    if (resume === undefined) return
    if (Arr.isArrayNonEmpty(this.receiveBuffer)) {
      const chunks = this.receiveBuffer
      this.receiveBuffer = []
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
    const wasFull = this.windowUsedBytes > windowBytes
    for (const { length } of chunks) this.windowUsedBytes -= length
    if (!wasFull || this.windowUsedBytes > windowBytes) return
    const { reverse } = this.route
    if (reverse.isCut) reverse.resendWhenRestored({ resend: () => this.sendWindowUpdate() })
    else this.sendWindowUpdate()
  }

  private sendWindowUpdate(): void {
    const { reverse, networkProcess } = this.route
    const { kernel } = networkProcess
    kernel.setTimer(networkProcess, reverse.drawDelayMs(kernel.nowMs, 1), () => {
      if (this.windowUsedBytes <= windowBytes) this.wakeWriter(Effect.void)
    })
  }

  private wakeWriter(result: WriteResult): void {
    const resume = this.resumeWriter
    if (resume === undefined) return
    this.resumeWriter = undefined
    this.endpoints.sender.deliver(() => resume(result))
  }
}

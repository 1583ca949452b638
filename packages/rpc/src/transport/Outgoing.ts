/**
 * The sending half of a connection: a queue of frames, bounded in bytes. The frames of one event loop
 * tick form a batch, which is written at the end of the tick.
 *
 * A large batch is split into two writes, so that the other side can process the first half while this
 * side produces the second. If the queue is full, senders wait in arrival order.
 */
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import type { ByteSocket } from "./ByteSocket.ts"
import * as Framing from "./pure/Framing.ts"
import type { ConnectionLost } from "./Transport.ts"

interface WaitingSend {
  readonly frame: Framing.Frame
  readonly resume: (effect: Effect.Effect<void, ConnectionLost>) => void
}

/**
 * The minimum number of frames in an early write (the first half of a split batch). A smaller one is not
 * worth its system call, which takes as long as handling several requests.
 */
const earlyFlushFramesMin = 32

export class Outgoing {
  private readonly socket: ByteSocket
  private readonly maxBytes: number
  private readonly encoder = new Framing.Encoder()
  /** The bytes in `encoder` plus those of the write in flight. */
  private bufferedBytes = 0
  private inFlightBytes = 0
  private readonly waiting = new Set<WaitingSend>()
  private endReason: ConnectionLost | undefined
  /** The number of frames in the current batch. */
  private batchFrames = 0
  /** The frame count that triggers an early write: half the previous batch, but not below the minimum. */
  private earlyFlushAt = Infinity
  /** Whether a batch is open, which means that a call of `endBatch` will follow. */
  private isBatchOpen = false
  /** Whether the last write is still waiting for the socket to drain. */
  private isWriting = false

  constructor(socket: ByteSocket, maxBytes: number) {
    this.socket = socket
    this.maxBytes = maxBytes
  }

  /** Queues the frame eagerly, so call it inside `Effect.suspend`. */
  send(frame: Framing.Frame): Effect.Effect<void, ConnectionLost> {
    if (this.endReason !== undefined) return Effect.fail(this.endReason)
    if (this.offer(frame.head, frame.head.length, frame.body)) return Effect.void
    return Effect.callback((resume) => {
      const waiter: WaitingSend = { frame, resume }
      this.waiting.add(waiter)
      return Effect.sync(() => void this.waiting.delete(waiter))
    })
  }

  /**
   * Queues a frame synchronously, or returns `false` if it cannot. The frame is the first `headBytes` of
   * `head`, then `body`. If `head` is longer than that, it is copied, and the caller may reuse it at once.
   */
  offer(head: Uint8Array, headBytes: number, body: Uint8Array): boolean {
    const bytes = Framing.prefixBytes + headBytes + body.length
    if (this.endReason !== undefined || this.waiting.size > 0 || !this.hasRoom(bytes)) return false
    this.enqueue(head, headBytes, body)
    return true
  }

  /** Closes gracefully: waiting senders fail with `reason`, and queued frames are still written. */
  finish(reason: ConnectionLost): void {
    if (this.endReason !== undefined) return
    this.rejectSenders(reason)
    this.endIfFlushed()
  }

  /** Aborts: waiting senders fail, and queued frames are dropped. */
  fail(reason: ConnectionLost): void {
    this.rejectSenders(this.endReason ?? reason)
    this.encoder.take()
  }

  /** Called when the socket can accept another write. */
  onDrain(): void {
    this.isWriting = false
    this.bufferedBytes -= this.inFlightBytes
    this.inFlightBytes = 0
    this.admitWaitingSends()
    if (this.bufferedBytes > 0) this.scheduleBatch()
    else this.endIfFlushed()
  }

  /**
   * Opens a batch, unless one is already open or a write is in flight. If this returns `true`, the caller
   * must call `endBatch`.
   */
  beginBatch(): boolean {
    if (this.isBatchOpen || this.isWriting) return false
    this.isBatchOpen = true
    return true
  }

  /** Writes the frames of the current batch. If a write is in flight, `onDrain` schedules them instead. */
  readonly endBatch = (): void => {
    this.isBatchOpen = false
    if (this.batchFrames > 0)
      this.earlyFlushAt = Math.max(earlyFlushFramesMin, this.batchFrames >>> 1)
    this.batchFrames = 0
    if (!this.isWriting) this.flush()
  }

  private rejectSenders(reason: ConnectionLost): void {
    this.endReason = reason
    for (const { resume } of this.waiting) resume(Effect.fail(reason))
    this.waiting.clear()
  }

  private endIfFlushed(): void {
    if (this.endReason !== undefined && this.bufferedBytes === 0) this.socket.end()
  }

  private scheduleBatch(): void {
    if (this.beginBatch()) this.socket.defer(this.endBatch)
  }

  private flush(): void {
    const buffers = this.encoder.take()
    if (!Arr.isArrayNonEmpty(buffers)) return
    this.inFlightBytes = this.bufferedBytes
    this.isWriting = true
    const isDrained = this.socket.write(buffers)
    if (isDrained) this.onDrain()
  }

  private admitWaitingSends(): void {
    for (const waiter of this.waiting) {
      const { body, head } = waiter.frame
      if (!this.hasRoom(Framing.encodedBytes(waiter.frame))) break
      this.waiting.delete(waiter)
      this.enqueue(head, head.length, body)
      waiter.resume(Effect.void)
    }
  }

  /** A frame longer than `maxBytes` is accepted once the queue is empty. */
  private hasRoom(bytes: number): boolean {
    return this.bufferedBytes === 0 || this.bufferedBytes + bytes <= this.maxBytes
  }

  private enqueue(head: Uint8Array, headBytes: number, body: Uint8Array): void {
    this.encoder.add(head, headBytes, body)
    this.bufferedBytes += Framing.prefixBytes + headBytes + body.length
    this.scheduleBatch()
    if (++this.batchFrames === this.earlyFlushAt && !this.isWriting) this.flush()
  }
}

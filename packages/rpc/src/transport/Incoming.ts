/**
 * The receiving half of a connection: decodes bytes into frames, and delivers them to the pending
 * `receive` or `consume`.
 *
 * While there is no receiver, the socket is paused. Frames that were already read are buffered for the
 * next receiver.
 */
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import { invariant } from "../base/invariant.ts"
import type { ByteSocket } from "./ByteSocket.ts"
import * as Framing from "./pure/Framing.ts"
import { type Connection, ConnectionLost, FrameTooLarge, type FrameHandler } from "./Transport.ts"

type Frames = Arr.NonEmptyReadonlyArray<Uint8Array>
type EndReason = ConnectionLost | FrameTooLarge

interface Options {
  readonly socket: ByteSocket
  /** The other side's address, for errors. */
  readonly remote: string
  readonly frameMaxBytes: number
  /** Called when the first complete frame arrives. */
  readonly onFirstFrame?: (() => void) | undefined
  /** Called when the other side sends an invalid frame length. The stream cannot be decoded further. */
  readonly onInvalidLength: (reason: EndReason) => void
}

interface Receiver {
  /** Accepts frames. Must clear `Incoming.receiver` unless it is ready for more. */
  readonly onFrames: (frames: Frames) => void
  readonly fail: (reason: EndReason) => void
}

export class Incoming {
  private readonly options: Options
  private readonly decoder: Framing.Decoder
  /** Undelivered frames. Invariant: empty while there is a receiver. */
  private buffered: Array<Uint8Array> = []
  private receiver: Receiver | undefined
  private endReason: EndReason | undefined
  private hasReceivedFrame = false
  /** Supplies the buffers for large frames. Set by `Connection.placeLarge`. */
  destinationFor: Framing.DestinationFor | undefined

  constructor(options: Options) {
    this.options = options
    this.decoder = new Framing.Decoder(options.frameMaxBytes, () =>
      // `destinationFor` must run after all earlier frames were delivered. Without a receiver, some may
      // still be in `buffered`.
      this.receiver === undefined ? undefined : this.destinationFor
    )
  }

  get hasPartialFrame(): boolean {
    return this.decoder.hasPartialFrame
  }

  /** Lowers the size limit for the next frame only. */
  limitNext(maxBytes: number): void {
    this.decoder.limitNext(maxBytes)
  }

  readonly receive: Connection["receive"] = Effect.callback((resume) =>
    this.register({
      onFrames: (frames) => {
        this.receiver = undefined
        resume(Effect.succeed(frames))
      },
      fail: (reason) => resume(Effect.fail(reason))
    })
  )

  consume<E = never>(handler: FrameHandler<E>): Effect.Effect<never, EndReason | E> {
    // The fiber wakes only when `handler` returns an effect, or when the connection ends.
    const consumeUntilFollowUp = Effect.callback<void, EndReason | E>((resume) => {
      const receiver: Receiver = {
        onFrames: (frames) => {
          const followUp = tryHandle(handler, frames)
          if (followUp === undefined) return
          if (this.receiver === receiver) this.receiver = undefined
          resume(followUp)
        },
        fail: (reason) => resume(Effect.fail(reason))
      }
      return this.register(receiver)
    })
    return Effect.forever(consumeUntilFollowUp, { disableYield: true })
  }

  /** Decodes a chunk and delivers its frames. Returns whether the socket may reuse the chunk's memory. */
  push(chunk: Uint8Array): boolean {
    if (this.endReason !== undefined) return true
    const { frames, invalidLength } = this.decoder.push(chunk)
    if (Arr.isArrayNonEmpty(frames)) {
      if (!this.hasReceivedFrame) this.options.onFirstFrame?.()
      this.hasReceivedFrame = true
      if (this.receiver === undefined) this.buffered.push(...frames)
      else this.receiver.onFrames(frames)
    }
    if (invalidLength !== undefined)
      this.options.onInvalidLength(this.errorForLength(invalidLength))
    this.pauseIfIdle()
    // `releaseChunk` copies the start of a large frame into a buffer from `destinationFor`, which needs a
    // receiver. It returns false if a frame is a view of the chunk.
    return this.receiver !== undefined && this.decoder.releaseChunk()
  }

  /**
   * Reads and discards all further input, and fails the receiver, if any, with `reason`. Closing a socket
   * with unread bytes would reset the connection, and could lose data that this side has written.
   */
  discard(reason: ConnectionLost): void {
    this.buffered = []
    this.fail(reason)
    this.options.socket.resume()
  }

  /** Marks the connection as ended. Receivers get the buffered frames first, and then `reason`. */
  fail(reason: EndReason): void {
    if (this.endReason !== undefined) return
    this.endReason = reason
    const { receiver } = this
    this.receiver = undefined
    receiver?.fail(reason)
  }

  /**
   * Installs `receiver`. If it has to wait for frames, returns the effect that removes it on
   * interruption.
   */
  private register(receiver: Receiver): Effect.Effect<void> | undefined {
    invariant(this.receiver === undefined, "TR4: one fiber at a time receives from a connection")
    this.receiver = receiver
    const { buffered } = this
    if (Arr.isArrayNonEmpty(buffered)) {
      this.buffered = []
      receiver.onFrames(buffered)
      const isReadyForMore = this.receiver === receiver
      if (!isReadyForMore) return undefined
    }
    if (this.endReason !== undefined) {
      this.receiver = undefined
      receiver.fail(this.endReason)
      return undefined
    }
    this.options.socket.resume()
    return Effect.sync(() => {
      if (this.receiver !== receiver) return
      this.receiver = undefined
      this.pauseIfIdle()
    })
  }

  private pauseIfIdle(): void {
    if (this.receiver === undefined && this.endReason === undefined) this.options.socket.pause()
  }

  private errorForLength(bytes: number): EndReason {
    const { remote } = this.options
    const { nextMaxBytes: maxBytes } = this.decoder
    if (bytes > 0) return new FrameTooLarge({ remote, bytes, maxBytes })
    const detail = "the other side sent an empty frame"
    return new ConnectionLost({ remote, reason: "Broken", detail })
  }
}

/** Turns an exception in `handler` into a defect of the consuming fiber, so it does not reach the socket. */
const tryHandle = <E>(
  handler: FrameHandler<E>,
  frames: Frames
): Effect.Effect<void, E> | undefined => {
  try {
    return handler(frames)
  } catch (defect) {
    return Effect.die(defect)
  }
}

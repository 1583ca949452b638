/**
 * One end of a streaming call, on the client or on the node. Writes items as far as flow control allows
 * (`pure/Window.ts` limits the unacknowledged items and bytes), and reads the items from the other end.
 *
 * ```
 *   writer                          reader
 *   Items (count, batch) ...  -->
 *                             <--   Credit (items, bytes)   acknowledges processed items
 *   End                       -->                           from the caller; a node ends with a Reply
 * ```
 *
 * The connection never waits for a reader, so a slow stream holds up no other call.
 */
import * as Arr from "effect/Array"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Stream from "effect/Stream"
import { monotonicMsOf } from "../base/monotonicMs.ts"
import { Signal } from "../base/Signal.ts"
import { BodyTooLarge } from "../request/RpcError.ts"
import { type Connection, offer } from "../transport/Transport.ts"
import * as Window from "./pure/Window.ts"
import * as Wire from "./Wire.ts"

/** Encodes up to `itemsMax` items as one batch. */
export interface Encoder<E> {
  readonly itemsMax: number
  readonly encode: (items: ReadonlyArray<unknown>) => Effect.Effect<Uint8Array, E>
}

export interface Decoder<E> {
  readonly decode: (batch: Uint8Array) => Effect.Effect<ReadonlyArray<unknown>, E>
  /** Called when the reader has processed all decoded items. */
  readonly release?: () => void
}

/** Adapts an item codec so that each batch holds one item. */
export const unbatched = <E, E2>(codec: {
  readonly encode: (item: unknown) => Effect.Effect<Uint8Array, E>
  readonly decode: (bytes: Uint8Array) => Effect.Effect<unknown, E2>
}): Encoder<E> & Decoder<E2> => ({
  itemsMax: 1,
  // A copy: the stream's producer may reuse its buffer before the socket has written it.
  encode: ([item]) => Effect.mapEager(codec.encode(item), (bytes) => new Uint8Array(bytes)),
  decode: (bytes) => Effect.mapEager(codec.decode(bytes), Arr.of)
})

interface Batch extends Window.Amount {
  readonly body: Uint8Array
}

/** `E` is the error type of the incoming stream. */
export class Duplex<E = never> {
  readonly #connection: Connection
  readonly #requestId: number

  #unacknowledgedSent = Window.zero
  readonly #writable = Latch.makeUnsafe(true)
  /** The number of sent items that the other end has acknowledged. */
  acknowledged = 0

  #unacknowledgedReceived = Window.zero
  #batches: Array<Batch> = []
  /** Decoded items that the reader has not pulled. `#decodedBytes` is acknowledged once none is left. */
  #decoded: Array<unknown> = []
  #decodedBytes = 0
  /** What the reader gets after the last item: an error, or `Done`. Undefined while the stream is open. */
  #end: Effect.Effect<never, E | Cause.Done> | undefined
  readonly #readerWakeup = new Signal(true)
  /** When the reader has last closed `#readerWakeup`. */
  #waitsSinceMs = 0
  /** The number of items delivered to the reader. */
  received = 0

  constructor(connection: Connection, requestId: number) {
    this.#connection = connection
    this.#requestId = requestId
  }

  /** Handles a frame from the other end. If the frame violates the protocol, returns the reason. */
  handleFrame(message: Wire.StreamMessage): string | undefined {
    if (message._tag === "End") return void this.end(Cause.done())
    if (message._tag === "Credit") {
      if (!Window.includes(this.#unacknowledgedSent, message))
        return "credit for items that were not sent"
      this.#unacknowledgedSent = Window.minus(this.#unacknowledgedSent, message)
      this.acknowledged += message.items
      if (Window.hasRoom(this.#unacknowledgedSent)) this.#writable.openUnsafe()
    } else if (this.#end === undefined) {
      // An `Items` frame. After the incoming stream has ended, such frames are dropped.
      if (!Window.allowsBatch(this.#unacknowledgedReceived, message.items))
        return "items without credit"
      const batch = {
        items: message.items,
        bytes: message.body.length,
        body: copyIfSmallView(message.body)
      }
      this.#unacknowledgedReceived = Window.plus(this.#unacknowledgedReceived, batch)
      this.#batches.push(batch)
    }
    // A `Credit` wakes the reader too, and so restarts its timeout.
    this.#readerWakeup.open()
  }

  /** Ends the incoming stream with `end`, after the buffered items. Later calls have no effect. */
  end(end: Effect.Effect<never, E | Cause.Done>): void {
    this.#end ??= end
    this.#readerWakeup.open()
  }

  /** Like `end`, but discards the buffered items, unless the stream has already ended. */
  abort(end: Effect.Effect<never, E>): void {
    if (this.#end === undefined) {
      this.#batches = []
      this.#decoded = []
    }
    this.end(end)
  }

  /**
   * The incoming items. An item is acknowledged only after the reader pulls again, so with a `chunkSize` of 1
   * the writer learns exactly which items were processed. With `Infinity`, small items share one credit, which halves
   * the frames of a stream that trickles.
   */
  read(decoder: Decoder<E>, chunkSize: number): Stream.Stream<unknown, E> {
    const isExact = chunkSize < Infinity
    let receivedAtLastCredit = 0
    let lastRefillMs = -Infinity
    const takeChunk = () => {
      const items = this.#decoded.splice(0, chunkSize) as Arr.NonEmptyArray<unknown>
      this.received += items.length
      return Effect.succeed(items)
    }
    // These effects are built once, so that a reader that waits holds almost no new objects.
    const nextChunk: Effect.Effect<Arr.NonEmptyArray<unknown>, E | Cause.Done> = Effect.clockWith(
      (clock) => {
        if (this.#decoded.length > 0) return takeChunk()
        decoder.release?.()
        if (this.#batches.length > 0) return afterDecoding
        this.#readerWakeup.close()
        this.#waitsSinceMs = monotonicMsOf(clock)
        return this.#end ?? afterNextFrame
      }
    )
    const afterDecoding = Effect.andThen(this.#decodeBatches(decoder), nextChunk)
    // The yield lets the connection handle the remaining frames of the same socket read first.
    const afterNextFrame = Effect.andThen(
      this.#readerWakeup.await,
      Effect.andThen(Effect.yieldNow, afterDecoding)
    )
    const pull = Effect.clockWith((clock) => {
      const nowMs = monotonicMsOf(clock)
      if (this.#decoded.length > 0 && nowMs - lastRefillMs < acknowledgeEveryMs) return takeChunk()
      lastRefillMs = nowMs
      const items = this.received - receivedAtLastCredit
      if (items === 0 || !(isExact || Window.isFullBatch({ items, bytes: this.#decodedBytes })))
        return nextChunk
      receivedAtLastCredit = this.received
      return Effect.andThen(this.#acknowledge(items), nextChunk)
    })
    return Stream.fromPull(Effect.succeed(pull))
  }

  /** Returns once the reader has waited `ms` for a frame. A timeout on each wait would cost two fibers and a timer. */
  idle(ms: number): Effect.Effect<void> {
    return Effect.clockWith((clock) => {
      const waitedMs = this.#readerWakeup.isOpen ? -1 : monotonicMsOf(clock) - this.#waitsSinceMs
      if (waitedMs >= ms) return Effect.void
      return Effect.delay(this.idle(ms), Math.max(1, ms - Math.max(0, waitedMs)))
    })
  }

  /** Sends the items of `stream`. Fails at the first item that cannot be encoded or is too large. */
  write<E1, R, E2>(
    stream: Stream.Stream<unknown, E1, R>,
    { encode, itemsMax }: Encoder<E2>,
    mapTooLarge: (error: BodyTooLarge) => E2
  ): Effect.Effect<void, E1 | E2, R> {
    const maxBytes = Window.batchBytesMax
    // Item sizes are unknown before encoding, so start with a batch of one.
    let batchSize = 1
    return Stream.runForEachArray(
      stream,
      Effect.fnUntraced(function* (this: Duplex<E>, items: ReadonlyArray<unknown>) {
        for (let at = 0; at < items.length;) {
          yield* this.#writable.await
          const batch = items.slice(at, at + batchSize)
          // If a batch fails to encode or is too large, halve it until the item at fault is alone.
          const encoded = yield* Effect.exit(encode(batch))
          if (encoded._tag === "Success" && encoded.value.length <= maxBytes) {
            const amount = { items: batch.length, bytes: encoded.value.length }
            at += batch.length
            batchSize = Math.min(itemsMax, Window.nextBatchItems(amount))
            this.#unacknowledgedSent = Window.plus(this.#unacknowledgedSent, amount)
            if (!Window.hasRoom(this.#unacknowledgedSent)) this.#writable.closeUnsafe()
            yield* this.#send(Wire.encodeItems(this.#requestId, batch.length), encoded.value)
          } else if (batch.length > 1) batchSize = batch.length >>> 1
          else {
            // If the encoding failed, `yield*` fails with its error. Otherwise the item is too large.
            const bytes = (yield* encoded).length
            return yield* Effect.fail(mapTooLarge(new BodyTooLarge({ bytes, maxBytes })))
          }
        }
      }).bind(this)
    )
  }

  /** Signals to the node that the caller has no more items. */
  readonly closeSend = Effect.suspend(() => this.#send(Wire.encodeEnd(this.#requestId)))

  /** Decodes the next batch, or several small batches. A decoding error ends the stream. */
  #decodeBatches({ decode }: Decoder<E>): Effect.Effect<void> {
    const decodeNext: Effect.Effect<void, E> = Effect.suspend(() => {
      const batch = this.#batches.shift()
      if (batch === undefined) return Effect.void
      return Effect.flatMap(decode(batch.body), (items) => {
        // Flow control has counted only the number of items that the frame declares.
        this.#decoded.push(...items.slice(0, batch.items))
        this.#decodedBytes += batch.bytes
        const amount = { items: this.#decoded.length, bytes: this.#decodedBytes }
        return Window.isFullBatch(amount) ? Effect.void : decodeNext
      })
    })
    return decodeNext.pipe(
      Effect.catchCause((cause) =>
        Effect.sync(() => {
          this.#batches = []
          this.#end = Effect.failCause(cause)
        })
      )
    )
  }

  #acknowledge(items: number): Effect.Effect<void> {
    const credit = { items, bytes: this.#decoded.length === 0 ? this.#decodedBytes : 0 }
    this.#decodedBytes -= credit.bytes
    this.#unacknowledgedReceived = Window.minus(this.#unacknowledgedReceived, credit)
    return this.#send(Wire.encodeCredit(this.#requestId, credit))
  }

  /** Ignores send errors, because a lost connection ends the call anyway. */
  #send(head: Uint8Array, body: Uint8Array = noBytes): Effect.Effect<void> {
    return offer(this.#connection, head, head.length, body)
      ? Effect.void
      : Effect.ignore(this.#connection.send(head, body))
  }
}

/** A slow reader also acknowledges mid-batch at this interval, so that the writer sees progress. */
const acknowledgeEveryMs = 100

const noBytes = new Uint8Array()

/** A small view would keep the socket's whole read buffer in memory while the batch is queued. */
const copyIfSmallView = (body: Uint8Array) =>
  body.length * 4 < body.buffer.byteLength ? new Uint8Array(body) : body

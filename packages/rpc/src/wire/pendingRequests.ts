/**
 * Tracks the queued and in-flight requests of a client connection, and matches replies to them by id.
 *
 * A node rejects requests beyond its per-connection limits, and each rejection costs a retry. The client
 * therefore queues the excess here, at no cost to the node. Each party keeps its order and its share (FA20).
 * `Wire.ts` describes the frames.
 */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Latch from "effect/Latch"
import * as Result from "effect/Result"
import type { UpdateInfo } from "./UpdateInfo.ts"
import type { OpenStream, Reply, Request, RequestLost } from "./ClientConnection.ts"
import type { ConnectionLimits } from "./Handshake.ts"
import { FairQueue, Shares } from "../base/pure/Shares.ts"
import * as Wire from "./Wire.ts"

/**
 * A body larger than `Wire.inlineMaxBytes` follows its head in chunks, normally after the node's `Proceed`
 * frame. If its request is the only one that counts toward the node's limits, a body up to this size is sent
 * without waiting, which saves a round trip. If the node rejects the request, it drops the chunks.
 */
const eagerMaxBytes = 1024 * 1024

interface Entry {
  id: number
  readonly request: Request
  readonly bodyBytes: number
  /** False while the request is queued. */
  isSent: boolean
  /** Set if the body was sent without waiting for `Proceed`. */
  isEagerUpload?: true
  receivedProceed?: true
  /** Set when the first reply to a streaming call opens its stream. */
  stream?: OpenStream
  /** A reply whose body is still arriving in chunks. */
  partialReply:
    | { readonly head: Wire.ReplyHead; readonly assembler: Wire.BodyAssembler }
    | undefined
}

/** The asynchronous work that remains after handling a frame, if any. */
type FollowUp = Effect.Effect<void, Wire.MalformedFrame> | undefined

export interface Options {
  readonly limits: ConnectionLimits
  /** A larger reply in chunks counts as malformed. Default: no limit. */
  readonly replyMaxBytes?: number
  readonly send: (id: number, request: Request) => void
  /** Sends a body larger than `Wire.inlineMaxBytes`, in chunks. */
  readonly upload: (id: number, body: Uint8Array) => void
  /** Creates the stream of a streaming call, when the node has started its handler. */
  readonly open: (id: number) => OpenStream
  /** Called with each UpdateInfo that the node sends or forwards. */
  readonly onReport: (info: UpdateInfo, ageMs: number) => Effect.Effect<void>
  /** Called for each heartbeat of the node. */
  readonly onHeartbeat: () => Effect.Effect<void> | undefined
  /** When the last frame of any kind arrived. */
  readonly lastReceivedMs: () => number
  /** Builds the error for a request without a reply. */
  readonly lostError: (wasSent: boolean) => RequestLost
  /** Defers `callback` until the current synchronous work has finished. */
  readonly defer: (callback: () => void) => void
}

export class PendingRequests {
  readonly #options: Options
  readonly #entries = new IdTable<Entry>()
  /** Requests that wait for capacity. */
  #queue = new FairQueue<Entry>()
  /**
   * Probes (requests for the node's load) have their own ids, because their replies use a different kind of
   * frame.
   */
  readonly #probes = new IdTable<Deferred.Deferred<Wire.LoadHead, RequestLost>>()
  /**
   * The count and total body size of the sent, unanswered requests that count toward `limits`
   * (`countsTowardLimits`).
   */
  #inFlightCount = 0
  #inFlightBytes = 0
  readonly #countShares = new Shares()
  readonly #byteShares = new Shares()
  #isFlushScheduled = false
  /** `lastReceivedMs` when the node began to owe an answer, or last gave one to an earlier question. */
  #askedAtMs: number | undefined = undefined
  /** The id of the last request or, negated, probe. Only its answer shows that all have arrived (CL33). */
  #lastAsked = 0
  #lastProbe = 0
  /** The probes up to this id were sent before the last reply came, so their answers are no news. */
  #staleProbe = 0
  /** Opens when a request with `canRetryElsewhere` is added. `keepalive.ts` awaits and closes it. */
  readonly retryableAdded = Latch.makeUnsafe(false)

  constructor(options: Options) {
    this.#options = options
  }

  /** Sends the request, or queues it until there is capacity. Returns its id. */
  add(request: Request): number {
    const entry: Entry = {
      id: 0,
      request,
      bodyBytes: request.body.length,
      isSent: false,
      partialReply: undefined
    }
    const id = (entry.id = this.#entries.add(entry))
    if (request.canRetryElsewhere !== undefined) this.retryableAdded.openUnsafe()
    const isFirst = this.#queue.size === 0
    if (!request.countsTowardLimits || (isFirst && this.#hasCapacity(entry) && this.#isDue(entry)))
      this.#send(id, entry)
    else {
      this.#queue.add(request.party, entry)
      if (!isFirst && !this.#isFlushScheduled) this.#flushQueue()
    }
    return id
  }

  /** Registers a probe, which the caller then sends. Returns its id and its future reply. */
  probe(): readonly [number, Deferred.Deferred<Wire.LoadHead, RequestLost>] {
    const probe = Deferred.makeUnsafe<Wire.LoadHead, RequestLost>()
    this.#lastAsked = -(this.#lastProbe = this.#probes.add(probe))
    return [this.#lastProbe, probe]
  }

  /** How many requests wait for a reply. */
  get size(): number {
    return this.#entries.size
  }

  has(id: number): boolean {
    return this.#entries.get(id) !== undefined
  }

  /** Whether a request, other than an open stream, has a `canRetryElsewhere` callback. Does not call it. */
  get hasRetryable(): boolean {
    for (const { request, stream } of this.#entries)
      if (stream === undefined && request.canRetryElsewhere !== undefined) return true
    return false
  }

  /**
   * The time since which the node has owed an answer, if only its reports and heartbeats have arrived since.
   * Undefined during a stream or a large upload, behind which a ping could wait for long.
   */
  get unansweredSinceMs(): number | undefined {
    if (this.#askedAtMs === undefined) return undefined
    let bytes = 0
    for (const { bodyBytes, stream } of this.#entries) bytes += stream ? Infinity : bodyBytes
    return bytes <= Wire.inlineMaxBytes ? this.#askedAtMs : undefined
  }

  /** Removes a cancelled request. Returns true if the request was sent and is still unanswered. */
  cancel(id: number): boolean {
    const entry = this.#entries.get(id)
    if (entry === undefined) return false
    this.#remove(id, entry)
    if (this.#queue.size > 0 && !this.#isFlushScheduled) {
      this.#isFlushScheduled = true
      // Deferred: when many requests are cancelled together, each would otherwise send a queued request that
      // is about to be cancelled too.
      this.#options.defer(() => {
        this.#isFlushScheduled = false
        this.#flushQueue()
      })
    }
    return entry.isSent
  }

  cancelProbe(id: number): void {
    this.#probes.delete(id)
  }

  /** Returns the buffer for the transport to read the next reply chunk into. */
  bufferForChunk(id: number, bytes: number): Uint8Array | undefined {
    return this.#entries.get(id)?.partialReply?.assembler.bufferForChunk(bytes)
  }

  /** Handles one frame. Fails if the frame is malformed, or of a kind that nodes do not send. */
  handleFrame(frame: Uint8Array): FollowUp {
    const decoded = Wire.decode(frame)
    if (Result.isFailure(decoded)) return Effect.fail(decoded.failure)
    const message = decoded.success
    if ("id" in message) this.#onAnswer(message._tag === "Load" ? -message.id : message.id)
    switch (message._tag) {
      case "Reply":
        return this.#onReply(message.id, message.head, message.body)
      case "Chunk":
        return this.#onChunk(message.id, message.body)
      case "Proceed": {
        const entry = this.#entries.get(message.id)
        if (entry === undefined) return
        if (entry.receivedProceed) return Wire.failMalformed("duplicate Proceed frame")
        entry.receivedProceed = true
        if (!entry.isEagerUpload) this.#options.upload(message.id, entry.request.body)
        return
      }
      case "Items":
      case "Credit": {
        const issue = this.#entries.get(message.id)?.stream?.duplex.handleFrame(message)
        return issue === undefined ? undefined : Wire.failMalformed(issue)
      }
      case "Load": {
        const probe = this.#probes.get(message.id)
        if (probe !== undefined) Deferred.doneUnsafe(probe, Exit.succeed(message.head))
        return
      }
      case "Node":
        return this.#options.onReport(message.info, message.ageMs)
      case "Alive":
        return this.#options.onHeartbeat()
      default:
        return Wire.failMalformed(`a node sent ${message._tag}`)
    }
  }

  /**
   * For a silent node: calls `onLost` of each request, other than an open stream, whose `canRetryElsewhere`
   * returns true. `onLost` must cancel the request.
   */
  failRetryable(): void {
    for (const { isSent, request, stream } of Array.from(this.#entries)) {
      if (stream === undefined && request.canRetryElsewhere?.() === true)
        request.onLost(this.#options.lostError(isSent))
    }
  }

  failAll(): void {
    const entries = this.#entries.takeAll()
    this.#queue = new FairQueue()
    for (const probe of this.#probes.takeAll())
      Deferred.doneUnsafe(probe, Exit.fail(this.#options.lostError(true)))
    for (const { isSent, request, stream } of entries) {
      if (stream === undefined) request.onLost(this.#options.lostError(isSent))
      else Deferred.doneUnsafe(stream.finalReply, Exit.succeed(undefined))
    }
  }

  #onAnswer(asked: number): void {
    if (asked > 0) this.#staleProbe = this.#lastProbe
    if (asked === this.#lastAsked) this.#askedAtMs = undefined
    else if (this.#askedAtMs !== undefined && (asked > 0 || -asked > this.#staleProbe))
      this.#askedAtMs = this.#options.lastReceivedMs()
  }

  // Replies to cancelled requests are ignored.
  #onReply(id: number, head: Wire.ReplyHead, body: Uint8Array): FollowUp {
    const entry = this.#entries.get(id)
    if (entry === undefined) return
    const { request } = entry
    // A streaming call gets two replies: the first opens the stream, and the second is final.
    const isOpening = request.onOpen !== undefined && entry.stream === undefined
    if (head.refusal === undefined) {
      if (isOpening !== (head.outcome === "open")) return Wire.failMalformed("a reply out of order")
      if (isOpening) {
        entry.stream = this.#options.open(id)
        request.onOpen(entry.stream)
        request.onReply({ head, body })
        return
      }
    }
    if (body.length === head.size) {
      this.#complete(id, entry, { head, body })
      return
    }
    if (head.size > (this.#options.replyMaxBytes ?? Infinity))
      return Wire.failMalformed(`a reply of ${head.size} bytes`)
    entry.partialReply = { head, assembler: new Wire.BodyAssembler(head.size) }
    return body.length === 0 ? undefined : this.#onChunk(id, body)
  }

  #onChunk(id: number, part: Uint8Array): FollowUp {
    const entry = this.#entries.get(id)
    if (entry === undefined) return
    if (entry.partialReply === undefined) return Wire.failMalformed("a chunk before its reply")
    const { assembler, head } = entry.partialReply
    const body = assembler.add(part)
    if (body === "Incomplete") return
    if (body === "WrongSize") return Wire.failMalformed("chunk has the wrong size")
    this.#complete(id, entry, { head, body })
  }

  #complete(id: number, entry: Entry, reply: Reply): void {
    this.#remove(id, entry)
    if (this.#queue.size > 0) this.#flushQueue()
    entry.request.onReply(reply)
    if (entry.stream !== undefined)
      Deferred.doneUnsafe(entry.stream.finalReply, Exit.succeed(reply))
  }

  /** With nothing in flight, any request fits, so that one larger than `limits.bytes` is not stuck. */
  readonly #hasCapacity = ({ bodyBytes }: Entry): boolean => {
    const { limits } = this.#options
    return (
      this.#inFlightCount === 0 ||
      (this.#inFlightCount < limits.requests && this.#inFlightBytes + bodyBytes <= limits.bytes)
    )
  }

  readonly #isDue = ({ request: { party } }: Entry): boolean => {
    const { bytes, requests } = this.#options.limits
    return (
      this.#countShares.allows(party, requests - this.#inFlightCount) &&
      this.#byteShares.allows(party, bytes - this.#inFlightBytes)
    )
  }

  #count({ bodyBytes, request: { countsTowardLimits, party } }: Entry, sign: 1 | -1): void {
    if (!countsTowardLimits) return
    this.#inFlightCount += sign
    this.#inFlightBytes += sign * bodyBytes
    this.#countShares.add(party, sign)
    this.#byteShares.add(party, sign * bodyBytes)
  }

  #send(id: number, entry: Entry): void {
    entry.isSent = true
    this.#lastAsked = id
    this.#askedAtMs ??= this.#options.lastReceivedMs()
    this.#count(entry, 1)
    this.#options.send(id, entry.request)
    if (
      entry.request.countsTowardLimits &&
      this.#inFlightCount === 1 &&
      entry.bodyBytes > Wire.inlineMaxBytes &&
      entry.bodyBytes <= eagerMaxBytes
    ) {
      entry.isEagerUpload = true
      this.#options.upload(id, entry.request.body)
    }
  }

  #remove(id: number, entry: Entry): void {
    this.#entries.delete(id)
    if (entry.isSent) this.#count(entry, -1)
    else this.#queue.delete(entry.request.party, entry)
  }

  #flushQueue(): void {
    for (;;) {
      const entry = this.#queue.take(this.#isDue, this.#hasCapacity)
      if (entry === undefined) return
      this.#send(entry.id, entry)
    }
  }
}

/**
 * A table that assigns an id to each item, and reuses its slots.
 *
 * A `Map` that changes with every request delays garbage collection: in V8 its old hash tables point to the
 * newer ones, which keeps deleted entries alive.
 */
class IdTable<A> implements Iterable<A> {
  /** An item's slot is its id modulo the length, which is a power of two. */
  #items: Array<A | undefined> = emptySlots(64)
  /** The id of the item in each slot. */
  #ids: Array<number> = []
  #lastId = 0
  #size = 0

  get size(): number {
    return this.#size
  }

  /** Returns the item's id: an unsigned 32-bit integer, never 0. */
  add(item: A): number {
    if (this.#size * 2 >= this.#items.length) this.#grow()
    const mask = this.#items.length - 1
    // Most requests finish in order, so the next slot is nearly always free.
    do this.#lastId = (this.#lastId + 1) >>> 0
    while (this.#lastId === 0 || this.#items[this.#lastId & mask] !== undefined)
    this.#items[this.#lastId & mask] = item
    this.#ids[this.#lastId & mask] = this.#lastId
    this.#size++
    return this.#lastId
  }

  get(id: number): A | undefined {
    const slot = id & (this.#items.length - 1)
    return this.#ids[slot] === id ? this.#items[slot] : undefined
  }

  delete(id: number): void {
    if (this.get(id) === undefined) return
    this.#items[id & (this.#items.length - 1)] = undefined
    this.#size--
  }

  *[Symbol.iterator](): Iterator<A> {
    for (const item of this.#items) if (item !== undefined) yield item
  }

  /** Removes and returns all items. */
  takeAll(): ReadonlyArray<A> {
    const all = Array.from(this)
    this.#items.fill(undefined)
    this.#size = 0
    return all
  }

  #grow(): void {
    const items = this.#items
    const ids = this.#ids
    this.#items = emptySlots(items.length * 2)
    this.#ids = []
    const mask = this.#items.length - 1
    for (const [slot, item] of items.entries()) {
      if (item === undefined) continue
      const id = ids[slot]!
      this.#items[id & mask] = item
      this.#ids[id & mask] = id
    }
  }
}

const emptySlots = (length: number) => Array.from({ length }, () => undefined)

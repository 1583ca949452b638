/**
 * The requests of a client's connection: those that wait for room at the node, and those that wait for
 * their answer, told apart by number.
 *
 * A node refuses what is above its limit for one connection, and whoever is refused comes back later.
 * So nothing above it is sent: it waits here, in order, and costs the node nothing.
 */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Latch from "effect/Latch"
import * as Result from "effect/Result"
import type { UpdateInfo } from "../UpdateInfo.ts"
import type { OpenStream, RequestLost, Reply, Request } from "../ClientConnection.ts"
import type { ConnectionLimits } from "../Handshake.ts"
import * as Wire from "../Wire.ts"

interface Entry {
  readonly request: Request
  readonly bytes: number
  /** False while it waits for room. */
  hasLeft: boolean
  isUploading?: true
  stream?: OpenStream
  reply: { readonly head: Wire.ReplyHead; readonly assembly: Wire.Assembly } | undefined
}

/** What is still to do for a frame, if anything. */
type FollowUp = Effect.Effect<void, Wire.MalformedFrame> | undefined

export interface Options {
  readonly heads: Wire.Heads
  readonly limits: ConnectionLimits
  /** Default: no limit. */
  readonly replyMaxBytes?: number
  /** Sends the request. */
  readonly leave: (id: number, request: Request) => void
  /** The node has taken a large request and wants its body. */
  readonly upload: (id: number, body: Uint8Array) => void
  /** The node has started the handler of a stream. */
  readonly open: (id: number) => OpenStream
  readonly onNode: (info: UpdateInfo, ageMs: number) => Effect.Effect<void>
  readonly onAlive: () => Effect.Effect<void> | undefined
  readonly lost: (started: boolean) => RequestLost
  /** Runs `goOn` once this turn is over. */
  readonly later: (goOn: () => void) => void
}

export class PendingRequests {
  readonly #options: Options
  readonly #entries = new IdTable<Entry>()
  /** Those that wait for room. A map, since any of them may go. */
  readonly #queue = new Map<number, Entry>()
  /** IdTable apart from requests: their answers are of another kind. */
  readonly #probes = new IdTable<Deferred.Deferred<Wire.LoadHead, RequestLost>>()
  /** Invariant: the requests that are at the node and are load, and the bytes of their bodies. */
  #atNode = 0
  #bytes = 0
  #isRoomLater = false
  /** Open after a request came that may at some time be made again elsewhere. */
  readonly leavable = Latch.makeUnsafe(false)

  constructor(options: Options) {
    this.#options = options
  }

  /** Sends the request now, or once there is room. Returns its number. */
  add(request: Request): number {
    const entry: Entry = { request, bytes: request.body.length, hasLeft: false, reply: undefined }
    const id = this.#entries.add(entry)
    if (request.canRetryElsewhere !== undefined) this.leavable.openUnsafe()
    if (!request.isLoad || (this.#queue.size === 0 && this.#hasRoom(entry))) this.#leave(id, entry)
    else this.#queue.set(id, entry)
    return id
  }

  probe(): readonly [number, Deferred.Deferred<Wire.LoadHead, RequestLost>] {
    const probe = Deferred.makeUnsafe<Wire.LoadHead, RequestLost>()
    return [this.#probes.add(probe), probe]
  }

  /** How many requests wait for an answer. */
  get size(): number {
    return this.#entries.size
  }

  has(id: number): boolean {
    return this.#entries.get(id) !== undefined
  }

  get hasLeavable(): boolean {
    for (const { request, stream } of this.#entries)
      if (stream === undefined && request.canRetryElsewhere !== undefined) return true
    return false
  }

  /** Nobody waits for it any more. Returns whether the node has it, and has not answered it. */
  forget(id: number): boolean {
    const entry = this.#entries.get(id)
    if (entry === undefined) return false
    this.#end(id, entry)
    if (this.#queue.size > 0 && !this.#isRoomLater) {
      this.#isRoomLater = true
      // Who gives up many at once must not start those that wait, one for each that ends before it.
      this.#options.later(() => {
        this.#isRoomLater = false
        this.#fillRoom()
      })
    }
    return entry.hasLeft
  }

  forgetProbe(id: number): void {
    this.#probes.delete(id)
  }

  /** Where a part of an answer goes. */
  place(id: number, bytes: number): Uint8Array | undefined {
    return this.#entries.get(id)?.reply?.assembly.place(bytes)
  }

  /** Takes one frame in. Bytes that are none of a node's frames end the connection. */
  take(frame: Uint8Array): FollowUp {
    const decoded = Wire.decode(this.#options.heads, frame)
    if (Result.isFailure(decoded)) return Effect.fail(decoded.failure)
    const message = decoded.success
    switch (message._tag) {
      case "Reply":
        return this.#reply(message.id, message.head, message.body)
      case "Chunk":
        return this.#chunk(message.id, message.body)
      case "Proceed": {
        const entry = this.#entries.get(message.id)
        if (entry === undefined) return
        if (entry.isUploading) return malformed("a body is asked for twice")
        entry.isUploading = true
        this.#options.upload(message.id, entry.request.body)
        return
      }
      case "Items":
      case "Credit": {
        const issue = this.#entries.get(message.id)?.stream?.duplex.take(message)
        return issue === undefined ? undefined : malformed(issue)
      }
      case "Load": {
        const probe = this.#probes.get(message.id)
        if (probe !== undefined) Deferred.doneUnsafe(probe, Exit.succeed(message.head))
        return
      }
      case "Node":
        return this.#options.onNode(message.info, message.ageMs)
      case "Alive":
        return this.#options.onAlive()
      default:
        return malformed(`a node sent ${message._tag}`)
    }
  }

  /** They stay here until who made them forgets them, and tells the node. */
  failLeavable(): void {
    for (const { hasLeft, request, stream } of Array.from(this.#entries)) {
      if (stream === undefined && request.canRetryElsewhere?.() === true)
        request.failed(this.#options.lost(hasLeft))
    }
  }

  failAll(): void {
    const entries = this.#entries.takeAll()
    this.#queue.clear()
    for (const probe of this.#probes.takeAll())
      Deferred.doneUnsafe(probe, Exit.fail(this.#options.lost(true)))
    for (const { hasLeft, request, stream } of entries) {
      if (stream === undefined) request.failed(this.#options.lost(hasLeft))
      else Deferred.doneUnsafe(stream.last, Exit.succeed(undefined))
    }
  }

  // An answer to a request that was given up is nobody's.
  #reply(id: number, head: Wire.ReplyHead, body: Uint8Array): FollowUp {
    const entry = this.#entries.get(id)
    if (entry === undefined) return
    const { request } = entry
    const opens = request.opened !== undefined && entry.stream === undefined
    if (head.refusal === undefined) {
      if (opens !== (head.outcome === "open")) return malformed("a reply out of order")
      if (opens) {
        request.opened((entry.stream = this.#options.open(id)))
        return void request.answered({ head, body })
      }
    }
    if (body.length === head.size) {
      this.#answer(id, entry, { head, body })
      return
    }
    if (head.size > (this.#options.replyMaxBytes ?? Infinity))
      return malformed(`a reply of ${head.size} bytes`)
    entry.reply = { head, assembly: new Wire.Assembly(head.size) }
    return body.length === 0 ? undefined : this.#chunk(id, body)
  }

  #chunk(id: number, part: Uint8Array): FollowUp {
    const entry = this.#entries.get(id)
    if (entry === undefined) return
    if (entry.reply === undefined) return malformed("a chunk before its reply")
    const { assembly, head } = entry.reply
    const body = assembly.add(part)
    if (body === "Incomplete") return
    if (body === "WrongSize") return malformed("a part of another size")
    this.#answer(id, entry, { head, body })
  }

  #answer(id: number, entry: Entry, reply: Reply): void {
    this.#end(id, entry)
    if (this.#queue.size > 0) this.#fillRoom()
    entry.request.answered(reply)
    if (entry.stream !== undefined) Deferred.doneUnsafe(entry.stream.last, Exit.succeed(reply))
  }

  #hasRoom({ bytes }: Entry): boolean {
    const { limits } = this.#options
    return (
      this.#atNode === 0 || (this.#atNode < limits.requests && this.#bytes + bytes <= limits.bytes)
    )
  }

  #leave(id: number, entry: Entry): void {
    entry.hasLeft = true
    if (entry.request.isLoad) {
      this.#atNode++
      this.#bytes += entry.bytes
    }
    this.#options.leave(id, entry.request)
  }

  #end(id: number, entry: Entry): void {
    this.#entries.delete(id)
    if (!entry.hasLeft) this.#queue.delete(id)
    else if (entry.request.isLoad) {
      this.#atNode--
      this.#bytes -= entry.bytes
    }
  }

  #fillRoom(): void {
    for (const [next, waiting] of this.#queue) {
      if (!this.#hasRoom(waiting)) return
      this.#queue.delete(next)
      this.#leave(next, waiting)
    }
  }
}

const malformed = (issue: string) => Effect.fail(new Wire.MalformedFrame({ issue }))

/**
 * What waits for its answer, told apart by number. As a `Map` for numbers that this gives out.
 *
 * A `Map` that changes with each request keeps what was in it alive: its old tables point to the newer
 * ones, so the garbage collector takes all of them for used. Here the places are used again at once.
 */
class IdTable<A> implements Iterable<A> {
  /** Each stands at its number modulo the length, which is a power of two. */
  #items: Array<A | undefined> = empty(64)
  #numbers: Array<number> = []
  #last = 0
  #size = 0

  get size(): number {
    return this.#size
  }

  /** Returns its number, of 32 bits and never 0. */
  add(item: A): number {
    if (this.#size * 2 >= this.#items.length) this.#grow()
    const mask = this.#items.length - 1
    // Most end in the order in which they came, so the next place is nearly always free.
    do this.#last = (this.#last + 1) >>> 0
    while (this.#last === 0 || this.#items[this.#last & mask] !== undefined)
    this.#items[this.#last & mask] = item
    this.#numbers[this.#last & mask] = this.#last
    this.#size++
    return this.#last
  }

  get(number: number): A | undefined {
    const place = number & (this.#items.length - 1)
    return this.#numbers[place] === number ? this.#items[place] : undefined
  }

  delete(number: number): void {
    if (this.get(number) === undefined) return
    this.#items[number & (this.#items.length - 1)] = undefined
    this.#size--
  }

  *[Symbol.iterator](): Iterator<A> {
    for (const item of this.#items) if (item !== undefined) yield item
  }

  /** Removes all, and returns them. */
  takeAll(): ReadonlyArray<A> {
    const all = Array.from(this)
    this.#items.fill(undefined)
    this.#size = 0
    return all
  }

  #grow(): void {
    const items = this.#items
    const numbers = this.#numbers
    this.#items = empty(items.length * 2)
    this.#numbers = []
    const mask = this.#items.length - 1
    for (const [place, item] of items.entries()) {
      if (item === undefined) continue
      const number = numbers[place]!
      this.#items[number & mask] = item
      this.#numbers[number & mask] = number
    }
  }
}

const empty = (length: number) => Array.from({ length }, () => undefined)

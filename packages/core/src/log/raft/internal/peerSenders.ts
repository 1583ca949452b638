import type { Message } from "@distri/raft/Message"
import { entryBytes } from "@distri/raft/Entry"
import type { IncarnationId } from "@distri/raft/IncarnationId"
import * as Effect from "effect/Effect"
import type { RaftTransport } from "../../RaftTransport.ts"
import * as Frame from "../pure/Frame.ts"
import { nodeOf } from "../../membership/pure/VoterPolicy.ts"

/** What may wait for one node. Messages beyond that are dropped: Raft sends them again. */
const waitingMax = 1024
const waitingMaxBytes = 1024 * 1024
const frameMaxBytes = 1024 * 1024
/** Messages are joined up to this size. */
const joinedMaxBytes = 128 * 1024
/** The pause before an unreachable node is tried again. */
const pause = "50 millis"

/** After a message with this many entries, more are expected soon. */
const denseMin = 8
/** How long a new commit index waits for entries to travel with. */
const lazyMs = 5

interface Outbox {
  readonly node: string
  messages: Array<Message>
  bytes: number
  /** Gets an empty frame. */
  poked: IncarnationId | undefined
  /** Something of it leaves at the next `flush`. */
  isDue: boolean
  /** A fiber sends what the connection did not take at once, or waits until the node is tried again. */
  isHeld: boolean
  /** When the last entries were posted, and whether more are likely to come soon. */
  entriesMs: number
  isDense: boolean
  /** When the commit index that is held back leaves at the latest. */
  lateMs: number
}

interface Options {
  readonly peers: RaftTransport["Service"]
  readonly log: string
  readonly nowMs: () => number
  readonly onUnreachable: (peer: IncarnationId) => void
  readonly fork: (effect: Effect.Effect<void>) => void
}

/**
 * Sends messages of `log` to the other nodes: at once where a connection takes them, else by a fiber for
 * that node, so that a slow one holds up none.
 */
export class Outboxes {
  readonly #options: Options
  readonly #boxes = new Map<string, Outbox>()
  /** A timer sends soon what is held back. */
  #isLate = false

  constructor(options: Options) {
    this.#options = options
  }

  /** Whether nothing reaches `peer`, as far as is known. */
  isCut(peer: IncarnationId): boolean {
    return this.#options.peers.isConnected?.(nodeOf(peer)) === false
  }

  /** Sends an empty frame: if `peer` is unreachable, that is noticed, else it sends what it holds back. */
  poke(peer: IncarnationId): void {
    const box = this.#boxOf(peer)
    box.poked = peer
    box.isDue = true
  }

  /** What is held back for `node` leaves at the next `flush`, and the next commit index at once. */
  release(node: string): void {
    const box = this.#boxes.get(node)
    if (box === undefined) return
    box.isDense = false
    if (box.messages.length > 0) box.isDue = true
  }

  /** Queues messages until the next `flush`. */
  post(messages: ReadonlyArray<Message>): void {
    for (const message of messages) {
      const box = this.#boxOf(message.to)
      if (box.messages.length >= waitingMax || box.bytes >= waitingMaxBytes) continue
      add(box, message, this.#options.nowMs)
      // Without entries it only says how far the log is committed, which the next entries say too.
      const isLazy = box.isDense && message._tag === "App" && message.entries.length === 0
      if (isLazy) this.#holdBack(box)
      else box.isDue = true
    }
  }

  /** Sends what is queued. Never waits. */
  flush(): void {
    for (const box of this.#boxes.values()) if (box.isDue && !box.isHeld) this.#send(box)
  }

  #holdBack(box: Outbox): void {
    if (box.lateMs === Infinity) box.lateMs = this.#options.nowMs() + lazyMs
    if (this.#isLate) return
    this.#isLate = true
    this.#options.fork(this.#flushAt(box.lateMs))
  }

  /** Sends what is held back until `atMs`, to a millisecond, and goes on until nothing is held back. */
  #flushAt(atMs: number): Effect.Effect<void> {
    return Effect.flatMap(Effect.sleep(Math.ceil(atMs - this.#options.nowMs())), () => {
      let nextMs = Infinity
      for (const { lateMs, node } of this.#boxes.values()) {
        if (lateMs < atMs + 1) this.release(node)
        else nextMs = Math.min(nextMs, lateMs)
      }
      this.#isLate = nextMs !== Infinity
      this.flush()
      return nextMs === Infinity ? Effect.void : this.#flushAt(nextMs)
    })
  }

  #boxOf(peer: IncarnationId): Outbox {
    const node = nodeOf(peer)
    const known = this.#boxes.get(node)
    if (known !== undefined) return known
    const box = makeOutbox(node)
    this.#boxes.set(node, box)
    return box
  }

  #send(box: Outbox): void {
    const { fork, log, peers } = this.#options
    const { messages, poked } = takeAll(box)
    const encoded = Frame.encode(log, messages, frameMaxBytes)
    const frames = poked === undefined ? encoded : [...encoded, Frame.empty(log)]
    const left = frames.findIndex((frame) => peers.offer?.(box.node, frame) !== true)
    if (left === -1) return
    box.isHeld = true
    const to = new Set(messages.map((message) => message.to))
    if (poked !== undefined) to.add(poked)
    fork(this.#sendSlowly(box, frames.slice(left), to))
  }

  #sendSlowly(
    box: Outbox,
    frames: ReadonlyArray<Uint8Array>,
    to: ReadonlySet<IncarnationId>
  ): Effect.Effect<void> {
    const { onUnreachable, peers } = this.#options
    return Effect.forEach(frames, (frame) => peers.post(box.node, frame), { discard: true }).pipe(
      Effect.catchTag("LinkFailed", () => {
        for (const peer of to) onUnreachable(peer)
        return Effect.sleep(pause)
      }),
      Effect.andThen(
        Effect.sync(() => {
          box.isHeld = false
          this.flush()
        })
      )
    )
  }
}

const makeOutbox = (node: string): Outbox => ({
  node,
  messages: [],
  bytes: 0,
  poked: undefined,
  isDue: false,
  isHeld: false,
  entriesMs: -Infinity,
  isDense: false,
  lateMs: Infinity
})

/** Puts `message` behind those that wait, or joins it with the last of them. */
const add = (outbox: Outbox, message: Message, nowMs: () => number) => {
  const { messages } = outbox
  const joined = join(messages.at(-1), message)
  if (joined === undefined) messages.push(message)
  else messages[messages.length - 1] = joined
  outbox.bytes += sizeOf(message)
  if (message._tag !== "App" || message.entries.length === 0) return
  const now = nowMs()
  outbox.isDense = message.entries.length >= denseMin || now - outbox.entriesMs < lazyMs
  outbox.entriesMs = now
}

/** Takes out what is to be sent. */
const takeAll = (outbox: Outbox) => {
  const { messages, poked } = outbox
  outbox.messages = []
  outbox.poked = undefined
  outbox.bytes = 0
  outbox.isDue = false
  outbox.lateMs = Infinity
  return { messages, poked }
}

/**
 * Joins two waiting messages into one that says the same: entries that follow each other, a commit
 * index after entries, or two acknowledgements, of which the later one includes the earlier.
 */
const join = (before: Message | undefined, message: Message): Message | undefined => {
  if (before === undefined || before.to !== message.to || before.from !== message.from) return
  if (before.term !== message.term) return
  if (before._tag === "App" && message._tag === "App") {
    const { entries } = before
    if (message.prevIndex !== before.prevIndex + entries.length) return
    if (message.prevTerm !== (entries.at(-1)?.term ?? before.prevTerm)) return
    if (sizeOf(before) + sizeOf(message) > joinedMaxBytes) return
    return { ...before, entries: [...entries, ...message.entries], commit: message.commit }
  }
  if (before._tag === "AppResp" && message._tag === "AppResp") {
    const areTaken = before.hint === undefined && message.hint === undefined
    return areTaken && message.index >= before.index && before.index > 0 ? message : undefined
  }
  return undefined
}

const sizeOf = (message: Message): number =>
  message._tag === "App"
    ? message.entries.reduce((bytes, entry) => bytes + entryBytes(entry), 100)
    : 100

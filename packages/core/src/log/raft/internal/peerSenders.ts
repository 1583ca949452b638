/**
 * Sends Raft messages to other nodes, with one bounded outbox for each node.
 *
 * Frames go out synchronously if the connection has room. Otherwise a fiber sends them, so that a slow node
 * does not delay the others. Consecutive messages are merged, and under load a new commit index is delayed
 * briefly to travel with the next entries.
 */
import { entryBytes } from "@distri/raft/Entry"
import type { IncarnationId } from "@distri/raft/IncarnationId"
import type { Message } from "@distri/raft/Message"
import * as Effect from "effect/Effect"
import { nodeOf } from "../../membership/pure/VoterPolicy.ts"
import type { RaftTransport } from "../../RaftTransport.ts"
import * as Frame from "../pure/Frame.ts"

/** The limits of one outbox. Further messages are dropped, which is safe because Raft resends. */
const waitingMax = 1024
const waitingMaxBytes = 1024 * 1024
const frameMaxBytes = 1024 * 1024
/** Messages are joined up to this size. */
const joinedMaxBytes = 128 * 1024
/** The pause before an unreachable node is tried again. */
const retryDelay = "50 millis"

/** After a message with this many entries, more are expected soon. */
const burstEntriesMin = 8
/** How long a new commit index waits for entries to travel with. */
const commitDelayMs = 5

interface Outbox {
  readonly node: string
  messages: Array<Message>
  bytes: number
  /** The peer to which the next flush sends an empty frame. */
  pinged: IncarnationId | undefined
  /** Whether the next `flush` sends this outbox. */
  isDue: boolean
  /** Whether a background fiber is still sending earlier frames, or waiting after a failure. */
  isBlocked: boolean
  /** When the last entries were posted, and whether more are likely to come soon. */
  entriesMs: number
  expectsMore: boolean
  /** The deadline for sending a delayed commit index. `Infinity` if there is none. */
  flushAtMs: number
}

interface Options {
  readonly peers: RaftTransport["Service"]
  readonly log: string
  readonly nowMs: () => number
  readonly onUnreachable: (peer: IncarnationId) => void
  readonly fork: (effect: Effect.Effect<void>) => void
}

export class PeerSenders {
  readonly #options: Options
  readonly #boxes = new Map<string, Outbox>()
  /** Whether the timer for delayed commit indexes is running. */
  #isTimerSet = false

  constructor(options: Options) {
    this.#options = options
  }

  /** Whether the transport reports that it has no connection to `peer`. */
  isDisconnected(peer: IncarnationId): boolean {
    return this.#options.peers.isConnected?.(nodeOf(peer)) === false
  }

  /** Queues an empty frame. It detects an unreachable `peer`, and makes a live one send its commit index. */
  ping(peer: IncarnationId): void {
    const box = this.#boxOf(peer)
    box.pinged = peer
    box.isDue = true
  }

  /** Makes the next `flush` send the delayed messages for `node`, and does not delay the next commit index. */
  release(node: string): void {
    const box = this.#boxes.get(node)
    if (box === undefined) return
    box.expectsMore = false
    if (box.messages.length > 0) box.isDue = true
  }

  /** Queues messages until the next `flush`. */
  post(messages: ReadonlyArray<Message>): void {
    for (const message of messages) {
      const box = this.#boxOf(message.to)
      if (box.messages.length >= waitingMax || box.bytes >= waitingMaxBytes) continue
      add(box, message, this.#options.nowMs)
      // An append without entries carries only the commit index, which the next append carries too.
      const canDelay = box.expectsMore && message._tag === "App" && message.entries.length === 0
      if (canDelay) this.#delay(box)
      else box.isDue = true
    }
  }

  /** Sends the outboxes that are due. Never blocks. */
  flush(): void {
    for (const box of this.#boxes.values()) if (box.isDue && !box.isBlocked) this.#send(box)
  }

  #delay(box: Outbox): void {
    if (box.flushAtMs === Infinity) box.flushAtMs = this.#options.nowMs() + commitDelayMs
    if (this.#isTimerSet) return
    this.#isTimerSet = true
    this.#options.fork(this.#flushAt(box.flushAtMs))
  }

  /** At `atMs`, sends the delayed messages that are due within 1 ms. Repeats until none is left. */
  #flushAt(atMs: number): Effect.Effect<void> {
    return Effect.flatMap(Effect.sleep(Math.ceil(atMs - this.#options.nowMs())), () => {
      let nextMs = Infinity
      for (const { flushAtMs, node } of this.#boxes.values()) {
        if (flushAtMs < atMs + 1) this.release(node)
        else nextMs = Math.min(nextMs, flushAtMs)
      }
      this.#isTimerSet = nextMs !== Infinity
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
    const { messages, pinged } = takeAll(box)
    const encoded = Frame.encode(log, messages, frameMaxBytes)
    const frames = pinged === undefined ? encoded : [...encoded, Frame.empty(log)]
    const firstUnsent = frames.findIndex((frame) => peers.offer?.(box.node, frame) !== true)
    if (firstUnsent === -1) return
    box.isBlocked = true
    const to = new Set(messages.map((message) => message.to))
    if (pinged !== undefined) to.add(pinged)
    fork(this.#sendInBackground(box, frames.slice(firstUnsent), to))
  }

  #sendInBackground(
    box: Outbox,
    frames: ReadonlyArray<Uint8Array>,
    to: ReadonlySet<IncarnationId>
  ): Effect.Effect<void> {
    const { onUnreachable, peers } = this.#options
    return Effect.forEach(frames, (frame) => peers.post(box.node, frame), { discard: true }).pipe(
      Effect.catchTag("LinkFailed", () => {
        for (const peer of to) onUnreachable(peer)
        return Effect.sleep(retryDelay)
      }),
      Effect.andThen(
        Effect.sync(() => {
          box.isBlocked = false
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
  pinged: undefined,
  isDue: false,
  isBlocked: false,
  entriesMs: -Infinity,
  expectsMore: false,
  flushAtMs: Infinity
})

/** Appends `message` to the outbox, merging it with the last message if possible. */
const add = (outbox: Outbox, message: Message, nowMs: () => number) => {
  const { messages } = outbox
  const joined = join(messages.at(-1), message)
  if (joined === undefined) messages.push(message)
  else messages[messages.length - 1] = joined
  outbox.bytes += sizeOf(message)
  if (message._tag !== "App" || message.entries.length === 0) return
  const now = nowMs()
  outbox.expectsMore =
    message.entries.length >= burstEntriesMin || now - outbox.entriesMs < commitDelayMs
  outbox.entriesMs = now
}

/** Empties the outbox and returns its contents. */
const takeAll = (outbox: Outbox) => {
  const { messages, pinged } = outbox
  outbox.messages = []
  outbox.pinged = undefined
  outbox.bytes = 0
  outbox.isDue = false
  outbox.flushAtMs = Infinity
  return { messages, pinged }
}

/**
 * Merges two messages into an equivalent one, if they are consecutive appends, an append and a commit
 * index, or two acknowledgements of which the later implies the earlier. Otherwise returns undefined.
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
    const areAccepted = before.hint === undefined && message.hint === undefined
    return areAccepted && message.index >= before.index && before.index > 0 ? message : undefined
  }
  return undefined
}

const sizeOf = (message: Message): number =>
  message._tag === "App"
    ? message.entries.reduce((bytes, entry) => bytes + entryBytes(entry), 100)
    : 100

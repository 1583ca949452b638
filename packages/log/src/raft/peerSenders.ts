/**
 * Sends Raft messages to other nodes, with one bounded outbox for each node.
 *
 * Frames go out synchronously if the connection has room. Otherwise a fiber sends them, so that a slow node
 * does not delay the others. Consecutive messages are merged, and under load three kinds are delayed (LM26):
 *
 * - A new commit index waits to piggyback on the next entries.
 * - Entries wait if a quorum has committed the earlier ones without their recipient ("thrifty" replication).
 *   That follower then stores many entries with one sync. If it acknowledges the newest entries before a
 *   follower in the quorum does, it takes that follower's place.
 * - A follower's reply to a commit index acknowledges nothing new, and waits for the next acknowledgement.
 *
 * Here, `peer` has Raft's meaning: another member, identified by `node/incarnation`. An append is Raft's
 * AppendEntries message (`App`).
 */
import * as Effect from "effect/Effect"
import { entryBytes } from "@distri/raft/Entry"
import type { IncarnationId } from "@distri/raft/IncarnationId"
import type { App, AppResp, Message } from "@distri/raft/Message"
import type { RaftView } from "@distri/raft/RaftView"
import { nodeOf } from "../pure/VoterPolicy.ts"
import { isDisconnected, type RaftTransport } from "../protocol/RaftTransport.ts"
import * as Frame from "./pure/Frame.ts"

/** The limits of one outbox. Further messages are dropped, which is safe because Raft resends. */
const outboxMessagesMax = 1024
const outboxMaxBytes = 1024 * 1024

const frameMaxBytes = 1024 * 1024
/** Messages are merged up to this size. */
const mergedMaxBytes = 128 * 1024
/** The estimated size of a message without its entries. */
const messageOverheadBytes = 100
/** The pause before an unreachable node is tried again. */
const retryDelay = "50 millis"

/** More entries are likely if this many come at once, or if they come this soon after the previous append. */
const burstEntriesMin = 8
const burstGapMs = 5
/** The longest delay of a commit index or of entries. */
const delayMaxMs = 20
/**
 * For this long after `cancelDelay`, nothing is delayed. A follower with live queries asks again only when it applies
 * an entry, so this time must also cover the pause until the next write.
 */
const eagerMs = 1000

interface Outbox {
  readonly node: string
  messages: Array<Message>
  bytes: number
  /** The peer to which the next flush sends an empty frame. */
  pingTarget: IncarnationId | undefined
  /** Whether the next `flush` sends this outbox. */
  isDue: boolean
  /** Whether a background fiber is still sending earlier frames, or waiting after a failure. */
  isBlocked: boolean
  /** When the last entries, commit index or acknowledgement were queued. */
  lastAppendAtMs: number
  /** Whether the last entries came in a burst. Messages are delayed only then. */
  expectsMoreEntries: boolean
  lastQueuedCommit: number
  /** Whether a quorum reached `lastQueuedCommit` without the recipient. */
  wasOutsideQuorum: boolean
  /** On a follower: the last acknowledgement that was queued. */
  lastAck: AppResp | undefined
  /** Until this time, nothing is delayed. */
  eagerUntilMs: number
  /** The deadline for sending the delayed messages. `Infinity` if there are none. */
  flushAtMs: number
}

interface Options {
  readonly transport: RaftTransport["Service"]
  /** The id of the log, which every frame carries. */
  readonly log: string
  readonly nowMs: () => number
  /** Whether `peer` is in Raft's `replicate` state, but has not acknowledged all committed entries. */
  readonly isOutsideQuorum: (peer: IncarnationId) => boolean
  readonly onUnreachable: (peer: IncarnationId) => void
  readonly fork: (effect: Effect.Effect<void>) => void
}

export class PeerSenders {
  readonly #options: Options
  readonly #outboxes = new Map<string, Outbox>()
  /** Whether the timer for delayed messages is running. */
  #isTimerSet = false

  constructor(options: Options) {
    this.#options = options
  }

  /** Whether the transport reports that it has no connection to `peer`. */
  isDisconnected(peer: IncarnationId): boolean {
    return isDisconnected(this.#options.transport, nodeOf(peer))
  }

  /**
   * On a follower, queues an empty frame for its leader, `peer`. The send fails if the leader is unreachable,
   * and otherwise makes the leader call `cancelDelay`.
   */
  ping(peer: IncarnationId): void {
    const outbox = this.#outboxOf(peer)
    outbox.pingTarget = peer
    outbox.isDue = true
  }

  /**
   * Called when the follower `node` has sent a `ping`, as it does when a read or write waits there. The next
   * `flush` sends it the delayed messages.
   */
  cancelDelay(node: string): void {
    const outbox = this.#outboxes.get(node)
    if (outbox === undefined) return
    outbox.eagerUntilMs = this.#options.nowMs() + eagerMs
    endDelay(outbox)
  }

  /** Queues messages until the next `flush`. */
  enqueue(messages: ReadonlyArray<Message>): void {
    for (const message of messages) {
      const outbox = this.#outboxOf(message.to)
      if (outbox.messages.length >= outboxMessagesMax || outbox.bytes >= outboxMaxBytes) continue
      addMessage(outbox, message)
      if (message._tag === "App") this.#schedule(outbox, message)
      else if (message._tag === "AppResp") this.#scheduleAck(outbox, message)
      else outbox.isDue = true
    }
  }

  /** Sends the outboxes that are due. Never blocks. */
  flush(): void {
    for (const outbox of this.#outboxes.values())
      if (outbox.isDue && !outbox.isBlocked) this.#send(outbox)
  }

  /** Decides when `outbox` is sent, now that it holds another append. */
  #schedule(outbox: Outbox, { commit, entries, to }: App): void {
    const now = this.#options.nowMs()
    if (commit > outbox.lastQueuedCommit)
      outbox.wasOutsideQuorum = this.#options.isOutsideQuorum(to)
    outbox.lastQueuedCommit = commit
    const isCommitOnly = entries.length === 0
    if (!isCommitOnly)
      outbox.expectsMoreEntries =
        entries.length >= burstEntriesMin || now - outbox.lastAppendAtMs < burstGapMs
    outbox.lastAppendAtMs = now
    const mayDelay = outbox.expectsMoreEntries && now >= outbox.eagerUntilMs
    if (mayDelay && (isCommitOnly || canDelayEntries(outbox))) this.#delay(outbox, now + delayMaxMs)
    else outbox.isDue = true
  }

  #scheduleAck(outbox: Outbox, ack: AppResp): void {
    const now = this.#options.nowMs()
    const isRepeat = repeats(ack, outbox.lastAck)
    if (!isRepeat) outbox.expectsMoreEntries = now - outbox.lastAppendAtMs < delayMaxMs
    outbox.lastAck = ack
    outbox.lastAppendAtMs = now
    if (isRepeat && outbox.expectsMoreEntries) this.#delay(outbox, now + delayMaxMs)
    else outbox.isDue = true
  }

  #delay(outbox: Outbox, deadlineMs: number): void {
    outbox.flushAtMs = Math.min(outbox.flushAtMs, deadlineMs)
    if (this.#isTimerSet) return
    this.#isTimerSet = true
    this.#options.fork(this.#flushAt(outbox.flushAtMs))
  }

  /** At `atMs`, sends the delayed messages that are due within 1 ms. Repeats until none is left. */
  #flushAt(atMs: number): Effect.Effect<void> {
    return Effect.flatMap(Effect.sleep(Math.ceil(atMs - this.#options.nowMs())), () => {
      let nextMs = Infinity
      for (const outbox of this.#outboxes.values()) {
        if (outbox.flushAtMs < atMs + 1) endDelay(outbox)
        else nextMs = Math.min(nextMs, outbox.flushAtMs)
      }
      this.#isTimerSet = nextMs !== Infinity
      this.flush()
      return nextMs === Infinity ? Effect.void : this.#flushAt(nextMs)
    })
  }

  #outboxOf(peer: IncarnationId): Outbox {
    const node = nodeOf(peer)
    const existing = this.#outboxes.get(node)
    if (existing !== undefined) return existing
    const outbox = makeOutbox(node)
    this.#outboxes.set(node, outbox)
    return outbox
  }

  #send(outbox: Outbox): void {
    const { fork, log, transport } = this.#options
    const { messages, pingTarget } = takeAll(outbox)
    const encoded = Frame.encode(log, messages, frameMaxBytes)
    const frames = pingTarget === undefined ? encoded : [...encoded, Frame.empty(log)]
    const firstUnsent = frames.findIndex((frame) => !transport.trySend(outbox.node, frame))
    if (firstUnsent === -1) return
    outbox.isBlocked = true
    const recipients = new Set(messages.map((message) => message.to))
    if (pingTarget !== undefined) recipients.add(pingTarget)
    fork(this.#sendInBackground(outbox, frames.slice(firstUnsent), recipients))
  }

  #sendInBackground(
    outbox: Outbox,
    frames: ReadonlyArray<Uint8Array>,
    recipients: ReadonlySet<IncarnationId>
  ): Effect.Effect<void> {
    const { onUnreachable, transport } = this.#options
    return Effect.forEach(frames, (frame) => transport.send(outbox.node, frame), {
      discard: true
    }).pipe(
      Effect.catchTag("CallFailed", () => {
        for (const peer of recipients) onUnreachable(peer)
        return Effect.sleep(retryDelay)
      }),
      Effect.andThen(
        Effect.sync(() => {
          outbox.isBlocked = false
          this.flush()
        })
      )
    )
  }
}

export const isOutsideQuorum = ({ log, progress }: RaftView, peer: IncarnationId): boolean =>
  progress.some(
    ({ id, match, state }) => id === peer && state === "replicate" && match < log.commit
  )

const makeOutbox = (node: string): Outbox => ({
  node,
  messages: [],
  bytes: 0,
  pingTarget: undefined,
  isDue: false,
  isBlocked: false,
  lastAppendAtMs: -Infinity,
  expectsMoreEntries: false,
  lastQueuedCommit: 0,
  wasOutsideQuorum: false,
  lastAck: undefined,
  eagerUntilMs: -Infinity,
  flushAtMs: Infinity
})

/** Only a rejection has a `hint`. */
const repeats = (ack: AppResp, last: AppResp | undefined): boolean =>
  ack.index === last?.index && ack.term === last.term && (ack.hint ?? last.hint) === undefined

const canDelayEntries = (outbox: Outbox): boolean =>
  outbox.wasOutsideQuorum && outbox.bytes < mergedMaxBytes

const endDelay = (outbox: Outbox): void => {
  outbox.expectsMoreEntries = false
  if (outbox.messages.length > 0) outbox.isDue = true
}

/** Appends `message` to the outbox, merging it with the last message if possible. */
const addMessage = (outbox: Outbox, message: Message) => {
  const { messages } = outbox
  const merged = merge(messages.at(-1), message)
  if (merged === undefined) messages.push(message)
  else messages[messages.length - 1] = merged
  outbox.bytes += estimateBytes(message)
}

/** Empties the outbox and returns its contents. */
const takeAll = (outbox: Outbox) => {
  const { messages, pingTarget } = outbox
  outbox.messages = []
  outbox.pingTarget = undefined
  outbox.bytes = 0
  outbox.isDue = false
  outbox.flushAtMs = Infinity
  return { messages, pingTarget }
}

/**
 * Merges two messages into an equivalent one, if they are consecutive appends (with or without entries), or
 * two acknowledgements of which the later implies the earlier. Otherwise returns undefined.
 */
const merge = (previous: Message | undefined, message: Message): Message | undefined => {
  if (previous === undefined || previous.to !== message.to || previous.from !== message.from) return
  if (previous.term !== message.term) return
  if (previous._tag === "App" && message._tag === "App") {
    const { entries } = previous
    if (message.prevIndex !== previous.prevIndex + entries.length) return
    if (message.prevTerm !== (entries.at(-1)?.term ?? previous.prevTerm)) return
    if (estimateBytes(previous) + estimateBytes(message) > mergedMaxBytes) return
    return { ...previous, entries: [...entries, ...message.entries], commit: message.commit }
  }
  if (previous._tag === "AppResp" && message._tag === "AppResp") {
    // Only a rejection has a `hint`. Index 0 acknowledges nothing: it tells a stale leader the current term.
    const areAccepted = previous.hint === undefined && message.hint === undefined
    return areAccepted && message.index >= previous.index && previous.index > 0
      ? message
      : undefined
  }
  return undefined
}

const estimateBytes = (message: Message): number =>
  message._tag === "App"
    ? message.entries.reduce((bytes, entry) => bytes + entryBytes(entry), messageOverheadBytes)
    : messageOverheadBytes

/**
 * Carries out Raft's output for `RaftNode`: sends messages, queues disk writes, publishes committed
 * entries, and replies to proposals and reads. Apart from `addCompletedWrite`, it runs inside an iteration of
 * `RaftNode`'s loop, the synchronous call that processes all queued input.
 *
 * A *read* is a request for a barrier. A *reader* consumes committed entries, as the database does. A *batch*
 * is one write that Raft asks for. A *token* identifies a request to Raft.
 */
import type { Entry } from "@distri/raft/Entry"
import type { Event } from "@distri/raft/Event"
import type { LogIndex } from "@distri/raft/LogIndex"
import { isOnlyVoter } from "@distri/raft/membership/Configuration"
import type { Message } from "@distri/raft/Message"
import type { Output } from "@distri/raft/Output"
import type { SnapshotMeta } from "@distri/raft/SnapshotMeta"
import { Overloaded } from "@distri/rpc/request/RpcError"
import { entryBytes, Unavailable } from "../protocol/ReplicatedLog.ts"
import type { RaftNode } from "./RaftNode.ts"
import type { CompletedWrite } from "./groupCommit.ts"
import type { LeaderMonitor } from "./leaderMonitor.ts"
import type { PeerSenders } from "./peerSenders.ts"
import type { Proposals } from "./proposals.ts"
import type { ReadIndex } from "./readIndex.ts"
import type { Snapshots } from "./snapshots.ts"

/** After this many committed entries since the last wake, readers are woken even while the disk is busy. */
const addedSinceWakeMax = 256

/** The tokens of membership changes count down from -1; those of appends and reads are positive. */
const isConfChangeToken = (token: number) => token < 0

interface Options {
  readonly senders: PeerSenders
  readonly proposals: Proposals
  readonly readIndex: ReadIndex
  readonly snapshots: Snapshots
  readonly monitor: LeaderMonitor
  /** Whether the log is stored only in memory. */
  readonly isMemory: boolean
  readonly nowMs: () => number
  /** Steps Raft immediately, whereas `RaftNode.enqueue` queues the event for the next iteration. */
  readonly step: (event: Event) => void
}

export class OutputHandler {
  readonly #node: RaftNode
  readonly #options: Options
  /** Batches that have become durable since the last iteration. */
  #completedWrites: Array<CompletedWrite> = []
  /** The entries committed and the reads confirmed in this iteration, kept until `sendReplies`. */
  #commits: ReadonlyArray<Entry> = []
  #reads: Array<Output["reads"][number]> = []

  constructor(node: RaftNode, options: Options) {
    this.#node = node
    this.#options = options
  }

  addCompletedWrite(write: CompletedWrite): void {
    this.#completedWrites.push(write)
  }

  /**
   * Keeps the order that Raft requires: votes and acknowledgements are sent only after their write is
   * durable.
   */
  handle(output: Output): void {
    const { senders } = this.#options
    senders.enqueue(output.messages.filter((message) => this.#prepareToSend(message)))
    for (const { first, term, token } of output.proposed) {
      if (!isConfChangeToken(token)) this.#options.proposals.onAccepted(token, first, term)
    }
    for (const { reason, token } of output.refused) this.#onRefused(token, reason)
    if (output.persist !== undefined) {
      const { afterPersist: messages, batch, mustSync, snapshot } = output.persist
      // In-memory storage holds only snapshots, because Raft has the entries. On disk, `mustSync` is false if
      // only the commit index has changed; that change is written with the next entries.
      const needsDisk = this.#options.isMemory ? snapshot !== undefined : mustSync
      // Batches complete in order, so a batch skips the disk only if no earlier one is waiting for it.
      if (!needsDisk && this.#node.disk.isIdle) this.#onPersisted({ batch, messages, snapshot })
      else {
        // A follower's copy has the longer way, so it starts before the local write.
        if (this.#node.disk.isIdle) senders.flush()
        this.#node.disk.add(output.persist)
      }
      // Report completed batches to Raft before it produces the next one.
      this.reportCompletedWrites()
    }
    this.#publishCommits(output.commits)
    this.#reads.push(...output.reads)
    // A new role, leader or term wakes the readers too.
    if (output.status !== undefined) this.#node.committed.hasChanges = true
  }

  /**
   * Returns whether `message` can be sent. If it offers a snapshot, registers the transfer; if that snapshot
   * is not written yet, tells Raft that the offer failed and returns false.
   */
  #prepareToSend(message: Message): boolean {
    if (message._tag !== "Snap" || this.#options.snapshots.tryOffer(message)) return true
    this.#node.enqueue({ _tag: "SnapshotFailed", peer: message.to, index: message.snapshot.index })
    return false
  }

  #onRefused(token: number, reason: Output["refused"][number]["reason"]): void {
    // `autopilot.ts` retries membership changes.
    if (isConfChangeToken(token)) return
    // The token of a refused read matches no proposal, so this call ignores it. `ReadIndex` retries the read.
    this.#options.proposals.onRefused(
      token,
      reason === "Overloaded"
        ? new Overloaded({ retryAfterMs: 50, reason: "log" })
        : new Unavailable({ reason: "NoLeader" })
    )
  }

  /** Reports the completed writes to Raft, and sends the messages that waited for them. */
  reportCompletedWrites(): void {
    const writes = this.#completedWrites
    if (writes.length === 0) return
    this.#completedWrites = []
    for (const write of writes) this.#onPersisted(write)
  }

  #onPersisted({ batch, messages, snapshot }: CompletedWrite): void {
    if (this.#node.throttle.isActive) this.#sendThrottled(messages)
    else this.#options.senders.enqueue(messages)
    this.#options.step({ _tag: "Persisted", batch })
    if (snapshot !== undefined) this.#onSnapshotInstalled(snapshot)
  }

  #sendThrottled(messages: ReadonlyArray<Message>): void {
    const { senders } = this.#options
    senders.enqueue(messages.filter(({ _tag }) => _tag !== "AppResp"))
    const responses = messages.filter(({ _tag }) => _tag === "AppResp")
    if (responses.length === 0) return
    this.#node.throttle.acknowledge(() => {
      senders.enqueue(responses)
      senders.flush()
    })
  }

  /** A snapshot from the leader has replaced the log. Readers must restart from it. */
  #onSnapshotInstalled(snapshot: SnapshotMeta): void {
    this.#options.proposals.onSnapshotInstalled(snapshot.index)
    this.#node.configurations.reset(snapshot.index, snapshot.configuration)
    this.#node.committed.reset(snapshot.index)
  }

  #publishCommits(commits: ReadonlyArray<Entry>): void {
    const last = commits.at(-1)
    if (last === undefined) return
    // Apply membership changes one at a time, to record the configuration after each.
    for (const { index, kind } of commits) if (kind === "confChange") this.#applyConfChange(index)
    // For Raft, an entry is applied once it is published. The readers consume it later.
    this.#options.step({ _tag: "Applied", index: last.index })
    this.#node.committed.add(commits)
    this.#options.monitor.onCommitAdvanced()
    // Not `push(...commits)`: after a restart, there can be more entries than a call accepts as arguments.
    this.#commits = this.#commits.concat(commits)
  }

  #applyConfChange(index: LogIndex): void {
    this.#options.step({ _tag: "Applied", index })
    const { configuration, leader } = this.#node.view
    this.#node.configurations.add(index, configuration)
    // If the leader has just made this node the sole voter, campaign now. Checking `leader` excludes old
    // changes that are replayed after a restart.
    if (leader !== undefined && !this.#node.isLeader && isOnlyVoter(configuration, this.#node.id))
      this.#node.enqueue({ _tag: "CampaignRequested" })
    this.#node.lastContactMs.prune((id) => this.#node.isMember(id), this.#options.nowMs())
  }

  /**
   * Whether to wake the readers in this iteration. On a follower, applying entries would delay the
   * acknowledgement that the leader waits for. So readers wait until the disk is idle, but at most until
   * the next tick.
   */
  shouldWakeReaders(hadTick: boolean): boolean {
    const { committed, disk, isLeader } = this.#node
    const isUrgent = isLeader || hadTick || this.#reads.length > 0
    // If the disk is busy, its completed write triggers another iteration, which asks again.
    return isUrgent || committed.addedSinceWake >= addedSinceWakeMax || disk.isIdle
  }

  sendReplies(): void {
    const commits = this.#commits
    const reads = this.#reads
    this.#commits = []
    this.#reads = []
    const throttle = this.#node.throttle.isActive ? this.#node.throttle : undefined
    for (const entry of commits) {
      throttle?.charge(entryBytes(entry.data))
      this.#options.proposals.onCommitted(entry, throttle)
    }
    for (const { index, token } of reads) this.#options.readIndex.completeRound(token, index)
  }
}

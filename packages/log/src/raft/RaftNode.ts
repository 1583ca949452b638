/**
 * Owns this node's Raft state and drives the pure state machine of `@distri/raft`.
 *
 * Messages, proposals, reads and ticks are queued. One *iteration* of the loop is a synchronous call that
 * steps Raft with the queued input, passes the output to `OutputHandler`, and then replies to waiting
 * callers. A *reader* consumes committed entries, as the database does. A *peer* is another Raft member.
 * Messages have etcd's names: `App` is AppendEntries, and `Snap` offers a snapshot.
 */
import type { Event } from "@distri/raft/Event"
import type { IncarnationId } from "@distri/raft/IncarnationId"
import type { LogIndex } from "@distri/raft/LogIndex"
import type { ConfChangeStep } from "@distri/raft/membership/ConfChange"
import { isLearner, isVoter } from "@distri/raft/membership/Configuration"
import type { Message, Snap } from "@distri/raft/Message"
import { hasOutput, make, type Raft, step, take, view } from "@distri/raft/Raft"
import { defaults, type RaftConfig } from "@distri/raft/RaftConfig"
import type { RaftView } from "@distri/raft/RaftView"
import type { Restored } from "@distri/raft/Restored"
import type { SnapshotMeta } from "@distri/raft/SnapshotMeta"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import { Overloaded } from "@distri/rpc/request/RpcError"
import type { LeaderEvent } from "../protocol/LeaderChanges.ts"
import type { DiskProblem } from "../pure/VoterHealth.ts"
import { type Tail, Unavailable } from "../protocol/ReplicatedLog.ts"
import type { LogStorage } from "../storage/LogStorage.ts"
import { CommittedEntries, ConfigurationHistory } from "./committedEntries.ts"
import { type CompletedWrite, GroupCommit } from "./groupCommit.ts"
import { type LastContact, LeaderMonitor } from "./leaderMonitor.ts"
import { LeaderTail } from "./leaderTail.ts"
import { OutputHandler } from "./outputHandler.ts"
import type { PeerSenders } from "./peerSenders.ts"
import { type Proposal, Proposals } from "./proposals.ts"
import { ReadIndex } from "./readIndex.ts"
import { Snapshots } from "./snapshots.ts"
import { OutgoingTransfers } from "./snapshotTransfer.ts"
import { RaftLoop } from "./raftLoop.ts"
import { Throttle } from "./throttle.ts"
import { LeaderWitness } from "./pure/LeaderWitness.ts"
import type { LogClock } from "./pure/LogClock.ts"
import { checkHeartbeat } from "./pure/staleFolder.ts"
import { TickClock } from "./pure/TickClock.ts"
import { isExhausted } from "./pure/WritePace.ts"

/** Bounds the length of an iteration, so that replies are not delayed for long. */
const eventsPerIterationMax = 1024
const inboxMax = 4096
/** While this many writes wait for the disk, entries and snapshots from the leader are dropped. */
const pendingWritesMax = 1024
const proposalBatchMaxBytes = 1024 * 1024

/** Shared, to avoid allocating an error for each rejection under overload. */
const logFullError = new Overloaded({ retryAfterMs: 500, reason: "log" })

export interface Options {
  readonly id: IncarnationId
  /** The id of the log. */
  readonly log: string
  readonly restored: Restored
  readonly storage: LogStorage["Service"]
  readonly senders: PeerSenders
  readonly random: () => number
  /** A monotonic clock. */
  readonly nowMs: () => number
  /** Supplies the timestamps of new entries. */
  readonly clock: LogClock
  /**
   * The memory limit for committed entries. At this size a leader rejects proposals; at twice this size a
   * follower drops incoming entries.
   */
  readonly retainedMaxBytes: number
  readonly tickMs: number
  /** Overrides of Raft's default settings. */
  readonly raft: Partial<RaftConfig>
  /** Schedules a task to run after the work that is already queued. */
  readonly defer: (task: () => void) => void
  /** Runs an effect in the background, until this node stops. Default `Effect.runFork`. */
  readonly fork?: ((effect: Effect.Effect<void>) => void) | undefined
  /** Whether the offered snapshot is stored locally. If it is not, starts the download. */
  readonly checkOrFetchSnapshot: (message: Snap) => boolean
  /** Called when a reader needs compacted entries that no snapshot covers yet. */
  readonly onSnapshotNeeded: () => void
  /** Called when this follower drops incoming entries because its log is full and needs compaction. */
  readonly onFull: () => void
  readonly onLeaderEvent?: ((event: LeaderEvent) => void) | undefined
}

export class RaftNode {
  readonly id: IncarnationId
  /** The id of the log. Its entries are in `view.log`. */
  readonly log: string
  readonly view: RaftView
  readonly committed: CommittedEntries
  readonly configurations: ConfigurationHistory
  /** Transfers of snapshots, not of leadership. */
  readonly transfers: OutgoingTransfers
  readonly snapshots: Snapshots
  readonly throttle: Throttle
  readonly disk: GroupCommit
  readonly lastContactMs: LastContact
  /** See `LogMember.setAside`. */
  isAside = false
  readonly #options: Options
  readonly #raft: Raft
  readonly #electionTimeoutMs: number
  readonly #proposals: Proposals
  readonly #readIndex: ReadIndex
  readonly #output: OutputHandler
  #inbox: Array<Event> = []
  #isTickDue = false
  readonly #needsTicks = Latch.makeUnsafe(true)
  readonly #loop: RaftLoop
  /**
   * The last token (id of a proposal) given to a membership change. These count down from -1, so that they
   * never collide with the tokens of appends, which count up from 1.
   */
  #lastConfChangeToken = 0
  #steppedDownAtMs = 0
  #isClosed = false
  #hasReplicaData = false
  readonly #monitor: LeaderMonitor
  readonly #ticks: TickClock
  readonly #witness: LeaderWitness
  #tail: LeaderTail | undefined
  /** Completes when the leader changes or is lost, or when the log is closed. */
  readonly leaderChanged: Effect.Effect<void>

  constructor(options: Options) {
    const { id, log, random, restored, defer, storage } = options
    this.#options = options
    this.#loop = new RaftLoop(() => this.#iterate(), defer)
    this.id = id
    this.log = log
    const config = { ...defaults, ...options.raft, id }
    this.#raft = make(config, restored)
    this.view = view(this.#raft)
    this.committed = new CommittedEntries(this.view.log)
    const { configuration, index } = restored.snapshot
    this.configurations = new ConfigurationHistory(index, configuration)
    this.transfers = new OutgoingTransfers()
    const { committed, configurations, transfers } = this
    const isMemory = storage.durability === "memory"
    const parts = { log: this.view.log, committed, configurations, transfers, isMemory }
    this.snapshots = new Snapshots({ ...options, ...parts })
    const { fork = Effect.runFork, nowMs } = options
    this.throttle = new Throttle({ fork, nowMs, backlog: () => this.snapshots.backlog })
    const heartbeatMs = options.tickMs * config.heartbeatTicks
    this.#monitor = new LeaderMonitor({ ...options, view: this.view, heartbeatMs })
    this.lastContactMs = this.#monitor.lastContactMs
    this.leaderChanged = this.#monitor.change.next
    this.#electionTimeoutMs = options.tickMs * config.electionTicks
    this.#ticks = new TickClock(options.tickMs, options.nowMs())
    this.#witness = new LeaderWitness({
      view: this.view,
      electionTimeoutMs: this.#electionTimeoutMs,
      blockedMs: (nowMs) => this.#ticks.blockedMs(nowMs),
      lastContactMs: (peer) => this.lastContactMs.get(peer)
    })
    const onDurable = (write: CompletedWrite) => {
      this.#output.addCompletedWrite(write)
      this.#loop.runNow()
    }
    this.disk = new GroupCommit(storage, onDurable, {
      nowMs: () => this.#ticks.runningMs(options.nowMs()),
      slowAfterMs: this.#electionTimeoutMs
    })
    this.#proposals = new Proposals({
      proposalsMax: 10_000,
      proposalsMaxBytes: config.uncommittedMaxBytes
    })
    // The tokens of read requests start at a random number, so that late replies from before a restart match
    // no read.
    this.#readIndex = new ReadIndex((1 + Math.floor(random() * 2 ** 31)) * 2 ** 20)
    this.#output = new OutputHandler(this, {
      ...options,
      proposals: this.#proposals,
      readIndex: this.#readIndex,
      snapshots: this.snapshots,
      monitor: this.#monitor,
      isMemory,
      step: this.#step
    })
  }

  get isLeader(): boolean {
    return this.view.role === "leader"
  }

  /** Undefined while the disk is healthy. A node that is set aside reports a blocked one, which every release heeds. */
  get diskProblem(): DiskProblem | undefined {
    return this.isAside ? { state: "blocked", reason: "its replica is damaged" } : this.disk.problem
  }

  /** Whether a membership change in progress is removing this leader from the voters. */
  get #isOutgoingLeader(): boolean {
    return !this.view.configuration.voters.includes(this.id)
  }

  /** Whether this node is a member and knows the leader, which may be itself. */
  get isMemberWithLeader(): boolean {
    // A removed member still remembers its leader, but no longer receives anything from it.
    return this.view.leader !== undefined && this.isMember(this.id)
  }

  /** Whether appends are rejected until the log is compacted. */
  get isFull(): boolean {
    return this.committed.retainedBytes >= this.#options.retainedMaxBytes
  }

  /** Whether this node has never held data of this log, either through Raft or as a replica. */
  get isEmpty(): boolean {
    return this.view.log.lastIndex === 0 && !this.#hasReplicaData
  }

  /** Records that this node has pulled data of this log as a replica, bypassing Raft. */
  markHasReplicaData(): void {
    this.#hasReplicaData = true
  }

  /** The newest complete snapshot, not counting the empty one that a cloud starts with. */
  get latestSnapshot(): SnapshotMeta | undefined {
    return this.snapshots.latestWritten
  }

  /** Waits until a snapshot covers all compacted entries, and requests one if necessary. */
  readonly awaitSnapshot: Effect.Effect<void> = Effect.suspend(() => {
    const compactedThrough = this.committed.firstIndex - 1
    if (this.#isClosed || (this.latestSnapshot?.index ?? 0) >= compactedThrough) return Effect.void
    this.snapshots.request()
    // A request has no effect while an older snapshot is being written, so it is repeated.
    const changed = Effect.timeoutOption(this.committed.changed, "1 second")
    return Effect.andThen(changed, this.awaitSnapshot)
  })

  /** Compacts applied entries in memory only. Their snapshot is written when a node first needs it. */
  compactInMemory(through: LogIndex): void {
    // The database is ahead of this log if it has loaded the snapshot of another node.
    const compaction = this.snapshots.compactionThrough(Math.min(through, this.committed.lastIndex))
    if (compaction !== undefined) this.enqueue({ _tag: "SnapshotTaken", ...compaction })
  }

  /** Records that the storage holds `snapshot` and has compacted the entries before `storedFrom`. */
  recordSnapshot(snapshot: SnapshotMeta, storedFrom: LogIndex): void {
    const keepFrom = this.snapshots.recordSnapshot(snapshot, storedFrom)
    // `awaitSnapshot` waits for a change of `committed`.
    this.committed.hasChanges = true
    this.enqueue({ _tag: "SnapshotTaken", snapshot, keepFrom })
  }

  /** Runs until interrupted. Dies if a Raft invariant is violated. */
  get run(): Effect.Effect<never> {
    return this.#loop.run
  }

  /** Missed ticks are not replayed, so that a pause of this process does not look like a peer's silence. */
  tick(): void {
    this.#ticks.tick(this.#options.nowMs())
    this.#isTickDue = true
    this.#loop.schedule()
  }

  /** Whether this node leads as the only member, and nothing is under way. Then nothing can time out. */
  get isAtRest(): boolean {
    const isBusy = this.#proposals.usage.count > 0 || !this.#readIndex.isEmpty || !this.disk.isIdle
    return !isBusy && this.isLeader && this.view.progress.every(({ id }) => id === this.id)
  }

  /** Call after a tick. Completes once this node is not at rest, and so needs further ticks. */
  rest(): Effect.Effect<void> {
    if (!this.isAtRest) return Effect.void
    this.#ticks.pause()
    this.#needsTicks.closeUnsafe()
    return this.#needsTicks.await
  }

  /** Reports that a send to `peer` has failed. */
  reportUnreachable(peer: IncarnationId): void {
    this.enqueue({ _tag: "PeerUnreachable", peer })
    if (!this.#monitor.onSendFailed(peer)) return
    this.#witness.onDisconnected()
    this.enqueue({ _tag: "LeaderForgotten" })
  }

  /** Asks the voter `to` to take over from this leader. `reason` completes "because …" in the log. */
  handOver(to: IncarnationId, reason: string): void {
    this.#witness.onHandOver(reason, this.#options.nowMs())
    this.enqueue({ _tag: "TransferRequested", to })
  }

  /** Asks the leader to send its commit index now, because a local reader is waiting. */
  requestCommitIndex(): void {
    if (this.#monitor.requestCommitIndex()) this.#loop.schedule()
  }

  /** Sends the delayed messages for the follower `node` now, because it has asked for the commit index. */
  flushTo(node: string): void {
    this.#options.senders.cancelDelay(node)
    this.#loop.schedule()
  }

  /** Queues incoming messages. Drops them under overload, which is safe because Raft resends. */
  receive(messages: ReadonlyArray<Message>): void {
    const nowMs = this.#options.nowMs()
    for (const message of messages) {
      this.#monitor.onMessage(message.from, nowMs)
      this.#witness.onMessage(message, nowMs)
      if (this.#inbox.length >= inboxMax || this.#isDiskTooSlowFor(message)) continue
      if (this.#isLogTooFullFor(message)) {
        this.#options.defer(this.#options.onFull)
        continue
      }
      // Raft sees the offer of a snapshot that it needs only once the download has finished.
      if (
        message._tag === "Snap" &&
        this.#needsSnapshot(message) &&
        !this.#options.checkOrFetchSnapshot(message)
      )
        continue
      this.#options.clock.observe(message)
      this.#inbox.push({ _tag: "Received", message })
    }
    // A follower defers the iteration, so that entries share a disk write. A leader gains nothing by waiting.
    if (this.isLeader) this.#loop.runNow()
    else this.#loop.schedule()
  }

  enqueue(event: Event): void {
    this.#inbox.push(event)
    this.#loop.schedule()
  }

  /** Queues a proposal, or returns the reason for rejecting it. Only the leader accepts proposals. */
  propose(proposal: Proposal): Overloaded | Unavailable | undefined {
    return this.proposeAll([proposal])[0]
  }

  /** Like `propose` for each element, within one iteration. */
  proposeAll(
    proposals: ReadonlyArray<Proposal>
  ): ReadonlyArray<Overloaded | Unavailable | undefined> {
    const errors = proposals.map((proposal) => this.#admit(proposal))
    this.#loop.schedule()
    return errors
  }

  /** @internal */
  tail(): Tail | undefined {
    if (!this.isLeader || this.#isClosed) return undefined
    if (this.#tail?.term === this.view.term) return this.#tail
    return (this.#tail = new LeaderTail({
      ...this.#options,
      view: this.view,
      proposals: this.#proposals,
      acceptsEntries: () => this.#refusal() === undefined,
      step: this.#step,
      scheduleIteration: () => this.#loop.schedule()
    }))
  }

  #admit(proposal: Proposal): Overloaded | Unavailable | undefined {
    return this.#refusal() ?? this.#proposals.add(proposal)
  }

  #refusal(): Overloaded | Unavailable | undefined {
    if (this.#isClosed) return new Unavailable({ reason: "Stopping" })
    if (!this.isLeader || this.view.transferee !== undefined || this.#isOutgoingLeader)
      return new Unavailable({ reason: "NoLeader" })
    if (this.#options.storage.isFull()) return new Unavailable({ reason: "StorageFull" })
    return this.isFull || isExhausted(this.snapshots.backlog) ? logFullError : undefined
  }

  /**
   * Requests a read index: calls `reply` with an index at or after every acknowledged entry. Returns a
   * function that cancels the request.
   */
  barrier(reply: (result: LogIndex | Unavailable) => void): () => void {
    if (this.#isClosed) {
      reply(new Unavailable({ reason: "Stopping" }))
      return () => {}
    }
    const cancel = this.#readIndex.add(this.#options.nowMs(), reply)
    this.#loop.schedule()
    return cancel
  }

  /** Proposes a membership change. There is no reply: observe `view.configuration` for the result. */
  proposeConfChange(changes: ReadonlyArray<ConfChangeStep>): void {
    this.#lastConfChangeToken -= 1
    this.enqueue({
      _tag: "ConfChangeProposed",
      token: this.#lastConfChangeToken,
      change: { transition: "Auto", changes },
      timeMs: this.#options.clock.next()
    })
  }

  /** Fails all pending proposals and reads, and wakes the readers. Only the reads fail with `reason`. */
  close(reason: "Stopping" | "NoLeader"): void {
    this.#isClosed = true
    this.#tail?.closeReservation()
    this.throttle.flush()
    this.#proposals.close()
    this.#readIndex.close(reason)
    this.#monitor.change.close()
    this.committed.wake()
  }

  #iterate(): void {
    const { nowMs, senders } = this.#options
    const includesTick = this.#isTickDue
    this.#tail?.closeReservation()
    const events = this.#inbox.splice(0, eventsPerIterationMax)
    if (this.#inbox.length > 0) this.#loop.schedule()
    this.#output.reportCompletedWrites()
    for (const event of events) this.#handle(event)
    while (!this.#proposals.isQueueEmpty) this.#proposeQueued()
    const readToken = this.#readIndex.startRoundIfDue(nowMs())
    if (readToken !== undefined) this.#step({ _tag: "ReadRequested", token: readToken })
    if (this.#isTickDue) this.#onTick(nowMs())
    while (hasOutput(this.#raft)) this.#output.handle(take(this.#raft))
    this.#monitor.checkLeader()
    senders.flush()
    for (const event of this.#witness.check(nowMs())) this.#options.onLeaderEvent?.(event)
    // This comes last, because woken fibers run synchronously. Wake the readers before replying, so that
    // callers see a database that has applied the new entries.
    if (this.#output.shouldWakeReaders(includesTick)) this.committed.wakeIfChanged()
    this.#output.sendReplies()
    if (this.#readIndex.needsRound) this.#loop.schedule()
    if (this.#needsTicks.isOpen() || this.isAtRest) return
    this.#ticks.tick(nowMs())
    this.#needsTicks.openUnsafe()
  }

  readonly #step = (event: Event): void => {
    const wasLeader = this.isLeader
    step(this.#raft, event, /* supplies `random` */ this.#options)
    if (wasLeader && !this.isLeader) this.#steppedDownAtMs = this.#options.nowMs()
  }

  #handle(event: Event): void {
    // Throws if a heartbeat proves that the data folder has lost acknowledged entries.
    if (event._tag === "Received") checkHeartbeat(event.message, this.id, this.view)
    if (event._tag === "SnapshotTaken") {
      // If a newer snapshot has arrived from the leader in the meantime, this one is obsolete.
      if (event.snapshot.index < this.view.log.snapshot.index) return
      this.committed.compact(event.keepFrom)
      this.configurations.compact(event.keepFrom - 1)
    }
    this.#step(event)
  }

  #proposeQueued(): void {
    const batch = this.#proposals.nextBatch(proposalBatchMaxBytes)
    if (batch === undefined) return
    const { data, token } = batch
    this.#step({ _tag: "Proposed", token, entries: data, timeMs: this.#options.clock.next() })
  }

  #onTick(nowMs: number): void {
    this.#isTickDue = false
    this.#step({ _tag: "Ticked" })
    this.#monitor.pingIfSilent(nowMs)
    // If the leader was declared dead and no new one is known, campaign before Raft's election timeout.
    const isCampaignDue = this.#monitor.failureDetector.tick(this.view.role)
    if (isCampaignDue && !this.isMemberWithLeader) this.#step({ _tag: "CampaignRequested" })
    this.#proposals.expire(nowMs)
    this.#readIndex.expire(nowMs, this.isMemberWithLeader ? "NoQuorum" : "NoLeader")
    // An election timeout after stepping down, the proposals that are still undecided fail as `Ambiguous`.
    if (!this.isLeader && nowMs - this.#steppedDownAtMs > this.#electionTimeoutMs)
      this.#proposals.abandon()
    if (!this.transfers.isEmpty) this.#expireTransfers(nowMs)
    if (this.snapshots.tick(nowMs)) this.throttle.warnOfSlowCatchUp()
    const { postponedThrough } = this.snapshots
    if (postponedThrough !== undefined) this.compactInMemory(postponedThrough)
  }

  #expireTransfers(nowMs: number): void {
    const isSilent = (peer: IncarnationId) =>
      nowMs - (this.lastContactMs.get(peer) ?? -Infinity) > 3 * this.#electionTimeoutMs
    const progress = this.isLeader ? this.view.progress : []
    for (const { index, peer } of this.transfers.expire(nowMs, progress, isSilent))
      this.#step({ _tag: "SnapshotFailed", peer, index })
  }

  isMember(id: IncarnationId): boolean {
    const { configuration } = this.view
    return isVoter(configuration, id) || isLearner(configuration, id)
  }

  /** False for an offer from an old term or of committed entries, which Raft answers without the data. */
  #needsSnapshot({ snapshot, term }: Snap): boolean {
    return term >= this.view.term && snapshot.index > this.view.log.commit
  }

  /** Whether so many writes wait for the disk that accepting `message` risks running out of memory. */
  #isDiskTooSlowFor({ _tag }: Message): boolean {
    return (_tag === "App" || _tag === "Snap") && this.disk.pending >= pendingWritesMax
  }

  #isLogTooFullFor(message: Message): boolean {
    if (message._tag !== "App" || message.entries.length === 0) return false
    const isMemoryFull = this.committed.retainedBytes >= 2 * this.#options.retainedMaxBytes
    return isMemoryFull || isExhausted(this.snapshots.backlog)
  }
}

import type { Entry } from "@distri/raft/Entry"
import type { Event } from "@distri/raft/Event"
import type { IncarnationId } from "@distri/raft/IncarnationId"
import type { LogIndex } from "@distri/raft/LogIndex"
import { isLearner, isOnlyVoter, isVoter } from "@distri/raft/membership/Configuration"
import type { ConfChangeStep } from "@distri/raft/membership/ConfChange"
import type { Message, Snap } from "@distri/raft/Message"
import type { Output } from "@distri/raft/Output"
import { hasOutput, make, type Raft, step, take, view } from "@distri/raft/Raft"
import { defaults, type RaftConfig } from "@distri/raft/RaftConfig"
import type { RaftView } from "@distri/raft/RaftView"
import type { Restored } from "@distri/raft/Restored"
import type { SnapshotMeta } from "@distri/raft/SnapshotMeta"
import * as Effect from "effect/Effect"
import { Overloaded } from "../../rpc/RpcError.ts"
import { Unavailable } from "../ReplicatedLog.ts"
import type { LogStorage } from "../storage/LogStorage.ts"
import type { Mutations } from "./Mutations.ts"
import type { LogClock } from "./pure/LogClock.ts"
import { checkMemory } from "./pure/checkMemory.ts"
import { Barriers } from "./internal/readIndex.ts"
import { Configurations } from "./internal/configurations.ts"
import { DiskQueue, type Durable } from "./internal/groupCommit.ts"
import { Heard } from "./internal/heard.ts"
import { LeaderChange } from "./internal/leaderChange.ts"
import { LeaderLoss } from "./internal/leaderMonitor.ts"
import type { Outboxes } from "./internal/peerSenders.ts"
import { type Proposal, Proposals } from "./internal/proposals.ts"
import { Published } from "./internal/committedEntries.ts"
import { Snapshots } from "./internal/snapshots.ts"
import { Transfers } from "./internal/transfers.ts"
import { Turns } from "./internal/turns.ts"

/** What comes in during one turn at most, so that answers are not held up for long. */
const turnMax = 1024
const inboxMax = 4096
/** So much may wait for this node's disk. Beyond it, what the leader sends is dropped until there is room. */
const writesMax = 1024
/** Entries that are proposed together. */
const proposedMaxBytes = 1024 * 1024

/** Made once: many may ask again and again. */
const full = new Overloaded({ retryAfterMs: 500, reason: "log" })

/** So many entries are not held back from the readers any longer. */
const unreadMax = 256

export interface CoreOptions {
  readonly id: IncarnationId
  readonly log: string
  readonly restored: Restored
  readonly storage: LogStorage["Service"]
  readonly outboxes: Outboxes
  readonly random: () => number
  /** Monotonic. */
  readonly nowMs: () => number
  readonly clock: LogClock
  readonly retainedMaxBytes: number
  readonly tickMs: number
  readonly raft: Partial<RaftConfig>
  readonly mutations: Mutations
  /** Runs a task after all that happens at this moment. */
  readonly soon: (task: () => void) => void
  /** An offered snapshot whose bytes have to be fetched first. Whether they are here already. */
  readonly hasSnapshot: (message: Snap) => boolean
  /** Another node needs a snapshot of what was forgotten here. */
  readonly onWanted: () => void
}

/**
 * Owns the Raft state of this node. Inputs are queued. The next turn takes all of them, hands the output to
 * the disk, the other nodes and the readers, and answers appends and reads.
 */
export class Core {
  readonly id: IncarnationId
  readonly log: string
  readonly view: RaftView
  readonly published: Published
  readonly configurations: Configurations
  readonly transfers: Transfers
  readonly disk: DiskQueue
  readonly heardMs = new Heard()
  readonly #options: CoreOptions
  readonly #raft: Raft
  readonly #proposals: Proposals
  readonly #barriers: Barriers
  readonly #isMemory: boolean
  #inbox: Array<Event> = []
  /** Batches that have become durable since the last turn. */
  #durable: Array<Durable> = []
  readonly #snapshots: Snapshots
  #isTickDue = false
  readonly #turns: Turns
  /** What this turn has committed, and the reads that it can answer. */
  #committed: ReadonlyArray<Entry> = []
  #reads: Array<Output["reads"][number]> = []
  #changeToken = 0
  #steppedDownMs = 0
  /** The leader was asked to hurry, and no entry was committed since. */
  #isHurried = false
  #isClosed = false
  #isCopied = false
  readonly #leaderLoss = new LeaderLoss()
  readonly #leaderChange = new LeaderChange()
  /** Ends when another node leads, or none, or when this log is closed. */
  readonly leaderChanged = this.#leaderChange.next

  constructor(options: CoreOptions) {
    const { mutations, id, log, random, restored, soon, storage } = options
    this.#options = options
    this.#turns = new Turns(() => this.#turn(), soon)
    this.id = id
    this.log = log
    const config = { ...defaults, ...options.raft, id }
    this.#raft = make(config, restored)
    this.view = view(this.#raft)
    this.published = new Published(this.view.log)
    const { configuration, index } = restored.snapshot
    this.configurations = new Configurations(index, configuration)
    this.transfers = new Transfers()
    const { configurations, transfers } = this
    this.#snapshots = new Snapshots({ ...options, log: this.view.log, configurations, transfers })
    this.#isMemory = storage.durability === "memory"
    const slowAfterMs = options.tickMs * config.electionTicks
    const onDurable = (durable: Durable) => {
      this.#durable.push(durable)
      this.#turns.now()
    }
    this.disk = new DiskQueue(storage, onDurable, mutations, { nowMs: options.nowMs, slowAfterMs })
    this.#proposals = new Proposals({
      proposalsMax: 10_000,
      proposalsMaxBytes: config.uncommittedMaxBytes
    })
    // Far away from the tokens of every other life of this memory.
    this.#barriers = new Barriers((1 + Math.floor(random() * 2 ** 31)) * 2 ** 20, mutations)
  }

  get leads(): boolean {
    return this.view.role === "leader"
  }

  /** Why another node should lead, if one can. */
  get hindrance(): string | undefined {
    if (this.#options.storage.isFull()) return "its disk is full"
    return this.disk.isSlow ? "its disk takes longer than an election" : undefined
  }

  /** It leads only until its successor needs it no more. */
  get #isReplaced(): boolean {
    return !this.view.configuration.voters.includes(this.id)
  }

  /** Whether somebody leads that this node hears, or it leads itself. */
  get follows(): boolean {
    // One that was taken out remembers who led, and is sent nothing by it any more.
    return this.view.leader !== undefined && this.#isMember(this.id)
  }

  /** It retains so much that it takes nothing more before it is trimmed. */
  get isFull(): boolean {
    return this.published.retainedBytes >= this.#options.retainedMaxBytes
  }

  /** Nothing of this log was ever here: not in the core, and not in a copy that others feed. */
  get isEmpty(): boolean {
    return this.view.log.lastIndex === 0 && !this.#isCopied
  }

  /** What other nodes have of this log is copied here, past the core. */
  copied(): void {
    this.#isCopied = true
  }

  /** The newest complete one; the first of a cloud, which is empty, is none. */
  get latestSnapshot(): SnapshotMeta | undefined {
    return this.#snapshots.latest
  }

  /** Waits until a snapshot reaches the first entry that is retained, if any entry is gone. */
  readonly reached: Effect.Effect<void> = Effect.suspend(() => {
    const { first } = this.published
    if (this.#isClosed || first === 1 || (this.latestSnapshot?.index ?? 0) >= first - 1)
      return Effect.void
    this.#options.onWanted()
    return Effect.andThen(this.published.changed, this.reached)
  })

  /**
   * Lets go of entries that are applied here, in memory only. A node that needs them gets a snapshot,
   * which is written when the first one asks.
   */
  forget(through: LogIndex): void {
    const rest = this.#snapshots.without(through)
    if (rest !== undefined) this.input({ _tag: "SnapshotTaken", ...rest })
  }

  /** The disk has `snapshot`, and has let go of the entries before `keepFrom`. */
  taken(snapshot: SnapshotMeta, keepFrom: LogIndex): void {
    this.#snapshots.taken(snapshot)
    this.published.isNew = true
    this.input({ _tag: "SnapshotTaken", snapshot, keepFrom })
  }

  /** Runs until it is interrupted. Dies if a rule of Raft is broken. */
  get run(): Effect.Effect<never> {
    return this.#turns.run
  }

  /**
   * Whether the readers go on in this turn. Those of a follower take longer than its disk, and its leader
   * waits for that: so they come behind it, but never later than at the next tick.
   */
  #isReadable(hadTick: boolean): boolean {
    const isUrgent = this.leads || hadTick || this.#reads.length > 0
    // There is another turn once the disk is done.
    return isUrgent || this.published.unread >= unreadMax || this.disk.isIdle
  }

  /** A tick has passed. Ticks that were missed are not made up for: who was asleep knows nothing. */
  tick(): void {
    this.#isTickDue = true
    this.#turns.ask()
  }

  /** Nothing reaches `peer`. */
  unreachable(peer: IncarnationId): void {
    this.input({ _tag: "PeerUnreachable", peer })
    if (peer !== this.view.leader || this.leads) return
    const others = this.view.configuration.voters.filter((voter) => voter !== peer)
    if (this.#leaderLoss.failed(this.#options.nowMs(), others.indexOf(this.id)))
      this.input({ _tag: "LeaderForgotten" })
  }

  /** A reader here waits for new entries: asks the leader to send the commit index now. */
  hurry(): void {
    const { leader } = this.view
    if (this.#isHurried || leader === undefined || this.leads) return
    this.#isHurried = true
    this.#options.outboxes.poke(leader)
    this.#turns.ask()
  }

  /** `node` asks for what is held back for it. */
  hurried(node: string): void {
    this.#options.outboxes.release(node)
    this.#turns.ask()
  }

  /** Messages that came in. What is too much is dropped: Raft sends again. */
  receive(messages: ReadonlyArray<Message>): void {
    const now = this.#options.nowMs()
    for (const message of messages) {
      this.heardMs.set(message.from, now)
      if (message.from === this.view.leader) this.#leaderLoss.reset()
      if (this.#inbox.length >= inboxMax || this.#isTooMuch(message)) continue
      if (message._tag === "Snap" && this.#isNews(message) && !this.#options.hasSnapshot(message))
        continue
      this.#options.clock.received(message)
      this.#inbox.push({ _tag: "Received", message })
    }
    // Entries that come at the same moment share a write to the disk. Answers gain nothing by waiting.
    if (this.leads) this.#turns.now()
    else this.#turns.ask()
  }

  input(event: Event): void {
    this.#inbox.push(event)
    this.#turns.ask()
  }

  /** Proposes an entry, or says why not. Nothing happens here if another node leads. */
  propose(proposal: Proposal): Overloaded | Unavailable | undefined {
    return this.proposeAll([proposal])[0]
  }

  /** As `propose` of each, and they go together. */
  proposeAll(
    proposals: ReadonlyArray<Proposal>
  ): ReadonlyArray<Overloaded | Unavailable | undefined> {
    const refused = proposals.map((proposal) => this.#admit(proposal))
    this.#turns.ask()
    return refused
  }

  #admit(proposal: Proposal): Overloaded | Unavailable | undefined {
    if (this.#isClosed) return new Unavailable({ reason: "Stopping" })
    if (!this.leads || this.view.transferee !== undefined || this.#isReplaced)
      return new Unavailable({ reason: "NoLeader" })
    if (this.#options.storage.isFull()) return new Unavailable({ reason: "StorageFull" })
    if (this.isFull) return full
    return this.#proposals.add(proposal)
  }

  /** Waits for an index at or after all that is acknowledged. Returns what gives the place up. */
  barrier(answer: (answer: LogIndex | Unavailable) => void): () => void {
    if (this.#isClosed) {
      answer(new Unavailable({ reason: "Stopping" }))
      return () => {}
    }
    const giveUp = this.#barriers.add(this.#options.nowMs(), answer)
    this.#turns.ask()
    return giveUp
  }

  /** Proposes a change of membership. What comes of it shows in the configuration. */
  change(changes: ReadonlyArray<ConfChangeStep>): void {
    this.#changeToken -= 1
    this.input({
      _tag: "ConfChangeProposed",
      token: this.#changeToken,
      change: { transition: "Auto", changes },
      timeMs: this.#options.clock.next()
    })
  }

  /** Whoever waits here learns that nothing more will happen. */
  close(reason: "Stopping" | "NoLeader"): void {
    this.#isClosed = true
    this.#proposals.close()
    this.#barriers.close(reason)
    this.#leaderChange.close()
    this.published.wake()
  }

  #turn(): void {
    const { nowMs, outboxes } = this.#options
    const hadTick = this.#isTickDue
    const events = this.#inbox.splice(0, turnMax)
    if (this.#inbox.length > 0) this.#turns.ask()
    this.#takeDurable()
    for (const event of events) this.#take(event)
    while (!this.#proposals.isEmpty) this.#proposeQueued()
    const round = this.#barriers.round(nowMs())
    if (round !== undefined) this.#step({ _tag: "ReadRequested", token: round })
    if (this.#isTickDue) this.#onTick(nowMs())
    while (hasOutput(this.#raft)) this.#carryOut(take(this.#raft))
    const { leader } = this.view
    if (this.#leaderChange.tell(leader) && leader !== undefined) this.#leaderLoss.reset()
    outboxes.flush()
    // Last, since fibers that are woken run at once. Readers come first: writes and reads that are answered
    // then look at the copy that the readers have updated.
    if (this.#isReadable(hadTick)) this.published.wakeIfNew()
    this.#answer()
  }

  #answer(): void {
    const committed = this.#committed
    const reads = this.#reads
    this.#committed = []
    this.#reads = []
    for (const entry of committed) this.#proposals.committed(entry)
    for (const { index, token } of reads) this.#barriers.answered(token, index)
  }

  #step(event: Event): void {
    const led = this.leads
    step(this.#raft, event, this.#options)
    if (led && !this.leads) this.#steppedDownMs = this.#options.nowMs()
  }

  #take(event: Event): void {
    if (event._tag === "Received") checkMemory(event.message, this.id, this.view)
    if (event._tag === "SnapshotTaken") {
      // One that came from the leader meanwhile is newer.
      if (event.snapshot.index < this.view.log.snapshot.index) return
      this.published.drop(event.keepFrom)
      this.configurations.forget(event.keepFrom - 1)
    }
    this.#step(event)
  }

  #proposeQueued(): void {
    const batch = this.#proposals.take(proposedMaxBytes)
    if (batch === undefined) return
    const { data, token } = batch
    this.#step({ _tag: "Proposed", token, entries: data, timeMs: this.#options.clock.next() })
  }

  #onTick(nowMs: number): void {
    this.#isTickDue = false
    const { tickMs, raft } = this.#options
    this.#step({ _tag: "Ticked" })
    this.#pokeSilentLeader(nowMs)
    if (this.#leaderLoss.isDue(this.view.role) && !this.follows)
      this.#step({ _tag: "CampaignRequested" })
    this.#proposals.expire(nowMs)
    this.#barriers.expire(nowMs, this.follows ? "NoQuorum" : "NoLeader")
    // Whoever leads now would have committed or replaced them by then.
    const graceMs = tickMs * (raft.electionTicks ?? defaults.electionTicks)
    if (!this.leads && nowMs - this.#steppedDownMs > graceMs) this.#proposals.giveUp()
    for (const { index, peer } of this.transfers.expire(nowMs, this.view.progress))
      this.#step({ _tag: "SnapshotFailed", peer, index })
  }

  /** To a leader that sends nothing, nothing has to be sent either: nobody would notice its end. */
  #pokeSilentLeader(nowMs: number): void {
    const { leader } = this.view
    if (leader === undefined || this.leads) return
    const { outboxes, raft, tickMs } = this.#options
    const heartbeatMs = tickMs * (raft.heartbeatTicks ?? defaults.heartbeatTicks)
    const silentMs = nowMs - (this.heardMs.get(leader) ?? -Infinity)
    if (silentMs > 1.5 * heartbeatMs || outboxes.isCut(leader)) outboxes.poke(leader)
  }

  /** The order is the one that Raft demands: what is promised leaves only when it is durable. */
  #carryOut(output: Output): void {
    const { outboxes } = this.#options
    outboxes.post(output.messages.filter((message) => this.#isReady(message)))
    for (const { first, term, token } of output.proposed) {
      if (token > 0) this.#proposals.accepted(token, first, term)
    }
    for (const { reason, token } of output.refused) this.#refused(token, reason)
    if (output.persist !== undefined) {
      const { afterPersist: messages, batch, mustSync, snapshot } = output.persist
      // In memory there is nothing to wait for, but the bytes of a snapshot are the storage's.
      // A commit index alone is written with the next entries.
      const needsDisk = this.#isMemory ? snapshot !== undefined : mustSync
      if (!needsDisk && this.disk.isIdle) this.#persisted({ batch, messages, snapshot })
      else this.disk.add(output.persist)
      // A batch that needed no sync is done already, and comes before the next one.
      this.#takeDurable()
    }
    this.#apply(output.commits)
    this.#reads.push(...output.reads)
    if (output.status !== undefined) this.published.isNew = true
  }

  #isReady(message: Message): boolean {
    if (message._tag !== "Snap" || this.#snapshots.offers(message)) return true
    this.input({ _tag: "SnapshotFailed", peer: message.to, index: message.snapshot.index })
    return false
  }

  #refused(token: number, reason: Output["refused"][number]["reason"]): void {
    // A change of membership that is refused is looked at anew, and a round of reads asked for again.
    if (token < 0) return
    this.#proposals.refused(
      token,
      reason === "Overloaded"
        ? new Overloaded({ retryAfterMs: 50, reason: "log" })
        : new Unavailable({ reason: "NoLeader" })
    )
  }

  #takeDurable(): void {
    const durable = this.#durable
    if (durable.length === 0) return
    this.#durable = []
    for (const each of durable) this.#persisted(each)
  }

  #persisted({ batch, messages, snapshot }: Durable): void {
    this.#options.outboxes.post(messages)
    this.#step({ _tag: "Persisted", batch })
    if (snapshot !== undefined) this.#install(snapshot)
  }

  /** A received snapshot took the place of the log; readers have to begin with it. */
  #install(snapshot: SnapshotMeta): void {
    this.#proposals.skipped(snapshot.index)
    this.configurations.reset(snapshot.index, snapshot.configuration)
    this.published.reset(snapshot.index)
  }

  #apply(commits: ReadonlyArray<Entry>): void {
    const last = commits.at(-1)
    if (last === undefined) return
    // One by one, so that each index has the members that were in force after it.
    for (const { index, kind } of commits) {
      if (kind !== "confChange") continue
      this.#step({ _tag: "Applied", index })
      this.configurations.add(index, this.view.configuration)
      // The leader has just given its vote to this node, and leads no more. After a start this may be long ago.
      const { configuration, leader } = this.view
      if (leader !== undefined && !this.leads && isOnlyVoter(configuration, this.id))
        this.input({ _tag: "CampaignRequested" })
      this.heardMs.forgetGone((id) => this.#isMember(id), this.#options.nowMs())
    }
    this.#step({ _tag: "Applied", index: last.index })
    this.published.add(commits)
    this.#isHurried = false
    // A node that starts commits all that its disk has: more than one call takes as arguments.
    this.#committed = this.#committed.concat(commits)
  }

  #isMember(id: IncarnationId): boolean {
    const { configuration } = this.view
    return isVoter(configuration, id) || isLearner(configuration, id)
  }

  /** What is none is answered without its bytes. */
  #isNews({ snapshot, term }: Snap): boolean {
    return term >= this.view.term && snapshot.index > this.view.log.commit
  }

  /** This node's copy or its disk stands still, and what it has not taken would fill the memory. */
  #isTooMuch(message: Message): boolean {
    if (message._tag !== "App" && message._tag !== "Snap") return false
    if (this.disk.pending >= writesMax) return true
    const hasEntries = message._tag === "App" && message.entries.length > 0
    return hasEntries && this.published.retainedBytes >= 2 * this.#options.retainedMaxBytes
  }
}

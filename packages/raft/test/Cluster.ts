/**
 * Runs nodes under a test's control. Messages wait until the test delivers them. Writes and commits
 * complete immediately, unless the test holds them back. All randomness comes from the test.
 *
 * **Gotcha.** The nodes of a cluster share a ledger of the entry committed at each index. A conflicting
 * commit throws `RA5` in any test.
 */
import type { Entry } from "../src/Entry.ts"
import type { Event } from "../src/Event.ts"
import type { ConfChange, ConfChangeStep } from "../src/membership/ConfChange.ts"
import { withVoters, type Configuration } from "../src/membership/Configuration.ts"
import type { Message } from "../src/Message.ts"
import type { Batch, Output, Role } from "../src/Output.ts"
import * as Raft from "../src/Raft.ts"
import { defaults, type RaftConfig } from "../src/RaftConfig.ts"
import type { ProgressView, RaftView } from "../src/RaftView.ts"
import type { Restored } from "../src/Restored.ts"
import type { BugName } from "../../harness/mutants/bugs.ts"
import { withBugs } from "../../harness/mutants/withBugs.ts"

export type Tag = Message["_tag"]
export type Of<T extends Tag> = Extract<Message, { readonly _tag: T }>
export type Options = Partial<Omit<RaftConfig, "id">> & { readonly build?: typeof Raft }

/** The build of a node that has this bug. */
export const buildWith = (bug: BugName) => withBugs([bug], () => import("../src/Raft.ts"))

/** Neither pre-vote nor check-quorum: the Raft of the paper. */
export const plain: Options = { preVote: false, checkQuorum: false }

const encoder = new TextEncoder()
const decoder = new TextDecoder()

export const bytesOf = (text: string): Uint8Array => encoder.encode(text)
export const textOf = (entry: Entry): string => decoder.decode(entry.data)

/** Entries after `previous` with these terms. Two with the same index and term are equal. */
export const entriesAfter = (previous: number, terms: ReadonlyArray<number>): Array<Entry> =>
  terms.map((term, offset) => ({
    term,
    index: previous + 1 + offset,
    kind: "command",
    time: 0,
    data: bytesOf(`${term}.${previous + 1 + offset}`)
  }))

/** The contents of a disk: `snapshot`, followed by entries with `terms`. By default empty, in term 0. */
export const disk = (
  members: ReadonlyArray<string> | Configuration,
  saved: {
    readonly term?: number
    readonly vote?: string | undefined
    readonly commit?: number
    readonly terms?: ReadonlyArray<number>
    readonly snapshot?: { readonly index: number; readonly term: number }
  } = {}
): Restored => {
  const { term, vote, commit, terms = [], snapshot = { index: 0, term: 0 } } = saved
  const configuration = "voters" in members ? members : withVoters(members)
  return {
    hardState: {
      term: term ?? terms.at(-1) ?? snapshot.term,
      vote,
      commit: commit ?? snapshot.index
    },
    snapshot: { ...snapshot, time: 0, configuration, reference: "", bytes: 0, digest: "" },
    entries: entriesAfter(snapshot.index, terms)
  }
}

/** A change of one step, or of several. */
export const change = (
  kind: ConfChangeStep["kind"],
  node: string,
  transition: ConfChange["transition"] = "Auto"
): ConfChange => ({ transition, changes: [{ kind, node }] })

export const leaveJoint: ConfChange = { transition: "Auto", changes: [] }

/** A repeatable sequence of numbers in [0, 1). They vary, so that a split vote does not repeat forever. */
const numbersFrom = (seed: number) => {
  let state = seed
  return () => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0
    return state / 2 ** 32
  }
}

/** The entry committed at each index, across the cluster. */
type Ledger = Map<number, string>

const write = (image: Restored, batch: Batch): Restored => {
  const { hardState, snapshot, truncateFrom, entries } = batch
  const kept =
    snapshot !== undefined
      ? []
      : image.entries.filter(({ index }) => truncateFrom === undefined || index < truncateFrom)
  return { hardState, snapshot: snapshot ?? image.snapshot, entries: [...kept, ...entries] }
}

export class Node {
  readonly id: string
  readonly config: RaftConfig
  raft: Raft.Raft
  /** The durable state, which survives a crash. */
  disk: Restored
  /** Batches that are not durable yet, oldest first. */
  writes: Array<Batch> = []
  /** Committed entries that are not applied yet. */
  commits: Array<Entry> = []
  applied: Array<Entry> = []
  /** Messages ready to send, in order. The cluster collects them from here. */
  outbox: Array<Message> = []
  proposed: Array<Output["proposed"][number]> = []
  reads: Array<Output["reads"][number]> = []
  refused: Array<Output["refused"][number]> = []
  statuses: Array<NonNullable<Output["status"]>> = []
  persistsAtOnce = true
  appliesAtOnce = true
  random: () => number = () => 0
  private tokens = 0
  private readonly build: typeof Raft
  private readonly ledger: Ledger

  constructor(id: string, restored: Restored, options: Options = {}, ledger: Ledger = new Map()) {
    const { build = Raft, ...config } = options
    this.id = id
    this.build = build
    this.config = { ...defaults, id, ...config }
    this.disk = restored
    this.ledger = ledger
    this.raft = this.build.make(this.config, restored)
  }

  get view(): RaftView {
    return this.build.view(this.raft)
  }

  get role(): Role {
    return this.view.role
  }

  /** The terms of all entries that are retained. */
  get terms(): ReadonlyArray<number> {
    const { firstIndex, lastIndex, term } = this.view.log
    return Array.from({ length: lastIndex - firstIndex + 1 }, (_, at) =>
      term.call(this.view.log, firstIndex + at)!
    )
  }

  /** The text of all commands that are applied. */
  get commands(): ReadonlyArray<string> {
    return this.applied.filter(({ kind }) => kind === "command").map(textOf)
  }

  progress(id: string): ProgressView {
    const found = this.view.progress.find((progress) => progress.id === id)
    if (found === undefined) throw new Error(`${this.id} has no progress for ${id}`)
    return found
  }

  step(event: Event): void {
    this.stepOnly(event)
    this.drain()
  }

  tick(times = 1): void {
    for (let time = 0; time < times; time++) this.step({ _tag: "Ticked" })
  }

  receive(message: Message): void {
    this.step({ _tag: "Received", message })
  }

  campaign(): void {
    this.step({ _tag: "CampaignRequested" })
  }

  propose(...texts: ReadonlyArray<string>): number {
    const token = ++this.tokens
    this.step({ _tag: "Proposed", token, entries: texts.map(bytesOf), timeMs: 0 })
    return token
  }

  proposeChange(proposal: ConfChange): number {
    const token = ++this.tokens
    this.step({ _tag: "ConfChangeProposed", token, change: proposal, timeMs: 0 })
    return token
  }

  read(): number {
    const token = ++this.tokens
    this.step({ _tag: "ReadRequested", token })
    return token
  }

  transfer(to: string): void {
    this.step({ _tag: "TransferRequested", to })
  }

  /** Makes the oldest writes durable. */
  persist(count = Infinity): void {
    this.writeSome(count)
    this.drain()
  }

  apply(count = Infinity): void {
    this.applySome(count)
    this.drain()
  }

  /** Takes a snapshot of all that is applied, and keeps entries from `keepFrom` on. */
  compact(keepFrom = this.view.log.applied + 1): void {
    const { log, configuration } = this.view
    const index = log.applied
    const meta = { time: 0, configuration, reference: `${this.id}@${index}`, bytes: 1, digest: "" }
    const snapshot = { index, term: log.term(index)!, ...meta }
    this.step({ _tag: "SnapshotTaken", snapshot, keepFrom })
    const entries = this.disk.entries.filter((entry) => entry.index >= keepFrom)
    this.disk = { ...this.disk, snapshot, entries }
  }

  /** Discards all state except the disk. */
  restart(): void {
    this.writes = []
    this.commits = []
    this.applied = []
    this.outbox = []
    this.raft = this.build.make(this.config, this.disk)
  }

  /** Empties the outgoing messages and returns them, filtered by tag if tags are given. */
  sent(): ReadonlyArray<Message>
  sent<T extends Tag>(...tags: ReadonlyArray<T>): ReadonlyArray<Of<T>>
  sent(...tags: ReadonlyArray<Tag>): ReadonlyArray<Message> {
    const messages = this.outbox
    this.outbox = []
    return tags.length === 0 ? messages : messages.filter(({ _tag }) => tags.includes(_tag))
  }

  /** Takes the answer to the message that was just received. */
  answer(): Message {
    const [message, ...others] = this.sent()
    if (message === undefined || others.length > 0) throw new Error("expected exactly one response")
    return message
  }

  private stepOnly(event: Event): void {
    this.build.step(this.raft, event, { random: this.random })
  }

  private drain(): void {
    while (this.build.hasOutput(this.raft)) {
      const output = this.build.take(this.raft)
      this.outbox.push(...output.messages)
      this.proposed.push(...output.proposed)
      this.reads.push(...output.reads)
      this.refused.push(...output.refused)
      if (output.status !== undefined) this.statuses.push(output.status)
      if (output.persist !== undefined) this.writes.push(output.persist)
      for (const entry of output.commits) this.commit(entry)
      if (this.persistsAtOnce) this.writeSome(Infinity)
      if (this.appliesAtOnce) this.applySome(Infinity)
    }
  }

  private commit(entry: Entry): void {
    const content = `${entry.term} ${entry.kind} ${entry.data.join()}`
    const known = this.ledger.get(entry.index) ?? content
    if (known !== content) throw new Error(`RA5: two histories at ${entry.index}`)
    this.ledger.set(entry.index, content)
    this.commits.push(entry)
  }

  private writeSome(count: number): void {
    for (const batch of this.writes.splice(0, count)) {
      this.disk = write(this.disk, batch)
      this.outbox.push(...batch.afterPersist)
      this.stepOnly({ _tag: "Persisted", batch: batch.batch })
    }
  }

  private applySome(count: number): void {
    for (const entry of this.commits.splice(0, count)) {
      this.applied.push(entry)
      this.stepOnly({ _tag: "Applied", index: entry.index })
    }
  }
}

export class Cluster {
  readonly nodes: ReadonlyMap<string, Node>
  /** Sent and not delivered, oldest first. */
  mail: Array<Message> = []
  /** Selects messages to drop, in addition to those sent over a cut link. */
  loses: (message: Message) => boolean = () => false
  private readonly cuts = new Set<string>()

  /**
   * Creates voters with empty logs, or nodes with the given disks. The logs start at index 1, so a node
   * that joins later gets no snapshot and must start with the founders' configuration.
   */
  constructor(
    setup: ReadonlyArray<string> | Readonly<Record<string, Restored>>,
    options: Options | ((id: string) => Options) = {}
  ) {
    const ledger: Ledger = new Map()
    const disks = Array.isArray(setup)
      ? setup.map((id: string) => [id, disk(setup)] as const)
      : Object.entries(setup as Readonly<Record<string, Restored>>)
    this.nodes = new Map(
      disks.map(([id, restored], position) => {
        const own = typeof options === "function" ? options(id) : options
        const node = new Node(id, restored, own, ledger)
        node.random = numbersFrom(position)
        return [id, node]
      })
    )
  }

  node(id: string): Node {
    const node = this.nodes.get(id)
    if (node === undefined) throw new Error(`there is no node ${id}`)
    return node
  }

  get leaders(): ReadonlyArray<string> {
    return [...this.nodes.values()].filter(({ role }) => role === "leader").map(({ id }) => id)
  }

  /** Messages between `left` and each of `rights` are lost, in both directions. */
  cut(left: string, ...rights: ReadonlyArray<string>): void {
    for (const right of rights) this.cuts.add(`${left} ${right}`).add(`${right} ${left}`)
  }

  isolate(...ids: ReadonlyArray<string>): void {
    for (const id of ids) this.cut(id, ...[...this.nodes.keys()].filter((other) => other !== id))
  }

  /** Cuts all links between the groups. */
  partition(left: ReadonlyArray<string>, right: ReadonlyArray<string>): void {
    for (const id of left) this.cut(id, ...right)
  }

  heal(): void {
    this.cuts.clear()
    this.loses = () => false
  }

  /** Delivers the matching messages sent so far. Their responses stay queued. */
  deliver(fits: (message: Message) => boolean = () => true): void {
    this.collect()
    const chosen = this.mail.filter(fits)
    this.mail = this.mail.filter((message) => !chosen.includes(message))
    for (const message of chosen) this.nodes.get(message.to)?.receive(message)
    this.collect()
  }

  /** Delivers until there is nothing more. */
  settle(): void {
    for (let round = 0; round < 1_000; round++) {
      this.deliver()
      if (this.mail.length === 0) return
    }
    throw new Error("the nodes never stop sending messages")
  }

  /** Lets `id` campaign, without checking the outcome. */
  campaign(id: string): void {
    this.node(id).campaign()
    this.settle()
  }

  propose(id: string, ...texts: ReadonlyArray<string>): void {
    this.node(id).propose(...texts)
    this.settle()
  }

  proposeChange(id: string, proposal: ConfChange): void {
    this.node(id).proposeChange(proposal)
    this.settle()
  }

  /** Ticks the given nodes (default: all), then delivers all messages. */
  tick(times = 1, ids: Iterable<string> = this.nodes.keys()): void {
    const ticking = [...ids]
    for (let time = 0; time < times; time++) {
      for (const id of ticking) this.node(id).tick()
      this.settle()
    }
  }

  private collect(): void {
    for (const node of this.nodes.values()) {
      for (const message of node.sent()) {
        const isCut = this.cuts.has(`${message.from} ${message.to}`)
        if (!isCut && !this.loses(message)) this.mail.push(message)
      }
    }
  }
}

/**
 * The simulated Raft cluster: its nodes, network and clock. Every event passes through `emit` to the journal,
 * which counts it, hashes it, keeps it for the report and checks the invariants.
 */
import type { IncarnationId } from "@distri/raft/IncarnationId"
import type { Message, Snap } from "@distri/raft/Message"
import type { Restored } from "@distri/raft/Restored"
import { Random } from "../../src/random/Random.ts"
import { EventHeap } from "./EventHeap.ts"
import { initialVoterState } from "./bootstrap.ts"
import { History } from "./History.ts"
import type { World, WorldEvent } from "./Invariant.ts"
import { Network } from "./Network.ts"
import { Process } from "./Process.ts"
import type { NodeConfig, Profile } from "./Profile.ts"
import { canLoseDisk } from "./quorums.ts"
import type { Journal } from "./Journal.ts"

export interface CloudOptions {
  readonly seed: number
  /** The number of initial voters, and of spare nodes that may join later. */
  readonly voterCount: number
  readonly spareCount: number
  readonly profile: Profile
  readonly config: NodeConfig
  readonly journal: Journal
}

export class Cloud implements World {
  readonly seed: number
  readonly profile: Profile
  readonly config: NodeConfig
  readonly timers = new EventHeap()
  readonly history = new History()
  readonly network: Network<Message>
  readonly nodes: ReadonlyArray<Process>
  /** The initial disk contents of each initial voter. */
  readonly bootstrapState: Restored
  nowMs = 0
  /** True while faults are being injected. */
  isFaultPhase = true
  /** The node whose Raft core (`@distri/raft`) ran last. An exception is attributed to this node. */
  currentNode: Process | undefined = undefined
  private readonly journal: Journal
  private readonly byId = new Map<IncarnationId, Process>()
  /** Random streams for snapshot transfers and for send failures, indexed by sender and receiver. */
  private readonly transferRandoms: ReadonlyArray<ReadonlyArray<Random>>
  private readonly failureRandoms: ReadonlyArray<ReadonlyArray<Random>>
  private lastToken = 0

  constructor(options: CloudOptions) {
    const { seed, voterCount, spareCount, profile } = options
    this.seed = seed
    this.profile = profile
    this.config = options.config
    this.journal = options.journal
    this.bootstrapState = initialVoterState(voterCount, profile.bootstrapIndex)
    const nodeIndexes = Array.from({ length: voterCount + spareCount }, (_, nodeIndex) => nodeIndex)
    this.nodes = nodeIndexes.map(
      (nodeIndex) =>
        new Process(this, nodeIndex, nodeIndex < voterCount ? this.bootstrapState : undefined)
    )
    for (const node of this.nodes) this.byId.set(node.id, node)
    const names = this.nodes.map(({ name }) => name)
    const makeLinkRandoms = (purpose: string) =>
      names.map((from) => names.map((to) => new Random(seed, `${purpose}/${from}>${to}`)))
    this.transferRandoms = makeLinkRandoms("transfers")
    this.failureRandoms = makeLinkRandoms("failures")
    this.network = new Network(seed, names, profile, this.timers, (to, message) =>
      this.nodes[to]!.receive(message)
    )
  }

  node(id: IncarnationId): Process | undefined {
    return this.byId.get(id)
  }

  nodeByName(name: string): Process | undefined {
    return this.nodes.find((node) => node.name === name)
  }

  /** Registers the node under its current id, in place of `oldId`. */
  updateId(node: Process, oldId: IncarnationId): void {
    this.byId.delete(oldId)
    this.byId.set(node.id, node)
  }

  /** A unique number, by which Raft's output refers to a proposal or a read. */
  nextToken(): number {
    return ++this.lastToken
  }

  emit(event: WorldEvent): void {
    this.journal.add(this, event)
  }

  /** Whether a quorum would survive the loss of the node's disk. */
  canLoseDisk(node: Process): boolean {
    return canLoseDisk(this, node)
  }

  send(from: Process, message: Message): void {
    this.emit({ _tag: "Sent", node: from, message })
    // Undefined if the receiver has lost its disk and now has another id.
    const to = this.byId.get(message.to)
    if (message._tag === "Snap") return this.transferSnapshot(from, to, message)
    if (to === undefined) return
    this.network.send(this.nowMs, from.nodeIndex, to.nodeIndex, message)
    // The sender learns of 5% of the sends that a partition blocks. The others fail silently.
    const reportsFailure = this.failureRandoms[from.nodeIndex]![to.nodeIndex]!.chance(0.05)
    if (reportsFailure && !this.network.isConnected(from.nodeIndex, to.nodeIndex)) {
      from.schedule(1, () => from.step({ _tag: "PeerUnreachable", peer: message.to }))
    }
  }

  /**
   * Simulates an out-of-band snapshot transfer: the receiver's Raft core gets the message after the data has
   * arrived. Both nodes must be up and connected at that time. A successful transfer is sometimes reported to
   * the sender as failed.
   */
  private transferSnapshot(from: Process, to: Process | undefined, message: Snap): void {
    const { transferMinMs, transferMaxMs, transferFailRatio } = this.profile
    const peer = message.to
    const random = this.transferRandoms[from.nodeIndex]![nodeIndexOf(peer)]!
    const transferMs = random.between(transferMinMs, transferMaxMs)
    const isFaultInjected = random.chance(transferFailRatio) && this.isFaultPhase
    const isAcknowledged = random.chance(0.9) || !this.isFaultPhase
    const { index, reference } = message.snapshot
    from.schedule(transferMs, () => {
      const contents = from.disk.readSnapshot(reference)
      const arrives =
        !isFaultInjected &&
        to !== undefined &&
        to.id === peer &&
        to.isUp &&
        contents !== undefined &&
        this.network.isConnected(from.nodeIndex, to.nodeIndex) &&
        this.network.isConnected(to.nodeIndex, from.nodeIndex)
      if (arrives) {
        to.run(() => {
          to.disk.storeSnapshot(message.snapshot, contents)
          to.step({ _tag: "Received", message })
        })
      }
      from.step({
        _tag: arrives && isAcknowledged ? "SnapshotSent" : "SnapshotFailed",
        peer,
        index
      })
    })
  }
}

/** The zero-based index of the node in an id of the form "name/incarnation": "n3/2" gives 2. */
const nodeIndexOf = (id: IncarnationId): number => Number(id.slice(1, id.indexOf("/"))) - 1

/**
 * Runs a Raft cluster in one process, without disk or network: writes are durable immediately, and messages
 * arrive in order. So the measured time and memory are those of `@distri/raft` alone.
 */
import * as Raft from "@distri/raft"
import { withVoters } from "@distri/raft/membership/Configuration"

export interface ClusterOptions {
  readonly nodes: number
  /** Entries that stay in the log of each node when it is compacted. Default 1,000. */
  readonly retainedEntries?: number
  /** The number of followers whose incoming messages are dropped. */
  readonly unreachableFollowers?: number
}

export class Cluster {
  readonly #nodes = new Map<string, Raft.Raft>()
  readonly #unreachableIds: ReadonlySet<string>
  readonly #retainedEntries: number
  readonly #leader: Raft.Raft
  readonly #env = { random: () => 0.5 }
  /** Numbers the proposals, and also serves as their timestamp. */
  #proposalCount = 0

  constructor({
    nodes: nodeCount,
    retainedEntries = 1000,
    unreachableFollowers = 0
  }: ClusterOptions) {
    // An id is `name/incarnation`.
    const ids = Array.from({ length: nodeCount }, (_, index) => `n${index + 1}/1`)
    const initialState = Raft.bootstrapState(withVoters(ids))
    for (const id of ids) this.#nodes.set(id, Raft.make({ ...Raft.defaults, id }, initialState))
    this.#unreachableIds = new Set(ids.slice(nodeCount - unreachableFollowers))
    this.#retainedEntries = retainedEntries
    this.#leader = this.#nodes.get(ids[0]!)!
    Raft.step(this.#leader, { _tag: "CampaignRequested" }, this.#env)
    this.#drainOutputs()
  }

  /** Returns when all reachable nodes have applied the entries. */
  propose(entries: ReadonlyArray<Uint8Array>): void {
    const token = ++this.#proposalCount
    Raft.step(this.#leader, { _tag: "Proposed", token, entries, timeMs: token }, this.#env)
    this.#drainOutputs()
  }

  get commitIndex(): number {
    return Raft.view(this.#leader).log.commit
  }

  /** Handles the outputs of all nodes until none is left. */
  #drainOutputs(): void {
    for (let isBusy = true; isBusy;) {
      isBusy = false
      for (const raft of this.#nodes.values()) {
        if (!Raft.hasOutput(raft)) continue
        isBusy = true
        this.#handleOutput(raft, Raft.take(raft))
      }
    }
  }

  #handleOutput(raft: Raft.Raft, output: Raft.Output): void {
    this.#send(output.messages)
    if (output.persist !== undefined) {
      Raft.step(raft, { _tag: "Persisted", batch: output.persist.batch }, this.#env)
      this.#send(output.persist.afterPersist)
    }
    const lastApplied = output.commits.at(-1)
    if (lastApplied === undefined) return
    Raft.step(raft, { _tag: "Applied", index: lastApplied.index }, this.#env)
    this.#compact(raft, lastApplied)
  }

  #send(messages: ReadonlyArray<Raft.Message>): void {
    for (const message of messages) {
      if (this.#unreachableIds.has(message.to)) continue
      Raft.step(this.#nodes.get(message.to)!, { _tag: "Received", message }, this.#env)
    }
  }

  /** Compacts only when the log has 1.5 times `retainedEntries` entries, to amortize the cost. */
  #compact(raft: Raft.Raft, lastApplied: Raft.Entry): void {
    const { log, configuration } = Raft.view(raft)
    if (lastApplied.index - log.firstIndex < this.#retainedEntries * 1.5) return
    const { index, term, time } = lastApplied
    const snapshot = { index, term, time, configuration, reference: "", bytes: 0, digest: "" }
    const keepFrom = index - this.#retainedEntries + 1
    Raft.step(raft, { _tag: "SnapshotTaken", snapshot, keepFrom }, this.#env)
  }
}

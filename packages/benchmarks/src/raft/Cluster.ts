/**
 * Runs a Raft cluster in one process, without disk or network: writes are durable immediately, and messages
 * arrive in order. So the measured time and memory are those of `@distri/raft` alone.
 */
import * as Raft from "@distri/raft"
import { withVoters } from "@distri/raft/membership/Configuration"

export interface ClusterOptions {
  readonly nodes: number
  /** Entries that stay in the log of each node when it is compacted. Default 1,000. */
  readonly retained?: number
  /** The number of followers whose incoming messages are dropped. */
  readonly silent?: number
}

export class Cluster {
  readonly #nodes = new Map<string, Raft.Raft>()
  readonly #silent: ReadonlySet<string>
  readonly #retained: number
  readonly #leader: Raft.Raft
  readonly #env = { random: () => 0.5 }
  /** Numbers the proposals, and also serves as their timestamp. */
  #token = 0

  constructor({ nodes, retained = 1000, silent = 0 }: ClusterOptions) {
    const ids = Array.from({ length: nodes }, (_, at) => `n${at + 1}/1`)
    const initialState = Raft.founding(withVoters(ids))
    for (const id of ids) this.#nodes.set(id, Raft.make({ ...Raft.defaults, id }, initialState))
    this.#silent = new Set(ids.slice(nodes - silent))
    this.#retained = retained
    this.#leader = this.#nodes.get(ids[0]!)!
    Raft.step(this.#leader, { _tag: "CampaignRequested" }, this.#env)
    this.#pump()
  }

  /** Returns when the entries are committed and applied by all nodes that are not silent. */
  propose(entries: ReadonlyArray<Uint8Array>): void {
    const token = ++this.#token
    Raft.step(this.#leader, { _tag: "Proposed", token, entries, timeMs: token }, this.#env)
    this.#pump()
  }

  get committed(): number {
    return Raft.view(this.#leader).log.commit
  }

  /** Carries out the outputs of all nodes until none is left. */
  #pump(): void {
    for (let isBusy = true; isBusy;) {
      isBusy = false
      for (const raft of this.#nodes.values()) {
        if (!Raft.hasOutput(raft)) continue
        isBusy = true
        this.#carryOut(raft, Raft.take(raft))
      }
    }
  }

  #carryOut(raft: Raft.Raft, output: Raft.Output): void {
    this.#send(output.messages)
    if (output.persist !== undefined) {
      Raft.step(raft, { _tag: "Persisted", batch: output.persist.batch }, this.#env)
      this.#send(output.persist.afterPersist)
    }
    const last = output.commits.at(-1)
    if (last === undefined) return
    Raft.step(raft, { _tag: "Applied", index: last.index }, this.#env)
    this.#compact(raft, last)
  }

  #send(messages: ReadonlyArray<Raft.Message>): void {
    for (const message of messages) {
      if (this.#silent.has(message.to)) continue
      Raft.step(this.#nodes.get(message.to)!, { _tag: "Received", message }, this.#env)
    }
  }

  /** Compacts only when the log has 1.5 times `retained` entries, to amortize the cost. */
  #compact(raft: Raft.Raft, last: Raft.Entry): void {
    const { log, configuration } = Raft.view(raft)
    if (last.index - log.firstIndex < this.#retained * 1.5) return
    const { index, term, time } = last
    const snapshot = { index, term, time, configuration, reference: "", bytes: 0, digest: "" }
    const keepFrom = index - this.#retained + 1
    Raft.step(raft, { _tag: "SnapshotTaken", snapshot, keepFrom }, this.#env)
  }
}

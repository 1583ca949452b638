/**
 * Tracks the pending client requests of a simulated node; a crash discards them. A write succeeds when the
 * entry with its assigned index and term is applied. A different term at that index means that the write was
 * overwritten.
 */
import type { Entry } from "@distri/raft/Entry"
import type { LogIndex, Term } from "@distri/raft/LogIndex"
import type { Output } from "@distri/raft/Output"
import { encodeCommand, encodeFiller } from "../Command.ts"
import type { Operation } from "../History.ts"
import type { Process } from "../Process.ts"

export type Reply =
  | { readonly _tag: "Done"; readonly result: number; readonly index: LogIndex }
  /** This attempt is not in the log and never will be. `leader`: the name of the node to try next. */
  | { readonly _tag: "Refused"; readonly leader: string | undefined }

export interface Request {
  readonly operation: Operation
  /** Enlarges the log entry of a write. */
  readonly paddingBytes: number
  readonly sendReply: (reply: Reply) => void
}

interface Read {
  readonly request: Request
  /** The highest log index that had been acknowledged to any client when the read arrived. */
  readonly acknowledgedIndex: LogIndex
}

/** A write that was appended in `term`, and waits until its index is applied. */
interface AppendedWrite {
  readonly term: Term
  readonly request: Request
}

export class Requests {
  /** Writes that wait for the end of the batch window. */
  private queuedWrites: Array<Request> = []
  /** Writes that wait for their log indexes, by the token with which Raft's output refers to them. */
  private readonly proposedWrites = new Map<number, ReadonlyArray<Request>>()
  /** An index has several writes if it was assigned again in a later term. */
  private readonly appendedWrites = new Map<LogIndex, Array<AppendedWrite>>()
  /** Keyed by token. */
  private readonly readsAwaitingIndex = new Map<number, Read>()
  private readsAwaitingApply: Array<{ readonly request: Request; readonly index: LogIndex }> = []
  private readonly process: Process

  constructor(process: Process) {
    this.process = process
  }

  /** Accepts a request. Writes that arrive within one batch window form one proposal. */
  add(request: Request): void {
    if (request.operation.kind === "read") return this.requestReadIndex(request)
    this.queuedWrites.push(request)
    if (this.queuedWrites.length === 1) {
      this.process.schedule(this.process.timing.batchWindowMs(), () => this.propose())
    }
  }

  /** Proposes `count` filler entries that no client waits for. */
  proposeFiller(count: number): void {
    const { cloud } = this.process
    const token = cloud.nextToken()
    // Tokens only grow, so they also serve as the sequence numbers of the fillers.
    const entries = Array.from({ length: count }, () => encodeFiller(cloud.nextToken()))
    this.process.step({ _tag: "Proposed", token, entries, timeMs: this.process.clockMs() })
  }

  onOutput({ proposed, reads, refused }: Output): void {
    for (const { token, first, term } of proposed) {
      const requests = this.proposedWrites.get(token) ?? []
      this.proposedWrites.delete(token)
      requests.forEach((request, offset) =>
        this.addAppendedWrite(first + offset, { term, request })
      )
    }
    for (const { token, leader } of refused) {
      // `leader` is a member id: `name/incarnation`.
      const reply: Reply = { _tag: "Refused", leader: leader?.split("/")[0] }
      for (const request of this.proposedWrites.get(token) ?? []) request.sendReply(reply)
      this.readsAwaitingIndex.get(token)?.request.sendReply(reply)
      this.proposedWrites.delete(token)
      this.readsAwaitingIndex.delete(token)
    }
    for (const { token, index } of reads) this.onReadIndex(token, index)
  }

  /** If the entry has no `result`, as for a duplicate of an old write, its write gets no reply. */
  onApplied(entry: Entry, result: number | undefined): void {
    const writes = this.appendedWrites.get(entry.index)
    if (writes !== undefined) {
      this.appendedWrites.delete(entry.index)
      for (const { term, request } of writes) {
        if (term !== entry.term) request.sendReply({ _tag: "Refused", leader: undefined })
        else if (result !== undefined) {
          request.sendReply({ _tag: "Done", result, index: entry.index })
        }
      }
    }
    this.serveReads()
  }

  /** Drops the writes that an installed snapshot skipped. Their outcome is unknown, so they get no reply. */
  onSnapshotInstalled(): void {
    for (const index of this.appendedWrites.keys()) {
      if (index <= this.process.stateMachine.appliedIndex) this.appendedWrites.delete(index)
    }
    this.serveReads()
  }

  private requestReadIndex(request: Request): void {
    const token = this.process.cloud.nextToken()
    this.readsAwaitingIndex.set(token, {
      request,
      acknowledgedIndex: this.process.cloud.history.acknowledgedIndex
    })
    this.process.step({ _tag: "ReadRequested", token })
  }

  private propose(): void {
    const requests = this.queuedWrites
    this.queuedWrites = []
    const token = this.process.cloud.nextToken()
    this.proposedWrites.set(token, requests)
    this.process.step({
      _tag: "Proposed",
      token,
      entries: requests.map(({ operation, paddingBytes }) =>
        encodeCommand(operation, paddingBytes)
      ),
      timeMs: this.process.clockMs()
    })
  }

  private addAppendedWrite(index: LogIndex, write: AppendedWrite): void {
    const writes = this.appendedWrites.get(index)
    if (writes === undefined) this.appendedWrites.set(index, [write])
    else writes.push(write)
  }

  private onReadIndex(token: number, index: LogIndex): void {
    const read = this.readsAwaitingIndex.get(token)
    if (read === undefined) return
    this.readsAwaitingIndex.delete(token)
    const { request, acknowledgedIndex } = read
    this.process.cloud.emit({
      _tag: "ReadIndexAssigned",
      node: this.process,
      index,
      acknowledgedIndex
    })
    this.readsAwaitingApply.push({ request, index })
    this.serveReads()
  }

  private serveReads(): void {
    if (this.readsAwaitingApply.length === 0) return
    const { stateMachine } = this.process
    const isReady = (index: LogIndex) => index <= stateMachine.appliedIndex
    for (const { request, index } of this.readsAwaitingApply) {
      if (!isReady(index)) continue
      const result = stateMachine.read(request.operation.key)
      request.sendReply({ _tag: "Done", result, index })
    }
    this.readsAwaitingApply = this.readsAwaitingApply.filter(({ index }) => !isReady(index))
  }
}

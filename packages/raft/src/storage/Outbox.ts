/**
 * Buffers the output of `step` until the next `take` (both in `Raft.ts`). `Output.ts` explains the kinds of
 * output.
 */
import type { IncarnationId } from "../IncarnationId.ts"
import type { LogIndex, Term } from "../LogIndex.ts"
import type { Message } from "../Message.ts"
import type { Output, RefusalReason } from "../Output.ts"
import { OutputBuffer } from "./OutputBuffer.ts"

/**
 * A message is either sent immediately (`send`) or after the current batch (disk write) is durable
 * (`sendAfterPersist`). A node's own vote and its acknowledgement of its own entries are messages of the
 * second kind, delivered locally.
 */
export class Outbox {
  readonly messages = new OutputBuffer<Message>()
  readonly afterPersist = new OutputBuffer<Message>()
  readonly responsesToSelf = new OutputBuffer<Message>()
  readonly proposed = new OutputBuffer<Output["proposed"][number]>()
  readonly reads = new OutputBuffer<Output["reads"][number]>()
  readonly refused = new OutputBuffer<Output["refused"][number]>()

  send(message: Message): void {
    this.messages.push(message)
  }

  sendAfterPersist(message: Message): void {
    if (message.to === message.from) this.responsesToSelf.push(message)
    else this.afterPersist.push(message)
  }

  /** Reports that a proposal became the entries `first` to `last`. `token` is the caller's id for it. */
  accept(token: number, first: LogIndex, last: LogIndex, term: Term): void {
    this.proposed.push({ token, first, last, term })
  }

  /** Reports that a proposal or read was rejected. `leader` is undefined if this node knows none. */
  refuse(token: number, leader: IncarnationId | undefined, reason: RefusalReason): void {
    this.refused.push({ token, leader, reason })
  }

  /** Whether any message is held until the current batch is durable. */
  get waitsForPersist(): boolean {
    return !this.afterPersist.isEmpty || !this.responsesToSelf.isEmpty
  }

  get isEmpty(): boolean {
    return (
      this.messages.isEmpty &&
      !this.waitsForPersist &&
      this.proposed.isEmpty &&
      this.reads.isEmpty &&
      this.refused.isEmpty
    )
  }
}

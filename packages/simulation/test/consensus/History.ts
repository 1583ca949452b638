/**
 * Records client requests and their results, as input for the invariants. Retries with the same session and
 * sequence number are one operation, from the first call to the last reply.
 */
import type { LogIndex } from "@distri/raft/LogIndex"

/**
 * `write` sets register `key` to `value`, `compareAndSet` does so if the register holds `expected`, and
 * `read` returns the register's value. Registers hold numbers and begin with 0.
 */
export interface Operation {
  readonly client: number
  /** Each client has one session. */
  readonly session: number
  /** 0 for a read. The other operations of a session are numbered from 1. */
  readonly seq: number
  readonly kind: "write" | "compareAndSet" | "read"
  readonly key: number
  /** 0 for a read. */
  readonly value: number
  /** Meaningful only for a compareAndSet. */
  readonly expected: number
  /** A logical timestamp, unique among all calls and replies of the run. */
  readonly calledAt: number
  /**
   * Undefined until a reply arrives, as are `result` and `index`. Without a reply, the operation may take
   * effect at any time, or not at all.
   */
  returnedAt: number | undefined
  /** For a read, the value. For a compareAndSet, 1 on success and 0 otherwise. For a write, 1. */
  result: number | undefined
  /** The index of the operation's log entry. For a read, the index at which it was served. */
  index: LogIndex | undefined
}

/** Records operations. Calls and replies are numbered consecutively, so no two are simultaneous. */
export class History {
  readonly operations: Array<Operation> = []
  /** The highest log index of a write or compareAndSet whose client has received the reply. */
  acknowledgedIndex: LogIndex = 0
  private nextTimestamp = 0

  /** Records the invocation of an operation. Pass the returned record to `recordReply`. */
  call(operation: Omit<Operation, "calledAt" | "returnedAt" | "result" | "index">): Operation {
    const { client, session, seq, kind, key, value, expected } = operation
    const record: Operation = {
      client,
      session,
      seq,
      kind,
      key,
      value,
      expected,
      calledAt: this.nextTimestamp++,
      returnedAt: undefined,
      result: undefined,
      index: undefined
    }
    this.operations.push(record)
    return record
  }

  recordReply(operation: Operation, result: number, index: LogIndex): void {
    operation.returnedAt = this.nextTimestamp++
    operation.result = result
    operation.index = index
    if (operation.kind !== "read") this.acknowledgedIndex = Math.max(this.acknowledgedIndex, index)
  }
}

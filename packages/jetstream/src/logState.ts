/** What the writer, the readers and the lease of one node know about the log. */
import { LogIndex, LogRegressed, Unavailable } from "@distri/log/protocol/ReplicatedLog"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"

export class LogState {
  /** The highest index known to be committed. */
  commitIndex = 0
  isClosed = false
  /** Set once the JetStream stream that holds the log has lost entries. */
  regression: LogRegressed | undefined = undefined
  /** Opens when the stream needs to be compacted. */
  readonly needsCompaction = Latch.makeUnsafe()
  /** Whether NATS had no room for the last snapshot that this node tried to write. */
  snapshotLacksRoom = false
  /** Whether the log is nearly full, and cannot be compacted until the database has shrunk (JS9). */
  isShortOfRoom = false

  observe(committedIndex: number): void {
    this.commitIndex = Math.max(this.commitIndex, committedIndex)
  }

  /**
   * Records that the stream has lost entries. All further calls to the log then fail (JS5). The arguments are
   * phrases for the error's message.
   */
  recordRegression(expected: string, found: string): void {
    this.regression ??= new LogRegressed({
      index: LogIndex.make(this.commitIndex),
      expected,
      found
    })
  }

  /** The error for a failed call. While the log is open and intact, any failure counts as `NoLeader`. */
  readonly makeUnavailableError = (): Unavailable => {
    if (this.isClosed) return new Unavailable({ reason: "Stopping" })
    return new Unavailable({ reason: this.regression ? "LogRegressed" : "NoLeader" })
  }

  /** Fails if the log is closed or has regressed. */
  readonly ensureRunning = Effect.suspend(() =>
    this.isClosed || this.regression ? Effect.fail(this.makeUnavailableError()) : Effect.void
  )
}

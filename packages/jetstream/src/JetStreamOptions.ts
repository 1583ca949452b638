/** The options for keeping the log in NATS JetStream, and the error for a log that cannot be opened. */
import type { NodeConnectionOptions } from "@nats-io/transport-node"
import type * as Duration from "effect/Duration"
import * as Schema from "effect/Schema"

/** @category models */
export interface JetStreamOptions {
  /**
   * Servers of the NATS cluster, each as `[nats://][USER:PASSWORD@]HOST[:PORT][/STREAM]`. A string may be a
   * comma-separated list. `tls://` requires TLS, and `TOKEN@` logs in with a token.
   */
  readonly servers: string | ReadonlyArray<string>
  /**
   * The stream for the log. Snapshots are in a second one, with `_state` appended. The first node creates
   * both. Default: the stream in `servers`, else `distri`.
   */
  readonly stream?: string | undefined
  /**
   * The number of servers that must keep each stream. Default 3. Use 1 for development only: the loss of that
   * server loses the database.
   */
  readonly replicas?: 1 | 3 | 5 | undefined
  /**
   * The size limit of a new log stream, which the servers reserve. Default 1 GiB. Below 4 MiB, the largest
   * writes may never fit.
   */
  readonly maxBytes?: number | undefined
  /**
   * Whether every server has `sync_interval: always`, which a client cannot check. A node requires this option.
   * `false` accepts that a power loss can lose acknowledged writes, and the node reports its durability as `os` (the
   * page cache) instead of `disk`.
   */
  readonly syncAlways?: boolean | undefined
  /** How long a starting node waits for servers that are down or electing a leader. Default 30 s. */
  readonly startTimeout?: Duration.Input | undefined
  /** The contents of a NATS credentials file. */
  readonly credentials?: string | undefined
  /** Further options of the NATS client, such as `tls`. */
  readonly connection?: Omit<NodeConnectionOptions, "port" | "servers"> | undefined
}

/**
 * The log cannot be opened or copied. `issue` has the cause and the fix.
 *
 * @category errors
 */
export class JetStreamError extends Schema.TaggedError<JetStreamError>()("JetStreamError", {
  issue: Schema.String
}) {
  override get message() {
    return this.issue
  }
}

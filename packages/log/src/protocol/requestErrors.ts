/** The errors of the log that reach clients. They are apart from `ReplicatedLog.ts`, which a browser need not download. */
import * as Schema from "effect/Schema"

/**
 * The entry's data is larger than `maxBytes`. The entry is not in the log.
 *
 * @category errors
 */
export class TooLarge extends Schema.TaggedError<TooLarge>()("TooLarge", {
  bytes: Schema.Number,
  maxBytes: Schema.Number
}) {
  override get message() {
    return `${this.bytes} bytes are over the limit of ${this.maxBytes}`
  }
}

/**
 * The log cannot serve the request, which had no effect. Not every reason is temporary.
 *
 * - `NoLeader`: there is no reachable leader. `NoQuorum`: too few voters respond.
 * - `Joining`: this node has not joined a cloud yet.
 * - `Stopping`: the log is closed. `StorageFull`: the storage has no free space.
 * - `SnapshotGone`: a newer snapshot replaced the requested one.
 * - `NotWriter`: `distri engine move` holds the cloud's writes. Within a node: it may not write a snapshot.
 * - `LogRegressed`, `WrongCluster`: the log permanently differs from the one that this node follows.
 * - `Unsupported`: an entry needs a newer release than this node runs.
 * - `Behind`: this node has not applied the requested version, or repairs its replica.
 *
 * @category errors
 */
export class Unavailable extends Schema.TaggedError<Unavailable>()("Unavailable", {
  reason: Schema.Literals([
    "NoLeader",
    "NoQuorum",
    "Joining",
    "Stopping",
    "StorageFull",
    "SnapshotGone",
    "NotWriter",
    "LogRegressed",
    "WrongCluster",
    "Unsupported",
    "Behind"
  ])
}) {
  override get message() {
    return `the log is unavailable (${this.reason}): ${explanations[this.reason]}`
  }
}

/** The cause and the remedy for each reason. */
const explanations = {
  NoLeader: `no node leads the log: an election is in progress, too few voters answer, or PostgreSQL or NATS cannot be used; retry later, or restart the stopped nodes or the engine's server. "distri nodes" tells which`,
  NoQuorum: "too few nodes answer; restart the stopped nodes",
  Joining: "this node is not part of the cloud yet; retry later",
  Stopping: "this node is shutting down; use another node",
  StorageFull:
    "the storage is full, and even a delete needs space; make room on the disk of the node, or of the engine's server",
  SnapshotGone: "a newer snapshot or version replaced the requested one; retry",
  NotWriter: `this cloud is moving or has moved to PostgreSQL, so it accepts no writes. Retry once its nodes have restarted with DISTRI_ENGINE. If the move was interrupted, repeat "distri engine move", or add --cancel`,
  LogRegressed:
    "the log was recreated without this node's entries; restart this node to follow it, with another folder if it has one (data)",
  WrongCluster: "the log belongs to another cloud; check the addresses",
  Unsupported: "an entry needs a newer release; update this node",
  Behind:
    "this node has not applied that version yet, or repairs its replica; retry later, or use another node"
}

/**
 * The outcome is unknown: the entry may be committed already, later or never. Retrying with the same `id`
 * is always safe.
 *
 * @category errors
 */
export class Ambiguous extends Schema.TaggedError<Ambiguous>()("Ambiguous", {
  id: Schema.String
}) {
  override get message() {
    return `outcome of "${this.id}" unknown; retry with the same idempotencyKey, or read before you write again`
  }
}

/** Why a write, a read or a watch fails. */
import * as Schema from "effect/Schema"
import {
  CollectionNotFound,
  FilterError,
  ReadRefusal,
  Refusal
} from "@distri/store/command/Refusal"
import { Ambiguous, TooLarge, Unavailable } from "@distri/log/protocol/requestErrors"
import { Overloaded } from "@distri/rpc/request/RpcError"

/**
 * The database has reached its size or memory limit. Nothing was written. Writes that do not make it fuller still work.
 *
 * @category errors
 */
export class DatabaseFull extends Schema.TaggedError<DatabaseFull>()("DatabaseFull", {
  documents: Schema.Natural,
  bytes: Schema.Natural
}) {
  override get message() {
    return `the database is full (${this.documents} documents, ${this.bytes} bytes); delete documents, bound a collection with the option keep, give each node more memory or higher databaseLimits, or move to PostgreSQL: see "distri stats" and "distri engine move --help"`
  }
}

/**
 * The snapshot of a cursor (the version that all its pages read) is gone: the node that kept it stopped or
 * evicted it, or the cursor was idle for 60 s or open for 10 minutes. Restart the read.
 *
 * @category errors
 */
export class CursorExpired extends Schema.TaggedError<CursorExpired>()("CursorExpired", {}) {
  override get message() {
    return "the snapshot of this cursor is gone; read from the start"
  }
}

/**
 * A snapshot cursor belongs to the node at the address `home`. Send the read to that node.
 *
 * @category errors
 */
export class CursorElsewhere extends Schema.TaggedError<CursorElsewhere>()("CursorElsewhere", {
  home: Schema.String
}) {
  override get message() {
    return `the snapshot of this cursor is kept by ${this.home}; ask that node`
  }
}

/**
 * The changes after a watch's `ResumeToken` are no longer buffered: this node's buffer starts at version
 * `oldest`. Watch with `from: "start"`, which sends the current documents and then their changes.
 *
 * @category errors
 */
export class ResumeExpired extends Schema.TaggedError<ResumeExpired>()("ResumeExpired", {
  oldest: Schema.Natural
}) {
  override get message() {
    return `changes are buffered from version ${this.oldest} on, which is after the token; watch from "start"`
  }
}

/**
 * The `ResumeToken` is malformed, or belongs to another cloud or collection.
 *
 * @category errors
 */
export class ResumeInvalid extends Schema.TaggedError<ResumeInvalid>()("ResumeInvalid", {}) {
  override get message() {
    return "the token does not belong to this collection of this cloud; watch from the start"
  }
}

/**
 * The watcher fell behind, and changes that it had not read were evicted from the buffer. `resume` is the
 * token of its last position; another node may still have those changes.
 *
 * @category errors
 */
export class SlowConsumer extends Schema.TaggedError<SlowConsumer>()("SlowConsumer", {
  resume: Schema.String
}) {
  override get message() {
    return "the watcher fell behind, and changes that it had not read are no longer buffered"
  }
}

/**
 * The watched collection was deleted. Recreating it does not revive the watch.
 *
 * @category errors
 */
export class CollectionDropped extends Schema.TaggedError<CollectionDropped>()(
  "CollectionDropped",
  { collection: Schema.String }
) {
  override get message() {
    return `the collection "${this.collection}" was deleted`
  }
}

/** Why a write failed. Only `Ambiguous` leaves its outcome unknown. @category schemas */
export const WriteError = Schema.Union([
  ...Refusal.members,
  DatabaseFull,
  Overloaded,
  TooLarge,
  Unavailable,
  Ambiguous
])
/** @category models */
export type WriteError = typeof WriteError.Type

/** Why a read failed. @category schemas */
export const ReadError = Schema.Union([
  ...ReadRefusal.members,
  CursorExpired,
  CursorElsewhere,
  Overloaded,
  Unavailable
])
/** @category models */
export type ReadError = typeof ReadError.Type

/** Why a collection could not be described. @category schemas */
export const DescribeError = Schema.Union([CollectionNotFound, Overloaded, Unavailable])
/** @category models */
export type DescribeError = typeof DescribeError.Type

/** Why a watch ended. @category schemas */
export const WatchError = Schema.Union([
  CollectionNotFound,
  FilterError,
  ResumeExpired,
  ResumeInvalid,
  SlowConsumer,
  CollectionDropped,
  CursorExpired,
  Overloaded,
  Unavailable
])
/** @category models */
export type WatchError = typeof WatchError.Type

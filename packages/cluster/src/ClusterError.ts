/** The errors that Distri's storage and transport add to those of Effect Cluster. */
import * as Schema from "effect/Schema"

/** A payload, result or queue element is too large to store or send. `what` names it. @category errors */
export class MessageTooLarge extends Schema.TaggedError<MessageTooLarge>()("MessageTooLarge", {
  what: Schema.String,
  bytes: Schema.Natural,
  bytesMax: Schema.Natural
}) {
  override get message() {
    return `${this.what} has ${this.bytes} bytes when encoded, and the limit is ${this.bytesMax}; store the data elsewhere, and pass its id`
  }
}

/** The stored messages and queue elements have reached the option `bytesMax`. @category errors */
export class ClusterStorageFull extends Schema.TaggedError<ClusterStorageFull>()(
  "ClusterStorageFull",
  { bytes: Schema.Natural, bytesMax: Schema.Finite }
) {
  override get message() {
    return `messages and queues take ${this.bytes} of ${this.bytesMax} bytes, so new ones are refused; raise bytesMax of ClusterDistri.layer, or delete finished ones with MessageRetention and PersistedQueue.layerCleanup`
  }
}

/** An Effect Cluster runner tried to store a reply without holding the shard's lock. @category errors */
export class ShardLost extends Schema.TaggedError<ShardLost>()("ShardLost", {
  shard: Schema.String
}) {
  override get message() {
    return `this runner no longer owns the shard ${this.shard}, so its reply was discarded; the next owner handles the request`
  }
}

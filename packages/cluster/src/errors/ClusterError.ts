/** The errors that Distri's storage and transport add to those of Effect Cluster. */
import { shownToCaller } from "@distri/rpc/request/RequestContext"
import * as Schema from "effect/Schema"
import { blockNameReused, defaultBlockName } from "./blockNames.ts"

/** A payload, result or queue element is too large to store or send. `what` names it. @category errors */
export class MessageTooLarge extends Schema.TaggedError<MessageTooLarge>()("MessageTooLarge", {
  what: Schema.String,
  bytes: Schema.Natural,
  bytesMax: Schema.Natural
}) {
  override get message() {
    return `${this.what} has at least ${this.bytes} bytes when encoded, and the limit is ${this.bytesMax}; store the data elsewhere, and pass its id`
  }
}

/** The stored messages and queue elements have reached the option `bytesMax`. @category errors */
export class ClusterStorageFull extends Schema.TaggedError<ClusterStorageFull>()(
  "ClusterStorageFull",
  { bytes: Schema.Natural, bytesMax: Schema.Finite }
) {
  override get message() {
    return `messages and queues take ${this.bytes} of ${this.bytesMax} bytes, so new ones are refused; retry or delete failed work, set or shorten keepFinished of ClusterDistri.layer, which deletes finished work, or raise bytesMax`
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

const run = { workflow: Schema.String, executionId: Schema.String }

/** The run for which a service's handler waited was cancelled. Its caller gets this message. @category errors */
export class RunCancelled extends Schema.TaggedError<RunCancelled>()("RunCancelled", run) {
  override get message() {
    return `the run ${this.executionId} of ${this.workflow} was cancelled`
  }
  get [shownToCaller]() {
    return this.message
  }
}

/** The run or message for which a caller waited was deleted. `what` names it. @category errors */
export class WorkDeleted extends Schema.TaggedError<WorkDeleted>()("WorkDeleted", {
  what: Schema.String
}) {
  override get message() {
    return `${this.what} was deleted while its caller waited: by an operator, or after keepFinished`
  }
  get [shownToCaller]() {
    return this.message
  }
}

/** A run has used the name of an activity or a sleep twice. @category errors */
export class StepNameReused extends Schema.TaggedError<StepNameReused>()("StepNameReused", {
  workflow: Schema.String,
  step: Schema.String
}) {
  override get message() {
    if (this.step === defaultBlockName) return `${this.workflow} ${blockNameReused(this.step)}`
    return `${this.workflow} uses the step name "${this.step}" twice in one run, so the second step would get the result of the first; give each its own name, such as "${this.step}/" and the item's id, and repeat a step with Activity.retry`
  }
}

/** A stored result does not fit the schema of this release. `what` names it. @category errors */
export class ResultUnreadable extends Schema.TaggedError<ResultUnreadable>()("ResultUnreadable", {
  what: Schema.String,
  issue: Schema.String
}) {
  override get message() {
    return `this release cannot read the stored result of ${this.what}: ${this.issue}`
  }
}

/** The timing of a schedule is invalid. The message suits the user who has entered it. @category errors */
export class InvalidSchedule extends Schema.TaggedError<InvalidSchedule>()("InvalidSchedule", {
  field: Schema.Literals(["cron", "zone", "every"]),
  message: Schema.String
}) {}

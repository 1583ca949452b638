/** Defines the service that lists what has lately failed on one node. `core/operator/gatherFailures.ts` asks all nodes. */
import * as Schema from "effect/Schema"
import * as Service from "@distri/rpc/service/Service"
import { requireCloudKey } from "@distri/rpc/request/Access"

const optionalText = Schema.optional(Schema.String)

/** A later release may add kinds. @category models */
export const failureKinds = ["defect", "refusal", "error", "warning", "operator"] as const

/**
 * A failure and its repeats. It holds no payload, and what looks like a secret is masked (DA32).
 *
 * @category schemas
 */
export const Failure = Schema.Struct({
  /** Unique in the cloud. A repeat has the same id, and a higher `count`. */
  id: Schema.String,
  node: Schema.String,
  /** One of `failureKinds`. */
  kind: Schema.String,
  /** The times of the latest repeat and of the first, on the node's clock. */
  atMs: Schema.Number,
  firstMs: Schema.Number,
  count: Schema.Number,
  /** The service, route, queue, workflow or consumer. */
  service: optionalText,
  /** The user's id. */
  user: optionalText,
  /** What the caller of the latest repeat was told, or the reference that was searched for. */
  reference: optionalText,
  message: Schema.String,
  /** The error and its causes, each with its frames. */
  stack: optionalText
})
/** @category models */
export type Failure = typeof Failure.Type

/** A failure must match all that are given. @category schemas */
export const FailureFilter = Schema.Struct({
  /** A reference, a message that has one in it, or any text of a failure. */
  search: optionalText,
  service: optionalText,
  user: optionalText,
  kind: optionalText
})
/** @category models */
export type FailureFilter = typeof FailureFilter.Type

/**
 * It is served under any load, since that is when it is needed.
 *
 * @category protocols
 */
export class ListFailures extends Service.make("distri/ListFailures", {
  callers: requireCloudKey,
  repeat: "read",
  always: true,
  payload: Schema.Struct({
    ...FailureFilter.fields,
    /** The `cursor` of an earlier reply, to get only what has happened since. One from before a restart is ignored. */
    after: optionalText,
    /** Only the newest so many. */
    limit: Schema.optional(Schema.Int.check(Schema.isGreaterThan(0)))
  }),
  success: Schema.Struct({
    /** Oldest first. */
    failures: Schema.Array(Failure),
    cursor: Schema.String,
    /** When the node has started. It knows of nothing earlier. */
    startedMs: Schema.Number
  })
}) {}

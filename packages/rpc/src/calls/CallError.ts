/** The errors that a call can fail with, besides the service's own typed errors. */
import * as Schema from "effect/Schema"
import type {
  BodyTooLarge,
  DeadlineExceeded,
  Draining,
  NotAuthorized,
  NotReady,
  Overloaded,
  ServiceFailed,
  ServiceNotFound,
  TooManyCalls,
  VersionMismatch
} from "../request/RpcError.ts"
import type { InvalidPayload } from "../request/InvalidPayload.ts"
import { ServiceError } from "../request/ServiceError.ts"

/**
 * No node could take the request, so it did not start. `tried` gives the reason for each node.
 *
 * @category errors
 */
export class CloudUnreachable extends Schema.TaggedError<CloudUnreachable>()("CloudUnreachable", {
  service: Schema.String,
  tried: Schema.Array(Schema.Struct({ node: Schema.String, why: Schema.String }))
}) {
  override get message() {
    const tried = this.tried.map(({ node, why }) => `${node}: ${why}`).join("; ")
    return `no node can serve ${this.service} (${tried || "no address is known: give the client its seeds"}); check that the cloud runs and is not overloaded, and that the addresses are right`
  }
}

/**
 * The connection to `node` broke after the request was sent, or the node could not finish it and says `why`. The
 * client could not safely retry. The call may or may not have run. If `idempotencyKey` is set, a retry with that
 * key takes effect only once.
 *
 * If two nodes were lost during the same call, `before` names the first one. The client then does not try a
 * third node, because the call itself may be crashing them.
 *
 * @category errors
 */
export class UnknownOutcome extends Schema.TaggedError<UnknownOutcome>()("UnknownOutcome", {
  service: Schema.String,
  node: Schema.String,
  before: Schema.optionalKey(Schema.String),
  why: Schema.optionalKey(Schema.String),
  idempotencyKey: Schema.optionalKey(Schema.String)
}) {
  override get message() {
    const { before, node, service, why } = this
    const what = `outcome of ${service} unknown`
    if (why !== undefined) return `${what}: ${node} could not finish the request (${why})`
    return before === undefined
      ? `${what}: ${node} was lost after the request was sent`
      : `${what}: first ${before}, then ${node} was lost after the request was sent. The call may be crashing the nodes: check their logs before you retry`
  }
}

export { ServiceError }

/**
 * The errors of a call, by whether its handler ran:
 *
 * - Not started: `Overloaded`, `Draining`, `NotReady`, `CloudUnreachable`,
 *   `NotAuthorized`, `ServiceNotFound`, `BodyTooLarge`, `InvalidPayload`, `TooManyCalls`.
 * - Ran and failed: `ServiceError` for a typed error without a schema here, `ServiceFailed` for a defect.
 * - May have run: `UnknownOutcome`.
 * - `DeadlineExceeded` and `VersionMismatch` report in `started` whether the handler may have run.
 *
 * @category models
 */
export type CallError =
  | CloudUnreachable
  | UnknownOutcome
  | ServiceError
  | Overloaded
  | Draining
  | NotReady
  | ServiceNotFound
  | NotAuthorized
  | VersionMismatch
  | BodyTooLarge
  | DeadlineExceeded
  | ServiceFailed
  | InvalidPayload
  | TooManyCalls

/**
 * A stream ended early, and its handler was interrupted. A new call can resume the work on another node.
 *
 * - `reason`: the node is stopping or can no longer serve the call (`Draining`), the connection broke
 *   (`Lost`), or no item was sent or received within the timeout (`Idle`).
 * - `received`: the number of items that the caller received.
 * - `taken`: the number of input items that the handler consumed; an item counts once the handler asks for
 *   more. The handler may have seen later items, and if it buffers, it may not have stored all the counted
 *   ones.
 *
 * @category errors
 */
export class StreamBroken extends Schema.TaggedError<StreamBroken>()("StreamBroken", {
  service: Schema.String,
  node: Schema.String,
  reason: Schema.Literals(["Draining", "Lost", "Idle"]),
  received: Schema.Number,
  taken: Schema.Number
}) {
  override get message() {
    const { node, reason, received, service, taken } = this
    const why = {
      Draining: `${node} stopped serving the stream; call again to resume`,
      Lost: `the connection to ${node} broke; call again to resume`,
      Idle: `${node} consumed no item and sent no item or result within the timeout; if the stream has such pauses, give it a longer timeout`
    }
    return `the stream of ${service} broke (items received: ${received}, taken by the handler: ${taken}): ${why[reason]}`
  }
}

/**
 * The errors of a streaming call. If an item is invalid or too large, an error that `CallError` lists as "not
 * started" may arrive after the handler has started.
 *
 * @category models
 */
export type StreamError = CallError | StreamBroken

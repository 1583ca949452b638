/**
 * What a call can fail with, besides the service's own typed errors.
 */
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
  VersionMismatch
} from "../rpc/RpcError.ts"
import type { InvalidPayload } from "../rpc/codec/JsonCodec.ts"

/**
 * No node of the cloud could be asked; the request did not start. `tried` says why for each.
 *
 * @category errors
 * @since 0.1.0
 */
export class CloudUnreachable extends Schema.TaggedError<CloudUnreachable>()("CloudUnreachable", {
  service: Schema.String,
  tried: Schema.Array(Schema.Struct({ node: Schema.String, why: Schema.String }))
}) {
  override get message() {
    const tried = this.tried.map(({ node, why }) => `${node}: ${why}`).join("; ")
    return `no node can serve ${this.service} (${tried || "no address is known: give the client its seeds"}); check that the cloud runs and has room, and that the addresses are right`
  }
}

/**
 * The connection broke after the request was sent, and the service must not be repeated: it ran,
 * or it did not. With an `idempotencyKey` the same call may be made again and takes effect once.
 *
 * `before`: the node that was lost before `node`, while it had the same call. No third one gets it,
 * since the call itself may be what ends them.
 *
 * @category errors
 * @since 0.1.0
 */
export class UnknownOutcome extends Schema.TaggedError<UnknownOutcome>()("UnknownOutcome", {
  service: Schema.String,
  node: Schema.String,
  before: Schema.optionalKey(Schema.String),
  idempotencyKey: Schema.optionalKey(Schema.String)
}) {
  override get message() {
    const { before, node, service } = this
    const what = `nobody knows whether ${service} ran`
    return before === undefined
      ? `${what}: ${node} was lost while it worked on it`
      : `${what}: first ${before}, then ${node} was lost while it worked on it. Perhaps the call ends them: look into their logs before you repeat it`
  }
}

/**
 * A service that was called by bytes failed with one of its typed errors. `error` is its JSON.
 *
 * @category errors
 * @since 0.1.0
 */
export class ServiceError extends Schema.TaggedError<ServiceError>()("ServiceError", {
  service: Schema.String,
  error: Schema.Json
}) {
  override get message() {
    return `${this.service} failed: ${JSON.stringify(this.error)}`
  }
}

/**
 * - Not started: `Overloaded`, `Draining`, `NotReady`, `CloudUnreachable`,
 *   `NotAuthorized`, `ServiceNotFound`, `BodyTooLarge`, `InvalidPayload`.
 * - Ran and broke: `ServiceFailed`. - Nobody knows: `UnknownOutcome`.
 * - `DeadlineExceeded` and `VersionMismatch` say whether the call started.
 *
 * @category models
 * @since 0.1.0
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

/**
 * A stream has ended early, and its handler was interrupted. A new call can go on from here, on another node.
 *
 * - `reason`: the node stops or has handed the call back (`Draining`), its connection broke (`Lost`), or no
 *   item moved within the timeout (`Idle`).
 * - `received`: the items that the caller got.
 * - `taken`: the caller's items after which the handler asked for more. It may have seen later ones, and a
 *   handler that buffers items has not stored all of these.
 *
 * @category errors
 * @since 0.1.0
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
      Draining: `${node} serves it no longer; call again to go on from there`,
      Lost: `the connection to ${node} broke; call again to go on from there`,
      Idle: `${node} took no item, and gave no item or result, in time; if the stream has such pauses, give it a longer timeout`
    }
    return `the stream of ${service} broke (items received: ${received}, taken by the handler: ${taken}): ${why[reason]}`
  }
}

/** An item that is invalid or too large ends a stream that has started. @category models */
export type StreamError = CallError | StreamBroken

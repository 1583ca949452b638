/**
 * The errors that a node can return for any service, and what a caller can conclude from each. Their tags
 * and fields are part of the wire format (`wire/wireError.ts`).
 *
 * Most of them mean "not started": the handler did not run, or only waited or read the database (CL9), so the
 * request is safe to send to another node. The exceptions are `ServiceFailed` and errors with
 * `started: true`. Once a stream is open, its handler has started, whichever error ends the stream.
 */
import * as Schema from "effect/Schema"
import { InvalidPayload } from "./InvalidPayload.ts"

/**
 * The node has no capacity for this request now. The request did not start.
 *
 * `retryAfterMs` says when to try this node again, 50 ms to 5 s. `reason` names the limit:
 *
 * - `queue`: too many requests are waiting.
 * - `deadline`: the request would time out while it waits.
 * - `connection`: this connection has too many requests, or too many bytes, in flight.
 * - `memory`: the heap, or a memory budget, is nearly full.
 * - `eventLoop`: the event loop lags.
 * - `log`: the replicated log accepts no more entries for now.
 *
 * @category errors
 */
export class Overloaded extends Schema.TaggedError<Overloaded>()("Overloaded", {
  retryAfterMs: Schema.Number,
  reason: Schema.Literals(["queue", "deadline", "connection", "memory", "eventLoop", "log"])
}) {
  override get message() {
    const { reason, retryAfterMs } = this
    const again = `try again in ${Math.round(retryAfterMs)} ms`
    return reason === "connection"
      ? `this connection or user has reached its limit for requests in flight (calls, watches or their bytes); end some, spread them over more clients, or ${again}`
      : `the node is overloaded (${reason}); ${again}`
  }
}

/**
 * The node is shutting down. The request did not start, or is a long poll; any other node may serve it.
 *
 * @category errors
 */
export class Draining extends Schema.TaggedError<Draining>()("Draining", {
  node: Schema.String
}) {
  override get message() {
    return `${this.node} is shutting down and takes no new requests`
  }
}

/**
 * The node is still starting, or the handler called `redirect` to have another node serve the request.
 * `state` is the node's state, or the handler's reason. If `started` is true, the request may have taken
 * effect, and the client treats it like a lost reply.
 *
 * @category errors
 */
export class NotReady extends Schema.TaggedError<NotReady>()("NotReady", {
  node: Schema.String,
  state: Schema.String,
  started: Schema.optionalKey(Schema.Boolean)
}) {
  override get message() {
    const caveat = this.started === true ? "; the request may have taken effect" : ""
    return `${this.node} is not ready (${this.state})${caveat}`
  }
}

/**
 * No service of this name runs on the node.
 *
 * @category errors
 */
export class ServiceNotFound extends Schema.TaggedError<ServiceNotFound>()("ServiceNotFound", {
  service: Schema.String,
  offered: Schema.Array(Schema.String)
}) {
  override get message() {
    const hint = this.service.startsWith("distri/")
      ? "; if a newer release of Distri added it, upgrade the nodes"
      : ""
    return `no service is named "${this.service}"${hint}; offered: ${this.offered.join(", ")}`
  }
}

/**
 * The caller may not use this service.
 *
 * @category errors
 */
export class NotAuthorized extends Schema.TaggedError<NotAuthorized>()("NotAuthorized", {
  service: Schema.String,
  reason: Schema.String
}) {
  override get message() {
    return `${this.service}: ${this.reason}`
  }
}

/**
 * The two sides are incompatible. `what` names the difference, such as `the release`, `cloud` (its name),
 * `the kind of <service>` (whether and which way it streams), or a path in a service's schemas. If `started`
 * is true, the handler ran, and a result, error or stream item did not match the receiver's schema.
 *
 * @category errors
 */
export class VersionMismatch extends Schema.TaggedError<VersionMismatch>()("VersionMismatch", {
  what: Schema.String,
  ours: Schema.String,
  theirs: Schema.String,
  started: Schema.optionalKey(Schema.Boolean)
}) {
  override get message() {
    const { ours, started, theirs, what } = this
    const ran = started === true ? " (the handler has run)" : ""
    return `${what} differs: we have ${ours}, the other side has ${theirs}${ran}; ${adviceFor(what)}`
  }
}

const adviceFor = (what: string): string => {
  if (what === "cloud") return "give both sides the same cloud name (cluster)"
  if (what === "the release" || what === "protocol")
    return "upgrade the older side one release at a time, or stop all of its nodes and start them with the newer release"
  if (what.startsWith("the kind"))
    return "call it as the other side defines it: when calling by name, pass an input stream as the data, and read an output stream with streamData"
  const isSchemaPath = /^(payload|input|result|error)/.test(what)
  return isSchemaPath
    ? "upgrade the older side, or change the schema so that both fit (distri compat compares two releases)"
    : "run the same release on both sides"
}

/**
 * The encoded request, or an item of a stream, exceeds its size limit.
 *
 * @category errors
 */
export class BodyTooLarge extends Schema.TaggedError<BodyTooLarge>()("BodyTooLarge", {
  bytes: Schema.Number,
  maxBytes: Schema.Number
}) {
  override get message() {
    return `a body of at least ${this.bytes} bytes is over the limit of ${this.maxBytes}`
  }
}

/**
 * The call timed out. If `started` is false, no handler ran. If `idempotencyKey` is set, retry with that key
 * to get the result. The key is the caller's own, or one that the client generated for the call.
 *
 * @category errors
 */
export class DeadlineExceeded extends Schema.TaggedError<DeadlineExceeded>()("DeadlineExceeded", {
  service: Schema.String,
  started: Schema.Boolean,
  idempotencyKey: Schema.optionalKey(Schema.String),
  /** Set if the node has stopped a mutation early, because it kept conflicting with other writes. */
  conflicts: Schema.optionalKey(Schema.Int)
}) {
  override get message() {
    if (this.conflicts !== undefined)
      return `${this.service} was stopped after ${this.conflicts} conflicts, because other writes keep changing what it reads; shorten its handler, or move the slow work into a job`
    return `${this.service} was not answered in time (${this.started ? "it had started" : "it had not started"})`
  }
}

/**
 * The handler failed unexpectedly. The cause is not sent to the caller: `distri logs REFERENCE` shows it, and
 * the node's log has it under `reference`.
 *
 * @category errors
 */
export class ServiceFailed extends Schema.TaggedError<ServiceFailed>()("ServiceFailed", {
  service: Schema.String,
  node: Schema.String,
  reference: Schema.String
}) {
  /** If the database has refused a write or a read of the handler, the tag of that error, such as `DatabaseFull`. */
  get code(): string | undefined {
    return /^[\w-]+: (\w+): /.exec(this.reference)?.[1]
  }

  override get message() {
    const [, id, text] = /^([\w-]+): (.*)$/s.exec(this.reference) ?? []
    return text === undefined
      ? `${this.service} failed on ${this.node}; its log has the cause: distri logs ${this.reference}`
      : `${this.service} failed on ${this.node} (${id}): ${text}`
  }
}

/**
 * The call is beyond the `limit` of its service, and did not start. No other node would accept it, so the client
 * does not retry. The limit admits another call in `retryAfterMs`.
 *
 * @category errors
 */
export class TooManyCalls extends Schema.TaggedError<TooManyCalls>()("TooManyCalls", {
  service: Schema.String,
  retryAfterMs: Schema.Int.check(Schema.isGreaterThan(0))
}) {
  override get message() {
    return `too many calls of ${this.service}; try again in ${Math.ceil(this.retryAfterMs / 1000)} s`
  }
}

/**
 * Every error that a node can return, apart from a service's own typed errors.
 *
 * @category schemas
 */
export const RpcError = Schema.Union([
  Overloaded,
  Draining,
  NotReady,
  ServiceNotFound,
  NotAuthorized,
  VersionMismatch,
  BodyTooLarge,
  DeadlineExceeded,
  ServiceFailed,
  InvalidPayload,
  // Older releases close the connection on an unknown tag. Encode a new error as an existing error, as
  // `wire/wireError.ts` does for `TooManyCalls`.
  TooManyCalls
])

/** @category models */
export type RpcError = typeof RpcError.Type

/**
 * The network interface that the log uses to reach other nodes. `cloud/` implements it.
 *
 * Raft messages are one-way and unacknowledged, because Raft tolerates their loss. Everything else is a
 * request with a reply.
 */
import * as Context from "effect/Context"
import type * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type * as Service from "@distri/rpc/service/Service"

/**
 * No reply arrived. `started` is false only if the request certainly did not reach a handler. `refused` is
 * true if nothing listens at the node's address (connection refused), and otherwise false or absent.
 * `isNotOffered` is true if the node lacks the service.
 */
export class CallFailed extends Schema.TaggedError<CallFailed>()("CallFailed", {
  started: Schema.Boolean,
  refused: Schema.optionalKey(Schema.Boolean),
  isNotOffered: Schema.optionalKey(Schema.Boolean)
}) {
  override get message() {
    return `the other node did not answer (${this.started ? "the request may have started" : "the request did not start"})`
  }
}

/** Calls any service at one node. */
export type Caller = <S extends Service.Any>(
  service: S,
  payload: Service.Payload<S>
) => Effect.Effect<Service.Success<S>, Service.Error<S> | CallFailed>

/**
 * Sends requests and Raft messages to other nodes. A `node` parameter is a node's name. Network addresses are
 * needed too, because a node's name is unknown until it has replied.
 */
export class RaftTransport extends Context.Service<
  RaftTransport,
  {
    /** The addresses of all other nodes, configured or discovered. */
    readonly addresses: Effect.Effect<ReadonlyArray<string>>
    /** Calls a node by its name. */
    readonly call: (node: string) => Caller
    /** Calls the node at an address.  */
    readonly callAddress: (address: string) => Caller
    /** The name of the node last seen or reported at an address. */
    readonly nodeAt: (address: string) => string | undefined
    /**
     * Sends `frame` (encoded Raft messages), connecting first if necessary. Waits while the send buffer is
     * full.
     */
    readonly send: (node: string, frame: Uint8Array) => Effect.Effect<void, CallFailed>
    /** Sends `frame` synchronously if an open connection has room. If it returns false, use `send`. */
    readonly trySend: (node: string, frame: Uint8Array) => boolean
    /** Whether a connection to the node is open. Absent if the transport cannot tell. */
    readonly isConnected?: (node: string) => boolean
    /** Stops using the connection to the node, so that the next call or frame dials a new one. */
    readonly disconnect: (node: string) => Effect.Effect<void>
    /** A time that the node's wall clock has reached, if known. Without this method, a leader trusts its own. */
    readonly clockMsOf?: (node: string) => number | undefined
    /** Lets the transport redial the node at once. Called when a request has shown that the node is up. */
    readonly resetBackoff: (node: string) => void
  }
>()("@distri/core/log/RaftTransport") {}

/** Whether a connection to `node` is known to be open. False if the transport cannot tell. */
export const isConnected = (transport: RaftTransport["Service"], node: string): boolean =>
  transport.isConnected?.(node) === true

/** Whether `node` is known to have no open connection. False if the transport cannot tell. */
export const isDisconnected = (transport: RaftTransport["Service"], node: string): boolean =>
  transport.isConnected?.(node) === false

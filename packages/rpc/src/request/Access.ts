/**
 * Defines caller identities, the rules that authorize a caller to use a service, and the types of the service
 * options `access`, `repeat` and `concurrency`.
 *
 * A caller's identity comes from the connection's proof and the caller's hello. Handlers read it as
 * `PeerIdentity`. The server checks a service's `callers` option before it runs the handler.
 *
 * The cloud key is the secret that all nodes share. A client key identifies one client.
 */
import * as Context from "effect/Context"
import type { PeerId } from "../transport/PeerId.ts"
import type { Proof } from "../transport/Proof.ts"
import { describe } from "../base/Verdict.ts"

/**
 * The category of a service. To restrict access, use the option `callers` of `Service.make` instead.
 *
 * - `public`: the default.
 * - `internal`: sets the defaults `callers: "nodes"` and `always: true` (served in every node state and under
 *   any load).
 * - `database`: for the built-in database services. Authorized like `public`, but still admitted when the
 *   heap is nearly full, because the database limits its own memory.
 *
 * @category models
 */
export type AccessKind = "internal" | "public" | "database"

/**
 * A service's idempotency level: whether the client may retry a call whose outcome is unknown.
 *
 * - `read` or `pure`: the handler has no side effects, so a retry is safe. The client treats both alike.
 * - `keyed`: the handler writes to the database, and the idempotency key makes the write take effect once.
 * - `once`: the handler has external side effects. The client reports an unknown outcome and does not retry.
 *
 * @category models
 */
export type Repeat = "read" | "pure" | "keyed" | "once"

/**
 * How many handlers of one service run at once on one node: a number, or `cores` for one per core, which
 * suits CPU-bound work.
 *
 * @category models
 */
export type Concurrency = "cores" | number

/**
 * The identity of the process at the other end of a connection.
 *
 * - `Anonymous`: a client without a key. In a cloud without a cloud key, that is every client without a `name`.
 * - `Client`: a process with a client key. `name` is the name that the key was issued for.
 * - `Cloud`: a process that has the cloud key but is not a node: the CLI, or a `Client.layer` beside a node.
 *   A client key never gets this tag, whatever its name.
 * - `Node`: a node of the cloud, or the client that it provides to its handlers. Without a cloud key this is
 *   an unverified claim, and only processes on the same machine can connect.
 *
 * @category models
 */
export type Identity =
  | { readonly _tag: "Anonymous" }
  | { readonly _tag: "Client"; readonly id: PeerId; readonly name: string }
  | { readonly _tag: "Cloud" }
  | { readonly _tag: "Node"; readonly node: string }

/**
 * Which callers may use a service.
 *
 * - `anyone`: also a connection that proves no key, such as that of a peer which enrols. A `Client` needs a key
 *   even then, to verify the node. Programs without a key go through a gateway.
 * - `clients`: callers with a client key or the cloud key. The default.
 * - `nodes`: only the nodes of the cloud.
 * - a function: returns `true` to allow the call, and `false` or a reason to reject it. If it throws or returns
 *   anything else, the call is rejected too.
 *
 * In a cloud without a cloud key, every local program has the rights of that key, so a function sees it as `Cloud`,
 * unless it gives its client a `name`.
 *
 * @category models
 */
export type Callers = "anyone" | "clients" | "nodes" | ((caller: Identity) => boolean | string)

/** Validates the `callers` option, which JavaScript code can set to any value. */
export const isCallers = (callers: unknown): boolean =>
  callers === undefined ||
  callers === "anyone" ||
  callers === "clients" ||
  callers === "nodes" ||
  typeof callers === "function"

/**
 * The caller of the handler that runs in this fiber. Despite the name, this is any client or node, not only a
 * `Peer`.
 *
 * @category references
 */
export const PeerIdentity = Context.Reference<Identity>("@distri/core/service/PeerIdentity", {
  defaultValue: () => ({ _tag: "Anonymous" })
})

/** The facts about a caller that authorization uses. */
export interface Principal {
  readonly identity: Identity
  /** True if the cloud has no key, so callers are on this machine and not authenticated. Default: false. */
  readonly isLocal?: boolean
  /** True for a tool of the operator that could join as a node: it has the cloud key, or the cloud has none. */
  readonly isOperator?: boolean
}

/**
 * Derives a caller's identity from the transport's proof and the node name in the caller's hello. If the two
 * conflict, returns the reason for rejecting the connection.
 */
export const identify = (proof: Proof, node: string | undefined): Identity | string => {
  switch (proof._tag) {
    case "Local": // The cloud has no key, so the hello is trusted.
      return node === undefined ? { _tag: "Anonymous" } : { _tag: "Node", node }
    case "Node": // The caller has the cloud key, but need not be a node.
      return node === undefined ? { _tag: "Cloud" } : { _tag: "Node", node }
    case "Nothing": // The caller has no key of this cloud.
      return node === undefined
        ? { _tag: "Anonymous" }
        : `the caller claims to be the node ${node}, but has no key; give it the key of the cloud`
    case "Client": {
      const { id, name } = proof
      return node === undefined
        ? { _tag: "Client", id, name }
        : `the caller claims to be the node ${node}, but has the key of the client ${name}; give it the key of the cloud`
    }
  }
}

/** The reason in `NotAuthorized` is truncated to this length. */
const reasonMaxLength = 2000

/** Like `denialReason`, for a reply. If a custom rule throws, calls `onDefect` and rejects the caller. */
export const judgeCaller = (
  callers: Callers,
  caller: Principal,
  onDefect: (defect: unknown) => void
): string | undefined => {
  try {
    return denialReason(callers, caller)?.slice(0, reasonMaxLength)
  } catch (defect) {
    onDefect(defect)
    return "the service's callers function is broken; see the node's log"
  }
}

/**
 * Applies the rule `callers`. Returns the reason for rejecting the caller, or `undefined` to allow the call.
 * Exceptions from a custom rule propagate.
 */
export const denialReason = (
  callers: Callers,
  { identity, isLocal = false }: Principal
): string | undefined => {
  if (callers === "nodes")
    return identity._tag === "Node" ? undefined : "this service is for nodes of the cloud only"
  if (callers === "anyone") return undefined
  if (callers === "clients")
    return identity._tag === "Anonymous" && !isLocal
      ? "this service is for clients with a key of this cloud, and this client has none"
      : undefined
  const verdict: unknown = callers(isLocal && identity._tag === "Anonymous" ? operator : identity)
  if (verdict === true) return undefined
  if (verdict === false || typeof verdict === "string")
    return verdict || "this service does not admit this caller"
  throw new TypeError(
    `a \`callers\` function must return true to admit, or else false or a reason, and this one returned ${describe(verdict)}`
  )
}

const operator: Identity = { _tag: "Cloud" }

/** A `callers` function. */
export const requireCloudKey = ({ _tag }: Identity) =>
  _tag === "Cloud" || "this service is for the holder of the cloud key"

/** A `callers` function, for a service that nodes also ask each other. Reports omit one whose callers are `"nodes"`. */
export const requireNodeOrCloudKey = (caller: Identity) =>
  caller._tag === "Node" || requireCloudKey(caller)

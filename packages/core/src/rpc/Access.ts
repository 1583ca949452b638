/**
 * Says who may call a service.
 *
 * The identity of a caller follows from what the transport has proved of its connection, and from its
 * hello; handlers read it as `PeerIdentity`. Each service has a rule that is checked before its handler
 * runs.
 */
import * as Context from "effect/Context"
import type { PeerId } from "../transport/PeerId.ts"
import type { Proof } from "../transport/Proof.ts"

/**
 * The words of the first release for `callers`: `internal` is `nodes`, and the other two are the default.
 * `database` marks the services that a node still takes when its memory is nearly full.
 *
 * @category models
 * @since 0.1.0
 */
export type AccessKind = "internal" | "public" | "database"

/**
 * How a service may be repeated when nobody knows whether it ran.
 *
 * - `read`: has no effect.
 * - `pure`: computes only, so a second answer is as good as the first.
 * - `keyed`: writes through the database; the idempotency key makes it take effect once.
 * - `once`: touches the outside world. An unknown outcome is reported, never repeated.
 *
 * @category models
 * @since 0.1.0
 */
export type Repeat = "read" | "pure" | "keyed" | "once"

/**
 * How many handlers of one service run at once on one node: one per core for work that keeps the
 * processor busy, or a number.
 *
 * @category models
 * @since 0.1.0
 */
export type Concurrency = "cores" | number

/**
 * Who is at the other end of a connection.
 *
 * - `Anonymous`: a client that has shown no key. Without a cloud key all clients are.
 * - `Client`: the holder of a client key. `name` is the one that the key was made for.
 * - `Cloud`: the holder of the cloud key that is no node: the command line, or a `Client` inside a
 *   handler. A client key can have any name, but never this tag.
 * - `Node`: a node of the cloud. Without a cloud key only this machine can connect, and this is a claim
 *   that nobody has proved.
 *
 * @category models
 * @since 0.1.0
 */
export type Identity =
  | { readonly _tag: "Anonymous" }
  | { readonly _tag: "Client"; readonly id: PeerId; readonly name: string }
  | { readonly _tag: "Cloud" }
  | { readonly _tag: "Node"; readonly node: string }

/**
 * Who may call a service.
 *
 * - `anyone`: also a client without a key.
 * - `clients`: a caller with a client key or the cloud key. The default.
 * - `nodes`: only the nodes of the cloud.
 * - a function: returns why the caller may not, or `undefined`. One that throws refuses.
 *
 * Without a cloud key only `nodes` is checked, since there are no identities to tell apart.
 *
 * @category models
 * @since 0.1.0
 */
export type Callers = "anyone" | "clients" | "nodes" | ((caller: Identity) => string | undefined)

/** Without types anything may be given. @category predicates */
export const isCallers = (callers: unknown): boolean =>
  callers === undefined ||
  callers === "anyone" ||
  callers === "clients" ||
  callers === "nodes" ||
  typeof callers === "function"

/**
 * The caller of the handler that runs in this fiber.
 *
 * @category references
 * @since 0.1.0
 */
export const PeerIdentity = Context.Reference<Identity>("@distri/core/service/PeerIdentity", {
  defaultValue: () => ({ _tag: "Anonymous" })
})

/** What decides whether a caller may call a service. @category models */
export interface Principal {
  readonly identity: Identity
  /** There is no cloud key, so that nothing is proved of any caller. */
  readonly isLocal?: boolean
}

/**
 * Who a caller is, by what is `proved` of it and the `node` that its hello names. A text says why its
 * hello is refused.
 *
 * @category constructors
 */
export const identify = (proved: Proof, node: string | undefined): Identity | string => {
  switch (proved._tag) {
    case "Local":
      return node === undefined ? { _tag: "Anonymous" } : { _tag: "Node", node }
    case "Node":
      return node === undefined ? { _tag: "Cloud" } : { _tag: "Node", node }
    case "Nothing":
      return node === undefined
        ? { _tag: "Anonymous" }
        : `it says that it is the node ${node}, and has no key; give it the key of the cloud`
    case "Client": {
      const { id, name } = proved
      return node === undefined
        ? { _tag: "Client", id, name }
        : `it says that it is the node ${node}, and has the key of the client ${name}; give it the key of the cloud`
    }
  }
}

/**
 * Why the caller may not call a service with this rule, or nothing. Throws what the rule throws.
 *
 * @category predicates
 */
export const refusalOf = (
  callers: Callers,
  { identity, isLocal = false }: Principal
): string | undefined => {
  if (callers === "nodes")
    return identity._tag === "Node" ? undefined : "this service is for nodes of the cloud only"
  if (isLocal || callers === "anyone") return undefined
  if (callers === "clients")
    return identity._tag === "Anonymous"
      ? "this service is for clients with a key of this cloud, and this client has none"
      : undefined
  const why: unknown = callers(identity)
  if (why === undefined || typeof why === "string") return why
  // Without types a rule may return a promise, or true for "yes". It must not let in by accident.
  throw new TypeError("a rule for callers returns a text that says why not, or undefined")
}

/**
 * Gives a handler access to its request's metadata (deadline, idempotency key), and lets it send the caller
 * to another node. Also scopes idempotency keys by caller, and declares the hook for uncaught errors.
 *
 * The values are `Context.Reference`s with safe defaults, so reading one adds no Effect requirement, and a
 * handler can be tested without a node.
 */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Hex from "effect/encoding/Hex"
import { utf8Bytes } from "@distri/store/value/Canonical"
import * as Sha256 from "../base/sha256.ts"
import type { Principal } from "./Access.ts"
import type { Claims } from "./Claims.ts"

export interface Request extends Claims {
  /** The name of the service that was called. */
  readonly service?: string | undefined
  /**
   * The same for all retries of a call. If the cloud authenticates its callers, the value is prefixed with
   * `sent.owner`, as in `client/web/KEY`, and a KEY longer than 64 bytes is replaced by its hash.
   * Undefined if the caller did not ask for exactly-once.
   */
  readonly idempotencyKey: string | undefined
  /**
   * `key` is the idempotency key as the caller sent it, if any. `owner` identifies the caller: `client/NAME`,
   * `cloud` or `anonymous`. The database services deduplicate by this pair. Absent if the caller is a node or
   * the cloud has no authentication; `idempotencyKey` is then the key as sent.
   */
  readonly sent?: { readonly key: string | undefined; readonly owner: string }
  /** True if the caller's client generated the key, because the caller gave none. */
  readonly isKeyGenerated?: boolean
  /** The highest database version the caller has seen. A read waits until this node has applied it. */
  readonly seen: number
  /** The id of the log that `seen` refers to. `""` means this node's log. */
  readonly log: string
  /** The caller's deadline, in ms on this process's monotonic clock. Nested calls inherit it (CL12). */
  readonly deadlineMs: number
  /** True if the cloud has no key, so that the caller is on this machine and not authenticated. */
  readonly isLocal?: boolean | undefined
  /** True if the caller is a tool of the operator, such as the command line with the cloud key. */
  readonly isOperator?: boolean | undefined
  /** Whose share of the limits the request uses: `user ID` or `address IP`. Nested calls inherit it (FA20). */
  readonly party?: string | undefined
  /** What the server knows of the request. Programs get it as the second argument of a handler. */
  readonly admitted?: Admitted | undefined
}

export interface Admitted {
  /** `id` and `connection` are unique on this node while it runs. */
  readonly id: number
  readonly connection: number
  readonly traceparent: string | undefined
  /** Lets the next request of the service start, although this one still runs. */
  readonly freeSlot: () => void
}

/**
 * The request that runs in this fiber.
 *
 * @category references
 */
export const CurrentRequest = Context.Reference<Request>("@distri/core/service/CurrentRequest", {
  defaultValue: () => ({ idempotencyKey: undefined, seen: 0, log: "", deadlineMs: Infinity })
})

/**
 * The time until the caller's deadline, capped at 10 minutes. Use it as the timeout for the handler's work.
 *
 * @category getters
 */
export const timeLeft: Effect.Effect<Duration.Duration> = /* @__PURE__ */ Effect.gen(function* () {
  const { deadlineMs } = yield* CurrentRequest
  const nowMs = Number(yield* Clock.monotonicTimeNanos) / 1e6
  return Duration.millis(Math.min(Math.max(deadlineMs - nowMs, 0), 600_000))
})

/** The defect that `redirect` raises. The node's `Endpoint` sends it to the caller as the error `NotReady`. */
export class Redirect {
  readonly reason: string
  readonly started: boolean
  constructor(reason: string, started: boolean) {
    this.reason = reason
    this.started = started
  }
}

/**
 * Ends the handler and makes the client retry the request on another node. If no node serves the request, the
 * caller's error includes the first 2,000 characters of `reason`.
 *
 * Set `started` if the handler may have had side effects. The client then retries only if the service's
 * `repeat` option allows it, and treats the outcome as unknown until another node replies.
 *
 * @category constructors
 */
export const redirect = (
  reason: string,
  { started = false }: { readonly started?: boolean } = {}
): Effect.Effect<never> => Effect.die(new Redirect(reason, started))

/**
 * A caller learns nothing of a defect, unless the defect has a text under this key. `ServiceFailed` then has
 * that text in its `reference` and its message.
 */
export const shownToCaller: unique symbol = Symbol.for("@distri/core/rpc/shownToCaller")

/**
 * A platform hook that calls `start`, which runs a handler. If asynchronous work of that handler raises an
 * uncaught error, such as an unhandled promise rejection, the hook passes it to `fail`, so the error fails
 * one request instead of crashing the node. The default only calls `start`.
 */
export const UncaughtErrorHook = /* @__PURE__ */ Context.Reference<
  <A>(start: () => A, fail: (error: unknown) => void) => A
>("@distri/core/service/HandlerOwner", { defaultValue: () => (start) => start() })

/**
 * Prefixes an idempotency key with its authenticated caller, because the writes of all handlers share one key
 * space. Without the prefix, a caller could use up a key of another caller or of the application, or choose
 * one that the database would read as part of a session.
 */
export const scopeIdempotencyKey = (
  caller: Principal,
  key: string | undefined
): Pick<Request, "idempotencyKey" | "sent"> => {
  const owner = ownerOf(caller)
  if (owner === undefined) return { idempotencyKey: key }
  const idempotencyKey = key === undefined ? undefined : `${owner}/${hashIfLong(key)}`
  return { idempotencyKey, sent: { key, owner } }
}

/**
 * Returns `undefined` for nodes and in a cloud without authentication. Those callers share one space of
 * idempotency keys.
 */
const ownerOf = ({ identity, isLocal: isAuthOff = false }: Principal): string | undefined => {
  if (isAuthOff || identity._tag === "Node") return undefined
  if (identity._tag === "Client") return `client/${identity.name}`
  return identity._tag === "Cloud" ? "cloud" : "anonymous"
}

/**
 * Hashes a long key, so that the prefix and any suffix that a handler adds fit within the database's limit
 * for idempotency keys.
 */
const hashIfLong = (key: string): string => {
  if (utf8Bytes(key) <= 64) return key
  return Hex.encode(Sha256.of(key))
}

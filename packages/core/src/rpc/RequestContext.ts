/**
 * What a handler can know about the request it answers, besides its payload.
 *
 * Each fact is a `Context.Reference` with a safe default, so a handler runs the same in a test
 * without a node, and asking for one adds no requirement.
 */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import { utf8Bytes } from "@distri/store/value/Canonical"
import * as Sha256 from "../sha256.ts"
import type { Principal } from "./Access.ts"

/**
 * @category models
 * @since 0.1.0
 */
export interface Request {
  /**
   * Repeats of one call carry the same key. Where the cloud has a key, it begins with the caller, as in
   * `client/web/KEY`, and a KEY of more than 64 bytes is its hash. Absent: the caller did not ask for
   * exactly-once.
   */
  readonly idempotencyKey: string | undefined
  /**
   * The key as the caller sent it, and whose it is: the database, which callers use directly, goes by these.
   * Absent: callers are not told apart, and `idempotencyKey` is as it was sent.
   */
  readonly sent?: { readonly key: string | undefined; readonly owner: string }
  /** The highest database version the caller has seen. A read waits until this node has it. */
  readonly seen: number
  /** The log that `seen` counts in: versions of two do not compare. `""`: of this node's. */
  readonly log: string
  /**
   * When the caller's time ends, in ms of this process's monotonic clock. A nested call never gets
   * more time than this leaves it (CL12).
   */
  readonly deadlineMs: number
}

/**
 * The request that runs in this fiber.
 *
 * @category references
 * @since 0.1.0
 */
export const CurrentRequest = Context.Reference<Request>("@distri/core/service/CurrentRequest", {
  defaultValue: () => ({ idempotencyKey: undefined, seen: 0, log: "", deadlineMs: Infinity })
})

/**
 * What is left of the caller's time, at most 10 minutes. Give it to what the handler waits for.
 *
 * @category getters
 * @since 0.1.0
 */
export const timeLeft: Effect.Effect<Duration.Duration> = Effect.gen(function* () {
  const { deadlineMs } = yield* CurrentRequest
  const nowMs = Number(yield* Clock.monotonicTimeNanos) / 1e6
  return Duration.millis(Math.min(Math.max(deadlineMs - nowMs, 0), 600_000))
})

/**
 * What a handler dies with when it hands its request back.
 *
 * @category models
 * @since 0.1.0
 */
export class Redirect {
  readonly why: string
  readonly started: boolean
  constructor(why: string, started: boolean) {
    this.why = why
    this.started = started
  }
}

/**
 * Hands the request back: this node cannot serve it. The client takes it to another node, and tells
 * its caller `why`, of which 2,000 characters travel, if none takes it. `started`: the handler may have
 * done something, so only a service that may be repeated is taken elsewhere, and its outcome is unknown
 * until another node has answered.
 *
 * @category constructors
 * @since 0.1.0
 */
export const redirect = (
  why: string,
  { started = false }: { readonly started?: boolean } = {}
): Effect.Effect<never> => Effect.die(new Redirect(why, started))

/** @deprecated Use `redirect`. */
export const handBack = redirect

/**
 * Runs the start of a handler so that the platform knows whose work it is. An error that nobody waits for,
 * as of a promise without an `await`, is then given to `fail`, and ends this request instead of the node.
 * Default: just runs it.
 *
 * @category references
 * @since 0.1.0
 */
export const HandlerOwner = Context.Reference<
  <A>(start: () => A, fail: (error: unknown) => void) => A
>("@distri/core/service/HandlerOwner", { defaultValue: () => (start) => start() })

/** The keys of a request that was sent with `key`. */
export const keysOf = (
  caller: Principal,
  key: string | undefined
): Pick<Request, "idempotencyKey" | "sent"> => {
  const owner = ownerOf(caller)
  if (owner === undefined) return { idempotencyKey: key }
  const idempotencyKey = key === undefined ? undefined : `${owner}/${shortened(key)}`
  return { idempotencyKey, sent: { key, owner } }
}

/** `undefined`: one of many that share their keys, as all did in the first release. */
const ownerOf = ({ identity, isLocal = false }: Principal): string | undefined => {
  if (isLocal || identity._tag === "Node") return undefined
  if (identity._tag === "Client") return `client/${identity.name}`
  return identity._tag === "Cloud" ? "cloud" : "anonymous"
}

/** As long as its hash at most: with its owner before it, a handler still has room to add to it. */
const shortened = (key: string): string => {
  if (utf8Bytes(key) <= 64) return key
  const hash = Sha256.make()
  hash.update(new TextEncoder().encode(key))
  return Array.from(hash.digest(), (byte) => byte.toString(16).padStart(2, "0")).join("")
}

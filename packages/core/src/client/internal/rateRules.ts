/**
 * The four operations of Effect's `RateLimiterStore`, as functions from a key's state to the next. They follow
 * Effect's store in memory, and a test compares the two (RT7). The states are stored formats.
 */
import * as Duration from "effect/Duration"
import type * as RateLimiter from "effect/persistence/RateLimiter"

export interface Expiring {
  readonly expiresMs: number
}

/** `state` is undefined if the key has none, or if that has expired. */
export type Step<State extends Expiring, A> = (
  state: State | undefined,
  nowMs: number
) => readonly [next: State | undefined, result: A]

type OptionsOf<Name extends keyof Store> = Parameters<Store[Name]>[0]
type Store = RateLimiter.RateLimiterStore["Service"]

interface Window extends Expiring {
  readonly count: number
}

export const fixedWindow =
  ({
    limit,
    refillRate,
    tokens
  }: OptionsOf<"fixedWindow">): Step<Window, readonly [count: number, ttl: number]> =>
  (state, nowMs) => {
    const refillMs = Duration.toMillis(refillRate)
    const count = (state?.count ?? 0) + tokens
    let expiresMs = state?.expiresMs ?? nowMs
    if (limit !== undefined && count > limit) return [state, [count, expiresMs - nowMs]]
    if (limit === undefined) expiresMs += refillMs * tokens
    else if (state === undefined && tokens > 0) expiresMs += refillMs * limit
    return [{ count, expiresMs }, [count, expiresMs - nowMs]]
  }

interface Bucket extends Expiring {
  readonly tokens: number
  readonly refilledMs: number
}

export const tokenBucket =
  ({
    allowOverflow,
    limit,
    refillRate,
    tokens: wanted
  }: OptionsOf<"tokenBucket">): Step<Bucket, readonly [remaining: number, elapsedMs: number]> =>
  (state, nowMs) => {
    const refillMs = Duration.toMillis(refillRate)
    let { refilledMs, tokens } = state ?? { tokens: limit, refilledMs: nowMs }
    const refills = Math.floor((nowMs - refilledMs) / refillMs)
    if (refills > 0) {
      tokens = Math.min(limit, tokens + refills)
      refilledMs += refills * refillMs
    }
    if (tokens >= limit) refilledMs = nowMs
    const remaining = tokens - wanted
    if (allowOverflow || remaining >= 0) tokens = remaining
    const expiresMs = refilledMs + Math.ceil(limit - tokens) * refillMs
    return [{ tokens, refilledMs, expiresMs }, [remaining, Math.max(0, nowMs - refilledMs)]]
  }

/** What is known of another server's limit. After a 429 the key cools down, and then learns its rate. */
type Adaptive = Expiring & { readonly epoch: number } & (
    | { readonly phase: "cooldown"; readonly untilMs: number }
    | { readonly phase: "learning"; readonly sinceMs: number; readonly tokens: number }
    | {
        readonly phase: "learned"
        readonly untilMs: number
        readonly tokens: number
        readonly limit: number
        readonly windowMs: number
      }
  )

const graceMs = 60_000
const clamp = (ms: number) => (ms > 0 ? Math.min(ms, 3_600_000) : 1)

const to = (next: Adaptive | undefined, delayMs = 0) => {
  const { epoch = 0, phase = "inactive" as const } = next ?? {}
  return [next, { delay: Duration.millis(Math.max(delayMs, 0)), epoch, phase }] as const
}

export const adaptiveConsume =
  ({
    fallbackWindow,
    tokens
  }: OptionsOf<"adaptiveConsume">): Step<Adaptive, RateLimiter.AdaptiveConsumeResult> =>
  (state, nowMs) => {
    if (state === undefined) return to(state)
    if (state.phase === "learning") return to({ ...state, tokens: state.tokens + tokens })
    if (state.phase === "cooldown") {
      if (state.untilMs > nowMs) return to(state, state.untilMs - nowMs)
      const expiresMs = nowMs + Duration.toMillis(fallbackWindow) + graceMs
      return to({ phase: "learning", epoch: state.epoch + 1, sinceMs: nowMs, tokens, expiresMs })
    }
    const refillMs = state.windowMs / state.limit
    const taken = (state.untilMs > nowMs ? state.tokens : 0) + tokens
    const untilMs = Math.max(state.untilMs, nowMs) + refillMs * tokens
    const elapsedMs = taken * refillMs - (untilMs - nowMs)
    const windows = Math.floor((taken - 1) / state.limit)
    return to({ ...state, tokens: taken, untilMs }, windows * state.windowMs - elapsedMs)
  }

/** For a response with the status 429 and this `retryAfter`. No other response changes the state. */
export const adaptiveFeedback =
  (
    { epoch, tokens }: OptionsOf<"adaptiveFeedback">,
    retryAfter: Duration.Duration
  ): Step<Adaptive, void> =>
  (state, nowMs) => {
    if (epoch !== (state?.epoch ?? 0)) return [state, undefined]
    const retryAfterMs = clamp(Duration.toMillis(retryAfter))
    if (state?.phase === "learning" && state.tokens > tokens) {
      const limit = state.tokens - tokens
      const windowMs = clamp(nowMs - state.sinceMs + retryAfterMs)
      const [untilMs, expiresMs] = [state.sinceMs + windowMs, nowMs + windowMs + graceMs]
      const learned = { epoch: epoch + 1, untilMs, tokens: limit, limit, windowMs, expiresMs }
      return [{ phase: "learned", ...learned }, undefined]
    }
    const untilMs = Math.max(state?.phase === "cooldown" ? state.untilMs : 0, nowMs + retryAfterMs)
    return [{ phase: "cooldown", epoch, untilMs, expiresMs: untilMs + graceMs }, undefined]
  }

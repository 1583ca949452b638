/**
 * The four operations of Effect's `RateLimiterStore`, as functions from a key's state to the next. They follow
 * Effect's store in memory, and a test compares the two (RT7). The states are stored formats.
 */
import * as Duration from "effect/Duration"
import type * as RateLimiter from "effect/persistence/RateLimiter"

export interface Expiring {
  readonly expiresMs: number
  /** Keeps the state beyond `expiresMs`. Only `slidingWindow` sets it. */
  readonly keptUntilMs?: number
}

export const endOf = ({ expiresMs, keptUntilMs = expiresMs }: Expiring) =>
  Math.max(expiresMs, keptUntilMs)

/** `state` is undefined if the key has none, or if that has expired. */
export type Step<State extends Expiring, A> = (
  state: State | undefined,
  nowMs: number
) => readonly [next: State | undefined, result: A]

type OptionsOf<Name extends keyof Store> = Parameters<Store[Name]>[0]
type Store = RateLimiter.RateLimiterStore["Service"]

interface Window extends Expiring {
  readonly count: number
  /** The latest admissions of `slidingWindow`, oldest first. */
  readonly turns?: ReadonlyArray<readonly [atMs: number, tokens: number]>
}

export const fixedWindow =
  ({
    limit,
    refillRate,
    tokens
  }: OptionsOf<"fixedWindow">): Step<Window, readonly [count: number, ttl: number]> =>
  (kept, nowMs) => {
    const state = kept && kept.expiresMs > nowMs ? kept : undefined
    const refillMs = Duration.toMillis(refillRate)
    const count = (state?.count ?? 0) + tokens
    let expiresMs = state?.expiresMs ?? nowMs
    if (limit !== undefined && count > limit) return [kept, [count, expiresMs - nowMs]]
    if (limit === undefined) expiresMs += refillMs * tokens
    else if (state === undefined && tokens > 0) expiresMs += refillMs * limit
    return [{ ...kept, count, expiresMs }, [count, expiresMs - nowMs]]
  }

/** The turns within one slice of a window count as if all were the last, which bounds the state. */
const slicesPerWindow = 32

/**
 * Delays a caller until no period of `windowMs` has more than `limit` tokens.
 *
 * Effect's counter alone admits almost twice as many: it expires after `window / limit` per token, and the next
 * caller opens a whole new window. It still applies, because other calls with the same key share it.
 */
export const slidingWindow =
  (limit: number, windowMs: number, tokens: number): Step<Window, RateLimiter.ConsumeResult> =>
  (state, nowMs) => {
    const refillRate = Duration.millis(windowMs / limit)
    const [counter, [count, ttlMs]] = fixedWindow({
      key: "",
      limit: undefined,
      refillRate,
      tokens
    })(state, nowMs)
    const openedMs = nowMs + ttlMs - count * Duration.toMillis(refillRate)
    const fixedMs = Math.round(openedMs + Math.floor((count - 1) / limit) * windowMs)

    const turns = [...(state?.turns ?? [])]
    let atMs = Math.max(nowMs, fixedMs)
    let used = turns.reduce((sum, [, taken]) => sum + taken, tokens)
    while (turns.length > 0 && (used > limit || turns[0]![0] + windowMs <= atMs)) {
      const [oldestMs, taken] = turns.shift()!
      atMs = Math.max(atMs, oldestMs + windowMs)
      used -= taken
    }
    const last = turns.at(-1)
    atMs = Math.max(atMs, last?.[0] ?? atMs)
    const sliceOf = (ms: number) => Math.floor((ms * slicesPerWindow) / windowMs)
    const merged = last && sliceOf(last[0]) === sliceOf(atMs) ? turns.pop()![1] : 0
    turns.push([atMs, merged + tokens])

    const next = { ...counter!, turns, keptUntilMs: atMs + windowMs }
    const [delay, resetAfter] = [Duration.millis(atMs - nowMs), Duration.millis(ttlMs)]
    return [next, { delay, limit, remaining: limit - count, resetAfter }]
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

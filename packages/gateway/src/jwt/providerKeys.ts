/**
 * Keeps the keys of a provider through rotations and outages (GW54, GW55).
 *
 * A refusal logs a user out. So a token whose key may merely be unknown here is not refused: its check ends in
 * a defect. Effect's `Jwks.layerRemote` refuses it, and forgets all keys when a renewal fails.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import type * as Jwk from "effect/jose/Jwk"
import type * as Jwt from "effect/jose/Jwt"
import { LoginUnavailable } from "../auth.ts"
import { fetchKeys, type KeySet } from "./fetchKeys.ts"

/** How far the provider's clock may differ from ours. */
export const clockToleranceMs = 5000
const renewAfterMs = 10 * 60_000
/** How long a token of a known key waits for a renewal. */
const renewalWaitMs = 1000
const retryAfterMs = 1000
/** Anybody can name an unknown key, so this bounds the requests to the provider. */
const searchAfterMs = 5000
/** Bounds how long a withdrawn key works at a gateway that is cut off. */
const outageMaxMs = 24 * 3_600_000

export class ProviderKeys {
  readonly #url: URL
  #known: (KeySet & { readonly atMs: number }) | undefined
  #outage: { readonly reason: string; readonly sinceMs: number; readonly atMs: number } | undefined
  #fetching: Fiber.Fiber<void> | undefined
  #searchedAtMs = -Infinity

  constructor(url: URL) {
    this.#url = url
  }

  /** Runs `verify` with the keys that `token` may have. Both give `undefined` if none has signed it. */
  use<A, E, R>(
    token: Jwt.Unverified,
    verify: (keys: ReadonlyArray<Jwk.PublicKey>) => Effect.Effect<A | undefined, E, R>
  ): Effect.Effect<A | undefined, E, R> {
    return Effect.gen({ self: this }, function* () {
      const [nowMs, before] = [yield* Clock.currentTimeMillis, this.#known]
      const isDue = before === undefined || hasPassed(renewAfterMs, before.atMs, nowMs)
      if (isDue) yield* Effect.timeoutOption(this.#refresh(nowMs), renewalWaitMs)
      const tried = this.#known
      const verified = yield* verify(this.#keysFor(token))
      if (verified !== undefined) return verified

      if (this.#fetching || this.#outage) yield* this.#refresh(nowMs)
      else if (this.#known === before && hasPassed(searchAfterMs, this.#searchedAtMs, nowMs)) {
        this.#searchedAtMs = nowMs
        yield* this.#refresh(nowMs)
      }
      // A URL that has never worked may be wrong, which is status 500.
      if (this.#known === undefined) return yield* Effect.die(new Error(this.#outage?.reason))
      if ((this.#known === before || this.#outage) && !this.#wouldKnowKeyOf(token))
        return yield* Effect.die(new LoginUnavailable())
      return this.#known === tried ? undefined : yield* verify(this.#keysFor(token))
    })
  }

  #keysFor({ protectedHeader: { alg, kid } }: Jwt.Unverified) {
    return (this.#known?.keys ?? []).filter(
      (key) => key.algorithm === alg && (!kid || !key.kid || key.kid === kid)
    )
  }

  /** A provider publishes a key before it signs with it. */
  #wouldKnowKeyOf({ claims: { iat }, protectedHeader: { kid } }: Jwt.Unverified) {
    const { atMs, ids } = this.#known!
    const isOlder = typeof iat === "number" && iat * 1000 + clockToleranceMs < atMs
    return isOlder || (kid !== undefined && ids.includes(kid))
  }

  /** All callers share one fetch, which goes on if they leave. */
  #refresh(nowMs: number) {
    return Effect.withFiber(({ context }) => {
      if (!this.#fetching && hasPassed(retryAfterMs, this.#outage?.atMs ?? -Infinity, nowMs)) {
        this.#fetching = Effect.runForkWith(context)(this.#fetch(nowMs))
        this.#fetching.addObserver(() => (this.#fetching = undefined))
      }
      return this.#fetching ? Fiber.join(this.#fetching) : Effect.void
    })
  }

  #fetch(atMs: number) {
    // The query may hold an API key.
    const place = this.#url.origin + this.#url.pathname
    return Effect.matchEffect(fetchKeys(this.#url), {
      onSuccess: (set) => {
        const isNewlyEmpty = set.keys.length === 0 && this.#known?.keys.length !== 0
        this.#known = { ...set, atMs }
        this.#outage = undefined
        return isNewlyEmpty
          ? Effect.logWarning(`no key at ${place} can verify a token; check the option jwks`)
          : Effect.void
      },
      onFailure: (cause) => {
        const reason = `the keys at ${place} cannot be fetched: ${cause}; if that lasts, check the option jwks`
        const { reason: logged, sinceMs = atMs } = this.#outage ?? {}
        this.#outage = { reason, sinceMs, atMs }
        if (atMs - sinceMs >= outageMaxMs) this.#known &&= { keys: [], ids: [], atMs: -Infinity }
        return reason === logged ? Effect.void : Effect.logWarning(reason)
      }
    })
  }
}

/** Also true if the clock was set back by as much. */
const hasPassed = (durationMs: number, sinceMs: number, nowMs: number) =>
  Math.abs(nowMs - sinceMs) >= durationMs

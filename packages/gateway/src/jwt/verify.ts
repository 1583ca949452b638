/** Turns a token into a login, for secrets and providers alike (GW23, GW50). */
import { copy } from "@distri/store/value/Copy"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import type * as Jwk from "effect/jose/Jwk"
import * as Jwt from "effect/jose/Jwt"
import * as Schema from "effect/Schema"

export const tokenMaxLength = 8192
const rememberedMax = 10_000

/** Why a token is no login. `setting` is set if a mistake in that would explain it, and gets one warning. */
export class Refusal {
  readonly _tag = "Refusal"
  readonly message: string
  readonly setting: string | undefined

  constructor(message: string, setting?: string) {
    this.message = message
    this.setting = setting
  }
}

const tooLong = new Refusal(
  `it has over ${tokenMaxLength} characters; let its issuer sign fewer claims`,
  "claims"
)

/** Requires that `named` has one of `expected`, or that both are absent (RFC 7519, 4.1.3). */
export const checkParty = (
  option: "issuer" | "audience",
  expected: string | ReadonlyArray<string> | undefined,
  named: Schema.Json | undefined
): Effect.Effect<void, Refusal> => {
  const names: ReadonlyArray<unknown> = Array.isArray(named) ? named : [named]
  if ([expected].flat().some((name) => names.includes(name))) return Effect.void
  const message = `its ${option} is ${quote(named)}, and the option ${option} of Jwt is ${quote(expected)}`
  return Effect.fail(new Refusal(message, option))
}

const anonymousSignIn = new Refusal(
  "it is from an anonymous sign-in; to admit anybody as a user, give Jwt the option allowAnonymous: true",
  "allowAnonymous"
)

/** The claims are those of Supabase and Firebase (GW82). */
export const refuseAnonymous = ({ firebase, is_anonymous }: Readonly<Record<string, unknown>>) =>
  is_anonymous === true || Object(firebase).sign_in_provider === "anonymous"
    ? Effect.fail(anonymousSignIn)
    : Effect.void

const quote = (value: unknown) => JSON.stringify(value)?.slice(0, 200) ?? "not set"

/** The claims of a valid token, or `undefined` if none of `keys` has signed it. */
export const verifyWithAny = Effect.fnUntraced(function* <K extends Jwk.VerificationKey>(
  token: string,
  keys: ReadonlyArray<K>,
  clockTolerance = 0
) {
  for (const key of keys) {
    const verified = yield* Effect.catchReason(
      Jwt.verify(Schema.JsonObject, token, key, { clockTolerance, requiredClaims: ["sub", "exp"] }),
      "JoseError",
      "SignatureVerificationFailed",
      () => Effect.undefined
    )
    if (verified !== undefined) return verified.claims
  }
  return undefined
})

type Login = Schema.JsonObject & { readonly id: string; readonly token: string }

/** Checking a signature costs more than most requests, so a valid token is remembered for up to `rememberMs`. */
export const remembering = (
  verify: (token: string) => Effect.Effect<Schema.JsonObject | undefined, Jwt.JwtError | Refusal>,
  rememberMs: number
) => {
  let known = new Map<string, { readonly login: Login; readonly untilMs: number }>()
  const warnedOf = new Set<string>()
  const report = (error: Jwt.JwtError | Refusal) => {
    // The token may be good, so the caller must not be told to log in again.
    if (error._tag === "JoseError" && error.reason._tag === "CryptoFailed") return Effect.die(error)
    const setting = error._tag === "Refusal" && error.setting
    const message = `a token is refused: ${error.message}`
    if (!setting || warnedOf.has(setting)) return Effect.logDebug(message)
    warnedOf.add(setting)
    return Effect.logWarning(message)
  }
  const check = Effect.fnUntraced(
    function* (token: string, nowMs: number) {
      if (token.length > tokenMaxLength) return yield* Effect.fail(tooLong)
      const claims = yield* verify(token)
      if (!claims) return yield* Effect.fail(new Refusal("none of the keys has signed it"))
      const { exp, sub } = claims as Jwt.RegisteredClaims
      if (!sub) return yield* Effect.fail(new Refusal("its subject is empty"))
      const login: Login = { ...claims, id: sub, token }
      // Anybody can sign up at a provider with another person's address (GW83).
      if (String(login["email_verified"]) === "false") delete (login as { email?: unknown }).email
      if (known.size >= rememberedMax) known = new Map()
      known.set(token, { login, untilMs: Math.min(exp! * 1000, nowMs + rememberMs) })
      return copy(login)
    },
    Effect.catch((error) => Effect.as(report(error), undefined))
  )
  return ({ token }: { readonly token?: string | undefined }): Effect.Effect<Login | undefined> =>
    typeof token !== "string"
      ? Effect.undefined
      : Clock.clockWith((clock) => {
          const [nowMs, found] = [clock.currentTimeMillisUnsafe(), known.get(token)]
          return found && nowMs < found.untilMs
            ? Effect.succeed(copy(found.login))
            : check(token, nowMs)
        })
}

/**
 * A login by JSON Web Tokens, on Effect's `jose`. It is an entry point of its own, because Effect 4.1.0 lacks that.
 *
 * ```ts
 * const tokens = Jwt.make({ secret: process.env.JWT_SECRET })
 *
 * const token = yield* tokens.sign({ id: "ada" }) // in a handler
 * Gateway.layer({ services, authenticate: tokens.authenticate })
 * ```
 */
import * as Options from "@distri/core/Options"
import * as Clock from "effect/Clock"
import * as Mac from "effect/crypto/Mac"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Signature from "effect/crypto/Signature"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as FetchHttpClient from "effect/http/FetchHttpClient"
import * as Jwk from "effect/jose/Jwk"
import * as Jwks from "effect/jose/Jwks"
import * as Jwt from "effect/jose/Jwt"
import * as Layer from "effect/Layer"
import * as Redacted from "effect/Redacted"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import { createHmac } from "node:crypto"
import type { Credentials } from "./GatewayOptions.ts"

/** The claims of a valid token, with `sub` as `id`, and the token itself. @category models */
export interface Login {
  readonly id: string
  readonly token: string
  readonly [claim: string]: Schema.Json
}

/** For the gateway's option of that name. @category models */
export type Authenticate = (
  credentials: Pick<Credentials, "token">
) => Effect.Effect<Login | undefined>

type Secret = string | Redacted.Redacted<string>

/** @category models */
export interface TokenOptions {
  /** At least 32 random characters. Of a list, the first signs, and all verify. */
  readonly secret: Secret | ReadonlyArray<Secret | undefined> | undefined
  /** Default 7 days. */
  readonly expiresIn?: Duration.Input | undefined
  /** Tokens get these as `iss` and `aud`, and are refused without them. */
  readonly issuer?: string | undefined
  readonly audience?: string | undefined
}

/** @category models */
export interface Tokens {
  /** Returns a token for a user. Its other fields become claims, which the holder can read. */
  readonly sign: (user: {
    readonly id: string
    readonly [claim: string]: Schema.Json
  }) => Effect.Effect<string>
  readonly authenticate: Authenticate
}

const checkTokenOptions = Options.checker<TokenOptions>(
  "Jwt.make",
  { secret: true, expiresIn: Options.duration, issuer: Options.text, audience: Options.text },
  { strict: true, synonyms: { key: "secret", ttl: "expiresIn", jwks: "use Jwt.fromProvider" } }
)

/** Signs and verifies tokens with a secret, as HS256. @category constructors */
export const make = (options: TokenOptions): Tokens => {
  checkTokenOptions(options)
  const { audience, expiresIn = "7 days", issuer, secret } = options ?? {}
  const lifetime = Math.ceil(Duration.toSeconds(Duration.fromInputUnsafe(expiresIn)))
  if (!(lifetime > 0 && lifetime < Infinity))
    throw new TypeError(`the option expiresIn of Jwt.make is a finite duration, like "7 days"`)
  const [first, ...former] = [secret].flat()
  const keys = [first, ...former.filter(Boolean)].map(importSecret)
  const mac = Effect.runSync(Effect.provide(Effect.context<Mac.Mac>(), MacLayer))
  const policy = { audience, issuer, requiredClaims }
  return {
    sign: Effect.fnUntraced(
      function* ({ id, ...claims }) {
        const iat = Math.floor((yield* Clock.currentTimeMillis) / 1000)
        const registered = { sub: id, iat, exp: iat + lifetime }
        const named = { ...(issuer && { iss: issuer }), ...(audience && { aud: audience }) }
        const all = { ...claims, ...registered, ...named }
        return Redacted.value(yield* Jwt.sign(Schema.JsonObject, all, keys[0]!, { typ: "JWT" }))
      },
      Effect.provideContext(mac),
      Effect.orDie
    ),
    authenticate: remembering((token) =>
      Effect.firstSuccessOf(
        keys.map((key) => Jwt.verify(Schema.JsonObject, token, key, policy))
      ).pipe(Effect.provideContext(mac))
    )
  }
}

/** Web Crypto would send each token to another thread, which costs more than its hash. */
const MacLayer = Layer.provide(
  Mac.layerWebCryptoWith({
    hmac: (hash, key, data) => createHmac(hash, key).update(data).digest()
  }),
  SecureRandom.layerWebCrypto
)
const requiredClaims = ["sub", "exp"] as const
const secretBytesMin = 32

const importSecret = (secret: Secret | undefined) => {
  const text = Redacted.isRedacted(secret) ? Redacted.value(secret) : secret
  if (typeof text !== "string" || Buffer.byteLength(text) < secretBytesMin)
    throw new TypeError(
      `the secret of Jwt.make is ${text ? "too short" : "not set"}; give every node and gateway the same ${secretBytesMin} or more random characters, from: openssl rand -hex 32`
    )
  const k = Buffer.from(text).toString("base64url")
  return Effect.runSync(Jwk.importSecret(Redacted.make({ kty: "oct", k } as const), "HS256"))
}

/** @category models */
export interface ProviderOptions {
  /** The URL of the provider's public keys, such as `https://example.com/.well-known/jwks.json`. */
  readonly jwks: string
  /** The `iss` and `aud` that a token must have. Without them, the tokens of other applications would do. */
  readonly issuer: string
  readonly audience: string
}

const checkProviderOptions = Options.checker<ProviderOptions>(
  "Jwt.fromProvider",
  { jwks: Options.text, issuer: Options.text, audience: Options.text },
  { strict: true, synonyms: { url: "jwks", jwksUri: "jwks", secret: "use Jwt.make" } }
)

/** Verifies the tokens of an identity provider, with the keys that it publishes. @category constructors */
export const fromProvider = (options: ProviderOptions): { readonly authenticate: Authenticate } => {
  checkProviderOptions(options)
  const missing = (["jwks", "issuer", "audience"] as const).find((name) => !options?.[name])
  if (missing !== undefined) throw new TypeError(`Jwt.fromProvider needs the option ${missing}`)
  const { audience, issuer, jwks: url } = options
  if (!url.startsWith("https://"))
    throw new TypeError("the option jwks of Jwt.fromProvider is a URL that begins with https://")
  const layer = Layer.mergeAll(
    Layer.provide(Jwks.layerRemote({ url }), FetchHttpClient.layer),
    Layer.provide(Signature.layerWebCrypto, SecureRandom.layerWebCrypto)
  )
  // Between two fetches the scope holds nothing, so it need not close.
  const context = Effect.runSync(Layer.buildWithScope(layer, Scope.makeUnsafe()))
  const policy = {
    algorithms,
    audience,
    issuer,
    requiredClaims,
    clockTolerance: "5 seconds"
  } as const
  return {
    authenticate: remembering((token) =>
      Effect.provideContext(Jwt.verifyWithKeySet(Schema.JsonObject, token, policy), context)
    )
  }
}

const algorithms = ["RS256", "RS384", "RS512", "PS256", "ES256", "ES384", "EdDSA"] as const

const rememberedMax = 10_000
/** Bounds how long a token outlives the key that a provider has withdrawn. */
const rememberMs = 60_000
const tokenMaxLength = 8192
/** The token may be good, so the caller must not be told to log in again. */
const ourFaults = ["KeySetUnavailable", "CryptoFailed"]

/** Checking a signature costs more than most requests, so a valid token is remembered for a while. */
const remembering = (
  verify: (token: string) => Effect.Effect<Jwt.Verified<Schema.JsonObject>, Jwt.JwtError>
): Authenticate => {
  let known = new Map<string, { readonly login: Login; readonly untilMs: number }>()
  const check = Effect.fnUntraced(
    function* (token: string, nowMs: number) {
      const { claims, registeredClaims } = yield* verify(token)
      const login = Object.freeze({ ...claims, id: registeredClaims.sub!, token })
      if (known.size >= rememberedMax) known = new Map()
      known.set(token, {
        login,
        untilMs: Math.min(registeredClaims.exp! * 1000, nowMs + rememberMs)
      })
      return login
    },
    Effect.catch((error) =>
      error._tag === "JoseError" && ourFaults.includes(error.reason._tag)
        ? Effect.die(error)
        : Effect.as(Effect.logDebug(`a token is refused: ${error.message}`), undefined)
    )
  )
  return ({ token }) =>
    token === undefined || token.length > tokenMaxLength
      ? Effect.undefined
      : Clock.clockWith((clock) => {
          const [nowMs, found] = [clock.currentTimeMillisUnsafe(), known.get(token)]
          return found && nowMs < found.untilMs ? Effect.succeed(found.login) : check(token, nowMs)
        })
}

import { assert, it } from "@effect/vitest"
import { Effect, Redacted } from "effect"
import { FetchHttpClient } from "effect/http"
import { TestClock } from "effect/testing"
import { createHmac, generateKeyPairSync, sign } from "node:crypto"
import * as Jwt from "../src/Jwt.ts"

const [secret, other] = ["s".repeat(32), "o".repeat(32)]

/** A token as another library would write it. */
const written = (header: object, claims: object, signature: (input: string) => Buffer) => {
  const input = [header, claims]
    .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
    .join(".")
  return `${input}.${signature(input).toString("base64url")}`
}
const hmac = (input: string) => createHmac("sha256", secret).update(input).digest()

it.effect("[GW23] a token gives its user until it expires, also if it is remembered", () =>
  Effect.gen(function* () {
    const tokens = Jwt.make({ secret: Redacted.make(secret), expiresIn: "90 seconds" })
    const token = yield* tokens.sign({ id: "ada", role: "editor", exp: 1e12 })
    const login = { id: "ada", sub: "ada", role: "editor", iat: 0, exp: 90, token }
    assert.deepStrictEqual(yield* tokens.authenticate({ token }), login)
    yield* TestClock.adjust("89 seconds")
    assert.deepStrictEqual(yield* tokens.authenticate({ token }), login)
    yield* TestClock.adjust("1 second")
    assert.isUndefined(yield* tokens.authenticate({ token }))
  })
)

it.effect("[GW23] refuses a token without the right signature, audience, subject or expiry", () =>
  Effect.gen(function* () {
    const { authenticate } = Jwt.make({ secret, audience: "shop" })
    const claims = { sub: "ada", exp: 10, aud: "shop" }
    const good = written({ alg: "HS256" }, { ...claims, id: "root" }, hmac)
    assert.strictEqual((yield* authenticate({ token: good }))?.id, "ada")
    for (const token of [
      undefined,
      "nonsense",
      yield* Jwt.make({ secret: other, audience: "shop" }).sign({ id: "ada" }),
      written({ alg: "none" }, claims, () => Buffer.of()),
      ...["sub", "exp", "aud"].map((name) =>
        written({ alg: "HS256" }, { ...claims, [name]: undefined }, hmac)
      )
    ])
      assert.isUndefined(yield* authenticate({ token }), token)
  })
)

it.effect("accepts the tokens of a former secret, and signs with the first", () =>
  Effect.gen(function* () {
    const [before, during] = [
      Jwt.make({ secret }),
      Jwt.make({ secret: [other, secret, undefined] })
    ]
    assert.isDefined(yield* during.authenticate({ token: yield* before.sign({ id: "ada" }) }))
    assert.isUndefined(yield* before.authenticate({ token: yield* during.sign({ id: "ada" }) }))
  })
)

it("refuses a missing or short secret, and a misspelled option", () => {
  assert.throws(() => Jwt.make({ secret: undefined }), /not set.*openssl rand/)
  assert.throws(() => Jwt.make({ secret: "secret" }), "too short")
  assert.throws(() => Jwt.make({ secret, expires: "1 day" } as never), `no option "expires"`)
  assert.throws(() => Jwt.fromProvider({ jwks: "https://a.example" } as never), "option issuer")
})

it.effect("[GW23] verifies a provider's tokens, and does not blame them for its outage", () =>
  Effect.gen(function* () {
    const { privateKey, publicKey } = generateKeyPairSync("ed25519")
    const keys = JSON.stringify({ keys: [publicKey.export({ format: "jwk" })] })
    const issuer = "https://login.invalid"
    const provider: typeof fetch = async (url) => {
      const response = new Response(keys, { status: String(url).endsWith("/keys") ? 200 : 500 })
      return Object.defineProperty(response, "url", { value: String(url) })
    }
    const loginOf = (path: string, aud: string) =>
      Jwt.fromProvider({ jwks: issuer + path, issuer, audience: "shop" })
        .authenticate({
          token: written({ alg: "EdDSA" }, { sub: "ada", exp: 10, iss: issuer, aud }, (input) =>
            sign(null, Buffer.from(input), privateKey)
          )
        })
        .pipe(Effect.provideService(FetchHttpClient.Fetch, provider))
    assert.strictEqual((yield* loginOf("/keys", "shop"))?.id, "ada")
    assert.isUndefined(yield* loginOf("/keys", "blog"))
    assert.strictEqual((yield* Effect.exit(loginOf("/down", "shop")))._tag, "Failure")
  })
)

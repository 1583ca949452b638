import { assert, it } from "@effect/vitest"
import { Cause, Effect, Logger, Redacted } from "effect"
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
const tokenOf = (claims: object) => ({
  token: written({ alg: "HS256", kid: "k", typ: "JWT" }, { iat: 0, exp: 10, ...claims }, hmac)
})

it.effect("[GW23] a token gives its user until it expires, also if it is remembered", () =>
  Effect.gen(function* () {
    const tokens = Jwt.make({ secret: Redacted.make(secret), expiresIn: "90 seconds" })
    const token = yield* tokens.sign({ id: "ada", role: "editor" })
    const login = { id: "ada", sub: "ada", role: "editor", iat: 0, exp: 90, token }
    assert.deepStrictEqual(yield* tokens.authenticate({ token }), login)
    yield* TestClock.adjust("89 seconds")
    assert.deepStrictEqual(yield* tokens.authenticate({ token }), login)
    yield* TestClock.adjust("1 second")
    assert.isUndefined(yield* tokens.authenticate({ token }))
  })
)

it.effect("[GW23] a login that is changed in place does not reach the next request", () =>
  Effect.gen(function* () {
    const { authenticate, sign } = Jwt.make({ secret })
    const token = yield* sign({ id: "ada", roles: ["user"] })
    const addRole = Effect.map(authenticate({ token }), (login) =>
      (login!["roles"] as Array<string>).push("admin")
    )
    assert.deepStrictEqual(yield* Effect.replicateEffect(addRole, 3), [2, 2, 2])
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

it.effect("[GW50] a token and its verifier share an audience, or neither has one", () =>
  Effect.gen(function* () {
    for (const [audience, aud, isLogin] of [
      [undefined, "reset", false],
      [undefined, ["reset"], false],
      [undefined, [], false],
      [undefined, "", false],
      ["shop", "shops", false],
      ["shop", undefined, false],
      ["shop", ["blog", "shop"], true],
      [["blog", "shop"], "shop", true]
    ] as const) {
      const token = written({ alg: "HS256" }, { sub: "ada", exp: 10, aud, azp: "shop" }, hmac)
      const login = yield* Jwt.make({ secret, audience }).authenticate({ token })
      assert.strictEqual(login !== undefined, isLogin, `${audience} and ${aud}`)
    }
    for (const audience of ["", [], [""]])
      assert.throws(() => Jwt.make({ secret, audience }), "non-empty")
  })
)

it.effect("[GW50] with Supabase's secret, a user's token is a login, and an API key is none", () =>
  Effect.gen(function* () {
    const [issuer, audience] = ["https://shop.invalid/auth/v1", "authenticated"]
    const tokens = Jwt.make({ secret, issuer, audience })
    assert.isDefined(yield* tokens.authenticate(tokenOf({ iss: issuer, aud: audience, sub: "a" })))
    for (const { authenticate } of [tokens, Jwt.make({ secret })])
      for (const role of ["anon", "service_role"])
        assert.isUndefined(yield* authenticate(tokenOf({ iss: "supabase", ref: "shop", role })))
  })
)

it.effect("[GW82] with Supabase's secret, an anonymous sign-in is a login only if allowed", () =>
  Effect.gen(function* () {
    const issuer = "https://shop.invalid/auth/v1"
    const token = tokenOf({ iss: issuer, sub: "a", is_anonymous: true })
    assert.isUndefined(yield* Jwt.make({ secret, issuer }).authenticate(token))
    assert.isDefined(yield* Jwt.make({ secret, issuer, allowAnonymous: true }).authenticate(token))
  })
)

it.effect("[GW83] a login has no address that its token calls unverified", () =>
  Effect.gen(function* () {
    const { authenticate } = Jwt.make({ secret })
    const seen = yield* Effect.forEach(
      [false, "false", true, "true", undefined],
      (email_verified) => {
        const claims = { sub: "a", exp: 10, email: "a@b.test", email_verified }
        const token = written({ alg: "HS256" }, claims, hmac)
        return Effect.map(authenticate({ token }), (login) => "email" in login!)
      }
    )
    assert.deepEqual(seen, [false, false, true, true, true])
  })
)

it.effect("[GW23] refuses claims of a wrong type, an empty subject, and a critical header", () =>
  Effect.gen(function* () {
    const claims = { sub: "ada", exp: 10 }
    const odd = [{ exp: "10" }, { nbf: "0" }, { iat: null }, { sub: 1 }, { sub: "" }]
    for (const token of [
      ...odd.map((each) => written({ alg: "HS256" }, { ...claims, ...each }, hmac)),
      written({ alg: "HS256", crit: ["x"], x: 1 }, claims, hmac)
    ])
      assert.isUndefined(yield* Jwt.make({ secret }).authenticate({ token }), token)
  })
)

it.effect("[GW51] sign writes the claims that it is given, and renews a login", () =>
  Effect.gen(function* () {
    const tokens = Jwt.make({ secret, issuer: "us", audience: "shop", expiresIn: "90 seconds" })
    const loginOf = (user: Parameters<typeof tokens.sign>[0]) =>
      Effect.flatMap(tokens.sign(user), (token) => tokens.authenticate({ token }))
    for (const claims of [{ exp: 0 }, { nbf: 1 }, { aud: "reset" }, { iss: "them" }])
      assert.isUndefined(yield* loginOf({ id: "ada", ...claims }))
    const login = (yield* loginOf({ id: "ada", role: "editor", iat: -5, exp: 900 }))!
    assert.include(login, { iat: -5, exp: 900 })
    yield* TestClock.adjust("10 seconds")
    assert.include(yield* loginOf(login), { role: "editor", iat: 10, exp: 100 })
    assert.include(yield* loginOf({ ...login, exp: 20 }), { exp: 20 })
  })
)

it.effect("[GW51] sign refuses what would give another token than was meant", () =>
  Effect.gen(function* () {
    for (const [claims, text] of [
      [{ exp: 1.8e12 }, "expiresIn"],
      [{ exp: "15m" }, "expiresIn"],
      [{ nbf: 1.8e12 }, "seconds"],
      [{ sub: "bob" }, "no other sub"],
      [{ id: "" }, "non-empty"],
      [{ bio: "x".repeat(8000) }, "fewer claims"]
    ] as const) {
      const signing = Jwt.make({ secret }).sign({ id: "ada", ...claims })
      assert.include(Cause.pretty(yield* Effect.flip(Effect.sandbox(signing))), text)
    }
  })
)

it.effect("[GW52] a token for a purpose is good for nothing else, and for an hour", () =>
  Effect.gen(function* () {
    const resets = Jwt.forPurpose("reset", { secret })
    const token = yield* resets.sign({ id: "ada" })
    for (const logins of [Jwt.make({ secret }), Jwt.make({ secret, audience: "reset" })]) {
      assert.isUndefined(yield* logins.authenticate({ token }))
      assert.isUndefined(yield* resets.verify(yield* logins.sign({ id: "ada" })))
    }
    assert.isUndefined(yield* Jwt.forPurpose("invite", { secret }).verify(token))
    const rotated = Jwt.forPurpose("reset", { secret: [other, secret] })
    assert.include(yield* rotated.verify(token), { id: "ada", exp: 3600 })
    for (const exp of [60, 604_800]) {
      const signed = yield* resets.sign({ id: "ada", aud: "shop", iat: -5, exp })
      assert.include(yield* resets.verify(signed), {
        aud: "reset",
        iat: 0,
        exp: Math.min(exp, 3600)
      })
    }
    assert.throws(() => Jwt.forPurpose("reset", { secret, expiresIn: 900 as never }), "its unit")
    assert.throws(() => Jwt.forPurpose("reset", { secret: "short" }), "forPurpose is too short")
  })
)

it.effect("warns of a number that was meant as seconds from now, and once of long tokens", () => {
  const logged: Array<unknown> = []
  return Effect.gen(function* () {
    yield* TestClock.setTime(1.8e12)
    const tokens = Jwt.make({ secret, expiresIn: 3600 })
    for (const exp of [3600, 1.8e9 - 1]) {
      yield* tokens.sign({ id: "ada", exp })
      assert.isUndefined(yield* tokens.authenticate(tokenOf({ sub: "a".repeat(8000), exp: 2e9 })))
    }
    assert.match(logged.join("\n"), /^.*milliseconds.*\n.*from 1970.*\n.*fewer claims$/)
  }).pipe(Effect.provide(Logger.layer([Logger.make(({ message }) => logged.push(message))])))
})

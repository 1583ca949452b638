import { assert, it } from "@effect/vitest"
import { Clock, Effect, Fiber, Logger, Queue, Stream } from "effect"
import { FetchHttpClient } from "effect/http"
import { TestClock } from "effect/testing"
import { generateKeyPairSync, type KeyPairKeyObjectResult, sign } from "node:crypto"
import { long } from "../../harness/tags.ts"
import { LoginUnavailable } from "../src/auth.ts"
import * as Jwt from "../src/Jwt.ts"
import { bearer, eventually, Notes, start, test } from "./support.ts"

const issuer = "https://login.invalid/"
let serial = 0

/** No two of its tokens are equal, so none is remembered. */
const makeKey = (
  kid?: string,
  alg = "ES256",
  pair: KeyPairKeyObjectResult = generateKeyPairSync("ec", { namedCurve: "P-256" })
) => ({
  jwk: { ...pair.publicKey.export({ format: "jwk" }), kid },
  token: (claims?: object, header?: object) => {
    const usual = { iss: issuer, aud: "shop", sub: "ada", exp: 1e10, jti: `${serial++}` }
    const input = [
      { alg, kid, typ: "JWT", ...header },
      { ...usual, ...claims }
    ]
      .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
      .join(".")
    const key = { key: pair.privateKey, dsaEncoding: "ieee-p1363" } as const
    return `${input}.${sign("sha256", Buffer.from(input), key).toString("base64url")}`
  }
})
const rsaKey = (modulusLength: number) =>
  makeKey("rsa", "RS256", generateKeyPairSync("rsa", { modulusLength }))
const [first, second, rsa] = [makeKey("first"), makeKey("second"), rsaKey(2048)]

type Answer = () => Response | Promise<Response>
const down: Answer = () => new Response("", { status: 503 })

const mock = (keys: Array<unknown>, options?: Partial<Jwt.ProviderOptions>) => {
  const provider = { keys, fetches: 0, fault: undefined as Answer | undefined }
  const log: Array<string> = []
  const answer: typeof fetch = async (url) => {
    provider.fetches++
    const response = await (provider.fault?.() ?? Response.json({ keys: provider.keys }))
    return response.url ? response : Object.defineProperty(response, "url", { value: String(url) })
  }
  const tokens = Jwt.fromProvider({ jwks: `${issuer}keys`, issuer, audience: "shop", ...options })
  const authenticate: Jwt.Authenticate = (credentials) =>
    tokens
      .authenticate(credentials)
      .pipe(
        Effect.provideService(FetchHttpClient.Fetch, answer),
        Effect.provide(Logger.layer([Logger.make(({ message }) => log.push(String(message)))]))
      )
  const gives = (status: number, token: string) =>
    authenticate({ token }).pipe(
      Effect.map((login) => (login ? 200 : 401)),
      Effect.catchDefect((defect) =>
        Effect.succeed(defect instanceof LoginUnavailable ? 503 : 500)
      ),
      Effect.map((actual) => assert.strictEqual<number>(actual, status, token))
    )
  return { authenticate, gives, log, provider }
}

/** The claims by which each provider says that a token is for `app`. */
const shapes = (app: string) => ({
  Auth0: { aud: [app, `${issuer}userinfo`], azp: "page", sub: "auth0|1", scope: "openid" },
  Clerk: { aud: undefined, azp: app, nbf: 0, sid: "sess_1", sts: "active", fva: [0, -1], v: 2 },
  "Cognito, id": { aud: app, token_use: "id", "cognito:username": "ada" },
  "Cognito, access": { aud: undefined, client_id: app, token_use: "access", username: "ada" },
  Firebase: { aud: app, auth_time: 0, firebase: { identities: {}, sign_in_provider: "password" } },
  "Keycloak, with a mapper": { aud: [app, "account"], azp: "page", typ: "Bearer" },
  "Keycloak, without roles": { aud: undefined, azp: app, typ: "Bearer" },
  Supabase: { aud: app, role: "authenticated", aal: "aal1", is_anonymous: false }
})

for (const name of Object.keys(shapes("")) as Array<keyof ReturnType<typeof shapes>>)
  it.effect(`[GW50] accepts a token only for its application: ${name}`, () =>
    Effect.gen(function* () {
      const { gives } = mock(
        [
          { ...rsa.jwk, kid: "enc", use: "enc", alg: "RSA-OAEP" },
          { ...rsa.jwk, use: "sig", alg: "RS256", x5c: ["MIIC"], x5t: "dGVzdA" },
          { ...first.jwk, use: "sig", alg: "ES256", key_ops: ["verify"], ext: true }
        ],
        { audience: ["admin", "shop"] }
      )
      const { token } = name === "Supabase" ? first : rsa
      yield* gives(200, token({ iat: 0, ...shapes("shop")[name] }))
      yield* gives(401, token({ iat: 0, ...shapes("blog")[name] }))
    })
  )

it.effect("[GW82] an anonymous sign-in is a login only if allowed", () =>
  Effect.gen(function* () {
    const [strict, open] = [mock([first.jwk]), mock([first.jwk], { allowAnonymous: true })]
    for (const claims of [
      { is_anonymous: true },
      { firebase: { sign_in_provider: "anonymous" } }
    ]) {
      yield* strict.gives(401, first.token(claims))
      yield* open.gives(200, first.token(claims))
    }
    assert.include(strict.log[0], "allowAnonymous: true")
  })
)

it.effect("[GW50] refuses a token for others without a fetch, and names each option once", () =>
  Effect.gen(function* () {
    const { gives, log, provider } = mock([first.jwk])
    for (const claims of [
      { iss: issuer.slice(0, -1) },
      { aud: "account", azp: "shop" },
      { aud: [], client_id: "shop" },
      { aud: undefined, client_id: "blog", azp: "shop" },
      { aud: undefined },
      { sts: "pending" }
    ])
      yield* gives(401, first.token(claims))
    for (const header of [{ alg: "HS256" }, { alg: "none" }, { crit: ["x"], x: 1 }])
      yield* gives(401, first.token({}, header))
    assert.deepEqual([provider.fetches, log.length], [0, 3])
    assert.match(log.join(), /option issuer.*"account", and the option audience.*use Jwt.make/)
  })
)

it.effect("[GW51] allows a provider's clock 5 s, and no claim of a wrong type", () =>
  Effect.gen(function* () {
    const { gives } = mock([first.jwk])
    yield* gives(200, first.token({ nbf: 5, exp: -4 }, { typ: "at+jwt" }))
    for (const claims of [{ nbf: 6 }, { exp: -5 }, { iss: [issuer] }, { aud: null, azp: "shop" }])
      yield* gives(401, first.token(claims))
  })
)

it.effect("[GW53] a key that cannot be used verifies nothing, and does not stop the others", () =>
  Effect.gen(function* () {
    const weak = rsaKey(1024)
    for (const odd of [
      { use: "enc" },
      { key_ops: ["encrypt"] },
      { key_ops: "verify" },
      { alg: "ES384" },
      { alg: null },
      { kty: "AKP" },
      { kty: "oct", k: "AAAA" },
      { crv: "secp256k1" },
      { x: "?" },
      { x: first.jwk.x },
      { y: undefined },
      { d: first.jwk.x },
      { kid: 2 }
    ]) {
      const bad = { ...second.jwk, ...odd }
      const twin = { ...second.jwk, kid: "first", ...odd }
      const { gives } = mock([null, "key", [], weak.jwk, bad, twin, first.jwk])
      yield* gives(200, first.token())
      yield* gives(401, second.token())
      yield* gives(401, weak.token())
    }
  })
)

it.effect("[GW53] tries each key if kid is shared or absent, also after a rotation", () =>
  Effect.gen(function* () {
    for (const kid of ["same", undefined]) {
      const keys = [makeKey(kid), makeKey(kid), makeKey(kid)]
      const { gives, provider } = mock([rsa.jwk, keys[0]!.jwk, keys[1]!.jwk])
      yield* gives(401, makeKey(kid).token())
      provider.keys.push(keys[2]!.jwk)
      for (const key of keys) yield* gives(200, key.token())
    }
  })
)

it.effect("[GW54] finds a new key at once, and drops a withdrawn one after 10 minutes", () =>
  Effect.gen(function* () {
    const { gives, log, provider } = mock([first.jwk])
    for (const key of [first, second]) {
      provider.keys = [key.jwk]
      yield* Effect.forEach([1, 2, 3], () => gives(200, key.token()), { concurrency: 3 })
    }
    assert.strictEqual(provider.fetches, 2)
    provider.keys = []
    yield* TestClock.adjust("10 minutes")
    yield* gives(401, second.token())
    assert.include(log[0], "no key at")
  })
)

it.effect("[GW55] unknown keys cause one fetch in 5 s, and get no new key refused", () =>
  Effect.gen(function* () {
    const { gives, provider } = mock([first.jwk])
    yield* gives(200, first.token())
    yield* gives(401, rsa.token())
    provider.keys.push(second.jwk)
    yield* gives(401, rsa.token({ iat: -60 }))
    yield* gives(503, second.token({ iat: 0 }))
    assert.strictEqual(provider.fetches, 2)
    yield* TestClock.adjust("5 seconds")
    yield* gives(200, second.token({ iat: 0 }))
  })
)

const faults: Record<string, Answer> = {
  "status is 503": down,
  ENOTFOUND: () => Promise.reject(new Error("fetch failed", { cause: new Error("ENOTFOUND") })),
  "not JSON": () => new Response("<html>"),
  'a list "keys"': () => Response.json({ error: "busy" }),
  "too long": () => Response.json({ keys: ["x".repeat(300_000)] }),
  redirects: () => Object.defineProperty(Response.json({ keys: [] }), "url", { value: issuer })
}

for (const [reason, fault] of Object.entries(faults))
  it.effect(`[GW54] a failed fetch keeps the keys, and is repeated after 1 s: ${reason}`, () =>
    Effect.gen(function* () {
      const { gives, log, provider } = mock([first.jwk])
      yield* gives(200, first.token())
      Object.assign(provider, { fault, keys: [second.jwk] })
      yield* TestClock.adjust("1 week")
      yield* gives(200, first.token())
      yield* gives(503, second.token())
      yield* gives(401, second.token({}, { kid: "first" }))
      assert.strictEqual(provider.fetches, 2)
      assert.include(log[0], reason)
      provider.fault = undefined
      yield* TestClock.adjust("1 second")
      yield* gives(200, second.token())
    })
  )

it.effect("[GW54] a provider that hangs delays a known key by 1 s, and ends it after a day", () =>
  Effect.gen(function* () {
    const { gives, provider } = mock([first.jwk])
    yield* gives(200, first.token())
    provider.fault = () => new Promise(() => {})
    yield* TestClock.adjust("10 minutes")
    const waiting = yield* Effect.forkChild(gives(200, first.token()))
    yield* TestClock.adjust("1 second")
    yield* Fiber.join(waiting)
    yield* TestClock.adjust("1 day")
    provider.fault = down
    yield* gives(503, first.token({ iat: -60 }))
  })
)

test("[GW55] the status is 503 also if a promise wraps the check", function* () {
  const { authenticate, gives, provider } = mock([first.jwk])
  yield* gives(200, first.token())
  provider.fault = down
  const { send } = yield* start({ authenticate: (given) => Effect.runPromise(authenticate(given)) })
  const { status } = yield* send("GET /collections/notes", undefined, bearer(second.token()))
  assert.strictEqual(status, 503)
})

for (const status of [500, 503])
  long(test)(
    `[GW55] an outage is status ${status}, and a page's live query outlasts it`,
    function* () {
      const { authenticate, provider } = mock([first.jwk])
      const clock = yield* TestClock.make()
      let [token, checks] = [first.token({ exp: 30 }), 0]
      const { connect, send } = yield* start({
        shorten: "1 minute",
        authenticate: (credentials) => {
          if (provider.fault && credentials.token === token) checks++
          return Effect.provideService(authenticate(credentials), Clock.Clock, clock)
        }
      })
      // 500: the keys were never fetched. 503: the WebSocket is open, and its next token has a new key.
      if (status === 500) provider.fault = down
      const notes = (yield* connect(() => token)).collection(Notes)
      const results = yield* Stream.toQueue(notes.live(), { capacity: 1 })
      if (status === 503) yield* Queue.take(results)
      Object.assign(provider, { fault: down, keys: [second.jwk] })
      token = second.token()
      yield* clock.adjust("1 minute")
      yield* eventually(() => checks >= 2)
      const add = send("POST /collections/notes", { _id: "a", text: "back" }, bearer(token))
      assert.strictEqual((yield* add).status, status)
      provider.fault = undefined
      yield* clock.adjust("1 second")
      assert.strictEqual((yield* add).status, 201)
      yield* Effect.repeat(Queue.take(results), { until: ({ found }) => found.length === 1 })
    }
  )

import { apiKey } from "@better-auth/api-key"
import { assert } from "@effect/vitest"
import { customSession } from "better-auth/plugins/custom-session"
import { Effect } from "effect"
import { long } from "../../harness/tags.ts"
import { BetterAuth } from "../src/index.ts"
import { bearer, emailAndPassword, Me, start, test } from "./program.ts"

const ada = "ada@example.com"

test("[AC24] no key manages its account, in whichever header it comes", function* () {
  const enabled = { enableSessionForAPIKeys: true, rateLimit: { enabled: false } }
  const keys = apiKey([
    { ...enabled, configId: "default", apiKeyHeaders: "X-Token" },
    {
      ...enabled,
      configId: "bearer",
      customAPIKeyGetter: ({ headers }) => headers?.get("authorization")?.split(" ")[1] ?? null
    }
  ])
  const replaced = customSession(() => assert.fail("a key needs no session"))
  const auth = BetterAuth.make(Me, { emailAndPassword, plugins: [keys, replaced] })
  const { auth: post, onNode, signUp, who } = yield* start(auth)
  const { headers, json } = yield* signUp("ada")
  const create = (configId: string) =>
    onNode(auth.use(({ api }) => api.createApiKey({ body: { configId, userId: json.user.id } })))
  const [first, second] = [(yield* create("default")).key, (yield* create("bearer")).key]
  assert.deepEqual(yield* Effect.forEach([first, second].map(bearer), who), [ada, ada])
  const logins = [{ "x-token": first }, bearer(second), bearer(headers.get("set-auth-token"))]
  const replies = yield* Effect.forEach(logins, (login) => post("/api-key/create", {}, login))
  assert.deepEqual(
    replies.map(({ status }) => status),
    [401, 401, 200]
  )
})

long(test)(
  "[AC37] a login lasts while its secret is listed, also that from before the first rotation",
  function* () {
    const [spring, autumn] = [1, 2].map((version) => ({ version, value: `${version}`.repeat(40) }))
    const first = yield* start(BetterAuth.make(Me, { emailAndPassword }))
    const deploy = (...secrets: Array<typeof spring>) =>
      start(BetterAuth.make(Me, { emailAndPassword, secrets: secrets as never }), {
        seeds: [first.address]
        // Until its gateway has heard that this node is ready, it uses the others, which have other secrets.
      }).pipe(Effect.tap(Effect.sleep("1 second")))
    const early = yield* first.signUp("ada")
    const { headers, login } = yield* (yield* deploy(spring)).signIn("ada")
    const logins = [early.login, login, bearer(headers.get("set-auth-token"))]
    const rotated = yield* deploy(autumn, spring)
    for (const each of logins) {
      assert.equal(yield* rotated.who(each), ada)
      assert.equal((yield* rotated.auth("/get-session", undefined, each)).json?.user.email, ada)
    }
    assert.deepEqual(yield* Effect.forEach(logins, (yield* deploy(autumn)).who), [ada, 401, 401])
  }
)

test("[AC29] paths that a visitor makes up share one count", function* () {
  const auth = BetterAuth.make(Me, { rateLimit: { enabled: true, max: 5, window: 3600 } })
  const { auth: get, documents } = yield* start(auth, {}, { trustProxy: 1 })
  const paths = ["/a", "/b", "/c/d", "/reset-password/e", "/reset-password/f", "/g", "/ok"]
  const replies = yield* Effect.forEach(paths, (path) =>
    get(path, undefined, { "x-forwarded-for": "192.0.2.1" })
  )
  assert.deepEqual(
    replies.slice(-2).map(({ status }) => status),
    [429, 200]
  )
  assert.equal(yield* documents.count("distri-rate-limiter"), 2)
})

import { apiKey } from "@better-auth/api-key"
import { Client, Service, User } from "@distri/core"
import { Gateway } from "@distri/gateway"
import * as GatewayClient from "@distri/gateway/GatewayClient"
import { assert, it, vi } from "@effect/vitest"
import { admin } from "better-auth/plugins/admin"
import { organization } from "better-auth/plugins/organization"
import { Effect, Layer, Option, Schema, Stream } from "effect"
import { long } from "../../harness/tags.ts"
import { BetterAuth } from "../src/index.ts"
import * as Services from "../src/services.ts"
import * as Settings from "../src/settings.ts"
import { bearer, emailAndPassword, live, Me, start, test, visitorOf, Who } from "./program.ts"

const ada = "ada@example.com"

long(test)("[AC24] a cookie or a signed token is the user, until the logout", function* () {
  const session = { cookieCache: { enabled: true } }
  const node = yield* start(BetterAuth.make(Me, { emailAndPassword, session }))
  const { headers, login } = yield* node.signUp("ada")
  const token = bearer(headers.get("set-auth-token"))
  assert.lengthOf(headers.getSetCookie(), 2)
  assert.deepEqual(
    yield* Effect.forEach([login, token, {}, { ...login, ...bearer("a.b") }], node.who),
    [ada, ada, 401, 401]
  )
  assert.equal((yield* node.signUp("a".repeat(40_000))).status, 413)
  const ofPage = yield* node.signIn("ada", { "sec-fetch-site": "same-origin" })
  assert.isNull(ofPage.headers.get("set-auth-token"))
  yield* node.auth("/sign-out", {}, login)
  assert.deepEqual(yield* Effect.forEach([login, token, ofPage.login], node.who), [401, 401, ada])
  assert.equal((yield* node.send("/metrics", undefined, login)).status, 401)
})

long(test)(
  "[AC24] an API key is its user, within its limit, and never beyond its permissions",
  function* () {
    const auth = BetterAuth.make(Me, {
      plugins: [apiKey({ enableSessionForAPIKeys: true, rateLimit: { maxRequests: 2 } })]
    })
    const { onNode, who } = yield* start(auth)
    const { id: userId } = yield* onNode(auth.addUser({ name: "ada" }))
    const create = (body: object) => onNode(auth.use(({ api }) => api.createApiKey({ body })))
    const { key } = yield* create({ userId })
    const narrow = yield* create({ userId, permissions: { files: ["read"] } })
    assert.deepEqual(
      yield* Effect.forEach(
        [bearer(key), { "x-api-key": key }, bearer(key), bearer("other"), bearer(narrow.key)],
        who
      ),
      [ada, ada, 429, 401, 403]
    )
    assert.equal((yield* Effect.flip(create({}))).statusCode, 401)
  }
)

long(live)("[AC24] only a key whose configuration says so is a login", function* () {
  const keys = apiKey([
    { configId: "default", enableSessionForAPIKeys: true, rateLimit: { maxRequests: 2 } },
    { configId: "public" }
  ])
  const auth = BetterAuth.make(Me, { plugins: [keys] })
  const { auth: post, onNode, who } = yield* start(auth)
  const { id: userId } = yield* onNode(auth.addUser({ name: "ada" }))
  const create = (body: object) =>
    Effect.map(
      onNode(auth.use(({ api }) => api.createApiKey({ body: { userId, ...body } }))),
      ({ key }) => key
    )
  const [secret, open] = [yield* create({}), yield* create({ configId: "public" })]
  const narrow = yield* create({ permissions: { files: ["read"] } })
  assert.equal((yield* post("/api-key/create", {}, { "x-api-key": narrow })).status, 401)
  const all = [secret, secret, secret, open, "other", narrow].map(bearer)
  assert.deepEqual(yield* Effect.forEach(all, who), [ada, ada, 429, 401, 401, 403])
})

test("[AC24] a key is no login unless a configuration says so", function* () {
  const auth = BetterAuth.make(Me, { plugins: [apiKey()] })
  const { logs, onNode, who } = yield* start(auth)
  const { id: userId } = yield* onNode(auth.addUser({ name: "ada" }))
  const { key } = yield* onNode(auth.use(({ api }) => api.createApiKey({ body: { userId } })))
  assert.equal(yield* who(bearer(key)), 401)
  assert.include(logs.join(), "enableSessionForAPIKeys: true")
})

long(live)("[AC12] with users, the metrics are for the token and no login", function* () {
  const metricsToken = "0123456789abcdef"
  const auth = BetterAuth.make(Me, { emailAndPassword })
  const { signUp, url } = yield* start(auth, {}, { metricsToken })
  const { login } = yield* signUp("ada")
  const statusOf = (headers: Record<string, string>) =>
    Effect.promise(async () => (await fetch(`${url}/metrics`, { headers })).status)
  const all = [bearer(metricsToken), bearer(`${metricsToken}0`), {}, login]
  assert.deepEqual(yield* Effect.forEach(all, statusOf), [200, 401, 401, 401])
  assert.equal((yield* Effect.promise(() => fetch(`${url}/health/writes`))).status, 200)
})

for (const [rateLimit, warnings] of [
  [{}, 1],
  [{ enabled: false }, 0],
  [{ maxRequests: 1000 }, 0],
  [{ timeWindow: 1000 }, 0]
] as const)
  test(`[AC31] API keys with the rateLimit ${JSON.stringify(rateLimit)} cause ${warnings} warnings`, function* () {
    const auth = BetterAuth.make(Me, { emailAndPassword, plugins: [apiKey({ rateLimit })] })
    const node = yield* start(auth)
    const { json, login } = yield* node.signUp("ada")
    const logged = () => node.logs.filter((line) => line.includes("after ten calls"))
    yield* node.onNode(auth.use(({ api }) => api.createApiKey({ body: { userId: json.user.id } })))
    // The line is written by a fiber of its own.
    yield* Effect.sleep(1)
    assert.lengthOf(logged(), warnings)
    assert.equal((yield* node.auth("/api-key/create", {}, login)).status, 200)
    assert.lengthOf(logged(), warnings)
  })

live("[AC24] the limit of an API key counts each call on a WebSocket", function* () {
  const auth = BetterAuth.make(Me, {
    plugins: [apiKey({ enableSessionForAPIKeys: true, rateLimit: { maxRequests: 3 } })]
  })
  const { onNode, url } = yield* start(auth)
  const { id: userId } = yield* onNode(auth.addUser({ name: "ada" }))
  const { key } = yield* onNode(auth.use(({ api }) => api.createApiKey({ body: { userId } })))
  const who = Client.use(({ call }) => call(Who, undefined)).pipe(
    Effect.catch(({ _tag }) => Effect.succeed(_tag))
  )
  const client = GatewayClient.layer({ url, token: key })
  assert.deepEqual(yield* Effect.provide(Effect.all([who, who, who]), client), [
    ada,
    ada,
    "TooManyCalls"
  ])
})

test("[AC24] calls renew the session of a token", function* () {
  const session = { expiresIn: 6, updateAge: 1 }
  const { signUp, who } = yield* start(BetterAuth.make(Me, { emailAndPassword, session }))
  const token = bearer((yield* signUp("ada")).headers.get("set-auth-token"))
  assert.deepEqual(
    yield* Effect.forEach([4000, 4000, 9000], (ms) => Effect.delay(who(token), ms)),
    [ada, ada, 401]
  )
})

test("[AC25] a key works again after a ban, and goes with its user", function* () {
  const auth = BetterAuth.make(Me, {
    plugins: [apiKey({ enableSessionForAPIKeys: true }), admin()]
  })
  const { documents, onNode, who } = yield* start(auth)
  const ban = { banned: true, banExpires: new Date(Date.now() + 2000) }
  const { id: userId } = yield* onNode(auth.addUser({ name: "ada", ...ban }))
  const { key } = yield* onNode(auth.use(({ api }) => api.createApiKey({ body: { userId } })))
  assert.deepEqual(yield* Effect.forEach([0, 3000], (ms) => Effect.delay(who(bearer(key)), ms)), [
    401,
    ada
  ])
  yield* onNode(
    auth.use(async ({ $context }) => (await $context).internalAdapter.deleteUser(userId))
  )
  assert.equal(yield* documents.count("auth-apikey"), 0)
})

test("[AC25] a session ends with its user, however that is deleted", function* () {
  const auth = BetterAuth.make(Me, {})
  const { client, documents, onNode } = yield* start(auth)
  const user = yield* onNode(auth.addUser({ name: "ada" }))
  yield* documents.execute({ _tag: "DeleteDocument", collection: "auth-user", id: user.id })
  assert.equal(
    (yield* Effect.flip(client.call(Who, undefined).pipe(Me.as(user))))._tag,
    "NotAuthorized"
  )
})

test("[AC21] a user who is older than a field has its default, also in a condition", function* () {
  const auth = BetterAuth.make(Me, { plugins: [admin()] })
  const { client, documents, onNode } = yield* start(auth, { database: () => true })
  const { id } = yield* onNode(auth.addUser({ name: "ada" }))
  yield* documents.execute({
    _tag: "UpdateDocument",
    collection: "auth-user",
    id,
    unset: ["banned"]
  })
  assert.isFalse(
    Option.getOrThrow(yield* client.collection(auth.collections.user).get(id)).document.banned
  )
  const conditions = [
    { field: "banned", value: false },
    { field: "banned", value: false, operator: "ne" },
    { field: "createdAt", value: "2020-01-01", operator: "gt" }
  ] as const
  const counts = Effect.forEach(conditions, (each) =>
    auth.use(async ({ $context }) =>
      (await $context).adapter.count({ model: "user", where: [each] })
    )
  )
  assert.deepEqual(yield* onNode(counts), [1, 0, 1])
})

it("[AC24] a field that a user lacks is missing or null, as its schema says", () => {
  const login = { id: "a", sessionId: "s" }
  const users = [Schema.optionalKey(Schema.String), Schema.NullOr(Schema.String)].map((image) => {
    const user = User.make(
      "Me",
      Schema.Struct({ id: Schema.String, sessionId: Schema.String, image })
    )
    return Settings.make(user, {}).decodeUser(JSON.stringify({ ...login, image: null }))
  })
  assert.deepEqual<object>(users, [login, { ...login, image: null }])
})

it("[FN65] two users do not share a default", () => {
  const name = Schema.Json.pipe(Schema.withDecodingDefaultKey(Effect.succeed({})))
  const user = User.make("Me", Schema.Struct({ id: Schema.String, sessionId: Schema.String, name }))
  const { decodeUser } = Settings.make(user, {})
  const nameOf = (id: string) => Object(decodeUser(JSON.stringify({ id, sessionId: "s" }))).name
  assert.notStrictEqual(nameOf("a"), nameOf("b"))
})

test("[AC24] a user who does not fit the schema is told why", function* () {
  const name = Schema.String.check(Schema.isMaxLength(2))
  const Short = User.make(
    "Me",
    Schema.Struct({ id: Schema.String, sessionId: Schema.String, name })
  )
  const { documents, send, signUp } = yield* start(BetterAuth.make(Short, { emailAndPassword }))
  const { login } = yield* signUp("al")
  const set = { name: "ada" }
  yield* documents.execute({ _tag: "UpdateDocuments", collection: "auth-user", filter: {}, set })
  const { json } = yield* send("/call/Who", "", login)
  assert.match(`${json.status} ${json.detail}`, /^403.*does not fit.*name/s)
})

test("[AC26] a gateway at which nobody can log in warns", function* () {
  const { logs } = yield* start(BetterAuth.make(Me, {}), {}, { accounts: undefined })
  assert.match(logs.join(), /Who needs a user.*option accounts/)
})

it("[AC24] only a key that may vouch for the user may pass requests on", () => {
  for (const service of Object.values(Services.make(["gateway"]))) {
    const callers = Service.optionsOf(service).callers as (caller: object) => unknown
    const all = [
      { _tag: "Cloud" },
      { _tag: "Client", name: "gateway" },
      { _tag: "Client", name: "other" },
      { _tag: "Anonymous" }
    ]
    assert.deepEqual(
      all.map((caller) => callers(caller) === true),
      [true, true, false, false]
    )
  }
})

long(test)("[AC25] a live query ends with its session, its key or its user", function* () {
  const auth = BetterAuth.make(Me, {
    plugins: [apiKey({ enableSessionForAPIKeys: true }), admin()]
  })
  const { client, onNode } = yield* start(auth)
  const past = { expiresAt: new Date(0) }
  const endings = [
    ["session"],
    ["session", past],
    ["session", { userId: "other" }],
    ["apikey"],
    ["apikey", past],
    ["apikey", { enabled: false }],
    ["user"],
    ["user", { banned: true }]
  ] as const
  for (const [at, [model, update]] of endings.entries()) {
    const user = yield* onNode(auth.addUser({ name: `u${at}` }))
    const key = yield* onNode(
      auth.use(({ api }) => api.createApiKey({ body: { userId: user.id } }))
    )
    const where = [
      { field: "id", value: { session: user.sessionId, apikey: key.id, user: user.id }[model] }
    ]
    const end = auth.use(async ({ $context }) => {
      const { adapter } = await $context
      await (update ? adapter.update({ model, where, update }) : adapter.delete({ model, where }))
    })
    const seen: Array<string> = []
    const error = yield* client.live!(Who, undefined).pipe(
      Stream.runForEach(({ value }) => (seen.push(value), onNode(end))),
      Me.as(model === "session" ? user : { ...user, sessionId: `key:${key.id}` }),
      Effect.flip
    )
    assert.deepEqual([seen, Object(error)._tag], [[user.email], "NotAuthorized"])
  }
})

it.each<[object, RegExp, Schema.Struct.Fields?]>([
  [{ emailAndPasword: {} }, /emailAndPassword/],
  [{ database: {} }, /collections of the cloud/],
  [{ secondaryStorage: {} }, /logout/],
  [{ telemetry: { enabled: true } }, /always off/],
  [{ secret: "short" }, /32/],
  [{ baseURL: "app.example.com" }, /https:/],
  [{ plugins: [{ id: "bearer" }] }, /remove the plugin/],
  [{ rateLimit: { storage: "memory" } }, /share their counts/],
  [{ advanced: { database: { generateId: "serial" } } }, /is a string/],
  [{ emailAndPassword: { enabled: true, revokeSessionsOnPasswordReset: false } }, /always ends/],
  [{ advanced: { ipAddress: { ipAddressHeaders: [] } } }, /trustProxy/],
  [{}, /needs its session/, {}],
  [{}, /may have no "image"/, { sessionId: Schema.String, image: Schema.String }],
  [{}, /no field "mail"/, { sessionId: Schema.String, mail: Schema.String }]
])("[AC26] refuses %j: %s", (options, message, fields) => {
  const user = fields
    ? User.make("Me", Schema.Struct({ id: Schema.String, ...fields }) as never)
    : Me
  assert.throws(() => BetterAuth.make(user as typeof Me, options), message)
})

test("[AC26] refuses a gateway or node at which accounts cannot work", function* () {
  const auth = BetterAuth.make(Me, { emailAndPassword, mail: () => {} })
  const { onNode, signUp } = yield* start({
    ...auth,
    layer: Me.toLayer(() => Effect.succeed(true))
  })
  assert.match((yield* signUp("ada")).json.detail, /provide auth.layer/)
  for (const [options, message] of [
    [{ hosts: ["app.example.com"] }, /HTTPS; set BETTER_AUTH_URL/],
    [{ listen: "0.0.0.0:0" }, /links of mails; set BETTER_AUTH_URL/],
    [{ basePath: "/app" }, /"\/app\/auth"/],
    [{ authenticate: "anyone" }, /remove one/]
  ] as const) {
    const gateway = Gateway.layer({ listen: "127.0.0.1:0", accounts: auth, ...options })
    assert.match(String(yield* Effect.exit(onNode(Effect.asVoid(Layer.build(gateway))))), message)
  }
  const { fetch } = yield* onNode(Gateway.handler({ accounts: auth }))
  assert.match(
    (yield* visitorOf({ fetch, url: "http://192.0.2.1" }).signUp("ada")).json.detail,
    /links of mails/
  )
})

test("[AC26] without a secret, the collections exist, but no node or gateway starts", function* () {
  vi.stubEnv("DISTRI_SECRET", "")
  vi.stubEnv("NODE_ENV", "production")
  const auth = yield* Effect.ensuring(
    Effect.sync(() => BetterAuth.make(Me, { plugins: [organization()] })),
    Effect.sync(() => vi.unstubAllEnvs())
  )
  assert.isDefined(auth.collections.organization)
  const refusal = /DISTRI_SECRET.*is not set/
  assert.match(String(yield* Effect.exit(Layer.build(auth.layer))), refusal)
  const { onNode } = yield* start(BetterAuth.make(Me, {}))
  const gateway = Gateway.layer({ listen: "127.0.0.1:0", accounts: auth })
  assert.match(String(yield* Effect.exit(onNode(Effect.asVoid(Layer.build(gateway))))), refusal)
})

test("[AC26] behind a proxy, links and cookies follow baseURL", function* () {
  const [url, other, links] = [
    "https://app.example.com",
    "https://www.example.com",
    Array<string>()
  ]
  const mail = (sent: BetterAuth.Mail) => void links.push(sent.url)
  const auth = BetterAuth.make(Me, { emailAndPassword, baseURL: url, mail })
  const mounted = Gateway.handler({
    accounts: auth,
    services: [Who],
    basePath: "/api",
    origins: [other],
    trustProxy: 1
  })
  const { fetch } = yield* (yield* start(auth)).onNode(mounted)
  const { signUp, who } = visitorOf({ fetch, url })
  const { login } = yield* signUp("ada", { origin: other })
  assert.match(login.cookie, /^__Secure-/)
  assert.equal(yield* who(login), ada)
  const reset = (redirectTo: string) =>
    visitorOf({ fetch, url: "http://192.0.2.1" }).send("/auth/request-password-reset", {
      email: ada,
      redirectTo
    })
  assert.equal((yield* reset("https://elsewhere.example")).status, 403)
  yield* reset(other)
  assert.match(links[0]!, /^https:\/\/app.example.com\/api\/auth\/reset-password\//)
})

test("[AC27] mails verify an address, invite, and reset a password", function* () {
  const mails: Array<BetterAuth.Mail> = []
  const node = yield* start(
    BetterAuth.make(Me, {
      emailAndPassword: { ...emailAndPassword, requireEmailVerification: true },
      plugins: [organization()],
      mail: (mail) =>
        Client.use(
          () => (mails.push(mail), mail.kind === "reset" ? Effect.fail("no stamp") : Effect.void)
        )
    })
  )
  yield* node.signUp("ada")
  const refused = yield* node.signIn("ada")
  assert.equal(refused.status, 403)
  yield* node.auth(mails[0]!.url.split("/api/auth")[1]!, undefined, refused.login)
  const { login } = yield* node.signIn("ada")
  yield* node.auth("/organization/create", { name: "Acme", slug: "acme" }, login)
  const { json } = yield* node.auth(
    "/organization/invite-member",
    { email: "bob@example.com", role: "member" },
    login
  )
  assert.include(mails[1]!.text, `/?invitation=${json.id}`)
  yield* node.auth("/request-password-reset", { email: ada })
  const token = new URL(mails[2]!.url).pathname.split("/").at(-1)
  const reset = node.auth("/reset-password", { token, newPassword: "another password" })
  const resets = yield* Effect.all([reset, reset, reset], { concurrency: 3 })
  assert.sameMembers(
    resets.map(({ status }) => status),
    [200, 400, 400]
  )
  assert.equal(yield* node.who(login), 401)
  assert.deepEqual(
    mails.map(({ kind }) => kind),
    ["verify", "invitation", "reset"]
  )
  assert.match(node.logs.join(), /kind reset was not sent.*no stamp/)
})

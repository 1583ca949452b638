// @module-tag long
import { apiKey } from "@better-auth/api-key"
import { asSystem, Client, db } from "@distri/core"
import { borrowUser } from "@distri/core/operator/borrowUser"
import { editDocument } from "@distri/core/operator/editing"
import * as Users from "@distri/features/admin/services/UserServices"
import { editByFilter } from "@distri/core/operator/bulkEditing"
import * as LocalMutations from "@distri/functions/node/LocalMutations"
import { assert } from "@effect/vitest"
import { admin } from "better-auth/plugins/admin"
import { organization } from "better-auth/plugins/organization"
import { username } from "better-auth/plugins/username"
import { Context, Effect, Fiber, Layer, Stream } from "effect"
import { vi } from "vitest"
import { BetterAuth } from "../src/index.ts"
import { bearer, emailAndPassword, Me, start, test, Who } from "./program.ts"

const user = "ada@example.com"
const keys = () => apiKey({ enableSessionForAPIKeys: true, rateLimit: { enabled: false } })

const clientOf = (address: string, operator = true) =>
  Effect.map(Layer.build(Client.layer({ seeds: [address], operator })), Context.get(Client))

const startWith = Effect.fnUntraced(function* (...args: Parameters<typeof start>) {
  const node = yield* start(...args)
  const operator = yield* clientOf(node.address)
  const audited = () => node.logs.filter((line) => line.includes("an operator")).join("\n")
  return { ...node, operator, call: operator.call, audited }
})

test("[AC46] an edit stores no address or username that a login would not find", function* () {
  const auth = BetterAuth.make(Me, { emailAndPassword, plugins: [username()] })
  const { onNode, operator } = yield* startWith(auth)
  const { id } = yield* onNode(auth.addUser({ name: "ada" }))
  const edit = (set: Record<string, string>, unchecked = false) =>
    editDocument(
      operator,
      { _tag: "UpdateDocument", collection: "auth-user", id, set },
      { unchecked }
    )
  const { message } = yield* Effect.flip(edit({ email: "New@example.com ", username: "Ada" }))
  assert.match(message, /email: .*write "new@example.com"; username: .*write "ada"/)
  yield* edit({ email: "Old@example.com" }, true)
  yield* edit({ name: "Ada" })
  yield* edit({ email: "new@example.com" })
})

test("[AC46] db stores an address in the spelling that a login finds", function* () {
  const auth = BetterAuth.make(Me, { emailAndPassword })
  const { documents, onNode, signIn, signUp } = yield* start(auth)
  const { id } = (yield* signUp("ada")).json.user
  const users = db(auth.collections.user)
  const block = Effect.gen(function* () {
    yield* users.update(id, { set: { email: "New@example.com" } })
    yield* users.addAll([{ ...(yield* users.getOrFail(id)), _id: "bo", email: "Bo@example.com " }])
  })
  const run = yield* onNode(LocalMutations.make)
  yield* Effect.fromResult(yield* onNode(run("test", asSystem(block))))
  assert.equal((yield* signIn("new")).status, 200)
  assert.equal(yield* documents.count("auth-user", { email: "bo@example.com" }), 1)
})

test("[AC45] an edit leaves the members of an organisation an owner", function* () {
  const auth = BetterAuth.make(Me, { emailAndPassword, plugins: [organization()] })
  const { documents, onNode, operator } = yield* startWith(auth)
  const collection = "auth-member"
  const join = Effect.fnUntraced(function* (name: string, role: string) {
    const { id: userId } = yield* onNode(auth.addUser({ name }))
    const document = { _id: name, organizationId: "o", userId, role, createdAt: new Date() }
    yield* editDocument(operator, { _tag: "AddDocument", collection, document })
    return editDocument(operator, { _tag: "DeleteDocument", collection: "auth-user", id: userId })
  })
  const setRole = (id: string, role: string) =>
    editDocument(operator, { _tag: "UpdateDocument", collection, id, set: { role } })
  const all = { _tag: "DeleteDocuments", collection, filter: {} } as const
  const [deleteAda, deleteBo] = [yield* join("ada", "owner"), yield* join("bo", "co-owner")]
  const refused: Array<Effect.Effect<unknown, unknown>> = [
    deleteAda,
    setRole("ada", "admin"),
    Stream.runDrain(editByFilter(operator, all, ["ada"], false))
  ]
  for (const edit of refused)
    assert.include(String(yield* Effect.flip(edit)), `"o" would have members but no owner`)
  yield* Stream.runDrain(editByFilter(operator, { ...all, isOfRestore: true }, ["ada"], true))
  yield* Effect.all([setRole("bo", "admin,owner"), deleteAda, deleteBo])
  assert.equal(yield* documents.count(collection), 0)
})

test("[DA37] finds accounts by id, address and name, in pages", function* () {
  const auth = BetterAuth.make(Me, { emailAndPassword })
  const { address, call, onNode } = yield* startWith(auth)
  const people = { lov: "Lov", love: "Émile", ada: "Ada Lovelace", bob: "Bob Lövgren", eve: "Eve" }
  for (const [local, name] of Object.entries(people))
    yield* Effect.delay(onNode(auth.addUser({ name, email: `${local}@example.com` })), 10)
  const find = Effect.fnUntraced(function* (search: string, limit: number) {
    const names: Array<string> = []
    let cursor: string | undefined
    do {
      const page = yield* call(Users.ListUsers, { search, limit, cursor })
      assert.isAtMost(page.users.length, limit)
      names.push(...page.users.map(({ email }) => email.split("@")[0]!))
      cursor = page.next
    } while (cursor !== undefined)
    return names
  })
  for (const limit of [1, 2, 3, 50]) {
    assert.deepEqual(yield* find("", limit), ["eve", "bob", "ada", "love", "lov"])
    assert.sameMembers(yield* find(" LOV", limit), ["lov", "love", "ada", "bob"])
  }
  assert.deepEqual(yield* find("emile", 9), ["love"])
  assert.deepEqual(yield* find("user-eve@example.com", 9), ["eve"])
  assert.deepEqual(yield* find("$%\\", 9), [])
  assert.equal((yield* Effect.flip(call(Users.ListUsers, { cursor: "0.x" })))._tag, "ActionRefused")

  const stranger = yield* clientOf(address, false)
  assert.equal((yield* Effect.flip(stranger.call(Users.ListUsers, {})))._tag, "NotAuthorized")
  const lending = stranger.call(Users.LendSession, { user, service: "Who" })
  assert.equal((yield* Effect.flip(lending))._tag, "NotAuthorized")
})

test("[DA38] describes an account, without a secret", function* () {
  const auth = BetterAuth.make(Me, { emailAndPassword, plugins: [organization(), keys()] })
  const { auth: send, call, documents, signUp } = yield* startWith(auth)
  const { login } = yield* signUp("ada", { "user-agent": "Lynx" })
  yield* send("/organization/create", { name: "Acme", slug: "acme" }, login)
  const { key } = (yield* send("/api-key/create", { name: "script" }, login)).json
  const details = yield* call(Users.DescribeUser, { user: "Ada@example.com" })
  assert.deepInclude(details, { email: user, name: "ada", isBanned: false, logins: ["password"] })
  assert.include(details.organizations![0], { name: "Acme", role: "owner" })
  assert.include(details.sessions[0], { browser: "Lynx" })
  assert.include(details.apiKeys![0], { name: "script", isEnabled: true })
  const shown = JSON.stringify(details)
  assert.notInclude(shown, key.slice(0, 6))
  for (const [model, field] of Object.entries({
    session: "token",
    account: "password",
    apikey: "key"
  })) {
    const { found } = yield* documents.read({ collection: `auth-${model}` })
    assert.notInclude(shown, found[0]!.document[field] as string)
  }
  const missing = yield* Effect.flip(call(Users.DescribeUser, { user: "eve" }))
  assert.include(missing.message, 'no account has the id or address "eve"')
})

for (const plugins of [[], [admin()]])
  test(`[DA39] a ban ends sessions, and holds for logins and keys, ${plugins[0] ? "with" : "without"} the plugin admin`, function* () {
    const auth = BetterAuth.make(Me, { emailAndPassword, plugins: [...plugins, keys()] })
    const { audited, auth: send, call, operator, signIn, signUp, who } = yield* startWith(auth)
    const { json, login } = yield* signUp("ada")
    const other = (yield* signUp("bob")).login
    const key = bearer((yield* send("/api-key/create", { name: "script" }, login)).json.key)
    assert.equal(yield* who(key), user)

    assert.equal((yield* call(Users.BanUser, { user, isBanned: true })).ended, 1)
    assert.deepEqual(yield* Effect.forEach([login, key, other], who), [401, 401, "bob@example.com"])
    const refused = yield* signIn("ada")
    assert.deepEqual([refused.status, refused.json.code], [403, "BANNED_USER"])
    assert.include((yield* Effect.flip(borrowUser(operator, user, "Who"))).message, "is banned")

    yield* call(Users.BanUser, { user, isBanned: false })
    assert.deepEqual(yield* Effect.forEach([(yield* signIn("ada")).login, key], who), [user, user])
    assert.match(audited(), new RegExp(` bans the user "${json.user.id}"[^]* unbans the user`))
  })

test("[DA40] a logout ends one session or all, with their live queries", function* () {
  const auth = BetterAuth.make(Me, { emailAndPassword })
  const { audited, call, client, signIn, signUp, who } = yield* startWith(auth)
  const logins = [(yield* signUp("ada")).login, (yield* Effect.delay(signIn("ada"), 10)).login]
  yield* signUp("bob")
  const { id, sessions } = yield* call(Users.DescribeUser, { user })
  const [newer, older] = sessions.map((session) => session.id)
  const following = yield* Stream.runDrain(client.live!(Who, undefined)).pipe(
    Me.as({ id, email: user, sessionId: older! }),
    Effect.flip,
    Effect.forkChild
  )
  const ofAnother = call(Users.LogOutUser, { user: "bob@example.com", session: newer })
  assert.equal((yield* Effect.flip(ofAnother))._tag, "AccountNotFound")
  yield* call(Users.LogOutUser, { user, session: newer })
  assert.deepEqual(yield* Effect.forEach(logins, who), [user, 401])
  assert.equal((yield* call(Users.LogOutUser, { user })).ended, 1)
  assert.include((yield* Fiber.join(following)).message, "session of its user has ended")
  assert.lengthOf((yield* call(Users.DescribeUser, { user: "bob@example.com" })).sessions, 1)
  assert.include(audited(), `logs the user "${id}" out of all sessions`)
})

const verifying = { emailAndPassword: { ...emailAndPassword, requireEmailVerification: true } }

test("[DA41] keeps the last 50 mails of all nodes, and only in development", function* () {
  vi.stubEnv("DISTRI_UNDER_DEV", "1")
  const auth = BetterAuth.make(Me, verifying)
  vi.unstubAllEnvs()
  const first = yield* start(auth)
  const { call, documents } = yield* startWith(auth, { seeds: [first.address] })
  for (let at = 0; at < 52; at++) yield* Effect.delay(first.signUp(`user${at}`), 10)
  const { mails } = yield* call(Users.ListMails, undefined)
  assert.deepEqual([mails[0]!.to, mails.at(-1)!.to], ["user51@example.com", "user2@example.com"])
  assert.include(mails[0]!.text, mails[0]!.url)
  const { found } = yield* documents.read({ collection: "distri-auth-dev-mails" })
  assert.lengthOf(found, 50)
  assert.notInclude(JSON.stringify(found), "verify-email")

  const production = yield* startWith(BetterAuth.make(Me, { ...verifying, mail: () => {} }))
  yield* production.signUp("ada")
  assert.deepEqual(yield* production.call(Users.ListMails, undefined), {
    areKept: false,
    mails: []
  })
})

test(
  "[DA42] lends a session that nobody sees, for as long as a call takes",
  function* () {
    let hooks = 0
    const databaseHooks = { session: { create: { after: async () => void hooks++ } } }
    const auth = BetterAuth.make(Me, { emailAndPassword, databaseHooks, plugins: [organization()] })
    const { audited, auth: send, call, documents, operator, signUp } = yield* startWith(auth)
    const { json, login } = yield* signUp("ada")
    const acme = (yield* send("/organization/create", { name: "Acme", slug: "acme" }, login)).json
    const sessions = documents.count("auth-session", { activeOrganizationId: acme.id })

    const ended = yield* Effect.scoped(
      Effect.gen(function* () {
        const ada = (yield* borrowUser(operator, user, "Who")) as typeof Me.Service
        assert.hasAllKeys(ada, ["id", "sessionId"])
        assert.equal(yield* sessions, 2)
        assert.lengthOf((yield* send("/list-sessions", undefined, login)).json, 1)
        assert.lengthOf((yield* call(Users.DescribeUser, { user })).sessions, 1)
        yield* Effect.sleep(Users.lentSessionMs + 10_000)
        assert.equal(yield* Me.as(ada)(call(Who, undefined)), user)
        return ada
      })
    )
    assert.equal((yield* Effect.flip(Me.as(ended)(call(Who, undefined))))._tag, "NotAuthorized")
    assert.include(audited(), `calls "Who" as the user "${json.user.id}"`)

    // Its borrower has died.
    yield* call(Users.LendSession, { user, service: "Who" })
    yield* Effect.sleep(Users.lentSessionMs + 10_000)
    assert.deepEqual([yield* sessions, hooks], [1, 1])

    const [own] = (yield* call(Users.DescribeUser, { user })).sessions
    const keeping = call(Users.KeepSession, { session: own!.id, isKept: false })
    assert.equal((yield* Effect.flip(keeping))._tag, "ActionRefused")
  },
  "15 minutes"
)

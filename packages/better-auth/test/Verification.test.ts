/** What a user has to prove: the address, and after a new password, that password. */
import { type Client, Query, User } from "@distri/core"
import { DistriNode } from "@distri/node"
import { assert } from "@effect/vitest"
import { apiKey } from "@better-auth/api-key"
import { admin } from "better-auth/plugins/admin"
import { anonymous } from "better-auth/plugins/anonymous"
import { emailOTP } from "better-auth/plugins/email-otp"
import { magicLink } from "better-auth/plugins/magic-link"
import { username } from "better-auth/plugins/username"
import { Cause, Effect, Schema } from "effect"
import { vi } from "vitest"
import { BetterAuth } from "../src/index.ts"
import { bearer, emailAndPassword, live, Me, password, start, test } from "./program.ts"

const Addressed = User.make(
  "Me",
  Schema.Struct({ id: Schema.String, sessionId: Schema.String, email: Schema.String })
)
const email = "ada@example.com"

const mailbox = () => {
  const links: Array<string> = []
  return { links, mail: ({ url }: BetterAuth.Mail) => void links.push(url.split("/api/auth")[1]!) }
}

const edit = (documents: Client["Service"]["documents"], set: Record<string, boolean | string>) =>
  documents.execute({ _tag: "UpdateDocuments", collection: "auth-user", filter: {}, set })

test("[AC50] a user that requires email logs in only with a verified address", function* () {
  const { links, mail } = mailbox()
  const node = yield* start(BetterAuth.make(Addressed, { emailAndPassword, mail }))
  const browser = (yield* node.signUp("ada")).login
  assert.equal(yield* node.who(browser), 401)
  yield* node.auth(links.pop()!, undefined, browser)
  const { login } = yield* node.signIn("ada")
  assert.equal(yield* node.who(login), email)

  // A session from before the address had to be verified.
  yield* edit(node.documents, { emailVerified: false })
  const { json } = yield* node.send("/call/Who", "", login)
  assert.match(`${json.status} ${json.detail}`, /^403.*not verified; log in again/)
  const refused = yield* node.signIn("ada")
  assert.equal(refused.status, 403)
  yield* node.auth(links.pop()!, undefined, refused.login)
  assert.equal(yield* node.who(login), email)
})

const verifiedIn = ({ documents }: { readonly documents: Client["Service"]["documents"] }) =>
  documents.count("auth-user", { emailVerified: true })

test("[AC53] a link does not verify the account that somebody else has made with the address", function* () {
  const { links, mail } = mailbox()
  const node = yield* start(BetterAuth.make(Addressed, { emailAndPassword, mail }))
  yield* node.signUp("ada")
  const link = links.pop()!
  const own = { name: "ada", email, password: "the owner's password" }
  const browsers = [
    {},
    (yield* node.auth("/sign-up/email", own)).login,
    (yield* node.auth("/sign-in/email", own)).login,
    (yield* node.signUp("bob")).login
  ]
  assert.match(Object(browsers[1]).cookie, /account_holder/, "a taken address must look the same")
  for (const browser of browsers)
    assert.equal((yield* node.auth(link, undefined, browser)).json.code, "SIGN_IN_TO_VERIFY")
  assert.equal((yield* node.auth(link, own)).status, 401)
  assert.equal(yield* verifiedIn(node), 0)
  assert.equal((yield* node.signIn("ada")).status, 403)
})

test("[AC53] on another device, a link asks for the password", function* () {
  const { links, mail } = mailbox()
  const node = yield* start(BetterAuth.make(Addressed, { emailAndPassword, mail }))
  yield* node.signUp("ada")
  const link = links.pop()!
  assert.include((yield* node.auth(link, undefined, { accept: "text/html" })).json, "<form")
  const form = { "content-type": "application/x-www-form-urlencoded" }
  const { headers, login } = yield* node.auth(link, `${new URLSearchParams({ password })}`, form)
  assert.equal(`/${headers.get("location")}`, link)
  yield* node.auth(link, undefined, login)
  assert.equal(yield* node.who((yield* node.signIn("ada")).login), email)
})

test("[AC53] a token, a sign-in by username and a repeated sign-up keep the holder", function* () {
  const { links, mail } = mailbox()
  const plugins = [username()]
  const node = yield* start(BetterAuth.make(Addressed, { emailAndPassword, mail, plugins }))
  const ada = { name: "ada", username: "ada", email, password }
  const first = yield* node.auth("/sign-up/email", ada)
  const verifiesWith = Effect.fnUntraced(function* (fields: Record<string, string>) {
    yield* edit(node.documents, { emailVerified: false })
    yield* node.auth(links[0]!, undefined, fields)
    assert.equal(yield* verifiedIn(node), 1, Object.values(fields).join())
  })
  const byUsername = yield* node.auth("/sign-in/username", { username: "Ada", password })
  yield* verifiesWith(byUsername.login)
  yield* verifiesWith((yield* node.signUp("ada", first.login)).login)
  yield* verifiesWith(bearer((yield* node.signIn("ada")).headers.get("set-auth-token")))
})

test("[AC53] the form limits guesses of the password", function* () {
  const { links, mail } = mailbox()
  const auth = BetterAuth.make(Addressed, { emailAndPassword, mail, rateLimit: { enabled: true } })
  const node = yield* start(auth, {}, { trustProxy: 1 })
  yield* node.signUp("ada")
  const guess = node.auth(links[0]!, { password: "a guess" }, { "x-forwarded-for": "192.0.2.1" })
  const statuses = (yield* Effect.replicateEffect(guess, 10)).map(({ status }) => status)
  assert.deepEqual(statuses.slice(-2), [401, 429])
})

test("[AC53] a link does not give its address to another user's account", function* () {
  const { links, mail } = mailbox()
  const user = { changeEmail: { enabled: true } }
  const node = yield* start(BetterAuth.make(Me, { emailAndPassword, mail, user }))
  const { login } = yield* node.signUp("eve")
  yield* edit(node.documents, { emailVerified: true })
  yield* node.auth("/change-email", { newEmail: email }, login)
  assert.equal((yield* node.auth(links[0]!)).status, 403)
  assert.equal(yield* node.who(login), "eve@example.com")
  yield* node.auth(links[0]!, undefined, login)
  assert.equal(yield* node.who(login), email)
})

test("[AC53] a code verifies an address only for the holder of its account", function* () {
  let otp = ""
  const plugins = [emailOTP({ sendVerificationOTP: async (sent) => void (otp = sent.otp) })]
  const node = yield* start(BetterAuth.make(Me, { emailAndPassword, plugins }))
  const { login } = yield* node.signUp("ada")
  for (const [browser, expected] of [
    [{}, [403, 0]],
    [login, [200, 1]]
  ] as const) {
    yield* node.auth("/email-otp/send-verification-otp", { email, type: "email-verification" })
    const { status } = yield* node.auth("/email-otp/verify-email", { email, otp }, browser)
    assert.deepEqual([status, yield* verifiedIn(node)], [...expected])
  }
})

test("[AC50] an optional email is absent until the address is verified", function* () {
  const auth = BetterAuth.make(Me, { emailAndPassword })
  const { documents, onNode, signUp } = yield* start(auth)
  const { login } = yield* signUp("ada")
  const identify = onNode(auth.authenticate({ token: undefined, cookies: {}, headers: login }))
  assert.hasAllKeys(yield* identify, ["id", "sessionId"])
  yield* edit(documents, { emailVerified: true })
  assert.propertyVal(yield* identify, "email", email)
})

live("[AC50] without mail, a user that requires email stops the start", function* () {
  const secret = DistriNode.secret()
  vi.stubEnv("NODE_ENV", "")
  const starting = start(BetterAuth.make(Addressed, { secret, emailAndPassword }))
  const cause = yield* Effect.flip(Effect.sandbox(starting))
  assert.match(Cause.pretty(cause), /option mail.*email: Schema.optional/)
})

test("[GW79] accounts name the type of their login", function* () {
  const Staff = User.make("Staff", Schema.Struct({ id: Schema.String }))
  const services = [Query.make("All", { user: Staff })]
  const starting = start(BetterAuth.make(Me, {}), {}, { services })
  assert.include(Cause.pretty(yield* Effect.flip(Effect.sandbox(starting))), "Staff.toLayer(")
})

test("[AC51] a new password ends the other sessions of its user", function* () {
  const auth = BetterAuth.make(Me, { emailAndPassword, plugins: [admin()] })
  const node = yield* start(auth)
  const boss = yield* node.signUp("bo")
  yield* edit(node.documents, { role: "admin" })
  const [own, other] = [yield* node.signUp("ada"), yield* node.signIn("ada")]
  const all = Effect.forEach([own, other, boss], ({ login }) => node.who(login))
  const change = (currentPassword: string) =>
    node.auth("/change-password", { currentPassword, newPassword: "another password" }, own.login)

  assert.equal((yield* change("a wrong password")).status, 400)
  assert.deepEqual(yield* all, [email, email, "bo@example.com"])
  assert.equal((yield* change(password)).status, 200)
  assert.deepEqual(yield* all, [email, 401, "bo@example.com"])
  const byAdmin = { userId: own.json.user.id, newPassword: password }
  assert.equal((yield* node.auth("/admin/set-user-password", byAdmin, boss.login)).status, 200)
  assert.deepEqual(yield* all, [401, 401, "bo@example.com"])
})

test("[AC52] a reset takes an unverified account from whoever has set it up", function* () {
  const { links, mail } = mailbox()
  const plugins = [apiKey({ enableSessionForAPIKeys: true })]
  const auth = BetterAuth.make(Me, { emailAndPassword, mail, plugins })
  const node = yield* start(auth)
  const userId = (yield* node.signUp("ada")).json.user.id
  const loginsAfterReset = Effect.gen(function* () {
    const { key } = yield* node.onNode(
      auth.use(({ api }) => api.createApiKey({ body: { userId } }))
    )
    yield* node.onNode(
      auth.use(async ({ $context }) =>
        (await $context).internalAdapter.linkAccount({
          userId,
          providerId: "github",
          accountId: "1"
        } as never)
      )
    )
    assert.notEqual(yield* node.who(bearer(key)), 401)
    yield* node.auth("/request-password-reset", { email })
    const token = links.pop()!.split(/[/?]/)[2]
    assert.equal(
      (yield* node.auth("/reset-password", { token, newPassword: password })).status,
      200
    )
    return [yield* node.who(bearer(key)), yield* node.documents.count("auth-account")]
  })
  yield* edit(node.documents, { emailVerified: false })
  assert.deepEqual(yield* loginsAfterReset, [401, 1])
  yield* edit(node.documents, { emailVerified: true })
  assert.deepEqual(yield* loginsAfterReset, [email, 2])
})

test("[AC52] a magic link also ends the API keys of an unverified account", function* () {
  let link = ""
  const plugins = [
    apiKey({ enableSessionForAPIKeys: true }),
    magicLink({ sendMagicLink: async ({ url }) => void (link = url.split("/api/auth")[1]!) })
  ]
  const auth = BetterAuth.make(Me, { emailAndPassword, plugins })
  const node = yield* start(auth)
  const userId = (yield* node.signUp("ada")).json.user.id
  yield* edit(node.documents, { emailVerified: false })
  const { key } = yield* node.onNode(auth.use(({ api }) => api.createApiKey({ body: { userId } })))
  assert.notEqual(yield* node.who(bearer(key)), 401)
  yield* node.auth("/sign-in/magic-link", { email })
  assert.equal(yield* node.who((yield* node.auth(link)).login), email)
  assert.equal(yield* node.who(bearer(key)), 401)
})

test("[AC50] an address that an admin has replaced is not verified", function* () {
  const node = yield* start(BetterAuth.make(Me, { emailAndPassword, plugins: [admin()] }))
  const { json, login } = yield* node.signUp("ada")
  yield* edit(node.documents, { role: "admin", emailVerified: true })
  const isVerifiedAs = (address: string) =>
    Effect.map(
      node.auth("/admin/update-user", { userId: json.user.id, data: { email: address } }, login),
      (response) => response.json.emailVerified
    )
  assert.deepEqual(
    [yield* isVerifiedAs(email), yield* isVerifiedAs("b@example.com")],
    [true, false]
  )
})

test("[AC51] a sign-in with the old password fails if a new one is set meanwhile", function* () {
  let meanwhile: (() => Promise<unknown>) | undefined
  const hashing = {
    hash: async (text: string) => text,
    verify: async (input: { hash: string; password: string }) => {
      await meanwhile?.()
      return input.hash === input.password
    }
  }
  const node = yield* start(
    BetterAuth.make(Me, { emailAndPassword: { enabled: true, password: hashing } })
  )
  yield* node.signUp("ada")
  assert.equal((yield* node.signIn("ada")).status, 200)
  const set = { password: "another password" }
  meanwhile = () =>
    Effect.runPromise(
      node.documents.execute({
        _tag: "UpdateDocuments",
        collection: "auth-account",
        filter: {},
        set
      })
    )
  assert.equal((yield* node.signIn("ada")).status, 401)
})

test("[AC52] [AC53] an ordinary verification keeps the logins of a user without a password", function* () {
  const { links, mail } = mailbox()
  const plugins = [apiKey({ enableSessionForAPIKeys: true }), anonymous()]
  const auth = BetterAuth.make(Me, { mail, plugins })
  const node = yield* start(auth)
  const { json, login } = yield* node.auth("/sign-in/anonymous", {})
  const userId = json.user.id
  yield* edit(node.documents, { email })
  const { key } = yield* node.onNode(auth.use(({ api }) => api.createApiKey({ body: { userId } })))
  yield* node.auth("/send-verification-email", { email })
  assert.equal((yield* node.auth(links[0]!)).status, 403)
  yield* node.auth(links[0]!, undefined, login)
  assert.deepEqual([yield* node.who(bearer(key)), yield* verifiedIn(node)], [email, 1])
})

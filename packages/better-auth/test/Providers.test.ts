/** Sign-ins with an OAuth provider, which is made of callbacks. */
import { User } from "@distri/core"
import { assert } from "@effect/vitest"
import { genericOAuth, type GenericOAuthConfig } from "better-auth/plugins/generic-oauth"
import { Effect, Schema } from "effect"
import { BetterAuth } from "../src/index.ts"
import { emailAndPassword, Me, start, test, type visitorOf } from "./program.ts"

const profile = { id: "1", name: "Ada", email: "ada@example.com", emailVerified: true }

const company = (more?: Partial<GenericOAuthConfig>) =>
  genericOAuth({
    config: [
      {
        providerId: "company",
        clientId: "a",
        authorizationUrl: "https://company.test/ask",
        getToken: async () => ({ accessToken: "a" }),
        getUserInfo: async () => profile,
        ...more
      }
    ]
  })

const signIn = Effect.fnUntraced(function* (
  { auth }: ReturnType<typeof visitorOf>,
  answer = "code=a"
) {
  const begun = yield* auth("/sign-in/social", { provider: "company", callbackURL: "/welcome" })
  assert.equal(begun.status, 200)
  const state = new URL(begun.json.url).searchParams.get("state")
  const back = yield* auth(`/callback/company?${answer}&state=${state}`, undefined, begun.login)
  return { location: back.headers.get("location"), login: back.login }
})

test("[AC47] a node starts beside a silent provider, which works once it answers", function* () {
  const { fetch } = globalThis
  yield* Effect.addFinalizer(() => Effect.sync(() => (globalThis.fetch = fetch)))
  globalThis.fetch = () => new Promise(() => {})
  const plugins = [company({ discoveryUrl: "https://company.test/" })]
  const node = yield* start(BetterAuth.make(Me, { emailAndPassword, plugins }))
  assert.equal(yield* node.who((yield* node.signUp("bo")).login), "bo@example.com")
  assert.include(node.logs.join(), `the provider "company" has not responded`)
  globalThis.fetch = async () => Response.json({})
  assert.equal(yield* node.who((yield* signIn(node)).login), profile.email)
})

test("[AC48] a provider's picture that is too long is left out", function* () {
  const text = Schema.String
  const Pictured = User.make(
    "Me",
    Schema.Struct({ id: text, sessionId: text, image: Schema.optional(text) })
  )
  const [small, large] = ["data:,a", `data:,${"a".repeat(5000)}`]
  let image = ""
  const plugins = [
    company({ overrideUserInfo: true, getUserInfo: async () => ({ ...profile, image }) })
  ]
  const node = yield* start(BetterAuth.make(Pictured, { plugins }))
  const stored: Array<unknown> = []
  for (image of [large, small, large]) {
    const { location, login } = yield* signIn(node)
    assert.equal(location, "/welcome")
    stored.push((yield* node.auth("/get-session", undefined, login)).json.user.image ?? null)
  }
  assert.deepEqual(stored, [null, small, small])
})

test("[AC49] a visitor who declines returns to the application", function* () {
  for (const [onAPIError, path] of [
    [{}, "/"],
    [{ errorURL: "/sorry" }, "/sorry"],
    [{ customizeDefaultErrorPage: {} }, "/api/auth/error"]
  ] as const) {
    const node = yield* start(BetterAuth.make(Me, { onAPIError, plugins: [company()] }))
    const { location } = yield* signIn(node, "error=access_denied")
    assert.equal(location?.replace(node.url, ""), `${path}?error=access_denied`)
  }
})

test("[AC50] [AC53] each sign-in of an unverified user with a provider sends the link", function* () {
  const text = Schema.String
  const Addressed = User.make("Me", Schema.Struct({ id: text, sessionId: text, email: text }))
  const links: Array<string> = []
  const mail = ({ url }: BetterAuth.Mail) => void links.push(url.split("/api/auth")[1]!)
  const plugins = [company({ getUserInfo: async () => ({ ...profile, emailVerified: false }) })]
  const node = yield* start(BetterAuth.make(Addressed, { mail, plugins }))
  const [first, second] = [yield* signIn(node), yield* signIn(node)]
  assert.lengthOf(links, 2)
  assert.match(first.login.cookie, /account_holder/)
  assert.equal((yield* node.auth(links[1]!)).status, 403)
  yield* node.auth(links[1]!, undefined, second.login)
  assert.equal(yield* node.who((yield* signIn(node)).login), profile.email)
})

import { asSystem, Client, Database } from "@distri/core"
import { DistriNode } from "@distri/node"
import { assert } from "@effect/vitest"
import { emailOTP } from "better-auth/plugins/email-otp"
import { Effect, Exit, Scope } from "effect"
import { vi } from "vitest"
import { long } from "../../harness/tags.ts"
import { BetterAuth } from "../src/index.ts"
import { emailAndPassword, live, Me, password, start, test } from "./program.ts"

const strict = { emailAndPassword: { ...emailAndPassword, requireEmailVerification: true } }
const email = "ada@example.com"

const stored = (collection: string) =>
  Database.use(({ documents }) => asSystem(documents.read({ collection }))).pipe(
    Effect.map(({ found }) => JSON.stringify(found))
  )
const waitingMails = stored("distri-auth-mails")

test("[AC35] [AC36] a mail that fails is sent again, and waits encrypted", function* () {
  const links: Array<string> = []
  const mail = ({ url }: BetterAuth.Mail) =>
    Client.use(({ documents }) => asSystem(documents.count("auth-user"))).pipe(
      Effect.andThen(() => (links.push(url) < 3 ? Effect.fail("no stamp") : Effect.void))
    )
  const { onNode, signUp } = yield* start(BetterAuth.make(Me, { ...strict, mail }))
  yield* signUp("ada")
  const waiting = yield* Effect.delay(onNode(waitingMails), "2 seconds")
  assert.include(waiting, "verify")
  assert.notInclude(waiting, new URL(links[0]!).searchParams.get("token")!)
  yield* Effect.sleep("5 seconds")
  assert.deepEqual(links, Array(3).fill(links[0]))
  assert.equal(yield* onNode(waitingMails), "[]")
})

test("[DA48] the log has no token of a mail whose failure quotes it", function* () {
  const tokens: Array<string> = []
  const mail = ({ url }: BetterAuth.Mail) => {
    tokens.push(new URL(url).pathname.split("/").at(-1)!)
    return Effect.fail(new Error(`blocked: ${url} ${encodeURIComponent(url)}`))
  }
  const { auth, logs, signUp } = yield* start(BetterAuth.make(Me, { emailAndPassword, mail }))
  yield* signUp("ada")
  yield* auth("/request-password-reset", { email })
  yield* Effect.sleep("2 seconds")
  assert.include(logs.join(), "blocked: ***")
  assert.notInclude(logs.join(), tokens.at(-1)!)
})

long(test)(
  "[AC35] one other node sends the mail of a node that has ended, and gives up in the end",
  function* () {
    const sent: Array<string> = []
    const make = (name: string) =>
      BetterAuth.make(Me, {
        ...strict,
        mail: ({ to }) => {
          if (to !== email) return Effect.void
          sent.push(name)
          return name === "first" ? Effect.never : Effect.fail("no stamp")
        }
      })
    const second = yield* start(make("other"))
    const third = yield* start(make("other"), { seeds: [second.address] })
    // In the simulator, a node looks for mails only once it has sent one.
    for (const [at, { signUp }] of [second, third].entries()) yield* signUp(`user${at}`)
    const scope = yield* Scope.make()
    const auth = make("first")
    const first = yield* Scope.provide(start(auth, { seeds: [second.address] }), scope)
    // A gateway would choose any node.
    yield* first.onNode(
      auth.use(({ api }) => api.signUpEmail({ body: { name: "ada", email, password } }))
    )
    yield* Scope.close(scope, Exit.void)
    const edit = (set: object) =>
      second.documents.execute({
        _tag: "UpdateDocuments",
        collection: "distri-auth-mails",
        filter: {},
        set: { ...set }
      })
    assert.deepEqual(sent, ["first"])
    yield* edit({ attempts: 18, due: new Date() })
    yield* Effect.sleep("2 seconds")
    assert.deepEqual(sent, ["first", "other"])
    yield* edit({ due: new Date() })
    yield* Effect.sleep("2 seconds")
    assert.lengthOf(sent, 3)
    assert.match(
      [...second.logs, ...third.logs].join(),
      /kind verify was not sent, and has failed permanently/
    )
    assert.equal(yield* second.onNode(waitingMails), "[]")
  }
)

function* withCodes() {
  const sent: Array<string> = []
  const codes = emailOTP({
    overrideDefaultEmailVerification: true,
    generateOTP: () => "the code",
    sendVerificationOTP: async ({ otp }) => void sent.push(otp)
  })
  const mail = ({ kind }: BetterAuth.Mail) => void sent.push(kind)
  return { sent, ...(yield* start(BetterAuth.make(Me, { ...strict, mail, plugins: [codes] }))) }
}

long(test)(
  "[AC27] [AC36] a plugin's code replaces the link, and is stored encrypted",
  function* () {
    const { auth, onNode, sent, signUp } = yield* withCodes()
    const { login } = yield* signUp("ada")
    assert.deepEqual(sent, ["the code"])
    const verify = (otp: string) => auth("/email-otp/verify-email", { email, otp }, login)
    assert.equal((yield* verify("another")).status, 400)
    assert.match(yield* onNode(stored("auth-verification")), /"sealed\.[\w-]+:1"/)
    assert.equal((yield* verify("the code")).status, 200)
  }
)

long(live)("[AC27] without mail, production warns or refuses; distri dev prints", function* () {
  const secret = DistriNode.secret()
  const strict = {
    secret,
    emailAndPassword: { ...emailAndPassword, requireEmailVerification: true }
  }
  vi.stubEnv("NODE_ENV", "")
  assert.match(
    (yield* start(BetterAuth.make(Me, { secret, emailAndPassword }))).logs.join(),
    /option mail/
  )
  assert.match(
    String(yield* Effect.exit(Effect.asVoid(start(BetterAuth.make(Me, strict))))),
    /nobody could log in/
  )
  vi.stubEnv("DISTRI_UNDER_DEV", "1")
  const mail = vi.fn()
  const auth = BetterAuth.make(Me, { ...strict, mail, baseURL: "https://app.example.com" })
  vi.unstubAllEnvs()
  const { logs, signUp } = yield* start(auth)
  yield* signUp("ada")
  assert.match(
    logs.join(),
    /mail to ada@example.com[^]*http:\/\/127.0.0.1:\d+\/api\/auth\/verify-email/
  )
  assert.isEmpty(mail.mock.calls)
})

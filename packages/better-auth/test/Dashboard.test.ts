/** What the dashboard and the command line do with accounts. */
import { apiKey } from "@better-auth/api-key"
import { Client, CloudNode, Service, User } from "@distri/core"
import { DistriNode } from "@distri/node"
import { assert, it } from "@effect/vitest"
import { organization } from "better-auth/plugins/organization"
import { Context, Effect, Layer, Logger, Schedule, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { vi } from "vitest"
import { commands } from "../../cli/test/inProcess.ts"
import { Dashboard, type DashboardOptions } from "../../dashboard/src/index.ts"
import { openPage, skipIfMissing } from "../../harness/chromium.ts"
import { long } from "../../harness/tags.ts"
import { BetterAuth } from "../src/index.ts"
import { emailAndPassword, live, Me, password, start } from "./program.ts"

const email = "ada@example.com"
const markup = `<img src=x onerror="document.title='run'">&amp;`

const clientOf = (address: string) =>
  Effect.map(Layer.build(Client.layer({ seeds: [address], operator: true })), Context.get(Client))

const startDashboard = (client: Client["Service"], options: DashboardOptions) =>
  Layer.build(Dashboard.layer({ listen: "127.0.0.1:0", ...options })).pipe(
    Effect.provideService(Client, client),
    Effect.map((context) => Context.get(context, Dashboard).url)
  )

/** `line` is a method and a path below `/api`. */
const send = (url: string, line: string, body?: string) =>
  Effect.promise(async () => {
    const [method, path] = line.split(" ") as [string, string]
    const response = await fetch(`${url}/api/${path}`, { method, ...(body && { body }) })
    return { status: response.status, json: (await response.json()) as any }
  })

const underDev: typeof BetterAuth.make = (user, options) => {
  vi.stubEnv("DISTRI_UNDER_DEV", "1")
  const auth = BetterAuth.make(user, options)
  vi.unstubAllEnvs()
  return auth
}

class Payer extends User.make("Payer", Schema.Struct({ id: Schema.String })) {}
class Pay extends Service.make("Pay", {
  user: Payer,
  payload: Schema.Struct({ cents: Schema.Int }),
  success: Schema.String,
  error: Schema.String
}) {}

const pay = Pay.toLayer(({ cents }) => {
  if (cents < 0) return Effect.die("broken")
  return cents === 0 ? Effect.fail("nothing to pay") : Payer.useSync(({ id }) => id)
})

const startWithoutAccounts = Effect.fnUntraced(function* () {
  const logs: Array<string> = []
  const logger = Logger.layer([Logger.make(({ message }) => logs.push(String(message)))])
  const options = { listen: "127.0.0.1:0", drainTimeout: 0, leaveOnStop: false }
  const node = Layer.provide(CloudNode.layer(RpcGroup.make(Pay), options), [pay, logger])
  const { address } = Context.get(yield* Layer.build(node), CloudNode)
  const url = yield* startDashboard(yield* clientOf(address), { allowEdits: true })
  return { logs, url, ...commands(`--address ${address}`) }
})

long(live)(
  "[DA42] the dashboard calls as an account, and changes one, only with allowEdits",
  function* () {
    const { address, documents, logs, signUp } = yield* start(
      BetterAuth.make(Me, { emailAndPassword })
    )
    const { id } = (yield* signUp("ada")).json.user
    const client = yield* clientOf(address)
    const readOnly = yield* startDashboard(client, { allowCalls: true })
    const changes = ["ban", "unban", "logout"].map((action) => `user/${action}?user=${id}`)
    for (const path of [
      ...changes,
      `call?service=Who&as=${id}`,
      `call?service=Who&user={"id":"a"}`
    ])
      assert.include((yield* send(readOnly, `POST ${path}`)).json.detail, "the option allowEdits")
    assert.include((yield* send(readOnly, "POST call?service=Who")).json.detail, "allowEdits")
    assert.lengthOf((yield* send(readOnly, `GET user?user=${email}`)).json.sessions, 1)
    assert.notInclude(logs.join(), "an operator")

    const url = yield* startDashboard(client, { allowEdits: true })
    const who = (query: string) => send(url, `POST call?service=Who&${query}`)
    assert.deepEqual(yield* who(`as=${email}`), { status: 200, json: email })
    assert.include(logs.join(), `calls "Who" as the user "${id}"`)
    assert.equal(yield* documents.count("auth-session"), 1)
    assert.include((yield* who("as=eve")).json, { status: 404, code: "AccountNotFound" })
    assert.include((yield* who("")).json.detail, "needs a user, and the call has none; choose")
    // Status 401 would log the operator out of the dashboard.
    assert.equal(
      (yield* who(`user=${JSON.stringify({ id, email, sessionId: "gone" })}`)).status,
      403
    )
    assert.equal((yield* send(url, `POST ${changes[0]}`)).json.ended, 1)
    assert.include((yield* who(`as=${id}`)).json.detail, "is banned")
  }
)

long(live)(
  "[DA43] without accounts, a call with a user is logged, and its failure is readable",
  function* () {
    const { error, logs, text, url } = yield* startWithoutAccounts()
    const ada = JSON.stringify({ id: "ada" })
    const call = (body: string, query = `user=${ada}`) =>
      Effect.map(send(url, `POST call?service=Pay&${query}`, body), ({ json }) => json)
    assert.equal(yield* call('{"cents":4711}'), "ada")
    assert.equal(yield* text(`call Pay {"cents":4711} --user ${ada}`), '"ada"')
    assert.deepEqual(
      logs.filter((line) => line.includes("operator")),
      Array(2).fill('an operator calls "Pay" as the user "ada"')
    )
    assert.include((yield* call('{"cents":0}')).detail, "nothing to pay")
    assert.match((yield* call('{"cents":"1"}')).detail, /at \["cents"\]/)
    const defect = yield* call('{"cents":-1}')
    assert.match(defect.reference, /^[\w-]+$/)
    assert.include(defect.detail, defect.reference)
    assert.include((yield* call("{}", "user=ada")).detail, "a JSON object with an id")
    assert.include((yield* call("{}", "as=ada")).detail, "has no accounts")
    assert.equal((yield* send(url, "GET users")).json.code, "NoAccounts")
    assert.include(yield* error("call Pay --as ada"), "no accounts, so --as finds nobody")
    assert.include(yield* error("users"), "give App.make the option accounts")
  }
)

long(live)(
  "[DA38] [DA42] distri users shows text as text, and distri call follows as a user",
  function* () {
    const auth = underDev(Me, { emailAndPassword, emailVerification: { sendOnSignUp: true } })
    const { address, auth: post, documents, signUp } = yield* start(auth)
    const { error, fail, json, succeed, text } = commands(`--address ${address}`)
    yield* post("/sign-up/email", { name: "Ada \u001b[2J\nstate    fake", email, password })
    yield* signUp("bob")
    for (const line of ["users", "users --search ada", `users show ${email}`]) {
      const shown = yield* text(line)
      assert.include(shown, email)
      assert.notInclude(shown, "\u001b")
      assert.notMatch(shown, /^state +fake/m)
    }
    assert.include((yield* succeed("users --limit 1")).stderr, "there are more")
    assert.lengthOf(yield* json("users --limit 1"), 1)
    assert.match(yield* text("users mails"), /ada@example.com +Verify your address +http/)
    assert.equal(yield* text(`call Who --as ${email}`), `"${email}"`)
    assert.include(yield* error("call Who"), "--as ID_OR_EMAIL")
    assert.include(yield* error("call Who --as eve"), "distri users --search")

    const lent = Effect.repeat(documents.count("auth-session"), {
      schedule: Schedule.spaced(10),
      until: (count) => count === 3
    })
    const [{ stderr }, banned] = yield* Effect.all(
      [fail(`call Who --live --as ${email}`), Effect.andThen(lent, text(`users ban ${email}`))],
      { concurrency: 2 }
    )
    assert.include(banned, `banned ${email}`)
    assert.match(stderr, /session of its user has ended/)
    assert.include((yield* json(`users unban ${email}`))[0], { email, isBanned: false })
    assert.equal(yield* text("users logout bob@example.com"), "ended 1 session of bob@example.com")
  }
)

/** Every text that a visitor or a program chooses is markup. */
const startWithMarkup = Effect.gen(function* () {
  const mail = { kind: markup, to: markup, subject: markup, text: markup }
  const sendVerificationEmail = async ({ url }: { url: string }) => {
    await BetterAuth.send({ ...mail, url })
    await BetterAuth.send({ ...mail, url: "javascript:document.title='run'" })
  }
  const auth = underDev(Me, {
    emailAndPassword,
    emailVerification: { sendOnSignUp: true, sendVerificationEmail },
    plugins: [organization(), apiKey({ maximumNameLength: 100, rateLimit: { enabled: false } })]
  })
  const { address, auth: post, documents, who } = yield* start(auth)
  const { login } = yield* post("/sign-up/email", { name: markup, email, password })
  yield* post("/organization/create", { name: markup, slug: "acme" }, login)
  yield* post("/api-key/create", { name: markup }, login)
  const texts = {
    user: { email: markup, role: markup },
    member: { role: markup },
    account: { providerId: markup },
    session: { ipAddress: markup, userAgent: markup }
  }
  for (const [model, set] of Object.entries(texts))
    yield* documents.execute({
      _tag: "UpdateDocuments",
      collection: `auth-${model}`,
      filter: {},
      set
    })
  const url = yield* startDashboard(yield* clientOf(address), { allowEdits: true })
  return { url, who: who(login) }
})

long(it.live)(
  "[DA38] [DA40] [DA41] the page shows markup as text, and logs out by keyboard",
  (context) => {
    skipIfMissing(context)
    return Effect.gen(function* () {
      const { url, who } = yield* startWithMarkup
      const { page, problems } = yield* openPage
      const shows = (selector: string, hasText: string) =>
        page.locator(selector, { hasText }).first().waitFor()
      const press = (name: string) => page.locator(`main button:text-is("${name}")`).press("Enter")
      const check = async () => {
        assert.equal(await page.locator("img, [href^=javascript]").count(), 0)
        assert.isTrue(await page.evaluate("document.documentElement.scrollWidth <= innerWidth"))
        assert.deepEqual(problems, [])
      }
      yield* Effect.promise(async () => {
        await page.emulateMedia({ reducedMotion: "reduce" })
        await page.setViewportSize({ width: 375, height: 800 })
        await page.goto(`${url}/#/users`)
        for (const at of [0, 1]) await page.locator("#mails summary").nth(at).press("Enter")
        await shows("#mails pre", markup)
        assert.equal(await page.locator("#mails a").getAttribute("rel"), "noreferrer")
        await page.fill("[name=search]", "nobody")
        await press("Search")
        await shows("#accounts", "No account matches")
        await page.goBack()
        await shows("#accounts .name", markup)
        assert.equal(await page.inputValue("[name=search]"), "")
        await check()

        await page.press("#accounts td a", "Enter")
        for (const id of ["account", "organizations", "sessions", "keys"])
          await shows(`#${id}`, markup)
        await check()
        page.once("dialog", (dialog) => dialog.dismiss())
        await press("Ban")
        assert.equal(await Effect.runPromise(who), markup)
        page.on("dialog", (dialog) => dialog.accept())
        await press("Log out")
        await shows("#sessions", "not logged in")
        assert.equal(await Effect.runPromise(who), 401)
        await press("Ban")
        await press("Unban")
        await shows("#account [role=status]", "Unbanned")
      })
    }).pipe(Effect.scoped, Effect.provide(DistriNode.layer))
  }
)

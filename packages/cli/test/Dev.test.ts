/** `distri dev` on the template, with real processes and a real browser. */
// @module-tag long
// @module-tag e2e
import { Client } from "@distri/core"
import { DistriNode } from "@distri/node"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Fiber, Layer } from "effect"
import * as fs from "node:fs"
import { join } from "node:path"
import { Visitors } from "../../../examples/starter/model.ts"
import { openBeside, openPage, type Page, skipIfMissing } from "../../harness/chromium.ts"
import { copyExample } from "../../harness/copyExample.ts"
import * as FreePorts from "../../harness/FreePorts.ts"
import { newFolder } from "../../harness/newFolder.ts"
import * as ProgramProcess from "../../harness/ProgramProcess.ts"
import { withSharedPage } from "../../harness/sharedPage.ts"

const starter = join(import.meta.dirname, "../../../examples/starter/main.ts")
const bin = join(import.meta.dirname, "../src/bin.ts")

it.live(
  "[DA6] [DA12] loses no request, and the page goes on, when the fault panel kills the leader",
  (context) => {
    skipIfMissing(context)
    return Effect.gen(function* () {
      const { folder } = yield* copyStarter
      const { addresses, printed } = yield* startDev(
        join(folder, "main.ts"),
        3,
        "--dashboard=127.0.0.1:0",
        "--build-page"
      )
      const { page, problems } = yield* openPage
      const dashboard = lastWord(yield* printed("Dashboard: "))
      const firstLeader = yield* printed("the leader is")
      const url = lastWord(yield* printed("open http"))
      const app = yield* Effect.promise(() => openBeside(page))
      const token = yield* signUp(url)
      let replies = 0
      let isDone = false
      const greet = Effect.map(post(url, "Greet", null, token), () => replies++)
      const caller = greet.pipe(Effect.delay("100 millis"), Effect.repeat({ until: () => isDone }))
      const load = yield* Effect.forkChild(Effect.replicateEffect(caller, 3, { concurrency: 3 }))

      yield* Effect.promise(async () => {
        await logIn(app, url)
        await page.goto(dashboard)
        await page.waitForSelector("#verdict[data-level=ok]")
        await page.click("#faults li:has(b:text('leader')) button:text('kill')")
        await page.waitForSelector(
          "#verdict[data-level=warning] :text('will stop if one more node fails')"
        )
        await app.click("button:text('Say hello')")
        await app.waitForSelector(":text('Hello, Earth!')")
      })
      assert.notEqual(lastWord(yield* printed("the leader is")), lastWord(firstLeader))
      yield* Effect.promise(async () => {
        await page.click("#faults button:text('start')")
        await page.waitForSelector("#verdict[data-level=ok]")
      })
      isDone = true
      yield* Fiber.join(load)
      assert.isEmpty(problems)
      const board = [{ name: "Earth", visits: replies + 1 }]
      assert.deepStrictEqual(yield* post(url, "Visits", null), board)
      yield* Effect.promise(() => app.waitForSelector(`li:text-is('Earth: ${replies + 1}')`))
      const client = Context.get(yield* Layer.build(Client.layer({ seeds: addresses })), Client)
      const direct = client.collection(Visitors).get("Earth", { timeout: "2 minutes" })
      assert.strictEqual((yield* Effect.flip(direct))._tag, "NotAuthorized")
    }).pipe(Effect.scoped, Effect.provide(DistriNode.layer))
  }
)

it.live(
  "[DA13] [DA19] [DA22] [DA23] a page follows its handlers, its components and the number of nodes, and stays logged in",
  (context) => {
    skipIfMissing(context)
    return Effect.gen(function* () {
      const { edit, folder } = yield* copyStarter
      const anyPorts = ["--dashboard=127.0.0.1:0", "--address=127.0.0.1:0", "--listen=127.0.0.1:0"]
      const { printed } = yield* start([bin, "dev", ...anyPorts], {}, folder)
      const { page, problems } = yield* openPage
      const dashboard = lastWord(yield* printed("Dashboard: "))
      const url = lastWord(yield* printed("open http"))
      const token = yield* signUp(url)
      const sees = (text: string) => Effect.promise(() => page.getByText(text).waitFor())
      const press = (text: string) => Effect.promise(() => page.click(`button:text('${text}')`))
      yield* Effect.promise(() => logIn(page, `${url}/a/deep/path`))
      yield* press("Say hello")
      yield* sees("Earth: 1")

      // Calls over HTTP and over the page's WebSocket go on throughout the reload.
      yield* Effect.promise(() => page.evaluate("window.isSamePage = true"))
      edit("handlers.ts", "Hello, ", "Welcome, ")
      let visits = 1
      yield* press("Say hello").pipe(
        Effect.andThen(Effect.suspend(() => sees(`Earth: ${++visits}`))),
        Effect.andThen(post(url, "Greet", null, token)),
        Effect.tap(() => sees(`Earth: ${++visits}`)),
        Effect.repeat({ until: (reply) => reply === "Welcome, Earth!" })
      )
      yield* printed("the change is in effect")
      yield* press("Say hello")
      yield* sees("Welcome, Earth!")
      yield* sees(`Earth: ${++visits}`)

      edit("handlers.ts", "Welcome, ", "Welcome, ${")
      assert.include(
        yield* printed("The program failed to start"),
        "The previous version is still running"
      )
      assert.match(yield* printed("handlers.ts:"), /handlers\.ts:\d+$/)
      assert.strictEqual(yield* post(url, "Greet", null, token), "Welcome, Earth!")
      yield* sees(`Earth: ${++visits}`)
      edit("handlers.ts", "Welcome, ${", "Welcome, ")
      yield* printed("the change is in effect")

      yield* Effect.promise(async () => {
        const panel = await page.context().newPage()
        await panel.goto(dashboard)
        await panel.click("button:text('Run 3 nodes')")
        await panel.waitForSelector("#faults :text('node-3')")
      })
      yield* printed("open http")
      yield* press("Say hello")
      yield* sees(`Earth: ${++visits}`)
      assert.isTrue(yield* Effect.promise(() => page.evaluate("window.isSamePage")))

      edit("page/main.tsx", "Say hello", "Wave")
      yield* press("Wave")
      yield* sees(`Earth: ${++visits}`)
      assert.isEmpty(problems)

      for (const file of [".env", "cloud.key", ".distri/3-nodes/salt", "auth.ts", "page/.env"])
        for (const path of [`/@fs${folder}/${file}`, `/@fs${folder}/${file}?raw`, `/${file}`]) {
          const text = yield* Effect.promise(() => fetch(url + path).then((reply) => reply.text()))
          assert.notInclude(text, fs.readFileSync(join(folder, file), "utf8").slice(0, 20), path)
        }
    }).pipe(Effect.scoped)
  }
)

describe("the template, unchanged", () => {
  const test = withSharedPage(
    Effect.gen(function* () {
      const { folder } = yield* copyStarter
      const anyPorts = ["--dashboard=127.0.0.1:0", "--address=127.0.0.1:0", "--listen=127.0.0.1:0"]
      const { printed } = yield* start([bin, "dev", ...anyPorts], {}, folder)
      const dashboard = lastWord(yield* printed("Dashboard: "))
      return { dashboard, url: lastWord(yield* printed("open http")) }
    })
  )

  test("[DA18] the page explains a failed sign-up or logout in plain words", async (given) => {
    const { page, press, shows, url } = given
    const signUpAs = async (name: string, email: string) => {
      for (const [field, text] of Object.entries({ ...account, name, email }))
        await page.fill(`[name=${field}]`, text)
      await press("Sign up")
    }
    await page.goto(url)
    await signUpAs("  ", "robert.the.builder@example.test")
    await shows("[role=alert]", "Enter your name.")
    const isCutOff = "(({ scrollWidth, clientWidth }) => scrollWidth > clientWidth)"
    assert.isFalse(await page.evaluate(`${isCutOff}(document.querySelector("[name=email]"))`))
    await signUpAs("Bob", "bob@localhost")
    await shows("[role=alert]", /^Invalid email address$/)
    await press("I have an account")
    await shows("button", "Log in")
    assert.strictEqual(await page.textContent("[role=alert]"), "")
    await press("I am new")
    await signUpAs(" Bob ", "bob@example.test")
    await press("Say hello")
    await shows("p", "Hello, Bob!")
    await page.route("**/api/**", (route) => route.abort())
    await press("Log out")
    await shows("[role=alert]", "The server is not available. Try again.")
  })

  test("[DA65] the banner names a switch to three nodes, until they are ready", async (given) => {
    const { dashboard, page, press, shows } = given
    await page.goto(dashboard)
    await shows("#verdict[data-level=ok]", "Writes are available")
    await page.evaluate(`window.banners = new Set()
      const banner = document.querySelector("#verdict [role=status]")
      new MutationObserver(() => banners.add(banner.innerText))
        .observe(banner, { subtree: true, characterData: true })`)
    await press("Run 3 nodes")
    await shows("#verdict[data-level=warning]", "Switching to 3 nodes")
    await shows("#verdict[data-level=ok]", "One more node can fail safely")
    assert.sameMembers(await page.locator("#nodes td.state").allInnerTexts(), [
      "leader",
      "voter",
      "voter"
    ])
    assert.deepEqual(await page.evaluate("[...banners].slice(0, 2)"), [
      "Switching to 3 nodes…",
      "Writes are available. One more node can fail safely."
    ])
    assert.notInclude(await page.innerText("#events"), "No node answers")
  })
})

it.live("[DA19] [DA21] threads follow a change, and keep the old code if the new one fails", () =>
  Effect.gen(function* () {
    const { edit, folder } = yield* copyStarter
    for (const [file, text] of Object.entries(threadedProgram))
      fs.writeFileSync(join(folder, file), text)
    const { printed } = yield* startDev(join(folder, "main.ts"), 1, "--dashboard=127.0.0.1:0")
    const url = lastWord(yield* printed("open http"))
    const say = Effect.map(post(url, "Say", null), String)
    const pid = lastWord(yield* say)

    edit("word.ts", '"one"', '"two"')
    yield* printed("a thread has ended")
    yield* printed("the change is in effect")
    assert.strictEqual(yield* say, `two from ${pid}`)

    edit("say.ts", "Effect.void", 'Effect.die(new Error("no model"))')
    assert.include(
      yield* printed("The program failed to start"),
      "The previous version is still running"
    )
    yield* printed("no model")
    assert.strictEqual(yield* say, `two from ${pid}`)

    edit("word.ts", '"two"', '"two')
    assert.include(
      yield* printed("The program failed to start"),
      "The previous version is still running"
    )
    yield* printed("word.ts:1")
    assert.strictEqual(yield* say, `two from ${pid}`)

    fs.writeFileSync(
      join(folder, "say.ts"),
      threadedProgram["say.ts"].replace('" from "', '" by "')
    )
    edit("word.ts", '"two', '"two"')
    yield* printed("the change is in effect")
    assert.strictEqual(yield* say, `two by ${pid}`)
  }).pipe(Effect.scoped)
)

it.live("without a gateway, --listen is for the dashboard; the secret of 0.1.0 stays", () =>
  Effect.gen(function* () {
    const [main, data] = [join(yield* newFolder, "main.mjs"), yield* newFolder]
    fs.writeFileSync(main, "setInterval(() => console.log('has:', process.env.DISTRI_SECRET), 50)")
    fs.mkdirSync(join(data, "3-nodes"))
    fs.writeFileSync(join(data, "3-nodes", "secret"), "a".repeat(64))
    const { printed } = yield* startDev(main, 1, `--data=${data}`)
    assert.notMatch(yield* printed("Dashboard: "), /:7300$/)
    assert.strictEqual(lastWord(yield* printed("has: ")), "a".repeat(64))
  }).pipe(Effect.scoped)
)

it.live("in production, one process is the node and the gateway", () =>
  Effect.gen(function* () {
    const [address] = yield* FreePorts.find(1)
    const { printed, stop } = yield* start([starter], {
      NODE_ENV: "production",
      // The inherited value is the folder of third-party data.
      DISTRI_DATA: yield* newFolder,
      DISTRI_STORAGE: yield* newFolder,
      DISTRI_NODES: address,
      DISTRI_HTTP: "127.0.0.1:0",
      DISTRI_SECRET: "s".repeat(32)
    })
    const url = lastWord(yield* printed("the gateway listens on"))
    const token = yield* signUp(url)
    assert.strictEqual(yield* post(url, "Greet", null, token), "Hello, Earth!")
    assert.strictEqual(yield* stop, "status 0")
  }).pipe(Effect.scoped)
)

const threadedProgram = {
  "word.ts": `export const word: string = "one"`,
  "say.ts": `
    import { Service } from "distri"
    import { Threads } from "distri/node"
    import { Effect, Schema } from "effect"
    import { word } from "./word.ts"
    export class Say extends Service.make("Say", { success: Schema.String }) {}
    const handler = () => Effect.succeed(word + " from " + process.ppid)
    export const say = Threads.layer(import.meta.url, [Say], Say.toLayer(Effect.as(Effect.void, handler)), { threads: 1 })`,
  "main.ts": `
    import { App } from "distri/app"
    import { serve } from "distri/serve"
    import { Say, say } from "./say.ts"
    import { subscribe } from "node:diagnostics_channel"
    subscribe("child_process", ({ process: worker }) => worker.on("exit", () => console.log("a thread has ended")))
    serve(App.make({ name: "threaded", api: [Say], handlers: [say] }))`
}

const account = { name: "Earth", email: "earth@example.test", password: "blue marble" }
const lastWord = (line: string) => line.split(" ").at(-1)!

const logIn = async (page: Page, url: string) => {
  await page.goto(url)
  await page.click("button:text('I have an account')")
  await page.fill("[placeholder=email]", account.email)
  await page.fill("[placeholder=password]", account.password)
  await page.click("button:text('Log in')")
  await page.waitForSelector("button:text('Log out')")
}

/** A copy that has secrets, no build of its page, and the packages of the original. */
const copyStarter = Effect.map(newFolder, (made) => {
  const folder = fs.realpathSync(made)
  copyExample("starter", folder)
  for (const file of [".env", "page/.env", "cloud.key"])
    fs.writeFileSync(join(folder, file), "SECRET=nobody may read this")
  const edit = (file: string, text: string, replacement: string) => {
    const source = fs.readFileSync(join(folder, file), "utf8")
    assert.include(source, text)
    fs.writeFileSync(
      join(folder, file),
      source.replace(text, () => replacement)
    )
  }
  return { edit, folder }
})

const signUp = (url: string) =>
  Effect.promise(async () => {
    const headers = { "content-type": "application/json", origin: url }
    const body = JSON.stringify(account)
    const response = await fetch(`${url}/api/auth/sign-up/email`, { method: "POST", headers, body })
    return response.headers.get("set-auth-token") ?? assert.fail(await response.text())
  })

const post = (url: string, service: string, payload: unknown, token?: unknown) =>
  Effect.promise(async (): Promise<unknown> => {
    // On a busy machine, the default timeout is too short.
    const headers = {
      "request-timeout": "120s",
      ...(!!token && { authorization: `Bearer ${token}` })
    }
    const body = JSON.stringify(payload)
    const response = await fetch(`${url}/call/${service}`, { method: "POST", headers, body })
    if (!response.ok) assert.fail(await response.text())
    return response.json()
  })

const startDev = Effect.fnUntraced(function* (
  main: string,
  count: number,
  ...flags: ReadonlyArray<string>
) {
  const addresses = yield* FreePorts.find(count)
  const args = [bin, "dev", main, `--address=${addresses}`, "--listen=127.0.0.1:0", ...flags]
  return { addresses, ...(yield* start(args)) }
})

const start = Effect.fnUntraced(function* (
  args: ReadonlyArray<string>,
  env?: NodeJS.ProcessEnv,
  cwd?: string
) {
  const dev = yield* ProgramProcess.startCommand(process.execPath, ["--no-warnings", ...args], {
    cwd: cwd ?? (yield* newFolder),
    env: { ...process.env, ...env },
    stopSignal: "SIGTERM"
  })
  yield* Effect.addFinalizer((exit) =>
    exit._tag === "Failure" ? Effect.log(dev.output()) : Effect.void
  )
  /** Waits for the next line with this text. */
  const printed = (text: string) =>
    Effect.promise(async () => {
      const [line] = await dev.printed(new RegExp(`^.*(${text}| exited ).*(?=\\n)`, "m"))
      if (line.includes(" exited ")) assert.fail(dev.output())
      return line
    })
  return { printed, stop: Effect.promise(dev.stop) }
})

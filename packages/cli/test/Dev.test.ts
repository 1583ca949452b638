/** `distri dev` on the template, with real processes and a real browser. */
import { Client } from "@distri/core"
import { DistriNode } from "@distri/node"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Fiber, Layer } from "effect"
import * as fs from "node:fs"
import { join } from "node:path"
import { Visitors } from "../../../examples/starter/model.ts"
import { openPage, skipIfMissing } from "../../harness/chromium.ts"
import * as FreePorts from "../../harness/FreePorts.ts"
import { newFolder } from "../../harness/newFolder.ts"
import * as ProgramProcess from "../../harness/ProgramProcess.ts"

const starter = join(import.meta.dirname, "../../../examples/starter/main.ts")

it.live(
  "[DA6] [DA12] loses no request, and the page goes on, when the fault panel kills the leader @long",
  (context) => {
    skipIfMissing(context)
    return Effect.gen(function* () {
      const { addresses, printed } = yield* startDev(starter, "--dashboard=127.0.0.1:0")
      const { page, problems } = yield* openPage
      const dashboard = lastWord(yield* printed("Dashboard: "))
      const firstLeader = yield* printed("the leader is")
      const url = lastWord(yield* printed("open http"))
      const app = yield* Effect.promise(() => page.context().browser()!.newPage())
      app.setDefaultTimeout(0)
      const token = yield* signUp(url)
      let replies = 0
      let isDone = false
      const greet = Effect.map(post(url, "Greet", null, token), () => replies++)
      const caller = greet.pipe(Effect.delay("100 millis"), Effect.repeat({ until: () => isDone }))
      const load = yield* Effect.forkChild(Effect.replicateEffect(caller, 3, { concurrency: 3 }))

      yield* Effect.promise(async () => {
        await app.goto(url)
        await app.click("button:text('I have an account')")
        await app.fill("[placeholder=email]", account.email)
        await app.fill("[placeholder=password]", account.password)
        await app.click("button:text('Log in')")
        await page.goto(dashboard)
        await page.waitForSelector("#verdict[data-level=ok]")
        await page.click("#faults li:has(b:text('leader')) button:text('kill')")
        await page.waitForSelector(
          "#verdict[data-level=warning] :text('No other node may be lost')"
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
  },
  240_000
)

it.live("without a gateway, --listen is for the dashboard; the secret of 0.1.0 stays @long", () =>
  Effect.gen(function* () {
    const [main, data] = [join(yield* newFolder, "main.mjs"), yield* newFolder]
    fs.writeFileSync(main, "setInterval(() => console.log('has:', process.env.DISTRI_SECRET), 50)")
    fs.mkdirSync(join(data, "3-nodes"))
    fs.writeFileSync(join(data, "3-nodes", "secret"), "a".repeat(64))
    const { printed } = yield* startDev(main, `--data=${data}`)
    assert.notMatch(yield* printed("Dashboard: "), /:7300$/)
    assert.strictEqual(lastWord(yield* printed("has: ")), "a".repeat(64))
  }).pipe(Effect.scoped)
)

it.live("in production, one process is the node and the gateway @long", () =>
  Effect.gen(function* () {
    const [address] = yield* FreePorts.find(1)
    const { printed, stop } = yield* start([starter], {
      NODE_ENV: "production",
      // The inherited value is the folder of third-party data.
      DISTRI_DATA: yield* newFolder,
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

const account = { name: "Earth", email: "earth@example.test", password: "blue marble" }
const lastWord = (line: string) => line.split(" ").at(-1)!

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

const startDev = Effect.fnUntraced(function* (main: string, ...flags: ReadonlyArray<string>) {
  const addresses = yield* FreePorts.find(3)
  const bin = join(import.meta.dirname, "../src/bin.ts")
  const args = [bin, "dev", main, `--address=${addresses}`, "--listen=127.0.0.1:0", ...flags]
  return { addresses, ...(yield* start(args)) }
})

const start = Effect.fnUntraced(function* (args: ReadonlyArray<string>, env?: NodeJS.ProcessEnv) {
  const dev = yield* ProgramProcess.startCommand(process.execPath, ["--no-warnings", ...args], {
    cwd: yield* newFolder,
    env: { ...process.env, ...env },
    stopSignal: "SIGTERM"
  })
  /** Waits for the next line with this text. */
  const printed = (text: string) =>
    Effect.promise(async () => {
      const [line] = await dev.printed(new RegExp(`^.*(${text}| exited ).*(?=\\n)`, "m"))
      if (line.includes(" exited ")) assert.fail(dev.output())
      return line
    })
  return { printed, stop: Effect.promise(dev.stop) }
})

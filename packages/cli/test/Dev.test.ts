/** `distri dev` on the template, with real processes and a real browser. */
import { Client } from "@distri/core"
import { DistriNode } from "@distri/node"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Fiber, Layer } from "effect"
import { spawn } from "node:child_process"
import { once } from "node:events"
import * as fs from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { createInterface } from "node:readline"
import { Greet, Visits } from "../../../examples/starter/api.ts"
import { Visitors } from "../../../examples/starter/app.ts"
import { openPage, skipIfMissing } from "../../gateway/test/chromium.ts"
import * as FreePorts from "../../node/test/torture/FreePorts.ts"

it.live(
  "[DA6] loses no request when the fault panel kills the leader",
  (context) => {
    skipIfMissing(context)
    return Effect.gen(function* () {
      const { addresses, printed } = yield* startDev
      const { page, problems } = yield* openPage
      const url = (yield* Effect.promise(() => printed("Dashboard: "))).split(" ")[1]!
      yield* Effect.promise(() => printed("all nodes run"))
      const { call, collection } = Context.get(
        yield* Layer.build(Client.layer({ seeds: addresses })),
        Client
      )
      // On a busy machine, the default timeout of 10 s is too short.
      const options = { timeout: "2 minutes" } as const
      const replies: Array<string> = []
      let isDone = false
      const greet = Effect.map(call(Greet, { name: "Earth" }, options), (reply) =>
        replies.push(reply)
      )
      yield* greet
      const caller = greet.pipe(Effect.delay("100 millis"), Effect.repeat({ until: () => isDone }))
      const load = yield* Effect.forkChild(Effect.replicateEffect(caller, 3, { concurrency: 3 }))

      yield* Effect.promise(async () => {
        await page.goto(url)
        await page.waitForSelector("#verdict[data-level=ok]")
        await page.click("#faults li:has(b:text('leader')) button:text('kill')")
        await page.waitForSelector(
          "#verdict[data-level=warning] :text('No other node may be lost')"
        )
        await page.click("#faults button:text('start')")
        await page.waitForSelector("#verdict[data-level=ok]")
      })
      isDone = true
      yield* Fiber.join(load)
      assert.isEmpty(problems)
      assert.strictEqual(yield* call(Visits, { name: "Earth" }, options), replies.length)
      const direct = yield* Effect.flip(collection(Visitors).get("Earth", options))
      assert.strictEqual(direct._tag, "NotAuthorized")
    }).pipe(Effect.scoped, Effect.provide(DistriNode.layer))
  },
  240_000
)

const startDev = Effect.gen(function* () {
  const starter = join(import.meta.dirname, "../../../examples/starter/main.ts")
  const cwd = fs.mkdtempSync(join(tmpdir(), "distri-dev-"))
  yield* Effect.addFinalizer(() => Effect.sync(() => fs.rmSync(cwd, { recursive: true })))

  const addresses = yield* FreePorts.find(3)
  const args = [
    join(import.meta.dirname, "../src/bin.ts"),
    "dev",
    starter,
    `--address=${addresses}`,
    "--listen=127.0.0.1:0"
  ]
  const child = spawn(process.execPath, ["--no-warnings", ...args], {
    cwd,
    stdio: ["ignore", "pipe", "inherit"]
  })
  const exited = once(child, "exit")
  yield* Effect.addFinalizer(() => Effect.promise(() => (child.kill(), exited)))
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]()
  const output: Array<string> = []

  /** Waits for the next line with this text. */
  const printed = async (text: string): Promise<string> => {
    const { done, value } = await lines.next()
    output.push(value ?? "")
    if (done || value.includes(" exited ")) assert.fail(output.join("\n"))
    return value.includes(text) ? value : printed(text)
  }
  return { addresses, printed }
})

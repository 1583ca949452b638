/** The page of `board/` in Chromium, behind a proxy that cuts and delays. `SCREENSHOTS=FOLDER` saves pictures. */
// @module-tag long
// @module-tag e2e
import { Client, CloudNode, type Service } from "@distri/core"
import type { Address } from "@distri/rpc/transport/Address"
import { Gateway } from "@distri/gateway"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { join } from "node:path"
import { Platform } from "../../gateway/test/support.ts"
import * as Chromium from "../../harness/chromium.ts"
import { newFolder } from "../../harness/newFolder.ts"
import { Link } from "../../harness/relay/Link.ts"
import * as Relay from "../../harness/relay/Relay.ts"
import { Api, Me, Post, Remove, Saved } from "./board/api.ts"
import { handlers } from "./board/handlers.ts"
import type { Render } from "./board/page.ts"

const test = (name: string, body: (tab: Effect.Success<typeof start>) => Promise<void>) =>
  it.live(`${name}`, (context) => {
    Chromium.skipIfMissing(context)
    return Effect.flatMap(start, (tab) =>
      Effect.promise(async () => {
        await tab.until({ connection: "connected", note: "empty" })
        await body(tab)
        const folder = process.env["SCREENSHOTS"]
        if (folder)
          await tab.page.screenshot({ path: join(folder, `${name.replace(/\W+/g, "_")}.png`) })
        assert.deepStrictEqual(tab.problems, [])
      })
    ).pipe(Effect.scoped, Effect.provide(Platform))
  })

test("[UI20] load more has no gap and no double during inserts and deletes", async (tab) => {
  const rows = new Set<number>()
  const versions = [""]
  const toggle = (n: number) => {
    const service = rows.delete(n) ? Remove : (rows.add(n), Post)
    versions.push([...rows].toSorted((a, b) => b - a).join(" "))
    return tab.call(service, n)
  }
  for (let n = 0; n < 80; n += 2) await toggle(n)
  for (let round = 0; round < 12; round++) {
    await tab.page.getByText("Load more").click()
    if (round % 4 === 1) tab.reset()
    // So many at the top that the first page is split.
    for (let n = 0; n < 10; n++) await toggle(100 + 10 * round + n)
    for (const n of [76 - 4 * round, 77 - 2 * round]) await toggle(n)
  }
  const button = tab.page.locator("div > button:enabled")
  while ((await button.textContent()) === "Load more") await button.click()
  await tab.until({ posts: versions.at(-1)! })
  let version = 0
  for (const { posts } of await tab.renders()) {
    if (version === 0 && posts === "loading") continue
    version = versions.findIndex((all, at) => at >= version && `${all} `.startsWith(`${posts} `))
    assert.isAtLeast(version, 0, posts)
  }
})

for (const input of ["plain", "optimistic"]) {
  test(`[UI6] typing is stored in order across cuts: ${input}`, async (tab) => {
    const type = (keys: string) =>
      tab.page.getByPlaceholder(input).pressSequentially(keys, { delay: 25 })
    await type("he")
    tab.loseReplies()
    await type("llo")
    await tab.goOffline()
    await type(", wo")
    tab.goOnline()
    await type("rld, and")
    tab.reset()
    await type(" all others")
    await tab.until({ calls: "idle idle" })
    const text = "hello, world, and all others"
    const typed = Array.from(text, (_, at) => text.slice(0, at + 1))
    assert.deepStrictEqual(await tab.call(Saved, undefined), typed)
    const shown = (await tab.renders()).map(({ note }) => typed.indexOf(note))
    assert.deepStrictEqual(
      shown,
      shown.toSorted((a, b) => a - b)
    )
    assert.strictEqual(shown.at(-1), typed.length - 1)
  })

  test(`[UI3] [UI5] a note that waits offline is not the next user's: ${input}`, async (tab) => {
    const field = tab.page.getByPlaceholder(input)
    await field.fill("secret 1")
    await tab.until({ note: "secret 1", calls: "idle idle" })
    await tab.goOffline()
    await field.fill("secret 2")
    await tab.page.getByText("Change user").click()
    // The dial that has begun fails too, so the next one asks for a token again.
    tab.reset()
    tab.goOnline()
    await tab.until({ user: "bob", connection: "connected", note: "empty" })
    for (const { calls, user } of await tab.renders())
      if (user === "bob") assert.strictEqual(calls, "idle idle")
    await field.fill("of bob")
    await tab.page.waitForFunction("waiting.size === 0")
    assert.deepStrictEqual(await tab.call(Saved, undefined, "bob"), ["of bob"])
    assert.oneOf(`${await tab.call(Saved, undefined)}`, ["secret 1", "secret 1,secret 2"])
    const ofBob = (await tab.renders()).filter(({ user }) => user === "bob")
    assert.notInclude(JSON.stringify(ofBob) + (await tab.page.content()), "secret")
  })
}

const delayMs = 30

const start = Effect.gen(function* () {
  const files = yield* newFolder
  const root = join(import.meta.dirname, "board")
  const { build } = yield* Effect.promise(() => import("vite"))
  yield* Effect.promise(() =>
    build({ root, configFile: false, logLevel: "silent", build: { outDir: files } })
  )
  const listen = "127.0.0.1:0"
  const servers = yield* Gateway.layer({
    listen,
    files,
    services: Api,
    stopDelay: 0,
    authenticate: ({ token }) => Effect.succeed(token ? { id: token } : undefined)
  }).pipe(
    Layer.provideMerge(CloudNode.layer(Api, { listen })),
    Layer.provide(handlers),
    Layer.build
  )
  const seeds = [Context.get(servers, CloudNode).address]
  const client = Context.get(yield* Layer.build(Client.layer({ seeds })), Client)

  const [forth, back] = [new Link(), new Link()]
  const gateway = new URL(Context.get(servers, Gateway).url).host as Address
  const { address, reset } = yield* Relay.make(gateway, forth, back)
  const setCut = (isCut: boolean) => [forth, back].forEach((link) => link.set(isCut, delayMs))
  const { page, problems } = yield* Chromium.openPage
  yield* Effect.promise(() => page.goto(`http://${address}`))
  setCut(false)

  const renders = () => page.evaluate<Array<Render>>("renders")
  const until = async (wanted: Partial<Render>) => {
    const holds = `Object.entries(${JSON.stringify(wanted)}).every(([id, text]) => renders.at(-1)?.[id] === text)`
    await page
      .waitForFunction(holds)
      .catch(async () => assert.include((await renders()).at(-1), wanted))
  }
  return {
    page,
    problems,
    renders,
    reset,
    until,
    loseReplies: () => back.set(true, delayMs),
    goOffline: () => (setCut(true), reset(), until({ connection: "connecting" })),
    goOnline: () => setCut(false),
    /** Past the proxy. */
    call: (service: Service.Any, payload: unknown, id = "ada") =>
      Effect.runPromise(client.call(service, payload).pipe(Me.as({ id })) as Effect.Effect<unknown>)
  }
})

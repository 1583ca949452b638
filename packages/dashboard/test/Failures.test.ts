// @module-tag e2e
import { Client, CloudNode, Service, User } from "@distri/core"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, Logger, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { Platform } from "../../gateway/test/support.ts"
import { openPage, skipIfMissing } from "../../harness/chromium.ts"
import { long } from "../../harness/tags.ts"
import { accessibilityViolations } from "./accessibility.ts"
import { markup, send, startDashboard, token } from "./support.ts"

const Me = User.make("Me", Schema.Struct({ id: Schema.String }))
class Book extends Service.make("Book", { user: Me }) {}

const book = Book.toLayer(() =>
  Effect.andThen(
    Effect.logWarning(`few seats ${markup}`),
    Effect.sync((): void => {
      const [error] = [`x\n    at ${markup}`].map((text) => new Error(text))
      throw new Error(markup, { cause: error })
    })
  )
)

const start = Effect.gen(function* () {
  const node = CloudNode.layer(RpcGroup.make(Book), { listen: "127.0.0.1:0", name: "a" })
  const context = yield* Layer.build(Layer.provide(node, [book, Logger.layer([])]))
  const seeds = [Context.get(context, CloudNode).address]
  const client = Context.get(yield* Layer.build(Client.layer({ seeds, operator: true })), Client)
  const fail = (id: string) => Effect.flip(client.call(Book, undefined)).pipe(Me.as({ id }))
  return { client, fail, url: yield* startDashboard(client, { token }) }
})

it.live("[DA36] lists failures only after a login, and refuses a bad cursor", () =>
  Effect.gen(function* () {
    const { fail, url } = yield* start
    yield* fail("u1")
    const login = { authorization: `Bearer ${token}` }
    assert.match(yield* send(url, "GET failures"), /^401/)
    assert.match(yield* send(url, "GET failures?kind=defect", login), /^200 .*"user":"u1"/)
    assert.match(yield* send(url, "GET failures?after=1", login), /^400/)
  }).pipe(Effect.provide(Platform))
)

long(it.live)(
  "[DA36] follows failures, finds one by its message, and shows markup as text",
  (context) => {
    skipIfMissing(context)
    return Effect.gen(function* () {
      const { client, fail, url } = yield* start
      const { message } = yield* fail(markup)
      const { page, problems } = yield* openPage
      const shows = (selector: string, hasText: string) =>
        page.locator(`#failures ${selector}`, { hasText }).first().waitFor()
      yield* Effect.promise(async () => {
        await page.emulateMedia({ reducedMotion: "reduce" })
        await page.goto(`${url}/#/failures`)
        await page.fill("[name=token]", token)
        await page.keyboard.press("Enter")
        await shows(".message", `few seats ${markup}`)
        await Effect.runPromise(Effect.andThen(fail("u2"), fail("u2")))
        await Effect.runPromise(Effect.flip(client.call(Book, undefined)))
        await shows("li:has(a[href='#/users/u2'])", "2 times")
        await shows("li:first-child", "it needs a user")

        await page.fill("[name=reference]", message)
        await page.keyboard.press("Enter")
        await page.waitForFunction(`document.querySelectorAll("#failures li").length === 1`)
        await shows(".frame.own", "Failures.test.ts")
        await shows(".frame.muted", "<anonymous>")
        await shows("a[href^='#/users/']", markup)
        await page.locator("a:text-is('Failures of this user')").press("Enter")
        await shows(".chosen", markup)
        await page.locator(".message", { hasText: "Error:" }).press("Enter")
        await shows("pre", markup)
        await page.setViewportSize({ width: 375, height: 900 })
        assert.isAtMost(await page.evaluate<number>("document.documentElement.scrollWidth"), 375)
        assert.strictEqual(await page.locator("img").count(), 0)
        assert.deepStrictEqual([...problems, ...(await accessibilityViolations(page))], [])

        await page.goto(`${url}/#/failures?reference=0badc0de`)
        await shows("[role=status]", "keeps only its recent failures")
      })
    }).pipe(Effect.scoped, Effect.provide(Platform))
  }
)

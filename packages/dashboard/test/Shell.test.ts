// @module-tag long
// @module-tag e2e
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { openPage, type Page, skipIfMissing } from "../../harness/chromium.ts"
import { Platform } from "../../gateway/test/support.ts"
import { accessibilityViolations } from "./accessibility.ts"
import { startRunner } from "./runner.ts"
import { markup, startDashboard, token } from "./support.ts"

const href = (segments: ReadonlyArray<string>) => `#/${segments.map(encodeURIComponent).join("/")}`
const runAddress = href(["work", `Order ${markup}`, "r1"])

/** Runs `body` with a browser and the URL of a dashboard that needs a token. */
const browserTest = (name: string, body: (page: Page, url: string) => Promise<void>) =>
  it.live(`${name}`, (context) => {
    skipIfMissing(context)
    return Effect.gen(function* () {
      const { client } = yield* startRunner()
      const url = yield* startDashboard(client, { token, allowEdits: true, interval: 100 })
      const { page, problems } = yield* openPage
      yield* Effect.promise(() => body(page, `${url}/`))
      assert.isEmpty(problems)
    }).pipe(Effect.scoped, Effect.provide(Platform))
  })

const shows = (page: Page, selector: string, hasText: string) =>
  page.locator(selector, { hasText }).first().waitFor()

const logIn = async (page: Page, url: string) => {
  await page.goto(`${url}#token=${token}`)
  await page.waitForSelector("#nodes")
}

browserTest("[DA25] an address survives a login, a reload, and Back", async (page, url) => {
  await page.goto(url + runAddress)
  await page.fill("[name=token]", token)
  await page.keyboard.press("Enter")
  await shows(page, ".steps", "declined")
  await page.click("nav >> text=Services")
  await page.click("a:text-is('Echo')")
  await page.reload()
  await shows(page, "#service h2", "Echo")
  assert.match(await page.title(), /^Echo · Services · /)
  assert.strictEqual(await page.textContent("nav [aria-current=page]"), "Services")
  await page.goBack()
  await page.waitForSelector("#services")
  await page.goBack()
  await shows(page, ".steps", "declined")
  await page.click("button:text-is('r1')")
  await page.waitForSelector(".steps", { state: "detached" })
  await page.goBack()
  await page.waitForSelector(".steps")

  for (const [segments, says] of [
    [[markup], "There is no page"],
    [["services", markup], "No node offers the service"],
    [["work", markup], "There is no workflow"]
  ] as const) {
    await page.goto(url + href(segments))
    await shows(page, "main", `${says} "${markup}"`)
  }
  await page.goto(`${url}#/constructor`)
  await shows(page, "h1", "Page not found")
})

browserTest("[DA25] a link with a token logs in, also in an open tab", async (page, url) => {
  await logIn(page, url)
  assert.strictEqual(page.url(), url)
  await page.click("nav >> text=Work")
  await page.click("text=Log out")
  await page.waitForSelector("#login")
  await page.evaluate(`location.hash = "token=${token}"`)
  await page.waitForSelector("#queues")
  assert.strictEqual(page.url(), `${url}#/work`)
})

browserTest(
  "[DA26] the pages work by keyboard, in both colours, and at 375 px",
  async (page, url) => {
    await logIn(page, url)
    const focusAfter = async (...keys: ReadonlyArray<string>) => {
      for (const key of keys) await page.keyboard.press(key)
      return page.textContent(":focus")
    }
    assert.strictEqual(await focusAfter("Tab"), "Skip to the content")
    assert.strictEqual(await focusAfter("Enter", "Tab"), "Freeze tables")
    assert.strictEqual(page.url(), url)
    assert.strictEqual(await focusAfter(...Array(4).fill("Shift+Tab")), "Services")
    // A poll may redraw the page after the address has changed, and before the page gets that event.
    await page.evaluate(`navigation.addEventListener("currententrychange", ({ navigationType }) =>
      navigationType === "push" && document.dispatchEvent(new Event("visibilitychange")))`)
    await page.keyboard.press("Enter")
    await shows(page, "h1:focus", "Services")
    // The link leaves with the list.
    await page.press("a:text-is('Echo')", "Enter")
    await page.waitForSelector("main:has(#call) h1:focus")

    for (const [address, content] of [
      ["#/health", "#nodes"],
      ["#/services", "#usage :text('option operator')"],
      ["#/services/Echo", "#call form"],
      [runAddress, ".steps"]
    ] as const) {
      await page.goto(url + address)
      await page.waitForSelector(content)
      for (const [colorScheme, width] of [
        ["light", 1280],
        ["dark", 375]
      ] as const) {
        // Otherwise axe may measure a contrast while the verdict changes its colour.
        await page.emulateMedia({ colorScheme, reducedMotion: "reduce" })
        await page.setViewportSize({ width, height: 800 })
        assert.isEmpty(await accessibilityViolations(page), `${address} in ${colorScheme}`)
        assert.strictEqual(
          await page.evaluate("document.documentElement.scrollWidth"),
          width,
          address
        )
      }
    }
  }
)

browserTest("[DA27] a closed page and a hidden tab ask for nothing", async (page, url) => {
  await page.clock.install()
  const asked: Array<string> = []
  page.on("request", (request) => asked.push(/api\/(\w+)/.exec(request.url())?.[1] ?? ""))
  const setHidden = (isHidden: boolean) =>
    page.evaluate(`Object.defineProperty(document, "hidden", { value: ${isHidden}, configurable: true })
      document.dispatchEvent(new Event("visibilitychange"))`)
  await logIn(page, url)
  assert.notIncludeMembers(asked, ["usage"])
  assert.notIncludeMembers(asked, ["upkeep"])
  await Promise.all([page.waitForResponse(/upkeep/), page.click("nav >> text=Work")])
  await page.click("nav >> text=Services")
  await page.waitForSelector("#usage :text('option operator')")
  await page.click("nav >> text=Health")
  await page.waitForSelector("#nodes")

  asked.length = 0
  await page.clock.setSystemTime(Date.now() + 60_000)
  for (let polls = 0; polls < 3; polls++) await page.waitForResponse(/status/)
  assert.sameMembers([...new Set(asked)], ["status"])

  // The tab is hidden while the page draws a poll, so that no request is under way.
  await page.evaluate(`new Promise((resolve) => {
    const { json } = Response.prototype
    Response.prototype.json = async function () {
      Response.prototype.json = json
      Object.defineProperty(document, "hidden", { value: true, configurable: true })
      return json.call(this).finally(resolve)
    }
  })`)
  asked.length = 0
  await page.clock.runFor(60_000)
  assert.strictEqual(await page.title(), `Health · ${markup}`)
  assert.isEmpty(asked)
  await Promise.all([page.waitForResponse(/status/), setHidden(false)])
})

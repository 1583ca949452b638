/** Opens pages in the installed Chromium: the one that `CHROMIUM` names, or else the first on the `PATH`. */
import type { TestContext } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import { existsSync } from "node:fs"
import { delimiter, join } from "node:path"
import type { Browser, BrowserContextOptions, Page } from "playwright-core"
import { skipOrFail } from "./missingProgram.ts"

export type { Page } from "playwright-core"

const { CHROMIUM, PATH = "" } = process.env
const executablePath =
  CHROMIUM ??
  ["chromium", "chromium-browser", "google-chrome"]
    .flatMap((name) => PATH.split(delimiter).map((folder) => join(folder, name)))
    .find((file) => existsSync(file))

/** What to install, if Chromium is missing. */
export const missing =
  executablePath === undefined
    ? "needs Chromium: apt-get install chromium, or set CHROMIUM"
    : undefined

/** Call it first in a test, outside its effect. */
export const skipIfMissing = (context: TestContext) => skipOrFail(context, missing)

/** The browser reaches only this machine. */
const args = [
  "--disable-gpu",
  "--disable-quic",
  "--no-proxy-server",
  "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"
]

/** A step that has timed out names what it waited for. This adds what the pages showed instead. */
const explain = async (browser: Browser, error: unknown) => {
  if (!(error instanceof Error)) return
  for (const page of browser.contexts().flatMap((context) => context.pages())) {
    const text = await page.innerText("body", { timeout: 5000 }).catch(String)
    const logged = await page.consoleMessages().catch(() => [])
    const seen = [text.slice(0, 1000), ...logged.slice(-5).map((line) => line.text())]
    error.message += `\n${page.url()} shows and logs ${JSON.stringify(seen)}`
  }
}

/** The only timeout of a step. Unlike the timeout of a test, it names the step that hangs. */
const hangMs = 150_000

const newSession = async (browser: Browser, options?: BrowserContextOptions) => {
  const context = await browser.newContext(options)
  context.setDefaultTimeout(hangMs)
  return context.newPage()
}

/** Opens a page for another user: in the browser of `page`, but with its own cookies and storage. */
export const openBeside = (page: Page, options?: BrowserContextOptions) =>
  newSession(page.context().browser()!, options)

/** A page that closes with the scope. `problems` are those of `watch`. */
export const openPage = Effect.gen(function* () {
  const { chromium } = yield* Effect.promise(() => import("playwright-core"))
  const browser = yield* Effect.acquireRelease(
    Effect.promise(() => chromium.launch({ executablePath: executablePath!, args })),
    (browser) => Effect.promise(() => browser.close())
  )
  const page = yield* Effect.promise(() => newSession(browser))
  return { page, problems: yield* watch(page) }
})

/** Collects a page's uncaught errors, and its requests to other hosts. If the scope fails, describes the open pages. */
export const watch = Effect.fnUntraced(function* (page: Page) {
  yield* Effect.addFinalizer((exit) =>
    exit._tag === "Failure"
      ? Effect.promise(() => explain(page.context().browser()!, Cause.squash(exit.cause)))
      : Effect.void
  )
  const problems: Array<string> = []
  page.on("pageerror", ({ message }) => problems.push(message))
  page.on("request", (request) => {
    if (/^https?:\/\/(?!127\.0\.0\.1:)/.test(request.url())) problems.push(request.url())
  })
  return problems
})

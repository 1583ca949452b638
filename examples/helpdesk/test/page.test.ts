/** Three users in Chromium, on what `pnpm helpdesk` starts. With `SCREENSHOTS=FOLDER` it saves pictures there. */
// @module-tag long
// @module-tag e2e
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { join } from "node:path"
import {
  openBeside,
  openPage,
  type Page,
  skipIfMissing
} from "../../../packages/harness/chromium.ts"
import { startExample } from "../../../packages/harness/startExample.ts"
import { choose, click, loses, sees, shoot, submit } from "./steps.ts"

const [email, password, subject] = ["ada@example.test", "correct horse", "The printer is on fire"]

it.live(
  "[AC40] [AC41] [AC53] [RM5] users sign up and work together, until a removal, a logout or a reset",
  (context) => {
    skipIfMissing(context)
    return Effect.gen(function* () {
      const outside = yield* startOutside
      const desk = yield* Effect.acquireRelease(
        Effect.sync(() => startExample("helpdesk", outside.env)),
        ({ stop }) => Effect.promise(stop)
      )
      const { page: ada, problems } = yield* openPage
      yield* Effect.promise(async () => {
        const url = await desk.url
        const mailed = async (path: string) =>
          (await desk.printed(new RegExp(`${url}/api/auth/${path}[^\\s"\\\\]+`)))[0]
        const bob = await openBeside(ada)
        const tab = await ada.context().newPage()
        for (const page of [bob, tab]) page.on("pageerror", ({ message }) => problems.push(message))
        /** Reports how long `page` still shows the ticket. */
        const ends = async (cause: string, page: Page, act: () => Promise<unknown>) => {
          await sees(page, subject)
          const start = process.uptime()
          await Promise.all([act(), loses(page, subject)])
          await context.annotate(`${cause}: ${Math.round(1000 * (process.uptime() - start))} ms`)
        }

        await ada.goto(url)
        await click(ada, "No account")
        await submit(ada, "Sign up", { name: "Ada", email, password })
        const link = await mailed("verify-email")
        await submit(ada, "Log in", { email, password })
        await sees(ada, "Email not verified")
        await shoot(ada, "1-signed-up")
        const phone = await openBeside(ada)
        const verify = async (text: string) => {
          await phone.getByLabel("password").fill(text)
          await phone.getByRole("button").click()
        }
        await phone.goto(link)
        await verify("another password")
        await sees(phone, "not the password")
        await shoot(phone, "1-another-device")
        await verify(password)
        await phone.waitForURL(`${url}/`)
        await phone.close()
        await submit(ada, "Log in", { email, password })
        await bob.goto(url)
        await submit(bob, "Single sign-on")
        await workTogether(ada, bob, outside.finishReply)
        await search(ada)
        await playVideo(ada, bob)
        const closed = await watchTabs(ada, bob, desk.killLeader)
        await context.annotate(`a closed tab, and one after a kill: ${closed.join(" and ")} ms`)
        await useKey(ada, url)

        await ends("a removal", bob, () => choose(ada, "Bob", "remove"))
        await loses(ada, "Bob is")
        await shoot(bob, "4-removed")
        await tab.goto(url)
        await ends("a logout", tab, () => submit(ada, "Log out"))
        await submit(tab, "Log in", { email, password })

        // Another browser, so that only the cloud can tell the tab.
        await click(bob, "bob@example.test")
        await submit(bob, "Log out")
        await click(bob, "No account")
        await submit(bob, "Reset password", { email })
        await bob.goto(await mailed("reset-password"))
        await ends("a reset", tab, () => submit(bob, "Set password", { password: "second one" }))
        await submit(tab, "Log in", { email, password })
        await sees(tab, "Invalid email or password")
        await shoot(tab, "5-reset-elsewhere")

        for (const page of [tab, bob])
          await submit(page, "Log in", { email, password: "second one" })
        await click(bob, email)
        const passwords = { password: "second one", "new password": "third one" }
        await ends("a new password", tab, () => submit(bob, "Change password", passwords))
        await sees(tab, "Log in")
        await bob.reload()
        await sees(bob, subject)
      })
      assert.deepStrictEqual(problems, [])
    }).pipe(Effect.scoped)
  }
)

const workTogether = async (ada: Page, bob: Page, finishReply: () => void) => {
  await submit(ada, "Create organisation", { name: "Acme" })
  await submit(ada, "Open ticket", { subject, body: "It began after lunch.", requester: "Cy" })
  await submit(ada, "Invite", { email: "Bob@example.test" })
  await sees(bob, "Join Acme")
  assert.notInclude(await bob.content(), subject)
  await shoot(bob, "2-invited")
  await submit(bob, "Join Acme")
  for (const page of [ada, bob]) await click(page, subject)
  await submit(bob, "Reply", { text: "Is it plugged in?" })
  await sees(ada, "Bob: Is it plugged in?")
  await submit(bob, "Suggest a reply")
  await sees(ada, "Please leave▌")
  finishReply()
  await sees(ada, "Please leave the building.")
  await choose(ada, "Assignee", "Bob")
  await shoot(ada, "3-ticket")
}

const search = async (page: Page) => {
  await submit(page, "Open ticket", { subject: "No coffee", body: "Since lunch.", requester: "Di" })
  await sees(page, "No coffee")
  // One word is in the subject, and the other begins a word of a comment.
  await page.getByPlaceholder("search").fill("PRINTER plug")
  await loses(page, "No coffee")
  await page.getByRole("link", { name: subject }).waitFor()
  await shoot(page, "3-search")
  await page.getByPlaceholder("search").clear()
  await page.locator("nav", { hasText: "No coffee" }).getByText("Close").click()
  await loses(page, "No coffee")
}

/** `clock.webm` shows the seconds of one minute. */
const playVideo = async (ada: Page, bob: Page) => {
  await bob.getByPlaceholder("file").setInputFiles(join(import.meta.dirname, "clock.webm"))
  const [response] = await Promise.all([ada.waitForResponse(/api.files/), submit(bob, "Attach")])
  assert.strictEqual(response.status(), 206)
  const video = `document.querySelector("video")`
  await ada.waitForFunction(`${video}.duration > 0`)
  await ada.evaluate(`${video}.currentTime = 30; ${video}.play()`)
  await ada.waitForFunction(`${video}.currentTime > 30.2`)
  assert.closeTo(await ada.evaluate<number>(`${video}.played.start(0)`), 30, 0.1)
  await ada.evaluate(`${video}.pause()`)
  await shoot(ada, "3-video")
}

/** Returns for how many milliseconds Bob still sees a closed tab of Ada: as usual, and just after `kill`. */
const watchTabs = async (ada: Page, bob: Page, kill: () => void) => {
  const times: Array<number> = []
  for (const [name, before] of Object.entries({ calm: () => {}, kill })) {
    const tab = await ada.context().newPage()
    await tab.goto(ada.url())
    await tab.getByPlaceholder("text").fill("One moment")
    await sees(bob, "Ada is typing")
    await shoot(bob, `3-${name}-typing`)
    before()
    const start = process.uptime()
    await Promise.all([tab.close(), loses(bob, "Ada is typing")])
    times.push(Math.round(1000 * (process.uptime() - start)))
    await bob.getByPlaceholder("text").fill("Still here")
    await Promise.all([sees(ada, "Bob is typing"), sees(bob, "Ada is looking")])
    await shoot(bob, `3-${name}-closed`)
    await submit(bob, "Reply")
    await sees(ada, "Bob is looking")
  }
  return times
}

const useKey = async (page: Page, url: string) => {
  await click(page, email)
  const key = await (await submit(page, "Create API key", { name: "script" })).textContent()
  const script = (await page.context().browser()!.newContext()).request
  const headers = { authorization: `Bearer ${key}` }
  const get = (id = page.url().split("/").at(-1)) =>
    script.get(`${url}/api/tickets/${id}`, { headers })
  // More than better-auth allows a key by default.
  for (let n = 0; n < 12; n++) assert.include(await (await get()).text(), subject)
  assert.strictEqual((await get("none")).status(), 404)
  await submit(page, "Revoke API key", { name: "script" })
  await sees(page, "1 revoked")
  assert.strictEqual((await get()).status(), 401)
}

/** An OAuth provider at which Bob is logged in, and a model that stops in the middle of its reply. */
const startOutside = Effect.gen(function* () {
  let finishReply: () => void
  const server = createServer((request, response) => {
    const { pathname, searchParams: query } = new URL(request.url!, url)
    if (pathname === "/model") {
      finishReply = () => response.end(" the building.")
      return response.write("Please leave")
    }
    const location = `${query.get("redirect_uri")}?code=1&state=${query.get("state")}`
    if (pathname === "/authorize") return response.writeHead(302, { location }).end()
    const answer = {
      "/discovery": {
        issuer: url,
        authorization_endpoint: `${url}/authorize`,
        token_endpoint: `${url}/token`,
        userinfo_endpoint: `${url}/user`
      },
      "/token": { access_token: "of Bob", token_type: "Bearer" },
      "/user": { id: "7", sub: "7", name: "Bob", email: "bob@example.test", email_verified: true }
    }[pathname]
    return response.setHeader("content-type", "application/json").end(JSON.stringify(answer))
  })
  yield* Effect.acquireRelease(
    Effect.callback((resume) => void server.listen(0, "127.0.0.1", () => resume(Effect.void))),
    () => Effect.sync(() => server.close().closeAllConnections())
  )
  const url: string = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const env = {
    SSO_URL: `${url}/discovery`,
    SSO_ID: "a",
    SSO_SECRET: "b",
    MODEL_URL: `${url}/model`
  }
  return { env, finishReply: () => finishReply() }
})

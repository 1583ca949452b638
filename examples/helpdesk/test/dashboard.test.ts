/** An operator in Chromium, beside two users of the help desk on three nodes. */
// @module-tag long
// @module-tag e2e
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import {
  openBeside,
  openPage,
  type Page,
  skipIfMissing
} from "../../../packages/harness/chromium.ts"
import { startExample } from "../../../packages/harness/startExample.ts"
import { click, loses, sees, shoot, submit } from "./steps.ts"

const [member, stranger, password] = ["ada@example.test", "eve@example.test", "correct horse"]
const [subject, mended] = ["The printer is on fire", "The printer is wet"]

it.live(
  "[DA30] [DA40] [DA41] [DA42] [DA44] an operator mends a ticket, calls as users, and finds a 500",
  (context) => {
    skipIfMissing(context)
    return Effect.gen(function* () {
      const desk = yield* Effect.acquireRelease(
        Effect.sync(() => startExample("helpdesk")),
        ({ stop }) => Effect.promise(stop)
      )
      const { page: ada, problems } = yield* openPage
      yield* Effect.promise(async () => {
        const url = await desk.url
        const dashboard = (await desk.printed(/"url":"([^"]+)"/))[1]!
        const [eve, operator] = [await openBeside(ada), await openBeside(ada)]
        operator.on("pageerror", ({ message }) => problems.push(message))
        for (const [page, email] of [
          [eve, stranger],
          [ada, member]
        ] as const)
          await signUp(page, url, email, operator, dashboard)
        await submit(ada, "Create organisation", { name: "Acme" })
        for (const each of ["No coffee", subject]) {
          await submit(ada, "Open ticket", { subject: each, body: "Since lunch.", requester: "Cy" })
          await sees(ada, each)
        }

        const ticketId = await mendTicket(operator, dashboard, ada)
        await callAsUsers(operator, dashboard, ticketId)

        await operator.goto("about:blank")
        const reference = await causeDefect(ada, url, dashboard, ticketId)
        await operator.goto(`${dashboard}/#/failures`)
        await operator.getByRole("searchbox").fill(reference)
        await operator.keyboard.press("Enter")
        await operator.locator("pre", { hasText: /status[^]*\bat / }).waitFor()
        await shoot(operator, "dashboard-failure")

        await operator.goto(`${dashboard}/#/users/${stranger}`)
        operator.once("dialog", (dialog) => dialog.accept())
        await click(operator, "Log out everywhere")
        await sees(eve, "Log in")
      })
      assert.deepStrictEqual(problems, [])
    }).pipe(Effect.scoped)
  }
)

/** The link comes from the mail that the dashboard shows. */
const signUp = async (
  page: Page,
  url: string,
  email: string,
  operator: Page,
  dashboard: string
) => {
  await page.goto(url)
  await click(page, "No account")
  await submit(page, "Sign up", { name: email.slice(0, 3), email, password })
  await operator.goto(`${dashboard}/#/users`)
  const mail = operator.locator("#mails details", { hasText: email })
  await mail.locator("summary").click()
  await page.goto((await mail.getByText("Open link").getAttribute("href"))!)
  await sees(page, "Create organisation")
}

const mendTicket = async (operator: Page, dashboard: string, ada: Page) => {
  const field = (name: string) => operator.getByLabel(name, { exact: true })
  await operator.goto(`${dashboard}/#/data/tickets`)
  await sees(operator, "No coffee")
  await field("Field").selectOption("subject")
  await field("Test").selectOption("contains")
  await field("Value").fill("PRINTER")
  await click(operator, "Add condition")
  await loses(operator, "No coffee")
  await operator.locator("tbody a").first().click()

  await field("number").fill("1.5")
  await operator.keyboard.press("Enter")
  await operator
    .locator(".field:has([aria-invalid=true])", { hasText: /number.*integer/ })
    .waitFor()
  await shoot(operator, "dashboard-refused")
  await click(operator, "Discard changes")
  await field("subject").fill(mended)
  await operator.keyboard.press("Enter")
  await sees(ada, mended)
  return field("_id").inputValue()
}

const callAsUsers = async (operator: Page, dashboard: string, ticketId: string) => {
  await operator.goto(`${dashboard}/#/services/Thread`)
  await operator.getByLabel("ticketId").fill(ticketId)
  const callAs = async (email: string) => {
    await operator.getByLabel("Call as").fill(email)
    await operator.keyboard.press("Enter")
  }
  await callAs(member)
  await operator.locator("pre", { hasText: mended }).waitFor()
  await shoot(operator, "dashboard-call")
  await callAs(stranger)
  await sees(operator, "Failed in")
  assert.notInclude(await operator.content(), mended)
}

/** Stores a status that the program cannot read, and returns what its visitor is told then. */
const causeDefect = async ({ request }: Page, url: string, dashboard: string, id: string) => {
  const target = { collection: "tickets", id }
  const { rev } = await (await request.get(`${dashboard}/api/document`, { params: target })).json()
  const edit = { ...target, _tag: "update", rev, set: { status: "canceled" }, unset: [] }
  await request.post(`${dashboard}/api/edit`, { data: { ...edit, unchecked: true } })
  const response = await request.get(`${url}/api/tickets/${id}`)
  assert.strictEqual(response.status(), 500)
  return (await response.json()).detail as string
}

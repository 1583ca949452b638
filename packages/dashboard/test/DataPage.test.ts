// @module-tag long
// @module-tag e2e
import { assert, it } from "@effect/vitest"
import { Effect, Option } from "effect"
import { Platform } from "../../gateway/test/support.ts"
import { openPage, type Page, skipIfMissing } from "../../harness/chromium.ts"
import { actionsOn } from "../../harness/sharedPage.ts"
import { accessibilityViolations } from "./accessibility.ts"
import { hash, startData, ticket, withHistory } from "./dataSupport.ts"
import { markup } from "./support.ts"

type Data = Effect.Success<ReturnType<typeof startData>>

const test = (
  name: string,
  body: (page: Page, data: Data) => Promise<void>,
  others?: typeof withHistory
) =>
  it.live(`${name}`, (context) => {
    skipIfMissing(context)
    return Effect.gen(function* () {
      const data = yield* startData({ allowEdits: true, interval: "200 millis" }, others)
      const { page, problems } = yield* openPage
      yield* Effect.promise(async () => {
        await page.emulateMedia({ reducedMotion: "reduce" })
        await body(page, data)
        assert.deepStrictEqual([...problems, ...(await accessibilityViolations(page))], [])
      })
    }).pipe(Effect.scoped, Effect.provide(Platform))
  })

const run = Effect.runPromise

test("[DA47] a table pages, sorts, filters and follows the database", async (page, data) => {
  const { field, press, shows } = actionsOn(page)
  const many = Array.from({ length: 30 }, (_, at) => ({ ...ticket(`u${10 + at}`), votes: at }))
  await run(data.tickets.addAll(many))
  await page.goto(`${data.url}/#/data/tickets`)
  await shows("tbody tr:first-child", "u39")
  await press("Next")
  await shows("tbody tr:last-child", "t1")
  assert.strictEqual(await page.locator("tbody tr").count(), 6)
  assert.strictEqual(await page.textContent(":focus"), "Next")

  await press("votes")
  await shows("tbody tr:last-child", "u33")
  await field("Field").selectOption("votes")
  await field("Value").fill("7")
  await press("Add condition")
  await shows("tbody tr:only-child", "u17")
  await page.reload()
  await shows("tbody tr:only-child", "u17")
  await press("Explain")
  await shows("#table [role=status]", "Uses no index: 31 scanned, 1 matched.")
  await run(data.tickets.update("u17", { set: { subject: "changed" } }))
  await shows("tbody tr:only-child", "changed")
  await press("acme")
  await shows(".referrers", "tickets")
})

test("[DA44] a form marks a wrong field, keeps the others exactly, and meets a newer revision", async (page, data) => {
  const { field, press, shows } = actionsOn(page)
  const stored = async () => Option.getOrThrow(await run(data.tickets.get("t1"))).document
  await page.goto(`${data.url}/#/data/tickets/t1`)
  await field("votes").fill("1.5")
  await press("Save")
  await shows(".field:has([aria-invalid=true]) [role=alert]", "Expected an integer")
  assert.strictEqual(await page.inputValue(":focus"), "1.5")

  await field("votes").fill("2")
  await field("status").selectOption("closed")
  await press("Open in orgs")
  await shows("#document h2", "acme")
  await page.goBack()
  await shows("#document h2", "t1")
  assert.strictEqual(await field("votes").inputValue(), "2")
  await run(data.tickets.update("t1", { set: { note: "theirs" } }))
  await shows(".conflict", "has changed since you began to edit it: note")
  await press("Save")
  await shows("[role=alert]", "Nothing was saved.")
  await press("Reapply my changes to the new version")
  await press("Save")
  await shows("[role=status]", "Saved.")
  assert.deepStrictEqual(await stored(), {
    ...ticket("t1"),
    note: "theirs",
    status: "closed",
    votes: 2
  })

  await field("note").fill("")
  await press("Save")
  await shows("[role=status]", "Saved.")
  assert.notProperty(await stored(), "note")

  page.once("dialog", (dialog) => dialog.accept())
  await press("Delete")
  await shows(".empty", "No documents.")
  await page.goto(`${data.url}/#/data/orgs`)
  await press("Add a document")
  await field("_id").fill("new")
  await press("Add")
  await shows("#document h2", "new")
})

test("[DA5] markup in an id, a name, a value or an error stays text", async (page, {
  client,
  url
}) => {
  const { shows } = actionsOn(page)
  // The name of a field has no dot.
  const name = markup.replace(".", "")
  const document = { ...ticket(markup, markup), org: markup, status: markup, [name]: [markup] }
  await page.goto(`${url}/#/data/tickets?sort=${encodeURIComponent(markup)}`)
  await shows("tbody", "t1")
  await run(client.documents.execute({ _tag: "AddDocument", collection: "tickets", document }))
  await shows("tbody", "invalid")
  await shows("thead", name)
  await page.locator("tbody a", { hasText: markup }).first().press("Enter")
  await shows("#document h2", markup)
  await shows(".field:has([aria-invalid=true])", markup)
  await shows("label", name)
  await page.goto(`${url}/#/data/${encodeURIComponent(markup)}`)
  await shows(".empty", markup)
  await page.goto(
    `${url}/#/data/tickets?filter=${encodeURIComponent(JSON.stringify({ [`$${markup}`]: 1 }))}`
  )
  await shows("[role=alert]", markup)
  await page.goto(`${url}/#/data/auth-account/a1`)
  await shows("#document textarea", "••••")
  assert.notInclude(await page.content(), hash)
  assert.strictEqual(await page.locator("img").count(), 0)
  assert.notStrictEqual(await page.title(), "run")
})

test(
  "[TG10] [TG11] a document shows its history, which names the dashboard and outlasts a delete",
  async (page, data) => {
    const { field, press, shows } = actionsOn(page)
    await page.goto(`${data.url}/#/data/notes`)
    await press("Add a document")
    await field("_id").fill("n1")
    await field("text").fill("first")
    await field("isPinned").selectOption("true")
    await press("Add")
    await shows(".history li", "Added by operator dashboard")
    await field("text").fill(markup)
    await press("Save")
    await shows(".history li:first-child del", "first")
    assert.strictEqual(await page.textContent(".history ins"), JSON.stringify(markup))
    page.once("dialog", (dialog) => dialog.accept())
    await press("Delete")
    await shows(".empty", "No documents.")
    await page.goto(`${data.url}/#/data/notes/n1`)
    await shows(".history li:first-child", "Deleted")
  },
  withHistory
)

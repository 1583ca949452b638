/** An operator in Chromium, on one node that has triggers, accounts, jobs, a cron job and a continuous backup. */
// @module-tag long
// @module-tag e2e
import { Client, CloudNode, Collection, db, Mutation, Query, User } from "@distri/core"
import { Gateway } from "@distri/gateway"
import { assert, describe } from "@effect/vitest"
import { Context, Effect, Layer, Logger, Option, Schedule, Schema, type Scope } from "effect"
import { App } from "../../app/src/index.ts"
import { BetterAuth } from "../../better-auth/src/index.ts"
import { CronJob, Queue } from "../../cluster/src/index.ts"
import type { Page } from "../../harness/chromium.ts"
import { newFolder } from "../../harness/newFolder.ts"
import * as Postgres from "../../harness/postgres/Postgres.ts"
import { withSharedPage } from "../../harness/sharedPage.ts"
import * as FolderStorage from "../../node/src/FolderStorage.ts"
import { DistriNode } from "../../node/src/index.ts"
import { PostgresEngine } from "../../postgres/src/index.ts"
import { accessibilityViolations } from "./accessibility.ts"
import { startDashboard, startNodeWith } from "./support.ts"

class Me extends User.make("Me", Schema.Struct({ id: Schema.String, sessionId: Schema.String })) {}
class Who extends Query.make("Who", { user: Me, success: Schema.String }) {}

class Totals extends Collection.make("totals", {
  document: Schema.Struct({ _id: Schema.String, cents: Schema.Int }),
  open: true
}) {}

class Invoices extends Collection.make("invoices", {
  document: Schema.Struct({
    _id: Schema.String,
    status: Schema.Literals(["open", "paid", "void"]),
    cents: Schema.Int,
    note: Schema.String,
    at: Schema.Date
  }),
  triggers: ["total"],
  open: true
}) {}

class Mails extends Queue.make("mails", Schema.String, {
  retrySchedule: Schedule.spaced("1 hour")
}) {}
class Send extends Mutation.make("Send", { user: Me.optional, payload: Schema.String }) {}

/** What the job and the cron job depend on. */
const outside = { isMailDown: true, failingRuns: 0, failedAt: new Set<string>(), repeated: 0 }

const app = App.make({
  name: "shop",
  api: [Who, Send],
  collections: [Invoices, Totals],
  accounts: BetterAuth.make(Me, { emailAndPassword: { enabled: true } }),
  handlers: [
    Who.toLayer(() => Me.useSync(({ id }) => id)),
    Send.toLayer((to) => Effect.asVoid(Mails.offer(to, { id: to }))),
    Invoices.trigger("total", function* ({ after, before }) {
      const cents = (after?.cents ?? 0) - (before?.cents ?? 0)
      yield* db(Totals).update("all", { inc: { cents } }, { upsert: true })
    })
  ],
  workers: [
    Mails.consume(function* () {
      if (outside.isMailDown) yield* Effect.fail("the mail server is down")
    }),
    CronJob.make("report", "* * * * * *", { zone: "UTC", maxAttempts: 1 }, function* (at) {
      if (outside.failedAt.has(String(at))) return void outside.repeated++
      if (outside.failingRuns === 0) return
      outside.failingRuns--
      outside.failedAt.add(String(at))
      yield* Effect.fail("the printer is offline")
    })
  ]
})

/** Berlin's clocks go back on 25 October, so the last two are both shown as 02:30:00. */
const invoices = [
  ["open", "2026-03-01T11:00:00.250Z"],
  ["paid", "2026-03-01T11:00:01.000Z"],
  ["void", "2026-10-25T00:30:00.500Z"],
  ["void", "2026-10-25T01:30:00.500Z"]
] as const

const listen = "127.0.0.1:0"

const onPlatform = <A, E, R>(start: Effect.Effect<A, E, R>) =>
  Effect.flatMap(Layer.build(Layer.merge(DistriNode.layer, Logger.layer([]))), (platform) =>
    Effect.provide(start, platform)
  )

const startShop = Effect.gen(function* () {
  const [data, storage] = [yield* newFolder, FolderStorage.layer(yield* newFolder)]
  const backup = { cron: "0 3 * * *", zone: "UTC", continuous: true }
  const node = yield* Layer.build(app.node({ listen, data, storage, backup, drainTimeout: 0 }))
  const seeds = [Context.get(node, CloudNode).address]
  const gateway = yield* Layer.build(
    Layer.provide(app.gateway({ listen, stopDelay: 0 }), Client.layer({ seeds }))
  )
  const client = Context.get(yield* Layer.build(Client.layer({ seeds, operator: true })), Client)
  const url = yield* startDashboard(client, { allowEdits: true, interval: "200 millis" })
  for (const [position, [status, $date]] of invoices.entries()) {
    const document = { _id: `i${position + 1}`, status, cents: 100, note: "", at: { $date } }
    const body = JSON.stringify({ _tag: "add", collection: "invoices", document })
    const response = yield* Effect.promise(() => fetch(`${url}/api/edit`, { method: "POST", body }))
    assert.strictEqual(response.status, 200)
  }
  const stored = async (id: string) =>
    Option.getOrThrow(await run(client.collection(Invoices).get(id))).document
  return { client, stored, url, origin: Context.get(gateway, Gateway).url }
})

const run = Effect.runPromise

describe("a shop", () => {
  const test = withSharedPage(onPlatform(startShop))

  test("[DA44] a wrong field is marked, also if its collection has a trigger", async (given) => {
    const { field, page, press, shows, url } = given
    await page.goto(`${url}/#/data/invoices/i1`)
    await field("cents").fill("1.5")
    await press("Save")
    await shows("[role=alert]", "Nothing was saved")
    assert.match(await page.innerText("#document"), /cents[^]*Expected an integer[^]*saved\.\s*$/)
    assert.strictEqual(await field("cents").getAttribute("aria-invalid"), "true")
  })

  test("[DA62] what is typed during a save stays, with the focus", async (given) => {
    const { field, page, press, shows, stored, url } = given
    await page.goto(`${url}/#/data/invoices/i1`)
    await field("cents").fill("200")
    await duringSave(page, () => field("note").fill("typed"))
    await press("Save")
    await shows("[role=status]", "Saved, except for your later changes.")
    await page.keyboard.type(" meanwhile")
    assert.strictEqual(await field("note").inputValue(), "typed meanwhile")
    assert.include(await stored("i1"), { cents: 200, note: "" })
    assert.isEmpty(await accessibilityViolations(page))
    await press("Save")
    await shows("[role=status]", "Saved.")
    assert.include(await stored("i1"), { cents: 200, note: "typed meanwhile" })

    await page.goto(`${url}/#/data/totals?add=1`)
    await field("_id").fill("other")
    await field("cents").fill("1")
    let isEditable: boolean | undefined
    await duringSave(page, async () => (isEditable = await field("cents").isEditable()))
    await press("Add")
    await shows("#document h2", "other")
    assert.isFalse(isEditable)
  })

  test("[DA63] a save without a reply says that the edit may be stored", async (given) => {
    const { field, page, press, shows, stored, url } = given
    await page.goto(`${url}/#/data/invoices/i2`)
    await field("note").fill("lost reply")
    await page.route("**/api/**", async (route) => {
      if (route.request().method() === "POST") await route.fetch()
      await route.abort()
    })
    await press("Save")
    await shows("#verdict", "cannot reach its server")
    await shows("[role=alert]", /^The edit may have been stored.*It is safe to try again/)
    assert.include(await stored("i2"), { note: "lost reply" })
    await page.unrouteAll()
    await press("Save")
    await shows("[role=status]", "Saved.")
    assert.strictEqual(await page.locator("[role=alert]").count(), 0)

    // Here only the read after the save fails.
    await field("note").fill("stored")
    await page.route("**/api/document?*", (route) => route.abort())
    await press("Save")
    await shows("[role=status]", "Saved.")
    assert.strictEqual(await field("note").inputValue(), "stored")
  })

  test("[DA64] a second condition on a field narrows the first", async ({ page, url }) => {
    await page.goto(`${url}/#/data/invoices`)
    await addCondition(page, ["status", "is not", "open"], "i2 i3 i4")
    await addCondition(page, ["status", "is not", "paid"], "i3 i4")
    await addCondition(page, ["status", "is not", "void"], "")
  })

  test("[DA64] a date matches the rows that show it", async ({ page, press, shows, url }) => {
    await page.goto(`${url}/#/data/invoices`)
    await shows("tr:has-text('i1') time", "2026-03-01 12:00:00")
    for (const [test, value, ids] of [
      ["is", "2026-03-01 12:00:00", "i1"],
      ["is not", "2026-03-01 12:00:00", "i2 i3 i4"],
      ["is at most", "2026-03-01 12:00:00", "i1"],
      ["is at least", "2026-03-01 12:00:01", "i2 i3 i4"],
      ["is", "2026-03-01 12:00", "i1 i2"],
      ["is", "2026-10-25", "i3 i4"],
      ["is", "2026-10-25 02:30:00", "i3 i4"]
    ] as const) {
      await addCondition(page, ["at", test, value], ids)
      await press("Clear")
      await showsRows(page, "i1 i2 i3 i4")
    }
  })

  test("[DA66] a job that waits for its retry runs now", async (given) => {
    const { client, page, press, shows, url } = given
    await run(client.call(Send, "ada"))
    await page.goto(`${url}/#/work`)
    await shows(".over[data-label=Retrying]", "1")
    await press("mails")
    await press("ada")
    await shows(".jobs pre", "the mail server is down")
    outside.isMailDown = false
    await press("Run now")
    await shows("[role=status]", "Asked to run the job ada.")
    await shows("#queues [data-label=Completed]", "1")
  })

  test("[WF117] the failed runs of a cron job are retried, and deleted after a confirmation", async (given) => {
    const { page, shows, url } = given
    const press = (name: string) =>
      page.press(`.crons button:text-is("${name} failed runs")`, "Enter")
    const isCleared = () => page.locator(".crons .note").waitFor({ state: "detached" })
    await page.goto(`${url}/#/work`)
    outside.failingRuns = 2
    await shows(".crons", "2 runs failed")
    await shows("#held tr", /Run of the cron job report.*the printer is offline/)
    await shows("#verdict", "Retry or delete 2 cron runs")
    assert.isEmpty(await accessibilityViolations(page))
    await press("Retry")
    await shows("[role=status]", "Retried the failed runs of report.")
    await run(Effect.repeat(Effect.sleep(50), { until: () => outside.repeated === 2 }))
    await isCleared()

    outside.failingRuns = 1
    await shows(".crons", "1 run failed")
    page.once("dialog", (dialog) => dialog.accept())
    await press("Delete")
    await shows("[role=status]", "Deleted the failed runs of report.")
    await isCleared()
    assert.strictEqual(outside.repeated, 2)
  })

  test("[DA67] the failures of a user include what operators did to that user", async (given) => {
    const { origin, page, press, shows, url } = given
    const signUp = (name: string) =>
      page.request.post(`${origin}/api/auth/sign-up/email`, {
        headers: { origin },
        data: { name, email: `${name}@example.com`, password: "correct horse battery" }
      })
    const { id } = (await (await signUp("ada")).json()).user
    await signUp("bob")
    await page.request.post(`${url}/api/user/ban?user=bob@example.com`)
    await page.request.post(`${url}/api/call?service=Who&user=${JSON.stringify({ id })}`)
    page.on("dialog", (dialog) => dialog.accept())
    await page.goto(`${url}/#/services/Who`)
    await page.getByLabel("Call as").fill("ada@example.com")
    await press("Call")
    await shows("#call pre", id)
    await page.goto(`${url}/#/users/${id}`)
    await press("Log out everywhere")
    await shows("[role=status]", "Ended 1 session")
    await press("Ban")
    await shows("[role=status]", "Banned")
    await press("Failures of this user")
    await shows("#failures li", "bans the user")
    assert.deepStrictEqual(
      await page.locator("#failures .message:has-text('an operator')").allInnerTexts(),
      [
        `an operator bans the user "${id}"`,
        `an operator logs the user "${id}" out of all sessions`,
        `an operator calls "Who" as the user "${id}"`
      ]
    )
    await shows("#failures li:has-text('an operator calls')", "2 times")
  })

  test("[DA29] a call that lacks its user names the field to fill", async (given) => {
    const { page, press, shows, url } = given
    await page.goto(`${url}/#/services/Who`)
    await press("Call")
    await shows("#call [role=alert]", /needs a user.*choose one in "Call as"$/)
  })

  test("[CB20] the panel of the continuous backup shows what can be restored", async (given) => {
    const { page, shows, url } = given
    await page.goto(url)
    await shows("#archive tbody", /^Restorable.*\d\d:\d\d:\d\d.*\d\d:\d\d:\d\d$/)
    await shows("#archive .title", "no lag")
    await shows("#verdict", "The last backup is")
    assert.isEmpty(await accessibilityViolations(page))
  })
})

const startOnPostgres = Effect.gen(function* () {
  const primary = yield* Postgres.start()
  const engine = Layer.orDie(PostgresEngine.layer({ url: primary.url }))
  const { client } = yield* startNodeWith({ cluster: "shop", engine, drainTimeout: 0 })
  const url = yield* startDashboard(client, { interval: "200 millis" })
  return {
    primary,
    startStandby: Effect.provide(
      Postgres.startStandby(primary, "spare"),
      yield* Effect.context<Scope.Scope>()
    ),
    url
  }
})

describe("a cloud on PostgreSQL", () => {
  const test = withSharedPage(
    onPlatform(startOnPostgres),
    Postgres.installed ? undefined : Postgres.notInstalled
  )

  test("[DA68] the panel follows the server and its standby", async (given) => {
    const { page, primary, shows, startStandby, url } = given
    await page.goto(url)
    await shows("#servers", `PostgreSQL${primary.address}No standby is connected.`)
    await shows("#verdict[data-level=warning]", "has no synchronous standby")
    await run(startStandby)
    await shows("#servers tbody", "sparestreamingno")
    await run(primary.sql("alter system set synchronous_standby_names = 'spare'"))
    await run(primary.sql("select pg_reload_conf()"))
    await shows("#servers tbody", /sparestreamingyes\d+ k?B/)
    await shows("#verdict[data-level=ok]", "each is on a standby too")
    assert.isEmpty(await accessibilityViolations(page))
    await run(primary.crash)
    await shows("#verdict[data-level=critical]", "PostgreSQL cannot be used")
    await shows("#servers", "No standby is known.")
  })
})

/** Runs `action` while the next edit is on its way to the server. */
const duringSave = (page: Page, action: () => Promise<unknown>) =>
  page.route(/api\/edit/, (route) => action().then(() => route.continue()), { times: 1 })

const addCondition = async (
  page: Page,
  [name, test, value]: ReadonlyArray<string>,
  ids: string
) => {
  await page.selectOption("[name=field]", name!)
  await page.selectOption("[name=test]", test!)
  await page.fill("[name=value]", value!)
  await page.keyboard.press("Enter")
  await showsRows(page, ids)
}

const showsRows = async (page: Page, ids: string) => {
  const cells = page.locator("tbody td:first-child, .empty b")
  const expected = ids || "No document matches."
  const read = Effect.promise(async () => (await cells.allInnerTexts()).toSorted().join(" "))
  await run(Effect.repeat(Effect.delay(read, 20), { until: (shown) => shown === expected }))
}

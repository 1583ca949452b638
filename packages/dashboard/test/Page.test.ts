// @module-tag long
// @module-tag e2e
import { type Client, release } from "@distri/core"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { openPage, skipIfMissing } from "../../harness/chromium.ts"
import { Platform } from "../../gateway/test/support.ts"
import { accessibilityViolations } from "./accessibility.ts"
import { markup, Notes, startDashboard, startNode, token } from "./support.ts"

it.live("[DA5] logs in and calls by keyboard, and shows markup as text", (context) => {
  skipIfMissing(context)
  return Effect.gen(function* () {
    const client = yield* startNode
    const url = yield* startDashboard(client, { token, allowCalls: true })
    const { page, problems } = yield* openPage
    const shows = (selector: string, hasText: string) =>
      page.locator(selector, { hasText }).first().waitFor()
    const press = (name: string) => page.locator(`button:text-is("${name}")`).press("Enter")
    const follow = (name: string) => page.locator(`a:text-is("${name}")`).first().press("Enter")
    const submit = async (field: string, text: string, button: string) => {
      await page.fill(`[name=${field}]`, text)
      await press(button)
    }
    const quoted = JSON.stringify(markup)

    yield* Effect.promise(async () => {
      // Otherwise axe may measure a contrast while the verdict changes its colour.
      await page.emulateMedia({ reducedMotion: "reduce" })
      await page.goto(url)
      await submit("token", "wrong", "Log in")
      await shows("[role=alert]", "Invalid token")
      await submit("token", token, "Log in")
      await shows("dd", markup)
      await shows("dd", release)

      for (const [service, result] of [
        ["Echo", "pre"],
        ["Reject", "[role=alert]"]
      ] as const) {
        await follow("Services")
        await follow(service)
        await press("Edit as JSON")
        await submit("payload", quoted, "Call")
        await shows(`#call ${result}`, quoted)
        assert.strictEqual(await page.locator("img").count(), 0)
        assert.isEmpty(await accessibilityViolations(page))
      }

      await follow("Health")
      await Effect.runPromise(makeSlowQueryAndFailedBuild(client))
      await shows("#slow .advice", `keys: [${quoted}]`)
      await shows("#builds li:has(.critical)", markup)
      assert.strictEqual(await page.locator("img").count(), 0)
      assert.include(await page.title(), markup)
      assert.deepStrictEqual([...problems, ...(await accessibilityViolations(page))], [])
    })
  }).pipe(Effect.scoped, Effect.provide(Platform))
})

const makeSlowQueryAndFailedBuild = Effect.fnUntraced(function* (client: Client["Service"]) {
  const { count, execute } = client.documents
  const notes = Array.from({ length: 1000 }, (_, at) => ({ text: markup, at: new Date(at) }))
  yield* client.collection(Notes).addAll(notes)
  yield* count("notes", { [markup]: 1 })
  yield* execute({
    _tag: "AlterCollection",
    collection: "notes",
    expires: markup,
    background: true,
    indexes: [{ name: "text", keys: ["text"], unique: true }]
  })
})

// @module-tag long
// @module-tag e2e
import { assert, it } from "@effect/vitest"
import { Effect, Schedule } from "effect"
import * as Chromium from "../../packages/harness/chromium.ts"
import { startScript } from "../../packages/harness/ProgramProcess.ts"

it.live(
  "[GW12] in Chromium the page calls a service, shows changes, and goes on when a node is killed",
  (context) => {
    Chromium.skipIfMissing(context)
    return Effect.gen(function* () {
      const main = yield* startScript([`${import.meta.dirname}/main.ts`, "127.0.0.1:0"], {
        TOKEN: ""
      })
      const { page, problems } = yield* Chromium.openPage
      const [, url = ""] = yield* Effect.promise(() => main.printed(/^open (.+)\n/m))
      const markup = "<img src=x onerror=fail()>"

      yield* Effect.promise(async () => {
        await page.goto(url)
        await page.getByText("Live", { exact: true }).waitFor()
        const node = await shout(page, "hello")
        await page.request.post(`${url}/collections/notes`, { data: { text: markup } })
        await page.getByText(markup).waitFor()

        const line = main.outputs.stdout.split("\n").find((each) => each.includes(node))!
        process.kill(Number(line.split(" ").at(-1)), "SIGKILL")
        assert.notStrictEqual(await shout(page, "again"), node)
      })
      // On a busy machine, the election may outlast the timeout of a write.
      yield* Effect.repeat(
        Effect.promise(() => page.request.get(`${url}/health/writes`)),
        { until: (response) => response.ok(), schedule: Schedule.spaced(50) }
      )
      yield* Effect.promise(async () => {
        await submit(page, "New note", "after the kill")
        await page.getByText("after the kill").waitFor()
        assert.deepStrictEqual(await page.locator("li span").allTextContents(), [
          markup,
          "after the kill"
        ])
      })
      assert.deepStrictEqual(problems, [])
    })
  }
)

const submit = async (page: Chromium.Page, label: string, text: string) => {
  await page.getByLabel(label).fill(text)
  await page.keyboard.press("Enter")
}

/** Returns the address of the node that answered. */
const shout = async (page: Chromium.Page, text: string) => {
  await submit(page, "Text to shout", text)
  const output = await page
    .locator("output", { hasText: new RegExp(text.toUpperCase()) })
    .innerText()
  return /from (.+)\)/.exec(output)![1]!
}

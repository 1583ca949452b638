/** Two users in Chromium, on what `pnpm conduit --nodes 3` starts. With `SCREENSHOTS=FOLDER` it saves pictures there. */
// @module-tag long
// @module-tag e2e
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { join } from "node:path"
import * as Chromium from "../../../packages/harness/chromium.ts"
import { startExample } from "../../../packages/harness/startExample.ts"

type Tab = Awaited<ReturnType<typeof open>>

it.live(
  "two users see each other's writes and no private data, also when a node is killed",
  (context) => {
    Chromium.skipIfMissing(context)
    return Effect.gen(function* () {
      const conduit = yield* Effect.acquireRelease(
        Effect.sync(() => startExample("conduit")),
        ({ stop }) => Effect.promise(stop)
      )
      const { page, problems } = yield* Chromium.openPage
      yield* Effect.promise(async () => {
        const url = await conduit.url
        const other = await Chromium.openBeside(page)
        other.on("pageerror", ({ message }) => problems.push(message))
        const [ada, bob] = [await open(page, url, "ada"), await open(other, url, "bob")]
        await publishAndFollow(ada, bob)
        await comment(bob, ada, "Does this survive a crash?")
        await favorite(ada, bob)

        conduit.killLeader()
        assert.strictEqual(await click(bob), "♥ 0")
        await comment(ada, bob, "The leader has just been killed.")
        await comment(bob, ada, "I did not notice.")
        await ada.page.getByRole("button", { name: "♥ 0" }).waitFor()
        assert.deepStrictEqual(await takeHearts(bob), ["♥ 0"])
        await shoot(ada, "article")

        await beRefused(bob, url)
        await keepFeedPrivate(ada, bob)
        conduit.killLeader()
        await ada.page.getByText("Waiting for the cloud").waitFor()
        await shoot(ada, "stalled")
      })
      assert.deepStrictEqual(problems, [])
    }).pipe(Effect.scoped)
  }
)

const title = "Three nodes and no other server"

/** Signs up. From then on, records all frames and the text of every state of the DOM. */
const open = async (page: Chromium.Page, url: string, name: string) => {
  const tab = { page, name, frames: [] as Array<string> }
  await page.setViewportSize({ width: 1100, height: 760 })
  page.on("websocket", (socket) =>
    socket.on("framereceived", ({ payload }) => tab.frames.push(String(payload)))
  )
  await page.goto(`${url}/#/signup`)
  await fill(tab, { Username: name, Email: `${name}@example.com`, Password: "password" }, "signup")
  await page.getByText("Sign out").waitFor()
  await page.evaluate(`
    window.states = []
    new MutationObserver(() => states.push(document.body.innerText))
      .observe(document.body, { subtree: true, childList: true, characterData: true })`)
  return tab
}

const fill = async (tab: Pick<Tab, "name" | "page">, fields: Record<string, string>, shot = "") => {
  for (const [label, text] of Object.entries(fields))
    await tab.page.getByLabel(label, { exact: true }).fill(text)
  if (shot) await shoot(tab, shot)
  await tab.page.keyboard.press("Enter")
}

const publishAndFollow = async (ada: Tab, bob: Tab) => {
  await ada.page.getByText("New article").click()
  const text =
    "Every node has the whole database.\n\nA write counts once two of them have stored it."
  const fields = { Title: title, Summary: "How this site runs", Text: text, Tags: "raft, distri" }
  await fill(ada, fields, "editor")
  await bob.page.getByText(title).click()
  await bob.page.getByRole("button", { name: "Follow" }).click()
  await bob.page.getByRole("button", { name: "Following" }).waitFor()
}

const comment = async (writer: Tab, reader: Tab, text: string) => {
  await fill(writer, { Comment: text })
  for (const { page } of [reader, writer]) await page.getByText(text).waitFor()
  const states: Array<string> = await writer.page.evaluate("states")
  const counts = states.map((state) => state.split(text).length - 1)
  assert.deepStrictEqual(changes([0, ...counts]), [0, 1])
}

/** Returns the button's text before the page can have received anything. */
const click = ({ page }: Tab): Promise<string> =>
  page.evaluate(`(async () => {
    const button = document.querySelector(".favorite")
    button.click()
    await null
    return button.textContent
  })()`)

/** The texts that the button has taken since the last call. */
const takeHearts = async ({ page }: Tab) => {
  const states: Array<string> = await page.evaluate("states.splice(0)")
  return changes(states.map((state) => /♥ \d+/.exec(state)?.[0]))
}

const favorite = async (ada: Tab, bob: Tab) => {
  await takeHearts(bob)
  const hearts = ["♥ 1", "♥ 0", "♥ 1", "♥ 0", "♥ 1"]
  for (const heart of hearts) assert.strictEqual(await click(bob), heart)
  // Optimistic writes keep their order, so the favourites are done once this has arrived.
  await comment(bob, ada, "I like it.")
  await ada.page.getByRole("button", { name: "♥ 1" }).waitFor()
  assert.deepStrictEqual(await takeHearts(bob), hearts)
}

/** Uses up the limit of `Favorite`, on an article that does not exist. */
const beRefused = async (bob: Tab, url: string) => {
  const headers = { authorization: `Token ${await bob.page.evaluate("sessionStorage.token")}` }
  const favoriteNone = () => bob.page.request.post(`${url}/api/articles/none/favorite`, { headers })
  for (let calls = 0; (await favoriteNone()).status() !== 429; calls++) assert.isBelow(calls, 1000)
  assert.strictEqual(await click(bob), "♥ 1")
  await bob.page.getByRole("alert").waitFor()
  assert.deepStrictEqual(await takeHearts(bob), ["♥ 1", "♥ 0"])
  await shoot(bob, "refused")
}

/** Both follow `Feed` with the same payload. Only Bob follows anybody. */
const keepFeedPrivate = async (ada: Tab, bob: Tab) => {
  for (const { page } of [ada, bob]) {
    await page.getByText("conduit", { exact: true }).click()
    await page.getByText("Your feed").click()
  }
  await bob.page.getByText(title).waitFor()
  await ada.page.getByText("Follow an author").waitFor()
  await shoot(bob, "feed")
  for (const secret of ['"following":true', "bob@example.com"]) {
    assert.include(bob.frames.join(), secret)
    assert.notInclude(ada.frames.join(), secret)
  }

  // Ada signs in on Bob's page.
  await bob.page.getByText("Sign out").click()
  await bob.page.goto(bob.page.url().replace(/#.*/, "#/feed"))
  await bob.page.getByLabel("Password").waitFor()
  await takeHearts(bob)
  await fill(bob, { Email: "ada@example.com", Password: "password" })
  await bob.page.getByText("Follow an author").waitFor()
  assert.notInclude((await bob.page.evaluate("states.join()")) as string, title)
  await ada.page.getByText("All articles").click()
  await ada.page.getByText(title).waitFor()
}

const shoot = async ({ name, page }: Pick<Tab, "name" | "page">, scene: string) => {
  const folder = process.env["SCREENSHOTS"]
  if (folder) await page.screenshot({ path: join(folder, `${scene}-${name}.png`), fullPage: true })
}

const changes = <A>(all: ReadonlyArray<A>) =>
  all.filter((each, at) => at === 0 || each !== all[at - 1])

/**
 * Follows docs/start/tutorial.md from an empty folder, on Node.js 20: writes its files, types its commands,
 * compares what they print, and uses its page in Chromium. The three machines are network namespaces.
 *
 *   node scripts/release/checkTutorial.ts
 */
import * as Effect from "effect/Effect"
import { cpSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { reportSkipped } from "../../packages/harness/missingProgram.ts"
import * as Hosts from "../../packages/harness/Hosts.ts"
import { openPage, type Page } from "../../packages/harness/chromium.ts"
import { answerHelp } from "../help.ts"
import { cloneCommand, env, root as home } from "./newcomer.ts"
import { createProject } from "./projects.ts"
import { start } from "./shell.ts"
import { type Block, edit, sectionsOf } from "./tutorialPage.ts"

answerHelp()

const sections = sectionsOf(readFileSync("docs/start/tutorial.md", "utf8"))
if (sections.length !== 7) throw new Error("the tutorial has other steps than this check")
const project = join(home, "chat")

const type = (code: string, cwd = project) =>
  start(`set -e\n${code.replace(cloneCommand, "")}`, { cwd, env })

const run = async ({ code, prints }: Block, cwd = project) => {
  const command = type(code.includes("# fails") ? `! ${code}` : code, cwd)
  await command.printed(prints)
  await command.succeeded()
}

const serve = async ({ code, prints }: Block, cwd = project) => {
  const command = type(code, cwd)
  await command.printed(prints)
  return command
}

const press = (page: Page, name: string) => page.getByRole("button", { name }).click()

const enter = async (page: Page, name: string, button: string) => {
  await page.getByPlaceholder("email").fill(`${name}@example.test`)
  await page.getByPlaceholder("password").fill("long enough")
  await press(page, button)
  await sees(page, "Log out")
}

const signUp = async (page: Page, url: string, name: string) => {
  await page.goto(url)
  await page.getByPlaceholder("name").fill(name)
  await enter(page, name, "Sign up")
}

const send = async (page: Page, text: string) => {
  await page.getByPlaceholder("message").fill(text)
  await press(page, "Send")
}

const sees = (page: Page, text: string) => page.getByText(text).waitFor()

/** Presses the button of the newest message, which has this text. */
const remind = async (page: Page, text: string) => {
  await page.getByRole("button", { name: "Remind me" }).first().click()
  await sees(page, `reminder: ${text}`)
}

/** Loads the page again until it has the text: a changed page may still be on its way. */
const comesToShow = async (page: Page, text: string) => {
  for (let triesLeft = 5; ; triesLeft--)
    try {
      await page.goto(devUrl)
      return await page.getByText(text).first().waitFor({ timeout: 30_000 })
    } catch (error) {
      if (triesLeft === 0) throw error
    }
}

const devUrl = "http://127.0.0.1:8080"

/** Steps 1 to 4, under `npm run dev`. */
const develop = async (ada: Page, bob: Page) => {
  const [[create, runDev] = [], services = [], [livePage] = [], job = []] = sections
  await createProject(project, (flags) =>
    run({ ...create!, code: create!.code.replace(/ new \S+/, `$&${flags}`) }, home)
  )
  const dev = await serve(runDev!)
  /** Changes the files, waits until the change is in effect, and runs the commands. */
  const follow = async (blocks: ReadonlyArray<Block>) => {
    // Skips what it has printed so far.
    await dev.printed(/$/)
    for (const block of blocks.filter(({ language }) => language !== "sh")) edit(project, block)
    await dev.printed(/in effect/)
    for (const block of blocks.filter(({ language }) => language === "sh")) await run(block)
  }

  await signUp(ada, devUrl, "ada")
  await follow(services)

  edit(project, livePage!)
  await comesToShow(ada, "script: Hello from a script")
  await signUp(bob, devUrl, "bob")
  await send(ada, "hello")
  await sees(bob, "ada: hello")

  await follow(job)
  await comesToShow(ada, "Remind me")
  await remind(ada, "hello")
  await dev.stop()
}

/** Step 5, with the messages and the login of the steps before. */
const killLeader = async (ada: Page, dashboard: Page) => {
  const dev = await serve(sections[4]![0]!)
  await comesToShow(ada, "ada: hello")
  await dashboard.goto("http://127.0.0.1:7300")
  await dashboard.waitForSelector("#verdict[data-level=ok]")
  await dashboard.locator("li[id^=fault]", { hasText: "leader" }).getByLabel("kill").click()
  await dashboard.waitForSelector("#verdict[data-level=warning]")
  await send(ada, "still there?")
  await sees(ada, "ada: still there?")
  await remind(ada, "still there?")
  await dashboard.getByLabel(/^start /).click()
  await dashboard.waitForSelector("#verdict[data-level=ok]")
  await dev.stop()
}

/** Step 6. */
const simulate = async () => {
  for (const block of sections[5]!)
    if (block.language === "sh") await run(block)
    else edit(project, block)
}

const [makeKeys, onEachMachine, inEachTerminal, listNodes] = sections[6]!

const afterExports = ({ code }: Block, next: Block): Block => ({
  ...next,
  code: `${code.match(/^export .*\n/gm)!.join("")}${next.code}`
})

const on = ({ namespace }: Hosts.Host, block: Block): Block => {
  const script = join(mkdtempSync(join(home, "script-")), "script.sh")
  // A folder that the machines share stands in for the bucket.
  writeFileSync(script, block.code.replace("s3://BUCKET", join(home, "bucket")))
  return { ...block, code: `exec ip netns exec ${namespace} bash -e ${script}` }
}

const isCopied = (path: string) => !/\/(node_modules|\.distri)$/.test(path)

/** Step 7, on machines that share the packages which the project has installed. */
const deployToMachines = async (hosts: ReadonlyArray<Hosts.Host>) => {
  const nodes = await Promise.all(
    hosts.map((host) => {
      const folder = join(home, host.namespace)
      cpSync(project, folder, { recursive: true, filter: isCopied })
      symlinkSync(join(project, "node_modules"), join(folder, "node_modules"))
      return serve(on(host, onEachMachine!), folder)
    })
  )
  await run(on(hosts[0]!, afterExports(onEachMachine!, listNodes!)))
  const code = `npx node -p 'fetch("http://10.0.0.2:8080").then((page) => page.text()).then(console.log)'`
  await run(on(hosts[0]!, { language: "sh", code, prints: /<main id="root">/ }))
  const signsUp = `npx node -e 'import("./connect.ts").then((it) => it.connectAs("ada", "http://10.0.0.2:8080"))'`
  await run(on(hosts[0]!, { language: "sh", code: signsUp, prints: /$/ }))
  await Promise.all(nodes.map(({ stop }) => stop()))
}

/** Step 7, in three terminals. */
const deployHere = async (ada: Page, bob: Page) => {
  const { code, prints } = { ...inEachTerminal!, prints: onEachMachine!.prints }
  const startAll = () =>
    Promise.all(
      [1, 2, 3].map((n) => serve({ language: "sh", code: code.replace("N=1", `N=${n}`), prints }))
    )
  const [first, ...others] = await startAll()
  await run(afterExports(inEachTerminal!, listNodes!))
  await signUp(ada, "http://127.0.0.1:8082", "ada")
  await signUp(bob, "http://127.0.0.1:8083", "bob")
  await first!.stop()
  await send(ada, "two are enough")
  await sees(bob, "ada: two are enough")
  await Promise.all(others.map(({ stop }) => stop()))

  const again = await startAll()
  await bob.goto("http://127.0.0.1:8081")
  await press(bob, "Log out")
  await press(bob, "I have an account")
  await enter(bob, "bob", "Log in")
  await sees(bob, "ada: two are enough")
  await Promise.all(again.map(({ stop }) => stop()))
}

await Effect.gen(function* () {
  const [{ page: ada }, { page: bob }] = [yield* openPage, yield* openPage]
  yield* Effect.promise(() => develop(ada, bob))
  yield* Effect.promise(() => killLeader(ada, bob))
  yield* Effect.promise(simulate)
  yield* Effect.promise(() => run(makeKeys!))
  if (Hosts.unavailable !== undefined) reportSkipped(Hosts.unavailable)
  else {
    const { hosts } = yield* Hosts.make(["10.0.0.1", "10.0.0.2", "10.0.0.3"])
    yield* Effect.promise(() => deployToMachines(hosts))
  }
  yield* Effect.promise(() => deployHere(ada, bob))
}).pipe(Effect.scoped, Effect.runPromise)

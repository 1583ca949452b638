/**
 * Types the commands of README.md, examples/README.md and docs/start/installing.md as a newcomer does, on Node.js 20.
 *
 *   node scripts/release/checkCommands.ts [--all] [PAGE...]
 *
 * Each `sh` block starts in an empty folder, unless it begins with a script of the project that the block
 * before it has made. The folder has the page's program as `shop.mjs`. The pnpm commands of the repository run in
 * one clone beside it, which is fresh for the first of them, and has the changes that are not committed yet.
 *
 * An installation that pnpm repeats after npm runs only with `--all`.
 */
import assert from "node:assert/strict"
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs"
import { join, resolve } from "node:path"
import { named, withRepeats } from "../../packages/harness/repeats.ts"
import { answerHelp } from "../help.ts"
import { clone, env, origin, root } from "./newcomer.ts"
import { start } from "./shell.ts"

answerHelp()

/** What commands must print. One that `serves` runs until its block ends; all others must exit with 0. */
const expectations: ReadonlyArray<{ command: RegExp; prints: RegExp; serves?: true }> = [
  {
    command: / demo$/,
    prints:
      /Starting 3 servers[^]*rocket\.jpg.*\n.*identical[^]*killed the leader[^]*no request was lost\.\n$/
  },
  { command: /shout\.ts$/, prints: /^HELLO$/m },
  { command: / --mode server /, prints: /^ready /m, serves: true },
  { command: / --mode client .*--report/, prints: /identical[^]*Requests Received/ },
  { command: / new /, prints: /its own Node\.js 24[^]*Created/ },
  {
    command: /^npm run dev -- --nodes 3$/,
    prints: /^(?=[^]*the leader is node-\d)[^]*open http/,
    serves: true
  },
  {
    command: /^npm run client$/,
    prints: /\d\d+ succeeded, 0 failed: Hello.*has [1-9]\d* visits/,
    serves: true
  },
  { command: /^npm test$/, prints: /Tests.*\d passed/ },
  { command: / run node /, prints: /ready on/, serves: true },
  { command: / run client /, prints: /HELLO/ },
  { command: /shop\.mjs$/, prints: /THREE NODES\n[^]*1 note/ }
]

const commandsOf = (block: string) =>
  block
    .split("\n")
    .map((line) => line.replace(/\s+#.*/, "").replaceAll("URL", `file://${origin}`))
    .filter((line) => line !== "")

/** `.ci/run` begins with the tests, in its own fresh clone. A second run would only repeat them. */
const isRunByCi = (command: string) => readFileSync(".ci/run", "utf8").split("\n").includes(command)

const servesPage = async () => {
  const page = await (await fetch("http://127.0.0.1:8080")).text()
  assert.match(page, /<main id="root">/)
}

const typeBlock = async (commands: ReadonlyArray<string>, program: string | undefined) => {
  let cwd = mkdtempSync(join(root, "project-"))
  if (program !== undefined) writeFileSync(join(cwd, "shop.mjs"), program)
  const servers: Array<ReturnType<typeof start>> = []
  for (const command of commands) {
    if (command.startsWith("cd ")) {
      cwd = resolve(cwd, command.slice(3))
      if (!existsSync(cwd)) throw new Error(`"${command}": no such folder`)
      continue
    }
    if (isRunByCi(command)) continue
    const isForClone = /^npx -y pnpm@12 (?!add )/.test(command)
    const running = start(command, { cwd: isForClone ? clone : cwd, env })
    const expected = expectations.find((one) => one.command.test(command))
    if (expected !== undefined) await running.printed(expected.prints)
    if (command.startsWith("npm run dev")) await servesPage()
    if (expected?.serves) servers.push(running)
    else await running.succeeded()
  }
  for (const server of servers.toReversed()) await server.stop()
}

const isRepeat = (block: string) => block.startsWith("npx -y pnpm@12 add ")

const pages =
  named.length > 0 ? named : ["README.md", "examples/README.md", "docs/start/installing.md"]
for (const page of pages) {
  const text = readFileSync(page, "utf8")
  const blocks: Array<string> = []
  for (const [, block] of text.matchAll(/^```sh\n([^]*?)^```/gm))
    blocks.push((/^npm (run|test)/.test(block!) ? blocks.pop()! : "") + block!)
  if (blocks.length === 0) throw new Error(`${page} has no commands`)
  const [, program] = /^```js\n([^]*?)^```/m.exec(text) ?? []
  for (const block of blocks)
    if (withRepeats || !isRepeat(block)) await typeBlock(commandsOf(block), program)
}

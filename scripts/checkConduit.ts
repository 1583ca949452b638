/**
 * Runs RealWorld's suite against three nodes: once as it is, and once while the leader is killed.
 *
 *   pnpm check-conduit path/to/Conduit.postman_collection.json
 *
 * The suite is in the folder `api` of github.com/gothinkster/realworld. `npx` fetches newman.
 * With the URL of an empty database in CONDUIT_POSTGRES, the nodes keep their documents there.
 */
import assert from "node:assert/strict"
import { spawn } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { createInterface } from "node:readline"
import { answerHelp } from "./help.ts"

answerHelp()

const [suite] = process.argv.slice(2)
assert(suite, "give the path of Conduit.postman_collection.json")

const folder = mkdtempSync(join(tmpdir(), "distri-conduit-"))
const anyPort = ["--listen", "--dashboard", "--address"].flatMap((flag) => [flag, "127.0.0.1:0"])
const dev = spawn(
  process.execPath,
  [
    "packages/cli/src/bin.ts",
    "dev",
    "examples/conduit/main.ts",
    ...anyPort,
    "--data",
    folder,
    "--json"
  ],
  { stdio: ["ignore", "pipe", "inherit"] }
)
const ended = once(dev, "close")

let leaderPid = 0
const started = new Promise<string>((resolve, reject) => {
  const lines: Array<string> = []
  const giveUp = () => reject(new Error(`the cloud does not serve:\n${lines.join("\n")}`))
  void ended.then(giveUp)
  setTimeout(giveUp, 120_000).unref()
  createInterface(dev.stdout).on("line", (line) => {
    const { gateway, leader, pid, text } = JSON.parse(line)
    lines.push(text)
    if (leader !== undefined) leaderPid = pid
    if (gateway !== undefined) resolve(gateway)
  })
})

/** `onRequest` gets the name of each request as it begins. */
const runSuite = async (user: string, onRequest: (name: string) => void) => {
  const report = join(folder, `${user}.json`)
  const variables = {
    APIURL: `${await started}/api`,
    USERNAME: user,
    EMAIL: `${user}@example.com`,
    PASSWORD: "password"
  }
  const flags = Object.entries(variables).flatMap((entry) => ["--global-var", entry.join("=")])
  const newman = spawn(
    "npx",
    [
      "-y",
      "newman@6.2.2",
      "run",
      suite,
      ...flags,
      "-r",
      "cli,json",
      "--reporter-json-export",
      report
    ],
    { stdio: ["ignore", "pipe", "inherit"] }
  )
  createInterface(newman.stdout).on("line", (line) => line.includes("↳") && onRequest(line))
  await once(newman, "close")
  const { failures, stats } = JSON.parse(readFileSync(report, "utf8")).run
  for (const { error, source } of failures) console.error(`${source.name}: ${error.message}`)
  const { failed, total } = stats.assertions
  assert.deepEqual({ failed, total }, { failed: 0, total: 311 })
  return `${total - failed} of ${total}`
}

try {
  console.log(`passed: ${await runSuite("ada", () => {})}`)
  const killedPid = leaderPid
  const outcome = await runSuite("bob", (name) => {
    if (name.includes("Create Article")) process.kill(killedPid, "SIGKILL")
  })
  assert.throws(() => process.kill(killedPid, 0), "the leader was not killed")
  console.log(`passed with the leader killed: ${outcome}`)
} finally {
  dev.kill()
  await ended
  rmSync(folder, { recursive: true })
}

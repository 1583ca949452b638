/**
 * Runs RealWorld's suite against three nodes: once as it is, and once while the leader is killed.
 *
 *   pnpm check conduit path/to/Conduit.postman_collection.json
 *
 * The suite is in the folder `api` of github.com/gothinkster/realworld. `npx` fetches newman.
 * With the URL of an empty database in DISTRI_DEV_ENGINE, the nodes keep their documents there.
 */
import assert from "node:assert/strict"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { createInterface } from "node:readline"
import { launch } from "../packages/harness/launch.ts"
import { startExample } from "../packages/harness/startExample.ts"
import { answerHelp } from "./help.ts"

answerHelp()

const [suite] = process.argv.slice(2)
assert(suite, "give the path of Conduit.postman_collection.json")

const { folder, leaderPid, stop, url } = startExample("conduit")
const givingUp = setTimeout(stop, 120_000)
const started = url.finally(() => clearTimeout(givingUp))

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
  const newman = launch("npx", [
    "-y",
    "newman@6.2.2",
    "run",
    suite,
    ...flags,
    "-r",
    "cli,json",
    "--reporter-json-export",
    report
  ])
  createInterface(newman.child.stdout!).on("line", (line) => line.includes("↳") && onRequest(line))
  await newman.ended
  const { failures, stats } = JSON.parse(readFileSync(report, "utf8")).run
  for (const { error, source } of failures) console.error(`${source.name}: ${error.message}`)
  const { failed, total } = stats.assertions
  assert.deepEqual({ failed, total }, { failed: 0, total: 311 })
  return `${total - failed} of ${total}`
}

try {
  console.log(`passed: ${await runSuite("ada", () => {})}`)
  const killedPid = leaderPid()
  assert(killedPid, "no leader is known")
  const outcome = await runSuite("bob", (name) => {
    if (name.includes("Create Article")) process.kill(killedPid, "SIGKILL")
  })
  assert.throws(() => process.kill(killedPid, 0), "the leader was not killed")
  console.log(`passed with the leader killed: ${outcome}`)
} finally {
  await stop()
}

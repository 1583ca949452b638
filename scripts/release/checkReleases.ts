/**
 * Checks that today's sources open the data of every release, and finish the work in it. `releases/README.md` says more.
 *
 *   node scripts/release/checkReleases.ts [TEXT...]   only the checks that have a TEXT in their name, such as 0.1.0/postgres
 *
 * An archive whose server is not installed is skipped. The exit status is then 77, or 1 if `CI` is set.
 */
import { tmpdir } from "node:os"
import { join } from "node:path"
import { sampleProcessTree, startStopwatch } from "../../packages/harness/hang.ts"
import { launch } from "../../packages/harness/launch.ts"
import { reportSkipped } from "../../packages/harness/missingProgram.ts"
import * as Nats from "../../packages/harness/nats/NatsCluster.ts"
import * as Postgres from "../../packages/harness/postgres/installation.ts"
import { named } from "../../packages/harness/repeats.ts"
import { checkNames } from "../../releases/open/archives.ts"
import { answerHelp } from "../help.ts"

answerHelp("", ...checkNames)

const opener = join(import.meta.dirname, "../../releases/open/main.ts")
const env = { NODE_COMPILE_CACHE: join(tmpdir(), "node-compile-cache"), ...process.env }

/** Ends a check that hangs. Waits for a CPU do not count. */
const timeoutMs = 300_000

/** More than there are cores, because a check mostly waits for elections, leases and timers. */
const concurrency = 4

const missingServer = (name: string) => {
  if (name.includes("postgres") && !Postgres.installed) return Postgres.notInstalled
  if (name.includes("jetstream") && !Nats.installed) return Nats.notInstalled
  return undefined
}

/** Returns what went wrong, if anything. */
const failureOf = async (name: string) => {
  const run = launch(process.execPath, [opener, name], { env, stdio: ["ignore", "pipe", "pipe"] })
  const elapsedMs = startStopwatch(sampleProcessTree)
  const timer = setInterval(() => elapsedMs() >= timeoutMs && run.stop(), 1000)
  const ended = await run.ended
  clearInterval(timer)
  if (ended === "status 0") return undefined
  return `${elapsedMs() >= timeoutMs ? "it hung" : ended}\n${run.output()}`
}

const failed = named.filter((text) => !checkNames.some((name) => name.includes(text)))
for (const text of failed) console.log(`no check has "${text}" in its name`)
const skipped: Array<string> = []

const runInTurn = async (pending: Iterable<string>) => {
  for (const name of pending) {
    const missing = missingServer(name)
    if (missing !== undefined && !process.env["CI"]) {
      skipped.push(`${name} ${missing}`)
      continue
    }
    const startMs = performance.now()
    const failure = missing ?? (await failureOf(name))
    if (failure !== undefined) failed.push(name)
    const seconds = Math.round((performance.now() - startMs) / 1000)
    console.log(`${name}, ${seconds} s: ${failure === undefined ? "ok" : `FAILED: ${failure}`}`)
  }
}

const chosen = checkNames.filter(
  (name) => named.length === 0 || named.some((text) => name.includes(text))
)
const pending = chosen.values()
await Promise.all(Array.from({ length: concurrency }, () => runInTurn(pending)))

if (failed.length > 0) {
  console.log(`FAILED: ${failed.join("; ")}`)
  process.exitCode = 1
} else if (skipped.length > 0) reportSkipped(skipped.join("; "))
else console.log(`passed: ${chosen.length} checks`)

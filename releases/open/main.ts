/**
 * Opens one archive of `releases/data` with the sources of this workspace.
 *
 *   node releases/open/main.ts RELEASE/CHECK [--log]    --log prints the nodes' log as they run
 *
 * Each check has a process of its own, because some set the date or the environment. The exit status is 0 if the
 * data is whole. `scripts/release/checkReleases.ts` runs all checks.
 */
import { DistriNode } from "distri/node"
import { Cause, Effect, Exit, Logger } from "effect"
import * as assert from "node:assert/strict"
import { checkNames } from "./archives.ts"
import type { Check } from "./shared/archive.ts"

const [name = "", flag] = process.argv.slice(2)
assert.ok(checkNames.includes(name), `name one of these checks:\n${checkNames.join("\n")}`)

// Nodes and commands would read these variables as their settings.
for (const variable of Object.keys(process.env))
  if (variable.startsWith("DISTRI_")) delete process.env[variable]
// Without a secret, a node would keep one in the home folder. A release that has sealed data sets its own.
process.env["DISTRI_SECRET"] = "Zk3vQ8pX1mB7rT5yH2nC9wL4dF6sJ0aE"

await import("../../packages/harness/capLoopDelay.js")

const [release, check] = name.split("/")
const { checks }: { checks: Record<string, Check> } = await import(`./${release}/open.ts`)

// A cloud that was killed has things to warn of, so its log is shown only after a failure.
const logged: Array<string> = []
const logger = Logger.map(Logger.formatSimple, (line) =>
  flag === "--log" ? console.log(line) : logged.push(line.slice(0, 500))
)

const exit = await checks[check!]!.pipe(
  Effect.scoped,
  Effect.provide([DistriNode.layer, Logger.layer([logger])]),
  Effect.runPromiseExit
)
if (Exit.isSuccess(exit)) console.log(`ok ${name}`)
else console.log([...logged.slice(-20), Cause.pretty(exit.cause).slice(0, 6000)].join("\n"))
process.exit(Exit.isSuccess(exit) ? 0 : 1)

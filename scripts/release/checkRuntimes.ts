/**
 * Runs nodes, a gateway and the dashboard from esbuild bundles, under Bun and under Deno.
 *
 *   node scripts/release/checkRuntimes.ts          one bundle
 *   node scripts/release/checkRuntimes.ts --all    each bundle and runtime
 *
 * Exits with 1 if `runtimesProgram.ts` fails anywhere. Needs the npm registry, so it is not part of the tests.
 */
import { execFileSync, spawnSync } from "node:child_process"
import { copyFileSync, mkdirSync } from "node:fs"
import { join } from "node:path"
import { withRepeats } from "../../packages/harness/repeats.ts"
import { answerHelp } from "../help.ts"
import * as Projects from "./projects.ts"

answerHelp()

const bundles = {
  "minified.mjs": ["--format=esm", "--minify"],
  ...(withRepeats && {
    "main.mjs": ["--format=esm"],
    "minified.cjs": ["--format=cjs", "--minify"]
  })
}

/** A bundle must not need the optional peers, which this project has. */
const withoutPeers = [
  "sharp",
  "better-auth",
  "@aws-sdk/client-s3",
  "@effect/sql-pg",
  "@nats-io/jetstream",
  "@nats-io/transport-node",
  "react"
].map((name) => `--alias:${name}=not-installed`)

const project = Projects.project(withRepeats ? "newest" : "recorded")
/** Outside the project, so that a bundle cannot reach `node_modules`. */
const deployed = join(Projects.shared, "deployed")
const tool = (name: string) => join(project, "node_modules/.bin", name)

const check = (name: string, cwd: string, command: string, args: ReadonlyArray<string>) => {
  const startMs = performance.now()
  const { error, status, stderr, stdout } = spawnSync(command, args, {
    cwd,
    env: { ...process.env, DENO_NO_UPDATE_CHECK: "1", DO_NOT_TRACK: "1" },
    encoding: "utf8",
    timeout: 120_000,
    killSignal: "SIGKILL"
  })
  const hasPassed = status === 0 && /^passed$/m.test(stdout)
  const seconds = Math.round((performance.now() - startMs) / 1000)
  console.log(`${name}: ${hasPassed ? "passed" : "FAILED"} in ${seconds} s`)
  if (hasPassed) return
  console.log([stdout, stderr, error?.message].filter(Boolean).join("\n"))
  process.exitCode = 1
}

mkdirSync(deployed)
copyFileSync(join(import.meta.dirname, "runtimesProgram.ts"), join(project, "main.ts"))
for (const [file, flags] of Object.entries(bundles)) {
  const common = ["--bundle", "--platform=node", "--log-level=warning", ...withoutPeers]
  const args = ["main.ts", ...common, ...flags, `--outfile=${join(deployed, file)}`]
  execFileSync(tool("esbuild"), args, { cwd: project, stdio: "inherit" })
  check(`esbuild ${flags.join(" ")}`, deployed, process.execPath, [file])
}
if (withRepeats) {
  check("bun", project, tool("bun"), ["main.ts"])
  check("deno", project, tool("deno"), ["run", "--allow-all", "main.ts"])
}

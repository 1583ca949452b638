/**
 * Runs nodes, threads, a gateway and the dashboard from esbuild bundles, under Bun and under Deno.
 *
 *   node scripts/release/checkRuntimes.ts          the minified ESM bundles
 *   node scripts/release/checkRuntimes.ts --all    each bundle and runtime
 *
 * Exits with 1 if `runtimesProgram.ts` fails anywhere. Needs the npm registry, so it is not part of the tests.
 */
import { execFileSync, spawnSync } from "node:child_process"
import { copyFileSync, mkdirSync, writeFileSync } from "node:fs"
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

/** With a gateway, `--splitting` loads `ws` at startup, through the transport's import of `NodeSocket`. */
const withRequire =
  '--banner:js=globalThis.require ??= process.getBuiltinModule("module").createRequire(import.meta.url);'

const project = Projects.project(withRepeats ? "newest" : "recorded")
/** Outside the project, so that a bundle cannot reach `node_modules`. */
const deployed = join(Projects.shared, "deployed")
const tool = (name: string) => join(project, "node_modules/.bin", name)

const check = (
  name: string,
  cwd: string,
  command: string,
  args: ReadonlyArray<string>,
  expected = { status: 0, output: /^passed$/m }
) => {
  const startMs = performance.now()
  const { error, status, stderr, stdout } = spawnSync(command, args, {
    cwd,
    env: { ...process.env, DENO_NO_UPDATE_CHECK: "1", DO_NOT_TRACK: "1" },
    encoding: "utf8",
    timeout: 120_000,
    killSignal: "SIGKILL"
  })
  const hasPassed = status === expected.status && expected.output.test(stdout + stderr)
  const seconds = Math.round((performance.now() - startMs) / 1000)
  console.log(`${name}: ${hasPassed ? "passed" : "FAILED"} in ${seconds} s`)
  if (hasPassed) return
  console.log([stdout, stderr, error?.message].filter(Boolean).join("\n"))
  process.exitCode = 1
}

const bundle = (args: ReadonlyArray<string>) => {
  const common = [
    "--bundle",
    "--platform=node",
    "--log-level=warning",
    "--log-override:empty-import-meta=silent",
    ...withoutPeers
  ]
  execFileSync(tool("esbuild"), ["main.ts", ...args, ...common], { cwd: project, stdio: "inherit" })
}

const handlers = "runtimesHandlers.ts"
mkdirSync(deployed)
copyFileSync(join(import.meta.dirname, "runtimesProgram.ts"), join(project, "main.ts"))
for (const file of [handlers, "leftoversHandlers.ts", "leftoversProgram.ts"])
  copyFileSync(join(import.meta.dirname, file), join(project, file))
for (const [file, flags] of Object.entries(bundles)) {
  bundle([...flags, `--outfile=${join(deployed, file)}`])
  check(`esbuild ${flags.join(" ")}`, deployed, process.execPath, [file])
}

check("threads", project, process.execPath, ["main.ts", "--threads"])
check(
  "threads in a single file are refused",
  deployed,
  process.execPath,
  ["minified.mjs", "--threads"],
  { status: 1, output: /TypeError: Threads\.layer for Square: .* a second entry point/ }
)
writeFileSync(join(deployed, "package.json"), '{ "type": "module" }')
for (const minify of withRepeats ? [["--minify"], []] : [["--minify"]]) {
  // A worker process receives functions as text, which must not contain the helper of --keep-names.
  const flags = ["--splitting", "--format=esm", "--keep-names", ...minify]
  bundle([handlers, ...flags, withRequire, `--outdir=${join(deployed, "dist")}`])
  check(`threads, esbuild ${flags.join(" ")}`, deployed, process.execPath, [
    "dist/main.js",
    "--threads"
  ])
}

if (withRepeats)
  for (const args of [["main.ts"], ["main.ts", "--threads"], ["leftoversProgram.ts"]]) {
    check(`bun ${args.join(" ")}`, project, tool("bun"), args)
    check(`deno ${args.join(" ")}`, project, tool("deno"), ["run", "--allow-all", ...args])
  }

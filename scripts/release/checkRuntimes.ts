/**
 * Runs nodes, a gateway and the dashboard from esbuild bundles, under Bun and under Deno.
 *
 *   node scripts/release/checkRuntimes.ts TARBALL        a packed `distri`
 *
 * Exits with 1 if `runtimesProgram.ts` fails anywhere. Needs the npm registry, so it is not part of the tests.
 */
import { execFileSync, spawnSync } from "node:child_process"
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join, resolve } from "node:path"
import { answerHelp } from "../help.ts"

answerHelp()

/** docs/guides/runtimes.md names these versions. */
const tools = ["esbuild@0.28.2", "bun@1.5.0", "deno@2.9.6"]
const bundles = {
  "main.mjs": ["--format=esm"],
  "minified.mjs": ["--format=esm", "--minify"],
  "minified.cjs": ["--format=cjs", "--minify"]
}

const [tarball] = process.argv.slice(2)
if (tarball === undefined || !existsSync(tarball)) {
  console.error('name a tarball of distri; "pnpm pack" makes one')
  process.exit(2)
}

const folder = mkdtempSync(join(tmpdir(), "distri-runtimes-"))
const project = join(folder, "project")
/** Outside the project, so that a bundle cannot reach `node_modules`. */
const deployed = join(folder, "deployed")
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

try {
  for (const path of [project, deployed]) mkdirSync(path)
  writeFileSync(join(project, "package.json"), '{ "private": true, "type": "module" }')
  copyFileSync(join(import.meta.dirname, "runtimesProgram.ts"), join(project, "main.ts"))
  const inProject = { cwd: project, stdio: "inherit" } as const
  const quiet = ["--no-fund", "--no-audit", "--loglevel=error"]
  execFileSync("npm", ["install", ...quiet, resolve(tarball), ...tools], inProject)

  for (const [file, flags] of Object.entries(bundles)) {
    const common = ["--bundle", "--platform=node", "--log-level=warning"]
    const outfile = `--outfile=${join(deployed, file)}`
    execFileSync(tool("esbuild"), ["main.ts", ...common, ...flags, outfile], inProject)
    check(`esbuild ${flags.join(" ")}`, deployed, process.execPath, [file])
  }
  check("bun", project, tool("bun"), ["main.ts"])
  check("deno", project, tool("deno"), ["run", "--allow-all", "main.ts"])
} finally {
  rmSync(folder, { recursive: true, force: true })
}

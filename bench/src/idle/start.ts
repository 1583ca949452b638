/**
 * Compares checkouts by the start and the idle memory of their template, and by the time of two commands.
 * Each uses its built package, and its `distri build` if it has one. Linux only.
 *
 *   node bench/src/idle/start.ts [--rounds 3] [--no-cache] OLD NEW
 */
import * as FreePorts from "@distri/harness/FreePorts"
import { launch } from "@distri/harness/launch"
import * as Effect from "effect/Effect"
import { execFile, execFileSync } from "node:child_process"
import * as fs from "node:fs"
import { dirname, join, resolve } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import { parseArgs, promisify } from "node:util"
import * as Programs from "../programs.ts"

const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: { rounds: { type: "string", default: "3" }, "no-cache": { type: "boolean" } }
})
const bin = "node_modules/distri/dist/cli/src/bin.js"
const idleMs = 2000

const print = (line: string) => process.stdout.write(`${line}\n`)

const makeProject = (checkout: string) => {
  execFileSync(process.execPath, ["scripts/makeDist.js"], { cwd: checkout, stdio: "inherit" })
  const cwd = Programs.makeTempFolder("project", "disk")
  const starter = join(checkout, "examples/starter")
  for (const file of fs.globSync(["*.ts", "package.json"], { cwd: starter }))
    fs.cpSync(join(starter, file), join(cwd, file))
  fs.cpSync(join(starter, "page/index.html"), join(cwd, "page/dist/index.html"))
  for (const name of ["distri", "effect", "better-auth"]) {
    const link = join(cwd, "node_modules", name)
    fs.mkdirSync(dirname(link), { recursive: true })
    fs.symlinkSync(name === "distri" ? checkout : join(checkout, "node_modules", name), link)
  }
  const canBuild = fs.existsSync(join(checkout, "packages/cli/src/build"))
  if (canBuild) execFileSync(process.execPath, [bin, "build"], { cwd })
  return { cwd, main: canBuild ? "dist/main.js" : "main.ts" }
}

const time = async (work: () => Promise<unknown>) => {
  const startMs = performance.now()
  await work()
  return performance.now() - startMs
}

const measure = async ({ cwd, main }: ReturnType<typeof makeProject>) => {
  const [DISTRI_NODES, DISTRI_HTTP] = await Effect.runPromise(FreePorts.find(2))
  const env = {
    NODE_ENV: "production",
    DISTRI_NODES,
    DISTRI_HTTP,
    DISTRI_DATA: Programs.makeTempFolder("node", "disk"),
    DISTRI_STORAGE: Programs.makeTempFolder("storage", "disk"),
    DISTRI_SECRET: "a secret for benchmarks, and for nothing else"
  }
  const cache = values["no-cache"] ? {} : { NODE_COMPILE_CACHE: join(cwd, "cache") }
  const distri = (...args: ReadonlyArray<string>) =>
    time(() => promisify(execFile)(process.execPath, [bin, ...args], { cwd, env }))
  const spawnedMs = performance.now()
  const node = launch(process.execPath, [main], { cwd, env: { ...env, ...cache }, stdio: "pipe" })
  try {
    await node.printed(/the gateway listens on/)
    const startMs = performance.now() - spawnedMs
    await sleep(idleMs)
    const status = fs.readFileSync(`/proc/${node.child.pid}/status`, "utf8")
    const megabytes = (field: string) =>
      (Number(status.split(`${field}:`)[1]!.split("kB")[0]) * 1024) / 1e6
    return {
      "start, ms": startMs,
      "resident, MB": megabytes("VmRSS"),
      "of that anonymous, MB": megabytes("RssAnon"),
      "distri --version, ms": await distri("--version"),
      "distri nodes, ms": await distri("nodes")
    }
  } finally {
    // A normal exit writes the compile cache.
    node.child.kill()
    await node.ended
  }
}

const projects = positionals.map((checkout) => makeProject(resolve(checkout)))
const runs = projects.map((): Array<Record<string, number>> => [])
// The first round fills the caches.
for (let round = 0; round <= Number(values.rounds); round += 1)
  for (const [at, project] of projects.entries()) {
    const figures = await measure(project)
    if (round > 0) runs[at]!.push(figures)
  }

print(`Medians of ${values.rounds} rounds: ${positionals.join(", ")}`)
for (const name of Object.keys(runs[0]![0]!)) {
  const medians = runs.map(
    (all) => all.map((run) => run[name]!).toSorted((a, b) => a - b)[all.length >> 1]!
  )
  const cells = medians.map((median) =>
    `${Math.round(median)} (${(median / medians[0]!).toFixed(2)})`.padStart(14)
  )
  print(name.padEnd(24) + cells.join(""))
}

import { assert, it } from "@effect/vitest"
import { execFile } from "node:child_process"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { promisify } from "node:util"
import { inheritedFlags } from "../../src/threads/pure/Flags.ts"

/** Ends a worker process if it runs on its main thread. */
const preload = (name: string) =>
  `--import=data:text/javascript,${encodeURIComponent(
    `import { isMainThread } from "node:worker_threads"
      if (isMainThread && process.send) process.exit(7)
      globalThis.preloaded = (globalThis.preloaded ?? "") + "${name}"`
  )}`

it.each([
  "-e run()",
  "--inspect-brk=9229",
  "--inspect-port 1",
  "--experimental-network-inspection",
  "--watch-path src",
  "--test",
  "--max-old-space-size=200",
  "--max_semi_space_size=1",
  "--max-old-space-size-percentage 5",
  "--initial-heap-size=9000"
])("[TH19] a worker process does not inherit %s", (flag) => {
  const kept = ["-C", "dev", "--permission", "--allow-fs-read=*"]
  const flags = inheritedFlags([...flag.split(" "), ...kept], `${flag} --expose-gc`)
  assert.deepEqual(flags, {
    ofProcess: ["--expose-gc", ...kept],
    preloads: "",
    execArgv: kept,
    nodeOptions: "--expose-gc"
  })
})

it("[TH19] preloads go only to the handlers' thread, in order and with their quotes", () => {
  const nodeOptions = String.raw`--require "C:\\my app\\a.cjs" --import=b\c`
  assert.deepInclude(
    inheritedFlags(["--import", "tsx", "--require-module", "-r", 'x"y'], nodeOptions),
    {
      ofProcess: ["--require-module"],
      preloads: String.raw`${nodeOptions} --import tsx -r "x\"y"`,
      nodeOptions
    }
  )
})

it(
  "[TH19] a real worker runs preloads once, and has its own heap limit",
  { tags: "long" },
  async () => {
    const { stdout } = await promisify(execFile)(
      process.execPath,
      [preload("b"), `${import.meta.dirname}/flagsNode.ts`],
      { env: { ...process.env, NODE_OPTIONS: `${preload("a")} --max-old-space-size=300` } }
    )
    const [, preloaded, heapMebibytes] = /flags:(\w+),(\d+)/.exec(stdout)!
    assert.equal(preloaded, "ab")
    assert.isAbove(Number(heapMebibytes), 4096)
  }
)

it(
  "[TH19] if a preload of node.config.json ends a worker, the error names it",
  { tags: "long" },
  async ({ onTestFinished }) => {
    const folder = mkdtempSync(`${tmpdir()}/distri-`)
    onTestFinished(() => rmSync(folder, { recursive: true }))
    const nodeOptions = { import: [preload("a").slice("--import=".length)] }
    writeFileSync(`${folder}/node.config.json`, JSON.stringify({ nodeOptions }))
    const flag = `--experimental-config-file=${folder}/node.config.json`
    const running = promisify(execFile)(process.execPath, [
      flag,
      `${import.meta.dirname}/flagsNode.ts`
    ])
    assert.match(await running.then(() => "", String), /status 7; a preload in node.config.json/)
  }
)

it(
  "[TH19] under --permission, a pool starts, and warns of its memory limit",
  { tags: "long" },
  async () => {
    const allowed = ["--allow-fs-read=*", "--allow-worker", "--allow-child-process"]
    const { stdout } = await promisify(execFile)(process.execPath, [
      "--permission",
      ...allowed,
      `${import.meta.dirname}/flagsNode.ts`
    ])
    assert.match(stdout, /level=WARN.*stopped only far above its memoryLimit/i)
  }
)

// @module-tag e2e
import { assert, it } from "@effect/vitest"
import { execFile, spawnSync } from "node:child_process"
import { readFileSync } from "node:fs"
import { promisify } from "node:util"
import { checks } from "../../../scripts/checks.ts"

const root = new URL("../../../", import.meta.url)
const { scripts } = JSON.parse(readFileSync(new URL("package.json", root), "utf8")) as {
  readonly scripts: Readonly<Record<string, string>>
}
const checkLines = [...checks].map(
  ([name, [, command]]) => [`check ${name}`, `node ${command}`] as const
)
const commands = [...Object.entries(scripts), ...checkLines].flatMap(([name, line]) => {
  const [, file] = /^node (\S+\.ts)$/.exec(line) ?? []
  return file === undefined ? [] : [{ name, file }]
})

it("finds the commands of the repository", () => assert.isAbove(commands.length, 8))

const check = (...args: ReadonlyArray<string>) =>
  spawnSync(process.execPath, ["scripts/check.ts", ...args], { cwd: root, encoding: "utf8" })

it("pnpm check passes on the arguments and the exit status", () => {
  const { status, stderr } = check("effect", "latest")
  assert.include(stderr, '"latest" is not a version')
  assert.equal(status, 2)
})

it("pnpm check lists the checks after a typo", () => {
  const { status, stderr } = check("proxi")
  assert.match(stderr, /there is no check "proxi"; .* proxy,/)
  assert.equal(status, 2)
})

it.for(commands)(
  "$name prints its help without running",
  { tags: "long" },
  async ({ file, name }) => {
    const { stdout } = await promisify(execFile)(process.execPath, [file, "--help"], { cwd: root })
    assert.match(stdout, new RegExp(`pnpm ${name}|USAGE`))
  }
)

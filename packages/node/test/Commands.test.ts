import { assert, it } from "@effect/vitest"
import { execFile } from "node:child_process"
import { readFileSync } from "node:fs"
import { promisify } from "node:util"

const root = new URL("../../../", import.meta.url)
const { scripts } = JSON.parse(readFileSync(new URL("package.json", root), "utf8")) as {
  readonly scripts: Readonly<Record<string, string>>
}
const commands = Object.entries(scripts).flatMap(([name, line]) => {
  const [, file] = /^node (\S+\.ts)$/.exec(line) ?? []
  return file === undefined ? [] : [{ name, file }]
})

it("finds the commands of the repository", () => assert.isAbove(commands.length, 8))

it.for(commands)("$name prints its help without running @long", async ({ file, name }) => {
  const { stdout } = await promisify(execFile)(process.execPath, [file, "--help"], { cwd: root })
  assert.match(stdout, new RegExp(`pnpm ${name}|USAGE`))
})

import { assert, it } from "@effect/vitest"
import { spawnSync } from "node:child_process"
import { readFileSync } from "node:fs"

const cwd = import.meta.dirname
const compat = (...files: ReadonlyArray<string>) =>
  spawnSync(process.execPath, ["../../src/bin.ts", "compat", ...files], {
    cwd,
    encoding: "utf8",
    timeout: 50_000
  })

it("[SC3] distri compat prints what docs/services.md shows, and fails if old clients can", () => {
  const { status, stdout } = compat("before.ts", "after.ts")
  assert.include(
    readFileSync(`${cwd}/../../../../docs/services.md`, "utf8"),
    `services.ts\n${stdout}\`\`\``
  )
  assert.strictEqual(status, 0)
  const back = compat("after.ts", "before.ts")
  assert.include(back.stderr, "deploy all clients first")
  assert.strictEqual(back.status, 1)
})

it("[SC3] distri compat compares kinds and users", () => {
  const [{ oldClients, newClients }] = compat("kindsBefore.ts", "kindsAfter.ts", "--json")
    .stdout.split("\n", 1)
    .map((line) => JSON.parse(line))
  const lines = [oldClients, newClients].map(({ differences }) =>
    differences.map(
      ({ name, path, severity }: Record<string, string>) => `${name} ${path} ${severity}`
    )
  )
  assert.deepEqual(lines, [
    ["Greet kind some", "Pay user all", "Feed user.org all"],
    ["Count kind some", "Greet kind some", "Pay user ignored", "Feed user.org ignored"]
  ])
})

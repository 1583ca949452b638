import { globSync } from "node:fs"
import { join } from "node:path"
import { assert, it } from "vitest"
import { affectedTests } from "./affected.ts"

const root = join(import.meta.dirname, "..")
const files = globSync("{packages/{cli,image,raft},examples/hello}/**/*.ts", {
  cwd: root,
  exclude: ["**/node_modules", "**/dist"]
})
const affectedBy = (file: string) => affectedTests(root, files, [file])

it.each([
  ["imports it", "packages/image/src/Carrier.ts", "packages/image/test/Carrier.test.ts"],
  ["starts it", "examples/hello/client.ts", "examples/hello/main.test.ts"],
  ["starts what preloads it", "packages/cli/src/dev/agent.ts", "packages/cli/test/Dev.test.ts"],
  ["reads it", "docs/operating/deploying.md", "packages/cli/test/hosts/Deploying.test.ts"],
  ["reads it by a template", "docs/reference/cli.md", "packages/cli/test/Commands.test.ts"],
  ["may compute its name", "packages/cli/data.bin", "packages/cli/test/Import.test.ts"]
])("a change affects a test that %s, and not those of another package", (_, file, test) => {
  const affected = affectedBy(file)
  assert.include(affected, test)
  assert.isEmpty(affected.filter((each) => each.startsWith("packages/raft/")))
})

it("a test affects itself, a page nothing, and the lock file or a deleted module all", () => {
  const test = "packages/cli/test/Import.test.ts"
  assert.deepEqual(affectedBy(test), [test])
  assert.deepEqual(affectedBy("CHANGELOG.md"), [])
  const all = files.filter((file) => file.endsWith(".test.ts"))
  assert.deepEqual(affectedBy("pnpm-lock.yaml"), all)
  assert.deepEqual(affectedBy("packages/image/src/Deleted.ts"), all)
})

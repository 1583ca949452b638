import { assert, it } from "@effect/vitest"
import { join } from "node:path"
import plugin from "../../../scripts/lintRules.ts"

it.each([
  ["no-upward-import", "database/src/node/A.ts", "../caller/b.ts", true],
  ["no-upward-import", "database/src/A.ts", "@distri/log/protocol/B", true],
  ["no-upward-import", "rpc/src/A.ts", "@distri/store/B", true],
  ["no-upward-import", "log/src/A.ts", "@distri/database/protocol/B", false],
  ["no-upward-import", "log/src/A.ts", "../../database/src/B.ts", false],
  ["no-upward-import", "core/src/A.ts", "@distri/node", false],
  ["no-node-side-import", "core/src/client/A.ts", "@distri/database/caller/B", true],
  ["no-node-side-import", "core/src/client/A.ts", "@distri/database/node/B", false]
] as const)("%s: %s may import %s: %s", (rule, file, value, expected) => {
  let isAllowed = true
  const filename = join(import.meta.dirname, "../..", file)
  plugin.rules[rule]
    .create({ filename, report: () => (isAllowed = false) })
    .ImportDeclaration({ source: { value } })
  assert.strictEqual(isAllowed, expected)
})

it("no-effect-internals reports private ids and members", () => {
  const reported: Array<unknown> = []
  const rule = plugin.rules["no-effect-internals"].create({
    report: ({ node }) => reported.push(node.value ?? node.property?.name)
  })
  for (const value of ["~effect/Effect", "effect/schema/Date", "effect/rpc/Rpc", 1])
    rule.Literal({ value })
  for (const name of ["recur", "recurs"]) rule.MemberExpression({ property: { name } })
  assert.deepEqual(reported, ["~effect/Effect", "effect/schema/Date", "recur"])
})

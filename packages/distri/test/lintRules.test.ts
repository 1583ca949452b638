import { assert, it } from "@effect/vitest"
import { join } from "node:path"
import plugin from "../../../scripts/lintRules.ts"

it.each([
  ["no-upward-import", "database/node/A.ts", "../caller/internal/b.ts", true],
  ["no-upward-import", "database/caller/internal/a.ts", "../../node/B.ts", false],
  ["no-upward-import", "database/protocol/A.ts", "../collection/B.ts", false],
  ["no-upward-import", "database/node/A.ts", "../B.ts", false],
  ["no-upward-import", "log/raft/A.ts", "../../database/protocol/B.ts", false],
  ["no-node-side-import", "client/A.ts", "../database/caller/B.ts", true],
  ["no-node-side-import", "client/A.ts", "../database/node/B.ts", false],
  ["no-node-side-import", "client/A.ts", "@distri/core/database/Database", false]
] as const)("%s: %s may import %s: %s", (rule, file, value, expected) => {
  let isAllowed = true
  const filename = join(import.meta.dirname, "../../core/src", file)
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

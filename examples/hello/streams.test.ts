// @module-tag long
// @module-tag e2e
import { assert, it } from "@effect/vitest"
import { execFileSync } from "node:child_process"

it("the streams of docs/guides/streams.md run over TCP", () => {
  const printed = execFileSync(process.execPath, [`${import.meta.dirname}/streams.ts`])
  assert.include(String(printed), "5000050000 sheep\n100000 items\n")
})

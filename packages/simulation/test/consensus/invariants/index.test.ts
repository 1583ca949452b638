import { assert, describe, it } from "@effect/vitest"
import { invariants } from "./index.ts"

describe("invariants", () => {
  it("cover every rule that can be checked after a single event", () => {
    const rules = new Set(invariants.map(({ rule }) => rule))
    const all = Array.from({ length: 16 }, (_, i) => `RA${i + 1}`)
    assert.deepStrictEqual(
      all.filter((rule) => !rules.has(rule)),
      []
    )
  })
})

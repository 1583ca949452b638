import { assert, it } from "@effect/vitest"
import * as fc from "fast-check"
import { apply, diff } from "../src/protocol/TextPatch.ts"

const item = (n: number, status = "open") => ({
  _id: (Math.imul(n + 1, 0x9e3779b1) >>> 0).toString(36),
  status,
  subject: `The subject of the ticket number ${n}`
})
const list = Array.from({ length: 50 }, (_, n) => item(n))

it("[FN63] a patch has the documented form", () =>
  assert.equal(apply("0123456789", "~[2,3,4,0,0,1]ab]c"), "ab34560]c"))

it.each([
  ["an appended item", [...list, item(50)]],
  ["a new first item", [item(50), ...list.slice(0, -1)]],
  ["a changed field", list.with(20, item(20, "closed"))],
  ["two changed fields", list.with(3, item(3, "closed")).with(45, item(45, "pending"))],
  ["a removed item", list.toSpliced(10, 1)],
  ["a moved item", [list[40]!, ...list.toSpliced(40, 1)]]
])("[FN63] the patch for %s is a small part of the result", (_, changed) => {
  const [previous, next] = [JSON.stringify(list), JSON.stringify(changed)]
  const patch = diff(previous, next)!
  assert.equal(apply(previous, patch), next)
  assert.isBelow(patch.length, 120)
})

it("[FN63] a short or an unrelated result is sent whole", () => {
  assert.isUndefined(diff(JSON.stringify(list.slice(0, 2)), JSON.stringify(list.slice(0, 2))))
  assert.isUndefined(diff(JSON.stringify(list), JSON.stringify("x".repeat(5000))))
})

it("[FN63] a patch restores the text after any edits, also through UTF-8", () => {
  // The emoji share one half of their surrogate pairs.
  const unit = fc.constantFrom("a", "b", "]", "é", "😀", "😁", "🈀")
  const previous = fc.array(unit, { minLength: 300, maxLength: 600 })
  const edit = fc.tuple(fc.nat(600), fc.nat(3), fc.array(unit, { maxLength: 3 }))
  let patches = 0
  fc.assert(
    fc.property(previous, fc.array(edit, { maxLength: 6 }), (units, edits) => {
      const next = edits.reduce(
        (all, [at, count, added]) => all.toSpliced(at, count, ...added),
        units
      )
      const patch = diff(units.join(""), next.join(""))
      if (patch === undefined) return
      patches += 1
      assert.equal(apply(units.join(""), Buffer.from(patch).toString()), next.join(""))
    }),
    { numRuns: 500, seed: 1 }
  )
  assert.isAbove(patches, 400)
})

import { assert, it } from "@effect/vitest"
import * as fc from "fast-check"
import { NumberSet } from "../../src/query/NumberSet.ts"
import { runs } from "../value/values.ts"

const numbers = fc.array(
  fc.tuple(fc.constantFrom(0, 0, 2 ** 32, 2 ** 40), fc.nat(600)).map(([high, low]) => high + low),
  { maxLength: 300, size: "max" }
)

it("[TX1] a set of document numbers behaves like a Set", () => {
  const property = fc.property(numbers, numbers, (added, asked) => {
    const [set, model] = [new NumberSet(), new Set(added)]
    for (const number of added) set.add(number)
    assert.deepStrictEqual([set.size, ...set], [model.size, ...model])
    for (const number of asked) assert.strictEqual(set.has(number), model.has(number))
  })
  fc.assert(property, runs(30))
})

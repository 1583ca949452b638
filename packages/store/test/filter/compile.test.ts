/** Compares compiled filters with the reference interpreter. */
import { assert, it } from "@effect/vitest"
import * as fc from "fast-check"
import { compile } from "../../src/filter/compile.ts"
import { parse, type Filter } from "../../src/filter/Filter.ts"
import * as Matcher from "../../src/filter/Matcher.ts"
import type { Stored } from "../../src/state/State.ts"
import { date } from "../../src/value/Compare.ts"
import type { Fields, Value } from "../../src/value/Value.ts"
import { inSteps } from "../model/steps.ts"
import { interpret } from "./interpret.ts"
import { numRuns, someCase } from "./random.ts"

it("[ST10][LI10] the compiled, stepwise and interpreted filters agree", { tags: "long" }, () => {
  let trues = 0
  let all = 0
  fc.assert(
    fc.property(someCase, ({ documents, filter }) => {
      const matches = matcher(filter)
      const stepped = Matcher.make((parse(filter) as Filter).node).inSteps
      for (const document of documents) {
        const verdict = matches(document)
        assert.strictEqual(verdict, interpret(filter, document))
        assert.strictEqual(inSteps(() => stepped({ document, bytes: 1 } as Stored)).result, verdict)
        if (Object.keys(filter).length > 0) all += 1
        if (Object.keys(filter).length > 0 && verdict) trues += 1
      }
    }),
    { numRuns }
  )
  // The test would prove nothing if the random filters never matched.
  assert.isAbove(trues / all, 0.2)
  assert.isBelow(trues / all, 0.8)
})

it("[ST10] merged ranges on one path match the same documents as separate ranges", () => {
  const operators = ["$gt", "$gte", "$lt", "$lte"]
  const kinds: ReadonlyArray<ReadonlyArray<Value>> = [
    [0, 1, 2, 3],
    ["", "a", "ab", "b"],
    [0, 1, 2, 3].map(date),
    [1, "a", true, date(1)]
  ]
  for (const values of kinds)
    for (const [first, second] of pairs(values))
      for (const [one, other] of pairs(operators)) {
        const filter = { $and: [{ a: { [one]: first } }, { a: { [other]: second } }] }
        const matches = matcher(filter)
        for (const value of [...values, values]) {
          const document = { a: value }
          assert.strictEqual(matches(document), interpret(filter, document), JSON.stringify(filter))
        }
      }
})

const pairs = function* <A>(items: ReadonlyArray<A>): Generator<readonly [A, A]> {
  for (const first of items) for (const second of items) yield [first, second]
}

const matcher = (filter: Fields) => {
  const parsed = parse(filter)
  if (parsed._tag !== "Filter") return assert.fail(JSON.stringify(parsed))
  return compile(parsed.node)
}

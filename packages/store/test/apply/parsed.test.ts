/** Holds a write that reuses what its validation has computed equal to one that computes it again. */
import { assert, it } from "@effect/vitest"
import * as fc from "fast-check"
import { applyOperation } from "../../src/apply/apply.ts"
import * as Draft from "../../src/apply/Draft.ts"
import type { SingleOperation } from "../../src/command/Command.ts"
import * as Validate from "../../src/command/validate.ts"
import * as Footprint from "../../src/state/Footprint.ts"
import { empty } from "../../src/state/State.ts"
import { copy } from "../../src/value/Copy.ts"
import { finish } from "../../src/Work.ts"
import { allStored, make } from "../state/documents.ts"
import { disguised, fields, runs, value } from "../value/values.ts"

const collection = "things"
const id = fc.constantFrom("1", "2", "3", "")
const path = fc.constantFrom("a", "b", "a.b", "_id")
const invalid = fc.constantFrom<unknown>(NaN, "\ud800", { $a: 1 }, [undefined])
const operand = fc.oneof(value, value.map(disguised), fc.constantFrom(-0, undefined), invalid)
const operands = fc.dictionary(path, operand, { maxKeys: 2 })

const operation = fc.oneof(
  fc.record({
    _tag: fc.constant("AddDocument"),
    document: fc.oneof(fields, fields.map(disguised), operands),
    newId: id
  }),
  fc.record(
    {
      _tag: fc.constant("UpdateDocument"),
      id,
      upsert: fc.boolean(),
      set: operands,
      inc: fc.dictionary(path, fc.integer(), { maxKeys: 1 })
    },
    { requiredKeys: ["_tag", "id", "upsert"] }
  )
) as fc.Arbitrary<object>

const makeDraft = () => {
  const draft = Draft.dryRun({ ...empty, language: 5 })
  Draft.putCollection(draft, undefined, make([{ name: "a", keys: ["a"], unique: true }]))
  return draft
}

it("[ST2] [ST6] a parsed write has the refusal, the result and the state of one that was only checked", () => {
  const property = fc.property(fc.array(operation, { minLength: 10 }), (operations) => {
    const [checked, reusing] = [makeDraft(), makeDraft()]
    for (const each of operations) {
      const given = { ...each, collection } as SingleOperation
      const own = copy(given)
      const parsed = Validate.parse(own)
      assert.deepStrictEqual(
        parsed._tag === "Parsed" ? finish(applyOperation(reusing, own, parsed)) : parsed,
        Validate.check(given) ?? finish(applyOperation(checked, given))
      )
    }
    assert.deepStrictEqual(reusing.state, checked.state)
    for (const { document, footprint } of allStored(Draft.getCollection(reusing, collection)!))
      assert.strictEqual(footprint, Footprint.ofDocument(document))
  })
  fc.assert(property, { seed: 1, ...runs(200) })
})

it("[ST2] what was parsed of one operation has no effect on another", () => {
  const add = (a: number) =>
    ({ _tag: "AddDocument", collection, document: { _id: "1", a } }) as const
  const draft = makeDraft()
  finish(applyOperation(draft, add(2), Validate.parse(add(1)) as Validate.Parsed))
  assert.deepStrictEqual(
    allStored(Draft.getCollection(draft, collection)!)[0]!.document,
    add(2).document
  )
})

/** Holds the shortcuts of updates and of reads by a unique field equal to the long way. */
import { assert, it } from "@effect/vitest"
import * as fc from "fast-check"
import { storeBugs } from "../../../harness/mutants/storeBugs.ts"
import { withBugs } from "../../../harness/mutants/withBugs.ts"
import * as Draft from "../../src/apply/Draft.ts"
import * as Collections from "../../src/state/Collections.ts"
import { empty } from "../../src/state/State.ts"
import { date } from "../../src/value/Compare.ts"
import { LogTime } from "../../src/value/LogIndex.ts"
import { finish } from "../../src/Work.ts"
import { allStored, collectionOf, contents, make } from "../state/documents.ts"

it("[ST11] [ST12] after any updates, the indexes equal rebuilt ones, and a unique field finds what a scan finds", async () => {
  fc.assert(await loadProperty(), runs)
})

it.each(Object.keys(storeBugs) as Array<keyof typeof storeBugs>)(
  "[SIM8] that check finds %s",
  async (bug) => {
    assert.isTrue(
      fc.check(await withBugs([bug], loadProperty), { ...runs, endOnFailure: true }).failed
    )
  }
)

const runs = { numRuns: 100, seed: 1 }
const scalars = [null, 0, 1, "", "x", "xy", "x\u0000"]
const scalar = fc.constantFrom(...scalars)
const value = fc.oneof(scalar, fc.array(scalar, { maxLength: 2 }))
const update = fc.record({
  id: fc.constantFrom("1", "2", "y"),
  set: fc.oneof(
    fc.record({ a: value }),
    fc.record({ "b.c": value }),
    fc.record({ d: scalar }),
    fc.record({ until: fc.constantFrom(date(1), date(9)) })
  )
})
const indexes = [
  { name: "a", keys: ["a"], unique: true },
  { name: "nested", keys: ["b.c"], unique: true },
  { name: "compound", keys: ["d", "a"], unique: true }
]
const filters = ["a", "b.c", "d"].flatMap((path) => scalars.map((each) => ({ [path]: each })))

const loadProperty = async () => {
  const documents = await import("../../src/apply/documents.ts")
  const { runRead } = await import("../../src/apply/conflicts.ts")
  return fc.property(fc.array(update, { minLength: 10 }), (updates) => {
    const collection = "things"
    const draft = Draft.dryRun({ ...empty, language: 4, time: LogTime.make(5) })
    Draft.putCollection(draft, undefined, make(indexes, { expires: "until" }))
    for (const each of updates)
      finish(documents.update(draft, { _tag: "UpdateDocument", collection, upsert: true, ...each }))
    const updated = Draft.getCollection(draft, collection)!
    const rebuilt = finish(Collections.restore(updated, updated.version, allStored(updated)))
    assert.deepStrictEqual(contents(updated), contents(collectionOf(rebuilt)))
    // No index serves a negation.
    for (const filter of filters)
      assert.deepStrictEqual(
        runRead(draft, { collection, filter }),
        runRead(draft, { collection, filter: { $nor: [{ $nor: [filter] }] } })
      )
  })
}

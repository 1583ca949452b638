import { assert, it } from "@effect/vitest"
import * as fc from "fast-check"
import { LiveView } from "../../src/query/LiveView.ts"
import { prepare, type Prepared } from "../../src/query/Prepared.ts"
import type { Document } from "../../src/value/Value.ts"
import { inSteps } from "../model/steps.ts"
import * as Model from "./model.ts"

it("[QA4] after every change, a view has the first documents of a full sort, or is exhausted", () => {
  // A number deletes the document at that place in the result.
  const changes = fc.array(fc.oneof(Model.document, fc.nat(3)), { minLength: 40, maxLength: 60 })
  const seen = { results: 0, exhausted: 0 }
  fc.assert(
    fc.property(Model.sort, changes, (sort, changes) => {
      const query = { collection: "things", sort }
      const documents = new Map<string, Document>()
      const sorted = () => Model.naive([...documents.values()], query)
      const makeView = () => new LiveView(prepare(query) as Prepared, 4)
      let view = makeView()
      const put = (document: Document) => inSteps(() => view.put({ document, rev: Model.uid }))
      for (const change of changes) {
        if (typeof change === "number") {
          const id = sorted()[change]?._id ?? ""
          documents.delete(id)
          view.remove(id)
        } else {
          documents.set(change._id, change)
          put(change)
        }
        assert.isAtLeast(view.freeSlots, 0)
        const found = view.first(2)?.map(({ document }) => document)
        seen[found === undefined ? "exhausted" : "results"] += 1
        if (found === undefined) {
          view = makeView()
          sorted().forEach(put)
        } else assert.deepStrictEqual(found, sorted().slice(0, 2))
      }
    }),
    { numRuns: Model.runs(40), seed: 1 }
  )
  assert.isAbove(seen.exhausted, 0)
  assert.isAbove(seen.results, 10 * seen.exhausted)
})

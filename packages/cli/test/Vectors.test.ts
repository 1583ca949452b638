/** What `distri db` does with the dimensions in a schema's description. */
import { assert, it } from "@effect/vitest"
import { conform } from "../src/db/schema/conform.ts"
import { withScores } from "../src/db/scores.ts"
import { findMistakes } from "../src/db/schema/filterMistakes.ts"

const field = (name: string, form: object) => ({
  name,
  isOptional: true,
  type: [{ kind: "bytes", ...form }]
})
const current = [
  { kind: "object", fields: [field("embedding", { dimensions: 2 }), field("blob", {})], rest: [] }
]

it("[VE9] an import converts a list of numbers, but only for a vector field", () => {
  const issues: Array<string> = []
  const convert = (document: object) =>
    conform({ current, earlier: [] }, { document } as never, {
      invalid: (issue) => issues.push(issue)
    })
  assert.deepEqual(convert({ embedding: [0.5, -0.5], blob: [1, 2] }), {
    embedding: Uint8Array.of(127, 129),
    blob: [1, 2]
  })
  for (const embedding of ["[5e-1, -0.5]", "f4E="])
    assert.deepEqual(convert({ embedding }), { embedding: Uint8Array.of(127, 129) })
  convert({ embedding: [0, 0] })
  assert.match(issues.join(), /^embedding: a vector of only zeros/)
})

const warningOf = (name: string, vector: Array<number>) =>
  findMistakes(current, { $near: { field: name, vector } })[0]?.message

it("[VE9] a command warns of a $near that cannot match", () => {
  assert.isUndefined(warningOf("embedding", [1, 2]))
  assert.match(warningOf("embedding", [1, 2, 3])!, /3 dimensions, but "embedding" has 2/)
  assert.match(warningOf("blob", [1, 2])!, /is no vector/)
  assert.match(warningOf("embeding", [1, 2])!, /did you mean "embedding"/)
})

it("[VE9] db find computes the field $score", () => {
  const filter = { $near: { field: "embedding", vector: [1, 0] } }
  const { query, show } = withScores({
    collection: "notes",
    filter,
    projection: { include: ["text", "$score"] }
  })
  assert.deepEqual(query.projection, { include: ["text", "embedding"] })
  const document = { _id: "1", text: "a", embedding: Uint8Array.of(3, 4) }
  assert.deepEqual(show(document), { _id: "1", text: "a", $score: 0.6 })
})

/** What `distri db` does with the dimensions in a schema's description. */
import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Collection, Vector } from "@distri/core"
import { long } from "../../harness/tags.ts"
import { conform } from "../src/db/schema/conform.ts"
import { withScores } from "../src/db/Reads.ts"
import { findMistakes } from "../src/db/schema/filterMistakes.ts"
import { startNode } from "./inProcess.ts"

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
    }).document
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

class Notes extends Collection.make("notes", {
  document: Schema.Struct({
    _id: Schema.String,
    embedding: Vector.schema(2),
    parts: Schema.Array(Schema.Struct({ embedding: Vector.schema(2) })),
    earlier: Schema.Array(Vector.schema(2)),
    counts: Schema.Array(Schema.Int)
  })
}) {}

long(it.live)("[VE9] every command takes a vector as a list of numbers", () =>
  Effect.gen(function* () {
    const { error, json, succeed, text } = yield* startNode({ collections: [Notes] })
    const note =
      '{"_id":"a","embedding":[1,0],"parts":[{"embedding":[1,0]}],"earlier":[],"counts":[1,0]}'
    for (const line of [
      `add notes ${note}`,
      `update notes a ${note} --replace`,
      'update notes a {"embedding":[0,2],"parts.0.embedding":[0,2]} --if {"embedding":[3,0]}',
      'update notes a {"$push":{"earlier":{"$each":[[1,0],[1,1]]}}}',
      'update notes {"$pull":{"earlier":[1,1]}} --filter {"parts.embedding":[0,1]} --yes'
    ])
      assert.notInclude((yield* succeed(`db ${line}`)).stderr, "stored as")
    const [right, up] = ["fwA=", "AH8="].map((base64) => ({ $binary: { base64, subType: "00" } }))
    assert.deepEqual(yield* json('db find notes {"embedding":{"$in":[[0,1]]}}'), [
      { _id: "a", embedding: up, parts: [{ embedding: up }], earlier: [right], counts: [1, 0] }
    ])
    assert.include(
      yield* error('db update notes a {"embedding":[0,0]}'),
      "embedding: a vector of only zeros"
    )
    assert.include(yield* error('db update notes a {"embedding":[1,2,3]}'), "2 dimensions")
    assert.include(yield* text('db watch notes {"earlier":[1,0]} --from start --limit 1'), "stored")
    assert.include(yield* text('db delete notes --filter {"embedding":[0,1]} --yes'), "deleted 1")
  })
)

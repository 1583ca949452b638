import { Collection, Service, Vector } from "@distri/core"
import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import * as Rules from "../src/collections/rules.ts"
import * as DocumentJson from "../src/routes/documentJson.ts"
import { payloadDecoder } from "../src/routes/payload.ts"

const numbers = [0.1, -0.2, 0.3]
const vector = Vector.from(numbers)
const base64 = Buffer.from(vector).toString("base64")
const Embedding = Vector.schema(3)
const bodyOf = (json: unknown) => Buffer.from(JSON.stringify(json))

const decodePayload = (field: Schema.Top, json: unknown) =>
  payloadDecoder(Service.make("Search", { payload: Schema.Struct({ field }) as never }))(
    bodyOf({ field: json })
  )

it.effect.each([
  ["a list", Embedding, numbers, vector],
  ["base64", Embedding, base64, vector],
  ["an optional key", Schema.optionalKey(Embedding), numbers, vector],
  ["a union", Schema.optional(Schema.NullOr(Embedding)), numbers, vector],
  ["several vectors", Schema.Array(Embedding), [numbers, base64], [vector, vector]],
  ["a union with a list", Schema.Union([Embedding, Schema.Array(Schema.Number)]), numbers, numbers]
] as const)("[VE11] a payload takes a vector: %s", ([, field, json, expected]) =>
  Effect.map(decodePayload(field, json), (payload) =>
    assert.deepEqual(payload, { field: expected })
  )
)

it.effect("[VE11] an optional vector may be missing", () =>
  Effect.map(decodePayload(Schema.optionalKey(Embedding), undefined), (payload) =>
    assert.deepEqual(payload, {})
  )
)

it.effect.each([
  [[1, 2], "3 dimensions, but it has 2"],
  [[0, 0, 0], "only zeros"],
  [[1, "2", 3], "Expected number"],
  [true, "list of numbers or as base64"]
] as const)("[VE11] a payload with an invalid vector is refused: %j", ([json, issue]) =>
  Effect.map(Effect.flip(decodePayload(Embedding, json)), (problem) =>
    assert.include(problem.json, issue)
  )
)

it.effect("[VE11] a collection's routes take a list of numbers as a vector", () =>
  Effect.gen(function* () {
    const document = Schema.Struct({
      _id: Schema.String,
      embedding: Embedding,
      scores: Schema.Array(Schema.Number)
    })
    const json = DocumentJson.make(Rules.of(Collection.make("notes", { document })))
    const given = { embedding: numbers, scores: numbers }
    const stored = { embedding: vector, scores: numbers }
    assert.deepEqual(yield* json.decodeDocument(bodyOf(given)), stored as never)
    assert.deepEqual(yield* json.decodeUpdate(bodyOf({ set: given })), { set: stored })
    const zeros = json.decodeDocument(bodyOf({ ...given, embedding: [0, 0, 0] }))
    assert.include(((yield* Effect.flip(zeros)) as any).json, "only zeros")
  })
)

/** The commands compare their field paths with the collection's schema. */
// @module-tag long
import { Collection } from "@distri/core"
import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { startNode } from "./inProcess.ts"

class People extends Collection.make("people", {
  document: Schema.Struct({
    _id: Schema.String,
    email: Schema.String,
    until: Schema.optionalKey(Schema.Date),
    phones: Schema.optionalKey(Schema.Array(Schema.Struct({ number: Schema.String }))),
    labels: Schema.optionalKey(Schema.Record(Schema.String, Schema.String))
  })
}) {}

const start = Effect.gen(function* () {
  const { succeed } = yield* startNode({ collections: [People] })
  yield* succeed('db add people {"_id":"a","email":"a@example.com","legacy":1} --unchecked')
  yield* succeed('db add plain {"_id":"a"}')
  return (line: string, stdin = "") =>
    Effect.map(succeed(`db ${line}`, { stdin }), (it) => it.stderr)
})

it.live("[CM21] every command warns of a mistyped path, and suggests the field", () =>
  Effect.gen(function* () {
    const warningsOf = yield* start
    for (const [line, meant] of Object.entries({
      "index people emial --unique": "email",
      "index people email,phones.nubmer --drop by_emial": "phones.number",
      "index people emial.$folded": "email",
      "index people --expires untli": "until",
      'update people a {"$unset":["untli"]}': "until",
      'update people a {"$rename":{"emial":"labels.old"}}': "email",
      'update people {"$pop":{"phone":1}} --filter {} --yes': "phones",
      "find people --sort emial.$folded": "email",
      'find people {"$search":{"text":"a","fields":["emial"]}}': "email"
    }))
      assert.include(yield* warningsOf(line), `did you mean "${meant}"`, line)
    const emptyColumn = yield* warningsOf("import people --on-conflict update", "_id,untli\na,")
    assert.include(emptyColumn, 'did you mean "until"')
  })
)

it.live("[CM21] a path that the schema allows has no warning, and any other still works", () =>
  Effect.gen(function* () {
    const warningsOf = yield* start
    for (const line of [
      "index people email.$folded,_id",
      "index people labels.team,phones.number",
      "index people --expires until",
      "index plain anything",
      'update people a {"labels.team":"red"}',
      'update plain a {"$unset":["anything"]}'
    ])
      assert.notInclude(yield* warningsOf(line), "no field", line)
    for (const line of ["index people legacy", 'update people a {"$unset":["legacy"]}'])
      assert.include(yield* warningsOf(line), 'no field "legacy"')
  })
)

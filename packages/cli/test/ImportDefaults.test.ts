/** An imported row may be a new document, or the export of an old one. */
import { Collection } from "@distri/core"
import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { long } from "../../harness/tags.ts"
import { startNode } from "./inProcess.ts"

const { optionalKey, String: Text, Struct, withConstructorDefault } = Schema
const plan = Text.pipe(withConstructorDefault(Effect.succeed("free")))
const end = "2200-01-01T00:00:00.000Z"

const Customers = Collection.make("customers", {
  document: Struct({ _id: Text, name: Text, plan }),
  upgrades: [
    Collection.upgrade(Struct({ _id: Text, name: Text }), ({ name }) => ({
      name,
      plan: "lifetime"
    }))
  ]
})
const Trials = Collection.make("trials", {
  document: Struct({
    _id: Text,
    plan: optionalKey(Text).pipe(withConstructorDefault(Effect.succeed("free"))),
    until: optionalKey(Schema.Date).pipe(withConstructorDefault(Effect.succeed(new Date(end))))
  }),
  expires: "until"
})

long(it.live)(
  "[DB82] [DA44] an import stores the defaults, unless the row may be an old document",
  () =>
    Effect.gen(function* () {
      const { error, json, succeed } = yield* startNode({ collections: [Customers, Trials] })
      assert.include(
        yield* error("db import customers", { stdin: "_id,name\na,Ada" }),
        "also fits an earlier schema"
      )
      yield* succeed("db import customers", { stdin: "name,plan\nAda," })
      assert.deepInclude((yield* json("db find customers"))[0], { plan: "free" })

      assert.include(
        yield* error("db import trials", { stdin: "_id,plan\na,pro" }),
        "would let the document expire"
      )
      yield* succeed("db import trials", { stdin: `{"plan":"free"}\n{"_id":"a","until":"${end}"}` })
      const trials = yield* json("db find trials")
      assert.lengthOf(trials, 2)
      for (const each of trials) assert.deepInclude(each, { plan: "free", until: { $date: end } })
    })
)

long(it.live)("[DB85] a document that an operator adds gets the default of its id", () =>
  Effect.gen(function* () {
    let count = 0
    const _id = Text.check(Schema.isPattern(/^key-/)).pipe(
      withConstructorDefault(Effect.sync(() => `key-${++count}`))
    )
    const Keys = Collection.make("keys", { document: Struct({ _id, name: Text }) })
    const { json, succeed, text } = yield* startNode({ collections: [Keys] })
    const added = yield* text('db add keys {"name":"a"}')
    yield* succeed("db import keys", { stdin: '{"name":"b"}\n{"name":"c"}' })
    const stdin = '{"_id":"key-own","name":"d"}\n{"name":"e"}'
    for (const _ of [1, 2]) yield* succeed("db import keys --on-conflict replace", { stdin })
    const ids = (yield* json("db find keys")).map((each) => each._id)
    assert.lengthOf(ids, 6)
    assert.includeMembers(ids, [added, "key-own"])
    for (const id of ids) assert.match(id, /^key-/)
  })
)

import { assert } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { onPostgres } from "../../../harness/tags.ts"
import { Collection, db } from "../../src/index.ts"
import { bodyOf, type Cloud, test } from "../functions/mutations.ts"

const { Int, optionalKey, String: Text, Struct } = Schema

let count = 0
const nextId = (prefix: string) => Effect.sync(() => `${prefix}_${(count += 1)}`)
const Token = Text.check(Schema.isPattern(/^link_/)).pipe(
  Schema.withConstructorDefault(nextId("link"))
)
const fields = { size: Int, uses: Int.pipe(Schema.withConstructorDefault(Effect.succeed(5))) }

const open = Effect.fnUntraced(function* ({ client }: Cloud, document: any, collection = "links") {
  const definition: any = Collection.make(collection, { document })
  const typed: any = client.collection(definition)
  yield* typed.create as Effect.Effect<unknown>
  const ids = Effect.map(client.documents.read({ collection }), ({ found }) =>
    found.map((each) => each.document["_id"] as string)
  )
  return { typed, inDb: db(definition) as any, ids }
})

const addInEveryWay = (links: any) =>
  Effect.all([
    links.add({ size: 1 }),
    links.addAll([{ size: 2 }, { size: 3 }]),
    links.updateOne({ size: 4 }, {}, { upsert: true }),
    links.updateOne({ size: 5 }, { inc: { uses: -1 } }, { upsert: true })
  ] as Array<Effect.Effect<unknown>>)

for (const [name, document] of Object.entries({
  "a constructor default": Struct({ _id: Token, ...fields }),
  "a decoding default": Struct({
    _id: Text.pipe(Schema.withDecodingDefaultKey(nextId("link"))),
    ...fields
  }),
  "the default of a class": class Link extends Schema.Class<Link>("Link")({
    _id: Token,
    ...fields
  }) {}
}))
  onPostgres(test)(`[DB85] a new document gets ${name} as its id`, function* (cloud) {
    const [direct, inMutation] = [
      yield* open(cloud, document),
      yield* open(cloud, document, "more")
    ]
    yield* addInEveryWay(direct.typed)
    assert.isNull(yield* cloud.run(bodyOf(Effect.asVoid(addInEveryWay(inMutation.inDb)))))
    const ids = [...(yield* direct.ids), ...(yield* inMutation.ids)]
    assert.lengthOf(ids, 10)
    for (const id of ids) assert.match(id, /^link_\d+$/)
  })

test("[DB85] add returns the id, a given id wins, and a retry adds nothing", function* (cloud) {
  const { ids, inDb, typed } = yield* open(cloud, Struct({ _id: Token, ...fields }))
  const returned = yield* cloud.run(bodyOf(inDb.add({ size: 1 })))
  assert.deepStrictEqual(yield* ids, [returned])
  yield* typed.add({ _id: "link_a", size: 2 })
  yield* typed.updateOne({ _id: "link_b" }, { set: { size: 3 } }, { upsert: true })
  assert.sameMembers(yield* ids, [returned, "link_a", "link_b"])
  const add = typed.add({ size: 4 }, { idempotencyKey: "once" })
  assert.strictEqual((yield* add).id, (yield* add).id)
  const upsert = () => typed.updateOne({ size: 5 }, {}, { upsert: true, idempotencyKey: "twice" })
  assert.strictEqual((yield* upsert()).id, (yield* upsert()).id)
  assert.lengthOf(yield* ids, 5)
})

const memberOf = (kind: string, _id: Schema.Top) =>
  Struct({ _id, kind: Schema.Literal(kind), size: optionalKey(Int) })

test("[DB85] each member of a union has its own default, or a ULID", function* (cloud) {
  const document = Schema.Union([
    memberOf("note", Text),
    memberOf("link", Token),
    memberOf("file", Text.pipe(Schema.withConstructorDefault(nextId("file"))))
  ])
  const { ids, typed } = yield* open(cloud, document)
  for (const kind of ["note", "link", "file"]) {
    yield* typed.updateOne({ kind }, { set: { size: 1 } }, { upsert: true })
    yield* typed.add({ kind })
  }
  assert.match((yield* ids).toSorted().join(), /^(\w{26},){2}(file_\d+,){2}link_\d+,link_\d+$/)
})

test("[DB85] an empty default stands for a ULID", function* (cloud) {
  const _id = Text.pipe(Schema.withConstructorDefault(Effect.succeed("")))
  const { ids, typed } = yield* open(cloud, Struct({ _id, size: optionalKey(Int) }))
  yield* Effect.all([
    typed.add({}),
    typed.updateOne({ size: 1 }, { inc: { size: 1 } }, { upsert: true })
  ] as never)
  assert.match((yield* ids).join(), /^\w{26},\w{26}$/)
})

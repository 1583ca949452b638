/** Pins the documents that release 0.6.0 added. Later releases must read them, so a change here needs a migration. */
import * as CommandCodec from "@distri/store/command/CommandCodec"
import { date } from "@distri/store/value/Compare"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { OrderHistory, Orders, program, Shops } from "../../../harness/orders.ts"
import * as NodePart from "@distri/features/node/NodePart"
import { identify } from "@distri/features/declarations/records"
import { References } from "@distri/database/node/references/references"
import { originOf, uncheckedRestoreEntry } from "@distri/features/backup/staleEvidence"
import { SetMove } from "@distri/features/admin/services/MoveServices"
import { RawDatabase } from "@distri/database/node/RawDatabase"
import { db } from "../../src/index.ts"
import { bounded } from "./bounded.ts"
import { bodyOf, type Cloud, Items, test } from "./mutations.ts"

/** Adds a node, whose database also shows the system collections. */
const join = Effect.fnUntraced(function* (cloud: Cloud, options = {}) {
  let database!: Effect.Success<typeof RawDatabase>
  const expose = Layer.effectDiscard(Effect.map(RawDatabase, (own) => (database = own)))
  yield* Effect.provide(cloud.start(7402, options), NodePart.layer("expose", { handlers: expose }))
  const { documents, host } = database
  return {
    state: () => host!.current(),
    add: (collection: string, document: {}) =>
      documents.execute({ _tag: "AddDocument", collection, document }),
    create: (collection: string) => documents.execute({ _tag: "CreateCollection", collection }),
    stored: (collection: string) =>
      Effect.map(documents.read({ collection }), ({ found }) => found.map((it) => it.document))
  }
})

test(
  "[KP5] [KP8] a bound and its marker keep their stored form",
  function* (cloud) {
    const { add, stored } = yield* join(cloud, bounded)
    // A leader that is not behind removes the marker, but only if it recognizes it.
    yield* add("distri--bounds-v1", { _id: "results is behind" })
    assert.deepEqual(yield* Effect.delay(stored("distri--bounds-v1"), "5 seconds"), [
      { _id: "results", newest: 2, by: "at", per: "monitor" }
    ])
  },
  bounded
)

test(
  "[DB21] the releases of a collection keep their stored form",
  function* (cloud) {
    const { stored } = yield* join(cloud, { collections: [Items] })
    const indexes = [{ name: "code", keys: ["code"], unique: true }]
    const [record] = yield* stored("distri--declarations-v1")
    const { id, schema } = identify({ references: new References([Items]) }, Items)
    assert.deepEqual(record, {
      _id: "items",
      releases: [{ id, schema, indexes, isAdmitted: true }]
    })
  },
  { collections: [Items] }
)

test(
  "[TG9] [TG11] the triggers in force and the entries of a history keep their stored form",
  function* (cloud) {
    const { stored } = yield* join(cloud, program())
    const seen = date(1_799_150_400_000)
    const add = db(Orders).add({ _id: "a", shop: "s", cents: 1, seen })
    yield* cloud.run(bodyOf(Effect.as(Effect.andThen(db(Shops).add({ _id: "s" }), add), null)))
    const on = ["add", "update", "delete"]
    assert.deepEqual(yield* stored("distri--triggers-v1"), [
      {
        _id: "orders",
        triggers: [
          { name: "order-history", on, fields: ["cents", "clerk", "note", "seen"] },
          { name: "total", on }
        ]
      }
    ])
    const { _id: _, ...output } = (yield* stored("distri--trigger-outputs-v1"))[0]!
    assert.deepEqual(output, {
      source: "orders",
      collection: "amounts",
      kind: "added",
      link: ["shop", "_id"]
    })
    const { _id, at, ...entry } = (yield* stored("order-history"))[0]!
    assert.match(_id as string, /^[\da-z]{18}-\w{12}-0{8}\d$/)
    assert.deepEqual(entry, {
      documentId: "a",
      action: "add",
      until: date((at as Date).getTime() + 300_000),
      tenant: "s",
      service: "Run",
      changes: [
        { field: "cents", after: 1 },
        { field: "seen", after: "2027-01-05T12:00:00.000Z" }
      ]
    })
  },
  program()
)

it("[TG11] an entry of a history keeps its optional fields", () => {
  const entry = {
    _id: "e",
    documentId: "a",
    action: "update",
    at: date(1),
    until: date(2),
    user: "ana",
    operator: "ben",
    service: "Run",
    changes: [
      { field: "cents", before: 1, after: 2 },
      { field: "note", isOmitted: true }
    ],
    isErased: true
  } as const
  assert.deepEqual(Schema.decodeSync(OrderHistory.document)(entry), entry)
})

test("[PG100] the hold of a move keeps its stored form", function* (cloud) {
  const { stored } = yield* join(cloud)
  const move = { id: "m", destination: "d", title: "db.example/shop", isSealed: true }
  yield* cloud.client.call(SetMove, { key: "k", move })
  assert.deepEqual(yield* stored("distri--move"), [{ _id: "move", ...move }])
})

test("[CB26] a restore that was not compared with the storage keeps its stored form", function* (cloud) {
  const { add, create, state } = yield* join(cloud)
  const collection = "distri--storage"
  yield* create(collection)
  yield* add(collection, { _id: "history-c", starts: [{ index: 2, time: 3 }] })
  const { version } = yield* add(collection, { _id: "token-c", value: "t" })
  yield* Effect.sleep("1 second")
  const { index, time } = state()
  const token = { index: version, value: "t" }
  const document = { _id: "restore-r", index, time, earlier: [{ index: 2, time: 3 }], token }
  const operation = { _tag: "AddDocument", collection, document } as const
  assert.deepNestedInclude(CommandCodec.decode(uncheckedRestoreEntry("r", originOf(state()))), {
    "command.operation": operation
  })
})

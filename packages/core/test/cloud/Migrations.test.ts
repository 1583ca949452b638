/** The leader migrates by itself. */
// @module-tag long
import { assert } from "@effect/vitest"
import { Effect, Layer, Schedule, Schema, Stream } from "effect"
import { RpcGroup } from "effect/rpc"
import { clientAs, cloudKey, keyOf } from "../../../harness/callers.ts"
import { address } from "../../../harness/cloud.ts"
import { ListMigrations, Migrate } from "@distri/features/upgrades/DataServices"
import { Collection, db } from "../../src/index.ts"
import { bodyOf, type Cloud, test } from "../functions/mutations.ts"
import * as Keyed from "../functions/users.ts"

const InEuros = Schema.Struct({ _id: Schema.String, euros: Schema.Finite })
class Before extends Collection.make("prices", { document: InEuros }) {}
class After extends Collection.make("prices", {
  document: Schema.Struct({ _id: Schema.String, cents: Schema.Int }),
  indexes: [{ name: "cents", keys: ["cents"], unique: true }],
  upgrades: [Collection.upgrade(InEuros, ({ euros }) => ({ cents: Math.round(euros * 100) }))]
}) {}

const before = { collections: [Before], migrateAfter: "1 minute", size: 3 } as const
const after = { collections: [After], migrateAfter: "1 minute" } as const

const deploy = (cloud: Cloud, at: number) =>
  Effect.andThen(cloud.nodes[at]!.stop, cloud.start(cloud.nodes[at]!.port, after))

const outdated = ({ client }: Cloud) =>
  client.documents.count("prices", { cents: { $exists: false } })

test(
  "[DB72] the leader migrates once all nodes have had the schema for a while, and says when",
  function* (cloud) {
    yield* cloud.client.collection(Before).addAll([{ euros: 1 }, { euros: 2 }])
    for (const at of [0, 1]) yield* deploy(cloud, at)
    yield* Effect.sleep("90 seconds")
    assert.equal(yield* outdated(cloud), 2)
    const request = { collection: "prices", force: false }
    const refusal = yield* Effect.flip(Stream.runDrain(cloud.client.stream(Migrate, request)))
    assert.include(refusal.message, "7403 has another schema; finish the deploy first")
    cloud.takeLog()

    yield* deploy(cloud, 2)
    yield* Effect.sleep("50 seconds")
    assert.match(
      cloud.takeLog(),
      /2 documents of "prices" .* will be migrated at 20\S+\. After that/
    )
    assert.equal(yield* outdated(cloud), 2)
    yield* Effect.sleep("30 seconds")
    assert.equal(yield* outdated(cloud), 0)
    assert.include(cloud.takeLog(), `"prices" is migrated: 2 documents rewritten`)
  },
  before
)

test(
  "[DB72] a document that fails is named once, and one that comes later is migrated too",
  function* (cloud) {
    const prices = cloud.client.collection(Before)
    yield* prices.addAll([
      { _id: "a", euros: 1 },
      { _id: "b", euros: 1.001 }
    ])
    yield* Effect.sleep("4 minutes")
    assert.lengthOf(cloud.takeLog().match(/not migrated: "b" of "prices"/g)!, 1)
    yield* prices.add({ euros: 3 })
    const schedule = Schedule.spaced("5 seconds")
    yield* Effect.repeat(outdated(cloud), { until: (count) => count === 1, schedule })
  },
  after
)

test(
  "[DB72] a node migrates nothing unless it has the option",
  function* (cloud) {
    yield* cloud.client.collection(Before).add({ euros: 1 })
    yield* Effect.sleep("2 minutes")
    assert.equal(yield* outdated(cloud), 1)
    assert.notInclude(cloud.takeLog(), "migrated")
  },
  { collections: [After] }
)

const WithNo = Schema.Struct({ _id: Schema.String, org: Schema.String, no: Schema.Int })
const OldInvoices = Collection.make("invoices", {
  document: WithNo,
  indexes: [{ name: "no", keys: ["org", "no"], unique: true }]
})
const Invoices = Collection.make("invoices", {
  document: Schema.Struct({ _id: Schema.String, org: Schema.String, number: Schema.Int }),
  indexes: [{ name: "number", keys: ["org", "number"], unique: true }],
  upgrades: [Collection.upgrade(WithNo, ({ no, org }) => ({ org, number: no }))]
})

test(
  "[DB70] [DB72] a unique index of a tenant holds while one of its fields is renamed",
  function* (cloud) {
    const { client, nodes, takeLog } = cloud
    yield* client.collection(OldInvoices).addAll([1, 2].map((no) => ({ org: "a", no })))
    for (const { port, stop } of nodes)
      yield* Effect.andThen(stop, cloud.start(port, { ...after, collections: [Invoices] }))
    yield* Effect.sleep("10 seconds")
    assert.notInclude(takeLog(), "distri db index")
    const add = (number: number) =>
      cloud.run(bodyOf(Effect.isSuccess(db(Invoices).add({ org: "a", number }))))
    assert.deepEqual(yield* Effect.forEach([2, 3, 3], add), [false, true, false])
    yield* Effect.sleep("90 seconds")
    const duplicate = client.collection(Invoices).add({ org: "a", number: 1 })
    assert.equal((yield* Effect.flip(duplicate))._tag, "DuplicateKey")
  },
  { ...before, collections: [OldInvoices] }
)

Keyed.test("[DB72] nodes with a cloud key agree on the schema, and migrate", function* () {
  const ports = [7401, 7402]
  const start = (port: number) =>
    Keyed.startNode(RpcGroup.make(), Layer.empty, {
      ...after,
      listen: address(port),
      seeds: ports.filter((other) => other !== port).map(address)
    })
  yield* Effect.forEach(ports, start, { concurrency: "unbounded" })
  const client = yield* clientAs(cloudKey, ports)
  yield* client.collection(Before).add({ euros: 1 })
  yield* Effect.sleep("3 minutes")
  assert.equal(yield* client.documents.count("prices", { cents: 100 }), 1)

  const withClientKey = yield* clientAs(keyOf("web"), ports)
  const listing = withClientKey.call(ListMigrations, { count: false })
  assert.equal(yield* Keyed.tagOf(listing), "NotAuthorized")
})

test(
  "[LM32] a compute-only node delays a migration only while it runs and lists the collection",
  function* (cloud) {
    const small = yield* cloud.start(7411, { voter: false })
    const old = yield* cloud.start(7412, { voter: false, collections: [Before] })
    yield* cloud.client.collection(Before).add({ euros: 1 })
    const request = { collection: "prices", force: false }
    const migrate = Stream.runDrain(cloud.client.stream(Migrate, request))
    const { message } = yield* Effect.flip(migrate)
    assert.include(message, "because 127.0.0.1:7412 has another schema;")
    yield* Effect.all([old.crash, small.crash])
    // What a node lists holds only until it restarts.
    const grown = yield* cloud.start(7411, { voter: false, collections: [Before] })
    yield* Effect.sleep("4 seconds")
    assert.include(
      (yield* Effect.flip(migrate)).message,
      "because 127.0.0.1:7411 has another schema;"
    )
    yield* grown.crash
    yield* Effect.sleep("4 seconds")
    yield* migrate
    assert.equal(yield* outdated(cloud), 0)
  },
  { collections: [After] }
)

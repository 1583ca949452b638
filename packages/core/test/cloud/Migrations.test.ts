/** The leader migrates by itself. */
import { assert } from "@effect/vitest"
import { Effect, Schedule, Schema, Stream } from "effect"
import { Migrate } from "../../src/cloud/DataServices.ts"
import { Collection } from "../../src/index.ts"
import { type Cloud, test } from "../functions/mutations.ts"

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
    assert.match(cloud.takeLog(), /2 documents of "prices" .* are migrated at 20\S+\. After that/)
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

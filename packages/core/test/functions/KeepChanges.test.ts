/** How a bound comes into force and ends: deploys, rollbacks, restores, and a full database. */
// @module-tag long
import { assert } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { onPostgres } from "../../../harness/tags.ts"
import { GetMove, SetMove } from "@distri/features/admin/services/MoveServices"
import { Backup, Collection, TakeBackup } from "../../src/index.ts"
import { type Cloud, test } from "./mutations.ts"
import { range } from "./topics.ts"
import {
  Int,
  _id,
  document,
  resultsWith,
  perMonitor,
  Unbounded,
  Results,
  bounded,
  add,
  idsIn,
  shrunkTo,
  settled,
  apply,
  deploy
} from "./bounded.ts"

test(
  "[KP5] a new bound deletes nothing until all nodes have it, and an operator applies it",
  function* (cloud) {
    yield* add(cloud, "a", 1, 2, 3, 4)
    yield* add(cloud, "b", 1)
    yield* deploy(cloud, Results, cloud.nodes.slice(0, 2))
    assert.include((yield* Effect.flip(apply(cloud))).message, "7403 has another bound")
    yield* deploy(cloud, Results, cloud.nodes.slice(2))
    assert.equal(yield* settled(cloud), "a1,a2,a3,a4,b1")
    assert.include(
      cloud.takeLog(),
      "lacks the bound (newest 2 by at per monitor) of its definition. To add it, run: distri db keep results"
    )
    assert.include(yield* apply(cloud, true), { documents: 5, excess: 2 })
    assert.equal(yield* settled(cloud), "a1,a2,a3,a4,b1")
    yield* apply(cloud)
    assert.equal(yield* settled(cloud), "a3,a4,b1")
  },
  { collections: [Unbounded], size: 3 }
)

test(
  "[KP5] a bound can be applied in a full database",
  function* (cloud) {
    yield* add(cloud, "a", ...range(20))
    for (const { port, stop } of cloud.nodes)
      yield* Effect.andThen(
        stop,
        cloud.start(port, { ...bounded, databaseLimits: { maxDocuments: 9 } })
      )
    yield* Effect.flip(add(cloud, "b", 1))
    yield* apply(cloud)
    assert.equal(yield* settled(cloud), "a18,a19")
  },
  { collections: [Unbounded], size: 3 }
)

/** Fills the database beyond its limit, and deploys a bound whose index has no room. */
const deployWhenFull = Effect.fnUntraced(function* (cloud: Cloud, definition: Collection.Any) {
  const shuffled = range(600).map((at) => ({ _id: `${(at * 7) % 600}`, monitor: `m${at % 3}`, at }))
  const invalid = [
    { _id: "x", monitor: "m0", at: "1" },
    { _id: "y", at: 1 }
  ]
  yield* cloud.client.collection(Unbounded).addAll(shuffled)
  for (const each of invalid)
    yield* cloud.client.documents.execute({
      _tag: "AddDocument",
      collection: "results",
      document: each
    })
  const options = { collections: [definition], databaseLimits: { maxBytes: 3000 } }
  for (const { port, stop } of cloud.nodes) yield* Effect.andThen(stop, cloud.start(port, options))
})

test(
  "[KP5] a bound makes room for its own index in a full database",
  function* (cloud) {
    yield* deployWhenFull(cloud, Results)
    assert.include(
      cloud.takeLog(),
      "to make room by applying its bound, run: distri db keep results"
    )
    assert.include(yield* apply(cloud, true), { documents: 602, excess: 594 })
    yield* apply(cloud)
    assert.equal(yield* idsIn(cloud), "558,565,572,579,586,593,x,y")
    yield* add(cloud, "m0", 600)
    assert.equal(yield* settled(cloud), "565,572,579,586,593,m0600,x,y")
  },
  { collections: [Unbounded], size: 3 }
)

test(
  "[KP5] a bound that leaves no room for its index says so",
  function* (cloud) {
    yield* deployWhenFull(cloud, perMonitor(150))
    assert.include((yield* Effect.flip(apply(cloud))).message, "still has no room for its index")
    assert.equal(yield* cloud.client.documents.count("results"), 452)
  },
  { collections: [Unbounded], size: 3 }
)

test(
  "[KP3] the deletes pause quietly during the hold of a move, and go on after it",
  function* (cloud) {
    const { call } = cloud.client
    yield* add(cloud, "a", 1, 2, 3)
    // The leader rests after this delete, so the hold comes before the next.
    yield* shrunkTo(cloud, 2)
    yield* add(cloud, "a", 4)
    yield* call(SetMove, {
      key: "hold",
      move: { id: "id", destination: "a", title: "a", isSealed: true }
    })
    assert.equal(yield* settled(cloud), "a2,a3,a4")
    assert.notInclude(cloud.takeLog(), "bound")
    yield* call(SetMove, { key: "cancel", ifRev: (yield* call(GetMove, undefined)).held!.rev })
    assert.equal(yield* settled(cloud), "a3,a4")
  },
  bounded
)

for (const [what, definition, left] of [
  ["raises", perMonitor(3), "a2,a3,a4"],
  ["removes", Unbounded, "a1,a2,a3,a4"],
  ["regroups", resultsWith({ newest: 2, by: "at" }), "a1,a2,a3,a4"]
] as const)
  test(
    `[KP6] the first node of a deploy that ${what} a bound relaxes it, and a rollback does not undo that`,
    function* (cloud) {
      const followers = cloud.nodes.filter((node) => node !== cloud.leader)
      const started = yield* deploy(cloud, definition, followers.slice(0, 1))
      yield* add(cloud, "a", 1, 2, 3, 4)
      assert.equal(yield* settled(cloud), left)
      yield* deploy(cloud, Results, started)
      assert.equal(yield* settled(cloud), left)
    },
    { ...bounded, size: 3 }
  )

onPostgres(test)(
  "[KP7] a restore suspends the bound, until an operator applies it again",
  function* (cloud) {
    const { client } = cloud
    yield* add(cloud, "a", 1, 2)
    const { collections } = yield* Backup.read(client.stream(TakeBackup, {}))
    yield* add(cloud, "a", 3, 4)
    assert.equal(yield* shrunkTo(cloud, 2), "a3,a4")
    yield* Backup.restore(client.documents, collections, { onConflict: "keep" })
    assert.equal(yield* Effect.delay(idsIn(cloud), "1 second"), "a1,a2,a3,a4")
    assert.include(cloud.takeLog(), `the bound of "results" is suspended`)
    yield* apply(cloud)
    assert.equal(yield* shrunkTo(cloud, 2), "a3,a4")
  },
  bounded
)

const Renamed = Collection.make("results", {
  document: Schema.Struct({ _id, check: Schema.String, at: Int }),
  keep: { newest: 2, per: "check", by: "at" },
  upgrades: [Collection.upgrade(document, ({ at, monitor }) => ({ at, check: monitor }))]
})

test(
  "[KP5] a bound on a field that only an upgrade supplies waits for the migration",
  function* (cloud) {
    yield* add(cloud, "a", 1, 2, 3)
    yield* deploy(cloud, Renamed)
    assert.include((yield* Effect.flip(apply(cloud, true))).message, `run "distri migrate"`)
  },
  { collections: [Unbounded], size: 3 }
)

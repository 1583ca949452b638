/** Cascades beside other writes, and those that no mutation begins. */
import { assert } from "@effect/vitest"
import { DateTime, Effect, Layer, Schedule, Schema, Stream } from "effect"
import type { State } from "@distri/store/state/State"
import { LogIndex } from "@distri/store/value/LogIndex"
import { RawDatabase } from "@distri/database/node/RawDatabase"
import * as Host from "@distri/functions/Host"
import * as Gate from "@distri/functions/references/gate"
import { Notices } from "@distri/functions/references/notices"
import type { CollectionClient } from "@distri/database/collection/CollectionClient"
import { AddDocument, OpenSession } from "@distri/database/protocol/DocumentServices"
import type { Documents } from "@distri/database/protocol/Documents"
import { ReplicatedLog } from "@distri/log/protocol/ReplicatedLog"
import * as NodePart from "@distri/features/node/NodePart"
import { type CascadeGate, CurrentCascadeGate } from "@distri/database/node/references/cascadeGate"
import { long, onPostgres } from "../../../harness/tags.ts"
import { address, Services, startClient } from "../../../harness/cloud.ts"
import { bulkLoad, CloudNode, Collection, db } from "../../src/index.ts"
import { bodyOf, type Cloud, look, once, Run, tagOf } from "./mutations.ts"
import {
  collections,
  comments,
  fill,
  later,
  Orgs,
  orgs,
  run,
  staff,
  type Step,
  storedIds,
  test,
  Tickets,
  tickets,
  untilSwept
} from "./referring.ts"

const _id = Schema.String

const becomes = Effect.fnUntraced(function* (cloud: Cloud, collection: string, ids: string) {
  const schedule = Schedule.spaced("200 millis")
  const reading = storedIds(cloud, collection)
  yield* Effect.repeat(reading, { until: (now) => now === ids, schedule, times: 250 })
  assert.equal(yield* reading, ids)
})

/** Like `becomes`, without a deadline. */
const untilIds = (cloud: Cloud, collection: string, ids: string) =>
  Effect.repeat(storedIds(cloud, collection), {
    until: (now) => now === ids,
    schedule: Schedule.spaced("50 millis")
  })

const inOrder = (...steps: Array<Step>): Step => Effect.all(steps)

const addUnchecked = ({ client }: Cloud, collection: string, document: Record<string, string>) =>
  client.documents.execute({ _tag: "AddDocument", collection, document })

onPostgres(long(test))(
  "[RF7] a client's delete and an expiry are recorded before they happen",
  function* (cloud) {
    yield* fill(cloud)
    const order: Array<string> = []
    const options = { listen: address(7402), seeds: [address(7401)], collections }
    const observer = yield* Layer.build(CloudNode.layer(Services, options))
    const { barrier, host } = yield* Effect.provide(RawDatabase, observer)
    yield* barrier
    host!.onChanges({
      push: (_, changes) => {
        for (const change of changes)
          if (change.collection === "orgs") order.push(change.kind)
          else if (change.collection === Notices.collection && change.kind === "added")
            order.push(String(change.after!.document["values"]))
      },
      reset: () => {}
    })
    yield* cloud.client.collection(Orgs).deleteAll({ _id: { $lt: "b" } })
    assert.equal(yield* look(cloud, bodyOf(comments.count())), 1)
    yield* cloud.client.collection(Orgs).update("b", { currentDate: { until: true } })
    yield* untilIds(cloud, "comments", "")
    yield* barrier
    assert.deepEqual(order, ["a", "deleted", "updated", "b", "expired"])
  }
)

long(test)("[RF7] a leader that is still applying its log records an expiry", function* (cloud) {
  const options = { listen: address(7402), seeds: [address(7401)], collections }
  const node = yield* Layer.build(CloudNode.layer(Services, options))
  const host = yield* Effect.provide(Host.make("replaying"), node)
  let behind: State | undefined = host.current()
  const replaying = {
    ...host,
    current: () => behind ?? host.current(),
    latest: Effect.tap(host.latest, () => Effect.succeed((behind = undefined)))
  }
  const gate = yield* Effect.provideService(Gate.make(replaying), ReplicatedLog, {} as never)
  yield* fill(cloud)
  yield* run(cloud, orgs.update("a", { currentDate: { until: 1900 } }))
  let noticed: unknown
  const expire = look(cloud, bodyOf(db(Notices).distinct("values")))
  yield* gate.expiring(Effect.map(expire, (ids) => (noticed = ids)))
  assert.deepEqual(noticed, ["a"])
})

test("[RF7] the leader settles a notice whose writer has failed", function* (cloud) {
  yield* fill(cloud)
  yield* addUnchecked(cloud, "staff", { _id: "x", org: "deleted" })
  const gone = { collection: "orgs", key: "_id", values: ["a", "deleted"] }
  // The name and the fields are a stored format.
  assert.equal(Notices.collection, "distri--deletes-v1")
  yield* run(cloud, db(Notices).add({ ...gone, kind: "delete", lifetimeMs: 2000 }))
  assert.include(yield* run(cloud, orgs.add({ _id: "deleted" })), "still being deleted")
  yield* becomes(cloud, "staff", "sa,sb")
  const left = Effect.delay(look(cloud, bodyOf(db(Notices).count())), 500)
  yield* Effect.repeat(left, { until: (count) => count === 0 })
  assert.equal(yield* storedIds(cloud, "comments"), "ca,cb")
})

onPostgres(test)(
  "[RF7] an abandoned notice cascades only for deleted documents",
  function* (cloud) {
    yield* fill(cloud)
    yield* addUnchecked(cloud, "staff", { _id: "x", org: "deleted" })
    const gone = { collection: "orgs", key: "_id", values: ["a", "deleted"] }
    yield* run(cloud, db(Notices).add({ ...gone, kind: "delete", lifetimeMs: 100 }))
    yield* untilIds(cloud, "staff", "sa,sb")
    assert.equal(yield* storedIds(cloud, "comments"), "ca,cb")
  }
)

long(test)("[RF7] a delete by a node that lacks the reference cascades", function* (cloud) {
  yield* fill(cloud)
  const { node } = yield* cloud.start(7402)
  const client = yield* startClient([7402])
  yield* client.call(Run, cloud.payloadOf(bodyOf(orgs.delete("a"))), { node: node.address })
  assert.equal(yield* storedIds(cloud, "comments"), "ca,cb")
  yield* becomes(cloud, "comments", "cb")
})

test("[RF9] a reused id inherits nothing, however soon", function* (cloud) {
  yield* fill(cloud)
  const direct = cloud.client.collection(Orgs)
  const atOnce = cloud.client.documents.execute({
    _tag: "Batch",
    operations: [
      { _tag: "DeleteDocument", collection: "orgs", id: "a" },
      { _tag: "AddDocument", collection: "orgs", document: { _id: "a" } }
    ]
  })
  assert.include((yield* Effect.flip(atOnce)).message, "deleted and added in one write")
  assert.equal((yield* Effect.flip(direct.add({ _id: "a" })))._tag, "DuplicateKey")
  yield* direct.delete("a")
  yield* direct.add({ _id: "a" })
  const until = DateTime.toDate(DateTime.subtract(yield* DateTime.now, { minutes: 1 }))
  const reuse = inOrder(orgs.update("b", { set: { until } }), orgs.add({ _id: "b" }))
  assert.include(yield* run(cloud, reuse), "still being deleted")
  yield* direct.replace({ _id: "b" }, { upsert: true })
  assert.equal(yield* look(cloud, bodyOf(comments.count())), 0)
  yield* becomes(cloud, "comments", "")
  assert.equal(yield* storedIds(cloud, "orgs"), "a,b")
})

const [upsert, ticket] = [{ upsert: true } as const, { _id: "ta", org: "b" }]
const zero = LogIndex.make(0)
type Direct = Pick<
  CollectionClient<typeof Tickets.document, never>,
  "add" | "operations" | "replace"
>

type Reuse = (it: Direct, all: Documents) => Effect.Effect<unknown, Error>

const reuses: ReadonlyArray<readonly [string, Reuse]> = [
  ["an add", (it) => it.add(ticket)],
  ["an upsert", (it) => it.replace(ticket, upsert)],
  ["an upsert at revision 0", (it) => it.replace(ticket, { ...upsert, ifRev: zero })],
  [
    "an upsert by filter",
    (_, { execute }) =>
      execute({
        _tag: "UpdateDocuments",
        collection: "tickets",
        filter: { _id: "ta" },
        replace: ticket,
        ...upsert
      })
  ],
  [
    "a batch",
    (it, { execute }) =>
      Effect.flatMap(it.operations.replace(ticket, upsert), (each) =>
        execute({ _tag: "Batch", operations: [each] })
      )
  ]
]

/** The documents of a further node, whose gate for direct writes is `gate`. */
const behind = Effect.fnUntraced(function* (
  gate: Effect.Effect<CascadeGate, never, any>,
  listed = collections
) {
  const options = { listen: address(7402), seeds: [address(7401)], collections: listed }
  const part = NodePart.layer("gate", { database: Layer.succeed(CurrentCascadeGate, gate) })
  const node = yield* Layer.build(Layer.provide(CloudNode.layer(Services, options), part))
  return (yield* Effect.provide(RawDatabase, node)).documents
})

/** The documents of a node on which `between` comes after the check of the first write, and before its append. */
const overtaken = Effect.fnUntraced(function* (cloud: Cloud, between: Step, listed = collections) {
  const overtake = yield* once(run(cloud, between))
  const delayed = (gate: CascadeGate): CascadeGate => ({
    ...gate,
    run: (batch, next) =>
      gate.run(batch, (checked) => Effect.andThen(overtake, () => next(checked)))
  })
  return yield* behind(
    Host.make("overtaken").pipe(Effect.flatMap(Gate.make), Effect.map(delayed)),
    listed
  )
})

const addChild = comments.add({ _id: "late", ticket: "ta" })
const races: ReadonlyArray<readonly [string, before: Step, between: Step, listed?: []]> = [
  ["a delete", Effect.void, Effect.void],
  ["a first child and a delete", comments.delete("ca"), addChild],
  ["a parent's whole life", tickets.delete("ta"), inOrder(tickets.add(ticket), addChild)],
  ["a delete, on a node without the reference,", Effect.void, Effect.void, []]
]

for (const [name, reuse] of reuses)
  for (const [race, before, between, listed] of races)
    (name === "an upsert" ? onPostgres(test) : test)(
      `[RF9] ${name} that ${race} overtakes inherits nothing`,
      function* (cloud) {
        yield* fill(cloud)
        yield* run(cloud, before)
        const documents = yield* overtaken(
          cloud,
          inOrder(between, later(tickets.delete("ta"))),
          listed
        )
        yield* reuse(Collection.over(documents, Tickets), documents)
        assert.equal(yield* storedIds(cloud, "comments"), "cb")
        assert.equal(yield* storedIds(cloud, "tickets"), "ta,tb")
      }
    )

/** A direct write of the parent's whole life, up to the moment between its delete and its cascade. */
const comesAndGoes = Effect.fnUntraced(function* (cloud: Cloud) {
  const gone = { collection: "tickets", key: "_id", values: ["ta"] }
  yield* run(cloud, inOrder(tickets.add(ticket), addChild))
  yield* run(cloud, db(Notices).add({ ...gone, kind: "delete", lifetimeMs: 2000 }))
  const remove = { _tag: "DeleteDocument", collection: "tickets", id: "ta" } as const
  yield* (yield* unguarded).execute(remove)
})

/** The documents of a node that neither checks nor cascades a direct write. */
const unguarded = behind(
  Effect.succeed({ appliesTo: () => false, run: undefined as never, expiring: (it) => it })
)

test("[RF9] the retry of a guarded add returns its id, also without the reference", function* (cloud) {
  yield* fill(cloud)
  const add = {
    _tag: "AddDocument",
    collection: "tickets",
    document: { _id: "tc", org: "a" }
  } as const
  const first = yield* cloud.client.documents.execute(add, { idempotencyKey: "key" })
  const retry = yield* (yield* unguarded).execute(add, { idempotencyKey: "key" })
  assert.deepEqual([retry.id, retry.version], ["tc", first.version])
})

for (const earlier of [0, 100])
  test(`[RF9] nor does a mutation's add that a parent's whole life overtakes, after ${earlier} others`, function* (cloud) {
    yield* fill(cloud)
    yield* run(cloud, tickets.delete("ta"))
    const overtake = yield* once(comesAndGoes(cloud) as never)
    const others = Array.from({ length: earlier }, (_, at) =>
      tickets.add({ _id: `t${at}`, org: "b" })
    )
    const outcome = yield* run(cloud, inOrder(...others, tickets.add(ticket), overtake))
    assert.include(outcome, "still being deleted")
    yield* becomes(cloud, "comments", "cb")
  })

test("[RF9] nor does a parent whose children came first", function* (cloud) {
  yield* fill(cloud)
  yield* run(cloud, tickets.delete("ta"))
  yield* addUnchecked(cloud, "comments", { _id: "early", ticket: "ta" })
  const documents = yield* overtaken(
    cloud,
    inOrder(tickets.add(ticket), later(tickets.delete("ta")))
  )
  yield* Collection.over(documents, Tickets).add(ticket)
  assert.equal(yield* storedIds(cloud, "comments"), "cb")
})

test("[RF9] nor does a mutation's parent whose children came first, in a cloud without notices", function* (cloud) {
  yield* fill(cloud)
  yield* run(cloud, tickets.delete("ta"))
  yield* addUnchecked(cloud, "comments", { _id: "early", ticket: "ta" })
  const overtake = yield* once(comesAndGoes(cloud) as never)
  assert.include(yield* run(cloud, inOrder(tickets.add(ticket), overtake)), "still being deleted")
  yield* becomes(cloud, "comments", "cb")
})

test("[RF9] nor does a bulk load, after a delete that no node has foreseen", function* (cloud) {
  yield* fill(cloud)
  yield* (yield* unguarded).execute({ _tag: "DeleteDocument", collection: "tickets", id: "ta" })
  const load = bulkLoad(cloud.client.documents, "tickets", Stream.make(ticket), {
    onConflict: "replace"
  })
  assert.include((yield* Effect.flip(load)).message, "still being deleted")
  yield* becomes(cloud, "comments", "cb")
  yield* load
  assert.equal(yield* storedIds(cloud, "tickets"), "ta,tb")
})

test("[RF9] nor does the last of many upserts, which an unforeseen delete overtakes", function* (cloud) {
  yield* fill(cloud)
  const { execute } = yield* unguarded
  const remove = execute({ _tag: "DeleteDocument", collection: "tickets", id: "ta" })
  const others = Array.from({ length: 250 }, (_, at) => ({ _id: `t${at}`, org: "b" }))
  const upserts = [...others, ticket].map((each) => tickets.replace(each, upsert))
  const outcome = yield* run(cloud, inOrder(...upserts, yield* once(remove as never)))
  assert.include(outcome, "still being deleted")
  yield* becomes(cloud, "comments", "cb")
})

for (const idempotencyKey of [undefined, "key", "session"])
  onPostgres(test)(
    `[RF9] an upsert that meets a new parent and child takes effect once, with the key ${idempotencyKey}`,
    function* (cloud) {
      yield* fill(cloud)
      yield* run(cloud, tickets.delete("ta"))
      const { execute } = yield* overtaken(cloud, inOrder(tickets.add(ticket), addChild))
      const session = yield* cloud.client.call(OpenSession, undefined)
      const key = idempotencyKey === "session" ? `session/${session}/1` : idempotencyKey
      const place = { collection: "tickets", id: "ta", returning: "after" } as const
      const write = execute(
        { _tag: "UpdateDocument", ...place, inc: { views: 1 }, ...upsert },
        { idempotencyKey: key }
      )
      const { found, id, matched, version } = yield* write
      assert.deepEqual([id, matched, found![0]!.document], ["ta", 1, { ...ticket, views: 1 }])
      if (key) assert.deepInclude(yield* write, { id: "ta", version })
      assert.equal(yield* storedIds(cloud, "comments"), "cb,late")
    }
  )

onPostgres(test)("[RF9] an id is taken until its cascade has ended", function* (cloud) {
  yield* fill(cloud)
  const reuse = inOrder(later(orgs.delete("a")), orgs.add({ _id: "a" }))
  assert.include(yield* run(cloud, reuse), "still being deleted")
  yield* untilSwept(cloud)
  yield* cloud.client.collection(Orgs).add({ _id: "a" })
  assert.equal(yield* storedIds(cloud, "comments"), "cb")
})

long(test)("[RF9] a node that lacks the reference reuses no id either", function* (cloud) {
  yield* fill(cloud)
  const { node } = yield* cloud.start(7402)
  const client = yield* startClient([7402])
  const there = { node: node.address }
  const runThere = (step: Step) =>
    tagOf(client.call(Run, cloud.payloadOf(bodyOf(Effect.as(step, "done"))), there))
  const [remove, add] = [orgs.delete("a"), orgs.add({ _id: "a" })]
  assert.equal(yield* runThere(inOrder(remove, add)), "DuplicateKey")
  yield* runThere(remove)
  assert.equal(yield* runThere(add), "DuplicateKey")
  const addThere = client.call(AddDocument, { collection: "orgs", document: { _id: "a" } }, there)
  assert.include((yield* Effect.flip(addThere)).message, "still being deleted")
  yield* becomes(cloud, "comments", "cb")
  yield* untilSwept(cloud)
  assert.equal((yield* addThere)._id, "a")
})

onPostgres(test)(
  "[RF9] an upsert does not call off a cascade that begins during its mutation",
  function* (cloud) {
    yield* fill(cloud)
    const remove = yield* once(run(cloud, later(orgs.delete("a"))))
    yield* run(cloud, inOrder(orgs.replace({ _id: "a" }, { upsert: true }), remove))
    yield* untilIds(cloud, "comments", "cb")
  }
)

onPostgres(test)("[RF10] a cascade leaves alone what was dangling before", function* (cloud) {
  yield* fill(cloud)
  yield* addUnchecked(cloud, "tickets", { _id: "old", org: "gone", owner: "gone" })
  const seen = yield* cloud.run(function* () {
    yield* later(orgs.delete("a"))
    yield* tickets.updateAll({}, { set: { views: 1 } })
    return yield* tickets.find({ limit: 1 })
  })
  assert.deepEqual(seen, [{ _id: "old", org: "gone", owner: "gone", views: 1 }])
  yield* untilSwept(cloud)
  assert.equal(yield* run(cloud, orgs.add({ _id: "gone" })), "done")
  assert.equal(yield* storedIds(cloud, "tickets"), "old,tb")
})

for (const isDeleteFirst of [true, false])
  onPostgres(test)(
    `[RF11] of a large delete and a new refuse, the ${isDeleteFirst ? "reference" : "delete"} fails if it commits last`,
    function* (cloud) {
      yield* fill(cloud)
      const [refer, remove] = [
        tickets.update("tb", { set: { author: "sa" } }),
        later(orgs.delete("a"))
      ]
      const between = yield* once(run(cloud, isDeleteFirst ? remove : refer))
      const result = yield* run(cloud, inOrder(isDeleteFirst ? refer : remove, between))
      assert.include(result, isDeleteFirst ? `no document "sa"` : "cannot be deleted")
    }
  )

class Desks extends Collection.make("desks", {
  document: Schema.Struct({ _id, org: _id, place: Schema.Int, user: Schema.NullOr(_id) }),
  indexes: [{ name: "place", keys: ["place"], unique: true }],
  references: { org: { to: Orgs, onDelete: "cascade" }, user: { to: "staff", onDelete: "clear" } },
  open: true
}) {}
class Lamps extends Collection.make("lamps", {
  document: Schema.Struct({ _id, desk: _id }),
  references: { desk: { to: Desks, onDelete: "cascade" } },
  open: true
}) {}
const desks = db(Desks)
const withDesks = { collections: [...collections, Desks, Lamps] }
const desk = (id: number, org: string, place = id) => ({ _id: `d${id}`, org, place, user: null })

onPostgres(test)(
  "[RF5] what a cascade has yet to delete holds no id and no unique key",
  function* (cloud) {
    yield* fill(cloud)
    yield* run(
      cloud,
      inOrder(desks.addAll([desk(1, "a"), desk(2, "a")]), db(Lamps).add({ desk: "d1" }))
    )
    const add = desks.addAll([desk(1, "b", 9), desk(3, "b", 2)])
    assert.equal(yield* run(cloud, inOrder(later(orgs.delete("a")), add)), "done")
    yield* untilSwept(cloud)
    assert.equal(yield* storedIds(cloud, "desks"), "d1,d3")
    assert.equal(yield* storedIds(cloud, "lamps"), "")
  },
  withDesks
)

onPostgres(test)(
  "[RF2] [RF5] an id that a cascade has yet to clear cannot be written again",
  function* (cloud) {
    yield* fill(cloud)
    const writes: Record<string, Step> = {
      x: tickets.update("tb", { set: { owner: "x" } }),
      y: tickets.replace({ _id: "tb", org: "b", watchers: ["sb", "y"] })
    }
    for (const [id, write] of Object.entries(writes)) {
      assert.equal(yield* run(cloud, inOrder(staff.add({ _id: id, org: "a" }), write)), "done")
      const again = inOrder(later(staff.delete(id)), write)
      assert.equal(yield* run(cloud, again), `"staff" has no document "${id}"`)
    }
  }
)

onPostgres(test)(
  "[RF6] a cascade that fails blocks no other",
  function* (cloud) {
    yield* fill(cloud)
    const index = { name: "old", keys: ["org", "user"], unique: true }
    yield* cloud.client.documents.execute({ _tag: "CreateIndex", collection: "desks", index })
    const used = desks.addAll([desk(1, "b"), { ...desk(2, "b"), user: "x" }])
    yield* run(cloud, inOrder(staff.add({ _id: "x", org: "a" }), used, later(orgs.delete("a"))))
    yield* run(cloud, later(tickets.delete("tb")))
    yield* untilIds(cloud, "comments", "")
    yield* Effect.repeat(Effect.sleep(50), {
      until: () => cloud.takeLog().includes("a cascade cannot go on")
    })
    yield* cloud.client.documents.execute({
      _tag: "DeleteIndex",
      collection: "desks",
      index: "old"
    })
    yield* untilSwept(cloud)
  },
  withDesks
)

for (const [maxDocuments, outcome] of [
  [200, "Failure"],
  [251, "Success"]
] as const)
  test(
    `[FL1] a swap across batches ends or does not begin, with room for ${maxDocuments} documents`,
    function* (cloud) {
      yield* run(cloud, orgs.add({ _id: "a" }))
      const all = Array.from({ length: 240 }, (_, at) => desk(at, "a"))
      yield* run(cloud, desks.addAll(all))
      const rotated = Stream.fromArray(all.map((it) => ({ ...it, place: (it.place + 1) % 240 })))
      // Another writer takes the room of the deleted document.
      const more = Array.from({ length: 10 }, (_, at) => ({ _id: `o${at}` }))
      const onProgress = yield* once(run(cloud, orgs.addAll(more)))
      const options = { onConflict: "replace", onProgress: () => onProgress } as const
      const { _tag } = yield* Effect.result(
        bulkLoad(cloud.client.documents, "desks", rotated, options)
      )
      assert.deepEqual([_tag, yield* cloud.client.documents.count("desks")], [outcome, 240])
    },
    { ...withDesks, databaseLimits: { maxDocuments } }
  )

const withGate = Effect.flatMap(Host.make("loading"), Gate.make)
const loaders = [
  ["however slow it is", (cloud: Cloud) => Effect.succeed(cloud.client.documents), "7 seconds"],
  ["also on a node without the reference", () => behind(withGate, []), "7 seconds"],
  [
    "also if a node without the gate gets its deletes",
    Effect.fnUntraced(function* ({ client: { documents } }: Cloud) {
      const other = yield* unguarded
      const execute: typeof documents.execute = (operation, options) =>
        (JSON.stringify(operation).includes("Delete") ? other : documents).execute(
          operation,
          options
        )
      return { ...documents, execute } as never
    }),
    "1 second"
  ]
] as const

for (const [how, loader, pause] of loaders)
  long(test)(
    `[RF7] a bulk load that swaps unique values keeps the children, ${how}`,
    function* (cloud) {
      yield* fill(cloud)
      const all = Array.from({ length: 120 }, (_, at) => desk(at, "a"))
      yield* run(
        cloud,
        inOrder(desks.addAll(all), db(Lamps).addAll(all.map((it) => ({ desk: it._id }))))
      )
      const target = (yield* loader(cloud)) as Documents
      // A circle that needs several batches, and then one that fits into a batch.
      const rotated = all.map((it) => ({ ...it, place: (it.place + 1) % all.length }))
      for (const documents of [rotated, [desk(0, "a", 2), desk(1, "a", 1)]])
        yield* bulkLoad(target, "desks", Stream.fromArray(documents), {
          onConflict: "replace",
          onProgress: () => Effect.sleep(pause)
        })
      yield* Effect.sleep("7 seconds")
      assert.equal(yield* cloud.client.documents.count("lamps"), all.length)
    },
    withDesks
  )

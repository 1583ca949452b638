/** What a node does about a stored collection that differs from its declaration. `DeclarationsModel` has deploys. */
import { date } from "@distri/store/value/Compare"
import { assert } from "@effect/vitest"
import { Cause, Clock, DateTime, Duration, Effect, Exit, Fiber, Schema } from "effect"
import { startClient } from "../../../harness/cloud.ts"
import { Backup, Collection, Database, db, TakeBackup } from "../../src/index.ts"
import { rawOf } from "@distri/database/node/RawDatabase"
import { doc } from "../database/releases.ts"
import { bodyOf, type Cloud, onDisk, test } from "../functions/mutations.ts"

const collection = "notes"
const document = doc({ code: Schema.String, until: Schema.optionalKey(Schema.Date) })
const notes = (options = {}) => Collection.make(collection, { document, ...options })
const unique = { indexes: [{ name: "code", keys: ["code"], unique: true }] }

/** Restarts the only node. `start` returns "ready" or the refusal. */
const toolsFor = ({ client: { documents }, nodes, start }: Cloud) => {
  let { stop } = nodes[0]!
  return {
    start: Effect.fnUntraced(function* (...collections: ReadonlyArray<Collection.Any>) {
      yield* stop
      const exit = yield* Effect.exit(start(7401, { ...onDisk, collections }))
      if (Exit.isFailure(exit)) return Cause.pretty(exit.cause)
      stop = exit.value.stop
      return "ready"
    }),
    add: (document: {}) => documents.execute({ _tag: "AddDocument", collection, document }),
    /** Without a record of its release, as Distri 0.6.0 does. */
    create: (options: {}) =>
      documents.execute({ _tag: "CreateCollection", collection, ...options }),
    alter: (options: {}) => documents.execute({ _tag: "AlterCollection", collection, ...options }),
    stored: documents.describe(collection),
    count: documents.count(collection)
  }
}

test(
  "[DB87] an expiry that was declared but never stored deletes nothing until an operator confirms it",
  function* (cloud) {
    const { add, alter, count, create, start } = toolsFor(cloud)
    yield* create({})
    for (const ms of [1000, 8e12]) yield* add({ code: "a", until: date(ms) })
    const Expiring = notes({ expires: "until" })
    assert.match(
      yield* start(Expiring),
      /would delete \(2\).*distri db index notes --expires until/
    )
    assert.equal(yield* start(notes()), "ready")
    assert.equal(yield* count, 2)
    yield* alter({ expires: "until" })
    assert.deepEqual([yield* start(Expiring), yield* count], ["ready", 1])
  },
  onDisk
)

test(
  "[DB21] a release that is refused does not keep its correction from starting",
  function* (cloud) {
    const { add, start, stored } = toolsFor(cloud)
    for (const _id of ["a", "b", "c"]) yield* add({ _id, code: "a" })
    for (const refused of [{ documentsMax: 2 }, { bytesMax: 10 }, unique])
      assert.include(yield* start(notes(refused)), "this release cannot start")
    assert.equal(yield* start(notes({ documentsMax: 5 })), "ready")
    assert.deepEqual(yield* stored, { indexes: [], documentsMax: 5 })
  },
  { ...onDisk, collections: [notes()] }
)

test(
  "[DB87] a rollback confirms its expiry without a running node",
  function* (cloud) {
    const { add, count, stored } = toolsFor(cloud)
    const collections = [notes({ expires: "until" })]
    const rollBack = (confirmExpiry: string) =>
      cloud.start(7401, { ...onDisk, collections, confirmExpiry })
    yield* add({ code: "a", until: date(8e12) })
    yield* cloud.nodes[0]!.stop
    yield* (yield* cloud.start(7401, { ...onDisk, collections: [notes()] })).stop
    const refusal = yield* Effect.flip(Effect.sandbox(rollBack("notes:other")))
    assert.include(Cause.pretty(refusal), "DISTRI_CONFIRM_EXPIRY=notes:other,notes:until ")
    yield* rollBack("notes:other, notes:until")
    assert.deepEqual([(yield* stored).expires, yield* count], ["until", 1])
  },
  { ...onDisk, collections: [notes({ expires: "until" })] }
)

test(
  "[DB87] a restriction that no release has declared is neither kept nor dropped in silence",
  function* (cloud) {
    const { create, start, stored } = toolsFor(cloud)
    const lookup = { name: "until", keys: ["until"] }
    yield* create({ expires: "until", indexes: [{ ...unique.indexes[0], name: "own" }, lookup] })
    assert.match(yield* start(notes()), /declare expires: "until".*notes --expires ''/)
    assert.match(yield* start(notes({ expires: "until" })), /unique: true }.*notes --drop own/)
    assert.equal(yield* start(notes({ expires: "until", ...unique })), "ready")
    assert.equal(yield* start(notes()), "ready")
    assert.deepEqual(yield* stored, { indexes: [{ ...lookup, unique: false }] })
  },
  onDisk
)

test(
  "[DB86] a running release restarts beside an invalid document, and writes nothing",
  function* (cloud) {
    const { add, start } = toolsFor(cloud)
    yield* add({ _id: "odd", code: 1 })
    const { version } = yield* cloud.client.documents.read({ collection })
    assert.equal(yield* start(notes(unique)), "ready")
    // The one entry is that of the new leader.
    assert.equal((yield* cloud.client.documents.read({ collection })).version, version + 1)
    const Wider = notes({ ...unique, document: doc({ code: Schema.NullOr(Schema.String) }) })
    assert.match(yield* start(Wider), /do not match its schema \(1, such as "odd"\)/)
    assert.equal(yield* start(notes(unique)), "ready")
  },
  { ...onDisk, collections: [notes(unique)] }
)

test(
  "[BK5] [DB21] a restore with drop keeps the definition of the running release",
  function* (cloud) {
    const { add, count, start, stored } = toolsFor(cloud)
    yield* add({ code: "a", until: date(8e12) })
    const { collections } = yield* Backup.read(cloud.client.stream(TakeBackup, {}))
    assert.equal(yield* start(notes(unique)), "ready")
    yield* add({ code: "b" })
    yield* Backup.restore(cloud.client.documents, collections, { drop: true })
    assert.deepEqual([yield* stored, yield* count], [unique, 1])
  },
  { ...onDisk, collections: [notes({ expires: "until" })] }
)

test(
  "[DB21] a release that is refused for duplicates leaves an operator's index on the same keys",
  function* (cloud) {
    const { add, alter, start, stored } = toolsFor(cloud)
    const indexes = [{ name: "own", keys: ["code"], unique: false }]
    yield* alter({ indexes })
    for (const _id of ["a", "b"]) yield* add({ _id, code: "a" })
    for (const _ of [1, 2])
      assert.match(yield* start(notes(unique)), /has duplicates.*filter {"code":"a"}/s)
    assert.equal(yield* start(notes()), "ready")
    assert.deepEqual(yield* stored, { indexes })
  },
  { ...onDisk, collections: [notes()] }
)

test(
  "[BK5] a restore with drop refuses a backup that violates the stored definition, and drops nothing",
  function* (cloud) {
    const { add, alter, count, create } = toolsFor(cloud)
    const { documents } = cloud.client
    yield* create({})
    for (const _id of ["a", "b", "c"]) yield* add({ _id, code: _id === "a" ? "x" : "y" })
    const { collections } = yield* Backup.read(cloud.client.stream(TakeBackup, {}))
    yield* documents.execute({ _tag: "DeleteDocuments", collection, filter: { code: "y" } })
    for (const [stricter, words] of [
      [unique, /unique index .* at "c"/],
      [{ documentsMax: 2 }, /more than the 2 documents/]
    ] as const) {
      yield* alter(stricter)
      const error = yield* Effect.flip(Backup.restore(documents, collections, { drop: true }))
      assert.match(error.message, words)
      assert.equal(yield* count, 1)
    }
  },
  onDisk
)

const withDefault = (name: string, value: Effect.Effect<Date>) =>
  notes({ document: doc({ [name]: Schema.Date.pipe(Schema.withDecodingDefaultKey(value)) }) })

test(
  "[DB86] a document that would show another default at each read stops the release",
  function* (cloud) {
    const { add, start } = toolsFor(cloud)
    yield* add({ _id: "old", code: "a", until: date(1) })
    assert.include(
      yield* start(withDefault("made", DateTime.nowAsDate)),
      `without "made", such as "old"`
    )
    assert.equal(yield* start(withDefault("until", DateTime.nowAsDate)), "ready")
    assert.equal(yield* start(withDefault("made", Effect.succeed(date(0)))), "ready")
  },
  { ...onDisk, collections: [notes()] }
)

const withLines = (fields: Schema.Struct.Fields) =>
  notes({ document: doc({ lines: Schema.optionalKey(Schema.Array(Schema.Struct(fields))) }) })

test(
  "[DB86] so does such a default in a nested object",
  function* (cloud) {
    const { add, start } = toolsFor(cloud)
    yield* add({ _id: "old", code: "a", lines: [{ item: "tea" }] })
    const made = Schema.Date.pipe(Schema.withDecodingDefaultKey(DateTime.nowAsDate))
    assert.include(
      yield* start(withLines({ item: Schema.String, made })),
      `without "lines.0.made", such as "old"`
    )
  },
  { ...onDisk, collections: [withLines({ item: Schema.String })] }
)

test(
  "[DB86] duplicates that only an upgrade shows stop the release",
  function* (cloud) {
    const { add, start } = toolsFor(cloud)
    for (const code of ["A", "a"]) yield* add({ _id: code, code })
    const Logins = notes({
      document: doc({ login: Schema.String }),
      indexes: [{ name: "login", keys: ["login"], unique: true }],
      upgrades: [Collection.upgrade(document, ({ code }) => ({ login: code.toLowerCase() }))]
    })
    assert.include(yield* start(Logins), `duplicates in the new unique index "login", such as "a"`)
  },
  { ...onDisk, collections: [notes()] }
)

test(
  "[DB21] running nodes remove the restrictions of a later release whose only node stays away",
  function* (cloud) {
    const { stored } = toolsFor(cloud)
    const Strict = notes({ ...unique, expires: "until" })
    const { stop } = yield* cloud.start(7402, { collections: [Strict], voter: false })
    yield* Effect.andThen(stop, Effect.sleep("20 seconds"))
    assert.deepEqual(yield* stored, unique)
    yield* Effect.sleep("40 seconds")
    assert.deepEqual(yield* stored, { indexes: [] })
  },
  { collections: [notes()] }
)

for (const end of ["stop", "crash"] as const)
  test(
    `[DB21] the expiry of a later release deletes nothing while its only node is away after a ${end}`,
    function* (cloud) {
      const { add, count, stored } = toolsFor(cloud)
      const canary = cloud.start(7402, { collections: [notes({ expires: "until" })], voter: false })
      yield* Effect.delay((yield* canary)[end], "10 seconds")
      yield* Effect.sleep("1 second")
      yield* add({ code: "a", until: date(1) })
      yield* Effect.sleep("10 seconds")
      assert.equal(yield* count, 1)
      yield* canary
      assert.equal((yield* stored).expires, "until")
      yield* Effect.sleep("60 seconds")
      assert.deepEqual([(yield* stored).expires, yield* count], ["until", 0])
    },
    { collections: [notes()] }
  )

test(
  "[DB21] a running release that another node has taken for stopped gets its expiry back",
  function* (cloud) {
    const { alter, stored } = toolsFor(cloud)
    const Records = Collection.make("distri--declarations-v1", { document: doc({}) })
    yield* Effect.andThen(Effect.sleep("10 seconds"), alter({}))
    assert.isUndefined((yield* stored).expires)
    yield* cloud.run(bodyOf(db(Records).delete(collection)))
    yield* Effect.sleep("1 second")
    assert.equal((yield* stored).expires, "until")
  },
  { collections: [notes({ expires: "until" })] }
)

test(
  "[DB21] a resumed expiry returns if a node has removed it late, and has then stopped",
  function* (cloud) {
    const { alter, stored } = toolsFor(cloud)
    const canary = cloud.start(7402, { collections: [notes({ expires: "until" })], voter: false })
    yield* Effect.delay((yield* canary).stop, "10 seconds")
    yield* Effect.delay(canary, "2 seconds")
    const other = yield* cloud.start(7403, { collections: [notes()], voter: false })
    yield* Effect.delay(Effect.andThen(alter({}), other.stop), "10 seconds")
    assert.equal((yield* Effect.delay(stored, "5 seconds")).expires, "until")
  },
  { collections: [notes()] }
)

test(
  "[DB21] a leader that has just started suspends the expiry of a later release that is away",
  function* (cloud) {
    const { add, count, start } = toolsFor(cloud)
    const canary = cloud.start(7402, { collections: [notes({ expires: "until" })], voter: false })
    const { crash } = yield* canary
    yield* add({ code: "a", until: date((yield* Clock.currentTimeMillis) + 4000) })
    yield* Effect.all([crash, cloud.nodes[0]!.crash], { concurrency: 2 })
    assert.deepEqual([yield* start(notes()), yield* count], ["ready", 1])
  },
  { ...onDisk, collections: [notes()] }
)

test(
  "[DB21] that expiry applies again if its node was only late",
  function* (cloud) {
    const { start, stored } = toolsFor(cloud)
    const canary = cloud.start(7402, { collections: [notes({ expires: "until" })], voter: false })
    yield* Effect.all([(yield* canary).crash, cloud.nodes[0]!.crash], { concurrency: 2 })
    yield* Effect.all([start(notes()), Effect.delay(canary, "3 seconds")], { concurrency: 2 })
    assert.equal((yield* stored).expires, "until")
  },
  { ...onDisk, collections: [notes()] }
)

test(
  "[DB21] a leader that has just started also suspends it when the only node of that release stops",
  function* (cloud) {
    const { add, count, start } = toolsFor(cloud)
    yield* start(notes())
    const canary = cloud.start(7402, { collections: [notes({ expires: "until" })], voter: false })
    yield* (yield* canary).stop
    yield* Effect.delay(add({ code: "a", until: date(1) }), "1 second")
    assert.equal(yield* count, 1)
  },
  { ...onDisk, collections: [notes()] }
)

test(
  "[DB21] a start waits for other nodes only if it would remove a restriction",
  function* (cloud) {
    const { start } = toolsFor(cloud)
    const Wider = notes({ document: doc({ code: Schema.NullOr(Schema.String) }) })
    const [duration, outcome] = yield* Effect.timed(start(Wider))
    assert.equal(outcome, "ready")
    assert.isBelow(Duration.toSeconds(duration), 3)
  },
  { ...onDisk, collections: [notes()] }
)

test(
  "[CL32] a node that became ready without a leader accepts no write that its release forbids",
  function* (cloud) {
    const { add, count } = toolsFor(cloud)
    yield* add({ code: "a" })
    yield* cloud.network.block(() => true)
    yield* cloud.start(7402, { collections: [notes(unique)] })
    const { documents } = yield* startClient([7402], 1)
    const adding = documents.execute({ _tag: "AddDocument", collection, document: { code: "a" } })
    const fiber = yield* Effect.forkChild(Effect.flip(adding))
    yield* Effect.delay(
      cloud.network.block(() => false),
      "100 millis"
    )
    assert.deepEqual([(yield* Fiber.join(fiber))._tag, yield* count], ["DuplicateKey", 1])
  },
  { collections: [notes()] }
)

const atMost = (length: number, annotations = {}) => {
  const filter = Schema.makeFilter((code: string) => code.length <= length, annotations)
  return notes({ document: doc({ code: Schema.String.check(filter) }) })
}

test(
  "[DB86] after a custom filter is tightened, a read of an invalid document fails",
  function* (cloud) {
    const { add, start } = toolsFor(cloud)
    yield* add({ code: "abc" })
    for (const length of [3, 2]) assert.equal(yield* start(atMost(length)), "ready")
    const error = yield* Effect.flip(cloud.client.collection(atMost(2)).read())
    assert.equal(error._tag, "DocumentDecodeError")
    assert.include(yield* start(atMost(2, { expected: "short" })), "do not match its schema")
  },
  { ...onDisk, collections: [notes()] }
)

test(
  "[CL32] the leader's own mutations wait for the check too",
  function* (cloud) {
    const { count } = toolsFor(cloud)
    let release: (() => void) | undefined
    yield* cloud.run(function* () {
      release ??= rawOf(yield* Database).host!.throttle!.hold((name) => name === collection)
    })
    const adding = cloud.run(function* () {
      yield* db(notes()).add({ code: "a" } as never)
    })
    const fiber = yield* Effect.forkChild(adding)
    assert.equal(yield* Effect.delay(count, "1 second"), 0)
    release!()
    assert.equal(yield* Effect.andThen(Fiber.join(fiber), count), 1)
  },
  { collections: [notes()] }
)

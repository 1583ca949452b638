/** What programs and callers may do wrong with files. `simulation/test/cloud/files.test.ts` has the crashes. */
import { assert, it } from "@effect/vitest"
import { Clock, DateTime, Context, Effect, Layer, Schema, Stream } from "effect"
import {
  Albums,
  Clear,
  Copy,
  fileOf,
  Found,
  Me,
  Note,
  Push,
  Save,
  Send
} from "../../../harness/albums.ts"
import { drawer } from "../../../harness/drawnTexts.ts"
import { assertKept, hide, hideFiles } from "../../../harness/hiddenIds.ts"
import { shiftedClock } from "../../../harness/shiftedClock.ts"
import { long, onPostgres } from "../../../harness/tags.ts"
import { DiskImage } from "../../../simulation/src/disk/DiskImage.ts"
import * as SimDisk from "../../../simulation/src/disk/SimDisk.ts"
import { FileRecords, Holds, KeepFreeMs } from "@distri/database/node/files/fileRecords"
import { mentionedIds } from "@distri/database/node/files/mentionedIds"
import {
  asSystem,
  Backup,
  Collection,
  Database,
  db,
  Disk,
  Files,
  StoredFile,
  Upload
} from "../../src/index.ts"
import { rawOf } from "@distri/database/node/RawDatabase"
import { StandIn } from "@distri/database/protocol/storage/Storage"
import { IsSweptOnDemand, keepMs, start, test } from "./filesCloud.ts"

const { RUNS = 2000, SEED = 1 } = process.env
const asBob = Me.as({ id: "bob" })

const withBothSweepers: typeof test = (name, body) => {
  test(name, body)
  onPostgres(long(test))(`${name}, swept on demand`, function* () {
    yield* Effect.provideService(Effect.gen(body), IsSweptOnDemand, true)
  })
}

long(withBothSweepers)("[FI1] [FI2] a file stays exactly while a document has it", function* () {
  const { albums, call, documents, send, stay } = yield* start()
  yield* send("forgotten")
  yield* call(Save, { _id: "a", cover: yield* send("replaced"), photos: [] })
  yield* call(Save, { _id: "a", cover: yield* send("cover"), photos: [] })
  yield* call(Push, { id: "a", file: yield* send("shared") })
  yield* call(Copy, { id: "a", to: "b" })
  const until = DateTime.toDate(DateTime.addDuration(yield* DateTime.now, 500))
  yield* albums.add({ photos: [yield* send("expired")], until })
  yield* stay("cover", "shared")
  yield* call(Clear, { ids: ["a"] })
  yield* stay("shared")
  yield* albums.drop
  yield* stay()
  const [records, holds] = [
    documents.count(FileRecords.collection),
    documents.count(Holds.collection)
  ]
  assert.deepStrictEqual([yield* records, yield* holds], [0, /* the cursor */ 1])
})

long(withBothSweepers)("[RF3] a cascade frees the files of what it deletes", function* () {
  class Scans extends Collection.make("scans", {
    open: true,
    document: Schema.Struct({ _id: Schema.String, album: Schema.String, file: StoredFile }),
    references: { album: { to: Albums, onDelete: "cascade" } }
  }) {}
  const { albums, call, client, send, stay } = yield* start({ collections: [Albums, Scans] })
  for (const album of ["a", "b"]) {
    yield* albums.add({ _id: album, photos: [] })
    yield* client.collection(Scans).add({ album, file: yield* send(album) })
  }
  yield* call(Clear, { ids: ["a"] })
  yield* stay("b")
})

long(test)("[KP4] a bound frees the files of what it deletes", function* () {
  class Scans extends Collection.make("scans", {
    open: true,
    document: Schema.Struct({ _id: Schema.String, file: StoredFile }),
    keep: { newest: 1, by: "_id" }
  }) {}
  const { client, send, stay } = yield* start({ collections: [Albums, Scans] })
  for (const _id of ["a", "b"]) yield* client.collection(Scans).add({ _id, file: yield* send(_id) })
  yield* stay("b")
})

long(withBothSweepers)("[FI2] the sweeper gets past a page of holds", function* () {
  const { albums, send, stay } = yield* start()
  const [first, last] = [yield* send("a"), yield* send("b")].toSorted((a, b) =>
    a.fileId < b.fileId ? -1 : 1
  )
  yield* albums.add({ _id: "last", photos: [last!] })
  yield* albums.addAll(Array.from({ length: 501 }, () => ({ photos: [first!] })))
  yield* albums.delete("last")
  yield* stay(first!.name)
})

long(withBothSweepers)("[FI1] a file that is altered, unknown or gone is refused", function* () {
  const { albums, call, send, stay } = yield* start()
  const gone = yield* send("gone")
  const file = yield* send("kept")
  yield* call(Save, { _id: "a", cover: file, photos: [] })
  yield* stay("kept")
  for (const cover of [gone, { ...file, size: 1 }, { ...file, type: "image/png" }]) {
    yield* fails(call(Save, { _id: "a", cover, photos: [] }), "upload it again")
    yield* fails(albums.add({ cover, photos: [] }), "upload it again")
  }
  for (const name of ["../a", "a\nb", "a".repeat(256)])
    yield* fails(call(Push, { id: "a", file: { ...file, name } }), "InvalidPayload")
  assert.strictEqual(yield* albums.count({ "cover.size": 4, "cover.type": "text/plain" }), 1)
})

long(withBothSweepers)("[FI3] the writes of clients and migrations hold their files", function* () {
  const { albums, client, documents, send, stay } = yield* start()
  const cover = yield* send("added")
  yield* albums.add({ _id: "a", cover, photos: [] })
  const photos = [yield* send("in a transaction")]
  yield* client.transaction((tx) => tx.collection(Albums).update("a", { set: { photos } }))
  const document = { photos: [], undeclared: { any: [yield* send("untyped")] } }
  yield* documents.execute({ _tag: "AddDocument", collection: "albums", document })
  yield* fails(
    albums.updateAll({}, { set: { cover } }),
    "only a mutation can store a file by a filter"
  )
  const Later = Collection.make("albums", {
    open: true,
    document: Schema.Struct({ _id: Schema.String, all: Schema.Array(StoredFile) }),
    upgrades: [
      Collection.upgrade(Albums.document, (old) => ({ all: old.photos.concat(old.cover ?? []) }))
    ]
  })
  assert.propertyVal(
    (yield* Stream.runCollect(client.collection(Later).migrate)).at(-1),
    "rewritten",
    2
  )
  yield* stay("added", "in a transaction", "untyped")
})

long(withBothSweepers)(
  "[FI3] an id alone keeps its file, and a text that looks like one stays a text",
  function* () {
    const { albums, call, send, stay } = yield* start()
    const note = yield* send("taken apart")
    yield* call(Note, { note })
    yield* call(Note, { note: (yield* send("sent alone")).fileId })
    yield* albums.add({ _id: (yield* send("of a client")).fileId, photos: [] })
    yield* fails(asBob(call(Note, { note })), "somebody else has uploaded")
    const fileId = `distri-${"0".repeat(36)}`
    yield* fails(call(Note, { note: { ...note, fileId } }), "upload it again")
    yield* call(Note, { note: fileId })
    yield* albums.updateAll({}, { push: { notes: fileId } })
    yield* stay("taken apart", "sent alone", "of a client")
  }
)

long(test)(
  "[FI11] no file is swept whose id a drawn document hides, and any other is",
  function* () {
    const { node } = yield* start()
    const keys = yield* hideFiles(node, 60, Number(SEED))
    yield* Effect.provideService(assertKept(node, keys), KeepFreeMs, keepMs)
  }
)

it("[FI11] an id is found wherever it is drawn", () => {
  const { below } = drawer(Number(SEED))
  for (let run = 0; run < Number(RUNS); run += 1) {
    const fileId = `distri-${run.toString(16).padStart(8, "d")}-0a1b-4c2d-8e3f-0123456789ab`
    const value = hide(fileId, below)
    assert.isTrue(mentionedIds({ value }).has(fileId), JSON.stringify(value))
  }
})

// In quadratic time, each of these would take minutes.
it.each(["distri-", "%25", "\\", "&#1", "a", `${"a".repeat(56)} `])(
  "[FI11] the largest document is searched at once, if it repeats %j",
  (part) => assert.isEmpty(mentionedIds(`%${"25".repeat(99)}${part.repeat(500_000 / part.length)}`))
)

long(test)("[FI11] an id that is written after the search still saves its file", function* () {
  const { albums, send, texts } = yield* start()
  const files = yield* Effect.replicateEffect(send("late"), 20, { concurrency: 20 })
  const notes = files.map(({ fileId }) => `/files/${fileId}`)
  const write = yield* Effect.cached(Effect.orDie(albums.add({ photos: [], notes })))
  const { storage } = (yield* StandIn)!
  const remove = storage.delete
  Object.assign(storage, { delete: (key: string) => Effect.andThen(write, remove(key)) })
  yield* Effect.sleep(4 * keepMs)
  // The sweeper had condemned 16 at once.
  assert.lengthOf(texts(), 4)
})

withBothSweepers(
  "[FI11] a file that only a job has can be stored days later, by its first user",
  function* () {
    const { call, documents, node, stay } = yield* start()
    const file = yield* Effect.provide(Files.put(fileOf("of a job")), node)
    const collection = "distri--cluster-any"
    yield* documents.execute({ _tag: "CreateCollection", collection })
    yield* documents.execute({
      _tag: "AddDocument",
      collection,
      document: { result: JSON.stringify(file) }
    })
    yield* stay("of a job")
    yield* call(Save, { _id: "a", photos: [file] })
  }
)

it("[FI3] a schema that hides a file is refused", () => {
  class Post extends Schema.Class<Post>("Post")({
    _id: Schema.String,
    file: Schema.OptionFromNullOr(StoredFile)
  }) {}
  db(Collection.make("posts", { document: Post }))
  for (const file of [
    Schema.fromJsonString(Schema.Array(StoredFile)),
    StoredFile.pipe(Schema.encodeKeys({ fileId: "id" }))
  ]) {
    const document = Schema.Struct({ _id: Schema.String, file })
    assert.throws(() => db(Collection.make("posts", { document })), "encodes a StoredFile")
  }
})

withBothSweepers("[FI4] a caller cannot take the file of another", function* () {
  const { call, node, send } = yield* start()
  const album = { _id: "a", photos: [yield* send("of ada")] }
  yield* fails(asBob(call(Save, album)), "somebody else has uploaded")
  yield* call(Save, album)
  yield* fails(asBob(call(Save, { ...album, _id: "b" })), "somebody else has uploaded")
  yield* asBob(call(Save, album))
  yield* asBob(call(Copy, { id: "a", to: "b" }))

  const file = yield* Effect.provide(Files.put(fileOf("of a job")), node)
  yield* asBob(Effect.andThen(call(Push, { id: "a", file }), call(Push, { id: "b", file })))
  yield* fails(call(Save, { _id: "c", photos: [file] }), "somebody else has uploaded")
  assert.strictEqual(
    yield* Effect.provide(asSystem(Stream.mkString(Stream.decodeText(Files.read(file)))), node),
    "of a job"
  )
})

withBothSweepers(
  "[FI4] nor by its bare id, nor through asSystem, unless the handler has read it",
  function* () {
    const { call, send } = yield* start()
    const file = yield* send("of ada")
    yield* call(Save, { _id: "a", photos: [file] })
    yield* fails(asBob(call(Note, { note: file.fileId })), "somebody else has uploaded")
    yield* fails(asBob(call(Found, { file })), "somebody else has uploaded")
    yield* asBob(call(Found, { file, from: "a" }))
  }
)

test("[FI4] what the system has read is not its user's to attach", function* () {
  const Open = Collection.make(Albums.collection, {
    document: Albums.document,
    expires: "until",
    open: true
  })
  const { call, send } = yield* start({ collections: [Open] })
  const file = yield* send("of ada")
  yield* call(Save, { _id: "a", photos: [file] })
  yield* fails(asBob(call(Found, { file, from: "a", isSystem: true })), "somebody else has")
  yield* asBob(call(Found, { file, from: "a" }))
})

test("[TG19] a trigger may copy the files of the documents that it gets", function* () {
  const { document } = Albums
  const Versioned = Collection.make(Albums.collection, {
    document,
    expires: "until",
    triggers: [{ name: "copy", on: ["update"] }],
    open: true
  })
  const Versions = Collection.make("versions", { document, open: true })
  const copy = Versioned.trigger("copy", function* ({ after, before }) {
    if (before && after)
      yield* db(Versions).addAll([before, after].map(({ photos }) => ({ photos })))
  })
  const { call, documents, send } = yield* start({ collections: [Versioned, Versions] }).pipe(
    Effect.provide(yield* Layer.build(copy))
  )
  const album = { _id: "a", photos: [yield* send("of ada")] }
  yield* call(Save, album)
  yield* asBob(call(Save, { ...album, cover: yield* asBob(send("of bob")) }))
  assert.equal(yield* documents.count("versions"), 2)
  yield* fails(asBob(call(Save, { ...album, _id: "b" })), "somebody else has uploaded")
})

withBothSweepers("[FI8] an upload passes its guard and its limit first", function* () {
  const { albums, client, send, texts } = yield* start()
  yield* albums.add({ _id: "ban bob", photos: [] })
  yield* fails(asBob(send("banned")), "NotAuthorized")
  yield* fails(client.upload(Send, { file: fileOf("a", "text/csv") }), "refused")
  yield* fails(send("x".repeat(500_001)), "BodyTooLarge")
  assert.deepStrictEqual(texts(), [])
  assert.throws(() => Send.toLayer(undefined as never), "takes only a guard")
  assert.throws(() => Upload.make("A", { maxSize: 1 } as never), "bytesMax")
})

test("[FI2] bytes that arrive after their record is gone are deleted", function* () {
  const { documents, node, stay } = yield* start()
  const sweep = documents.execute({
    _tag: "DeleteDocuments",
    collection: FileRecords.collection,
    filter: {}
  })
  const file = fileOf("late")
  yield* fails(
    Effect.provide(Files.put({ ...file, bytes: Stream.onEnd(file.bytes, sweep) }), node),
    "has taken over"
  )
  yield* stay()
})

withBothSweepers("[FI5] a cloud that starts empty deletes nothing", function* () {
  yield* Effect.scoped(
    Effect.flatMap(start({ leaveOnStop: false }), ({ send }) => send("of the first"))
  )
  const { send, stay } = yield* start({ cluster: "second" })
  yield* Effect.ignore(send("of the second"))
  yield* stay("of the first")
})

long(test)("[FI13] a leap of the log's time does not end the day of a free file", function* () {
  const { clock, shift } = shiftedClock(yield* Clock.Clock)
  const disk = SimDisk.make(new DiskImage())
  const restart = start({ data: "/a", log: { segmentBytes: 65_536 }, leaveOnStop: false }).pipe(
    Effect.provideService(Disk, disk),
    Effect.provideService(Clock.Clock, clock)
  )
  yield* Effect.gen(function* () {
    const { send, stay } = yield* restart
    yield* Effect.andThen(send("forgotten"), stay())
    yield* send("fresh")
  }).pipe(Effect.scoped)
  shift(365 * 86_400_000)
  const { stay, texts } = yield* restart
  yield* Effect.sleep(keepMs / 3)
  assert.deepStrictEqual(texts(), ["fresh"])
  yield* stay()
})

long(test)("[FI6] a file stays while a backup has it, and can be restored", function* () {
  const { albums, call, send, stay } = yield* start({
    backup: { cron: "* * * * *", zone: "UTC", keep: 2 }
  })
  const album = { _id: "a", photos: [yield* send("saved")] }
  yield* albums.add(album)
  yield* Effect.sleep("70 seconds")
  yield* albums.delete("a")
  yield* Effect.sleep("60 seconds")
  yield* stay("saved")
  yield* fails(call(Save, album), "upload it again")
  yield* Effect.andThen(albums.add(album), albums.delete("a"))
  yield* Effect.sleep("130 seconds")
  yield* stay()
})

withBothSweepers("[BK16] a restore that lacks a file changes nothing", function* () {
  const { albums, client, node, send, stay } = yield* start()
  yield* albums.add({ _id: "a", photos: [yield* send("stays")] })
  yield* albums.add({ _id: "b", photos: [yield* send("goes")] })
  const { collections } = yield* Backup.read(rawOf(Context.get(node, Database)).backup)
  const restore = (options: Backup.RestoreOptions) =>
    Backup.restore(client.documents, collections, options)
  yield* restore({ drop: true })
  yield* Effect.andThen(albums.delete("b"), albums.add({ _id: "b", photos: [] }))
  yield* stay("stays")
  const read = Effect.map(
    client.documents.read({ collection: Albums.collection }),
    ({ found }) => found
  )
  const before = yield* read
  for (const options of [{ drop: true }, { onConflict: "replace" }] as const)
    yield* fails(restore(options), `"b" of ${Albums.collection} has a file`)
  yield* restore({ onConflict: "keep" })
  assert.deepStrictEqual(yield* read, before)
})

test("[BK16] a restore also needs a file whose id is inside a text, if the backup had it", function* () {
  const { albums, client, node, send, stay } = yield* start()
  const _id = `see /files/${(yield* send("goes")).fileId}`
  yield* albums.add({ _id: `distri-${"0".repeat(36)} is no file`, photos: [] })
  yield* albums.add({ _id, photos: [] })
  const { collections } = yield* Backup.read(rawOf(Context.get(node, Database)).backup)
  const restore = Backup.restore(client.documents, collections, { drop: true })
  yield* Effect.andThen(restore, albums.delete(_id))
  yield* stay()
  yield* fails(restore, `"${_id}" of ${Albums.collection} has a file`)
})

const fails = <R>(effect: Effect.Effect<unknown, unknown, R>, words: string) =>
  Effect.map(Effect.flip(effect), (error) => assert.include(String(error), words))

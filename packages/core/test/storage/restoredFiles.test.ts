import { assert } from "@effect/vitest"
import { Clock, Context, Effect, Layer, Stream } from "effect"
import { Albums, Api, fileOf, handlers, Me, Send } from "../../../harness/albums.ts"
import { address, Base, startClient } from "../../../harness/cloud.ts"
import { simulated } from "../../../harness/simulated.ts"
import { long } from "../../../harness/tags.ts"
import { Holds, KeepFreeMs } from "@distri/database/node/files/fileRecords"
import { replay } from "@distri/features/backup/Replay"
import { asSystem, Backup, CloudNode, Database, Files } from "../../src/index.ts"
import * as Archive from "@distri/features/backup/Archive"
import { MemoryBucket } from "@distri/database/protocol/storage/MemoryBucket"
import { find } from "@distri/features/backup/pure/RestorePoints"
import { StandIn } from "@distri/database/protocol/storage/Storage"

const keepMs = 4000

long(simulated)("[FI6] a moment is restored with a deleted file that no backup has", () =>
  Effect.gen(function* () {
    const { storage } = (yield* StandIn)!
    const node = yield* CloudNode.layer(Api, {
      database: () => true,
      listen: address(1),
      collections: [Albums],
      backup: { cron: "0 3 1 6 *", zone: "UTC", continuous: true }
    }).pipe(Layer.provide([handlers, Layer.succeed(KeepFreeMs, keepMs)]), Layer.build)
    const client = yield* startClient([1])
    const albums = client.collection(Albums)
    // The sweeper's cursor is in that collection too.
    const holds = Context.get(node, Database).documents.count(Holds.collection, {
      _id: { $ne: "cursor" }
    })
    yield* Effect.sleep("2 seconds")
    assert.lengthOf((yield* Archive.read(storage)).backups, 1)

    const file = yield* client.upload(Send, { file: fileOf("brief") })
    yield* albums.add({ _id: "a", photos: [file] })
    const timeMs = (yield* Clock.currentTimeMillis) + 500
    yield* Effect.delay(albums.delete("a"), "1 second")
    yield* Effect.sleep(4 * keepMs)
    assert.strictEqual(yield* holds, 0)

    const target = find(yield* Archive.read(storage), { timeMs })
    const { bytes } = "issue" in target ? assert.fail(target.issue) : yield* replay(storage, target)
    const { collections } = yield* Backup.read(bytes)
    const wanted = collections.filter(({ name }) => name === Albums.collection)
    yield* Backup.restore(client.documents, wanted, { onConflict: "replace" })
    yield* Effect.sleep(2 * keepMs)
    const text = yield* Effect.provide(
      asSystem(Stream.mkString(Stream.decodeText(Files.read(file)))),
      node
    )
    assert.deepStrictEqual([yield* albums.count({ _id: "a" }), yield* holds, text], [1, 1, "brief"])
  }).pipe(
    Effect.scoped,
    Me.as({ id: "ada" }),
    Effect.provideService(StandIn, new MemoryBucket()),
    Effect.provide(Base)
  )
)

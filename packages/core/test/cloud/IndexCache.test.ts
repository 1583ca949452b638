/** A node stores its large full-text indexes beside a snapshot. */
import { assert } from "@effect/vitest"
import { Context, Effect, Exit, Layer, Logger, Schema, Scope, Stream } from "effect"
import { RpcGroup } from "effect/rpc"
import * as Tree from "@distri/store/tree/Tree"
import { encode } from "@distri/store/snapshot/IndexCache"
import { address, Base, startClient } from "../../../harness/cloud.ts"
import { simulated } from "../../../harness/simulated.ts"
import { DiskImage } from "../../../simulation/src/disk/DiskImage.ts"
import * as SimDisk from "../../../simulation/src/disk/SimDisk.ts"
import { Database } from "@distri/database/node/Database"
import { CloudNode, Collection } from "../../src/index.ts"
import { Disk } from "@distri/log/storage/Disk"
import { makeCache } from "@distri/log/storage/SnapshotFiles"

class Notes extends Collection.make("notes", {
  document: Schema.Struct({ _id: Schema.String, text: Schema.String }),
  indexes: [{ name: "search", keys: ["text.$words"] }]
}) {}

const text = Array.from({ length: 1100 }, (_, at) => `w${at}`).join(" ")

const start = Effect.fnUntraced(function* (disk: Disk["Service"]) {
  const scope = yield* Scope.fork(yield* Effect.scope)
  const options = { listen: address(1), data: "data", drainTimeout: 0, collections: [Notes] }
  const context = yield* CloudNode.layer(RpcGroup.make(), {
    ...options,
    log: { segmentBytes: 65_536 }
  }).pipe(Layer.provide([Layer.succeed(Disk, disk), Logger.layer([])]), Layer.buildWithScope(scope))
  const { host, integrity } = Context.get(context, Database) as Required<Database["Service"]>
  const notes = (yield* Scope.provide(startClient([1]), scope)).collection(Notes)
  const index = () => Tree.get(host.current().collections, "notes")!.indexes[0]!
  return {
    notes,
    index,
    state: host.current,
    matches: notes.count({ $search: { text: "w7", fields: ["text"] } }),
    // A build numbers the documents without gaps, so only the cache keeps the gap of a deleted one.
    isFromCache: () => index().postings!.nextNumber > index().postings!.documents.size,
    writeSnapshot: Effect.andThen(integrity.writeSnapshot, Effect.sleep("5 seconds")),
    stop: Scope.close(scope, Exit.void)
  }
})

simulated("[TX13] a restart loads a large index, and builds it if the cache is wrong", () =>
  Effect.gen(function* () {
    const disk = SimDisk.make(new DiskImage())
    const hasCache = Effect.map(disk.list("data"), (names) => names.includes("index-cache.part"))
    const first = yield* start(disk)
    for (let at = 0; at < 100; at += 1) yield* first.notes.add({ _id: `${at}`, text })
    yield* first.notes.delete("0")
    yield* Effect.andThen(first.writeSnapshot, first.stop)

    const second = yield* start(disk)
    assert.deepEqual([yield* second.matches, second.isFromCache()], [99, true])
    Object.assign(second.index(), { bytes: 1 })
    const wrong = Array.from(encode(second.state()))
    yield* second.stop
    yield* makeCache({ disk, directory: "data" }, true).write(Stream.fromIterable(wrong))

    const third = yield* start(disk)
    assert.deepEqual([yield* third.matches, third.isFromCache()], [99, false])
    assert.isFalse(yield* hasCache)
    yield* Effect.andThen(third.notes.delete("1"), third.writeSnapshot)
    assert.isTrue(yield* hasCache)
    for (let at = 2; at < 20; at += 1) yield* third.notes.delete(`${at}`)
    yield* third.writeSnapshot
    assert.isFalse(yield* hasCache)
  }).pipe(Effect.scoped, Effect.provide(Base))
)

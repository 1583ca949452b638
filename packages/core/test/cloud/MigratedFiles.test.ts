/** A node's migration of documents with files, while a cascade deletes some of them. */
// @module-tag long
import { assert } from "@effect/vitest"
import { Effect, Layer, Schema, Stream } from "effect"
import { Albums, Api, fileOf, handlers, Me, Send } from "../../../harness/albums.ts"
import { address, Base, startClient } from "../../../harness/cloud.ts"
import { simulated } from "../../../harness/simulated.ts"
import { ListCascades, Migrate } from "@distri/features/upgrades/DataServices"
import { KeepFreeMs } from "@distri/database/node/files/fileRecords"
import { CascadedMax } from "@distri/functions/references/cascade"
import { CloudNode, Collection, db, Mutation, StoredFile } from "../../src/index.ts"
import { MemoryBucket } from "@distri/database/protocol/storage/MemoryBucket"
import { StandIn } from "@distri/database/protocol/storage/Storage"
import { doc } from "../database/releases.ts"

const Orgs = Collection.make("orgs", { document: doc({}), open: true })
const Old = Collection.make("scans", {
  document: doc({ org: Schema.String, image: StoredFile }),
  open: true
})
const Scans = Collection.make("scans", {
  document: doc({ org: Schema.String, file: StoredFile }),
  references: { org: { to: Orgs, onDelete: "cascade" } },
  upgrades: [Collection.upgrade(Old.document, ({ image, org }) => ({ org, file: image }))],
  open: true
})
class Close extends Mutation.make("Close", { payload: Schema.String }) {}
const closing = Close.toLayer((id) =>
  db(Orgs).delete(id).pipe(Effect.provideService(CascadedMax, 0), Effect.orDie, Effect.asVoid)
)

simulated(
  "[DB80] a migration during a cascade keeps exactly the files of the remaining documents",
  () => {
    const bucket = new MemoryBucket()
    return Effect.gen(function* () {
      const options = { listen: address(1), collections: [Albums, Orgs, Scans] }
      yield* CloudNode.layer(Api.add(Close), { ...options, database: () => true }).pipe(
        Layer.provide([handlers, closing, Layer.succeed(KeepFreeMs, 4000)]),
        Layer.build
      )
      const { call, collection, documents, stream, upload } = yield* startClient([1], 1)
      for (const [org, length] of [
        ["kept", 1],
        ["closed", 300]
      ] as const) {
        const image = yield* upload(Send, { file: fileOf(org) })
        yield* collection(Orgs).add({ _id: org })
        yield* collection(Old).addAll(Array.from({ length }, () => ({ org, image })))
      }
      yield* call(Close, "closed")
      const migrating = Stream.runDrain(stream(Migrate, { collection: "scans", force: false }))
      const [cascades] = yield* Effect.all([call(ListCascades, undefined), migrating], {
        concurrency: 2
      })
      assert.lengthOf(cascades, 1)
      yield* Effect.sleep("30 seconds")
      assert.equal(yield* documents.count("scans"), 1)
      assert.deepEqual(yield* documents.distinct("scans", "file.name"), ["kept"])
      const texts = [...bucket.objects].flatMap(([key, { bytes }]) =>
        key.startsWith("files/") ? new TextDecoder().decode(bytes) : []
      )
      assert.deepEqual(texts, ["kept"])
    }).pipe(
      Effect.scoped,
      Me.as({ id: "ada" }),
      Effect.provideService(StandIn, bucket),
      Effect.provide(Base)
    )
  }
)

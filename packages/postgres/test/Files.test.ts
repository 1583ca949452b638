/** The sweeper of files, when the documents are in PostgreSQL. */
// @module-tag long
import { CloudNode } from "@distri/core"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { KeepFreeMs } from "../../database/src/node/files/fileRecords.ts"
import { MemoryBucket } from "../../database/src/protocol/storage/MemoryBucket.ts"
import { StandIn } from "../../database/src/protocol/storage/Storage.ts"
import { Albums, Api, handlers } from "../../harness/albums.ts"
import { address, Base } from "../../harness/cloud.ts"
import { assertKept, hideFiles } from "../../harness/hiddenIds.ts"
import { withSharedServer } from "../../harness/postgres/sharedServer.ts"
import { PostgresEngine } from "../src/index.ts"

const test = withSharedServer()

test("[FI11] no file is swept whose id a drawn document hides, and any other is", function* ({
  url
}) {
  const start = CloudNode.layer(Api, {
    listen: address(1),
    collections: [Albums],
    engine: PostgresEngine.layer({ url, schema: "files" }),
    drainTimeout: 0
  }).pipe(Layer.provide(handlers), Layer.build)
  yield* Effect.gen(function* () {
    const keys = yield* Effect.scoped(Effect.flatMap(start, (node) => hideFiles(node, 40, 2)))
    // Only the second node has a short day, so a slow machine cannot fail an upload.
    const sweep = Effect.flatMap(start, (node) => assertKept(node, keys))
    yield* Effect.provideService(Effect.scoped(sweep), KeepFreeMs, 500)
  }).pipe(Effect.provideService(StandIn, new MemoryBucket()), Effect.provide(Base))
})

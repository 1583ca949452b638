/** The stop of a runner under `distri dev`. */
import { CloudNode } from "@distri/core"
import { Database } from "@distri/database/node/Database"
import { RestartsOften } from "@distri/rpc/base/RestartsOften"
import { DistriNode } from "@distri/node"
import { assert, it } from "@effect/vitest"
import { Effect, Schedule, Stream } from "effect"
import { RpcGroup } from "effect/rpc"
import * as ClusterDistri from "../src/ClusterDistri.ts"
import { Locks, open } from "../src/storage/collections.ts"

it.live("[DA24] a runner that restarts often releases all its shards in one write", () =>
  Effect.gen(function* () {
    const { version } = yield* Database
    const locks = Effect.flatMap(open(Locks), (all) =>
      Stream.runCount(all.stream({}, { limit: 1000 }))
    )
    const before = yield* locks.pipe(
      Effect.repeat({ until: (count) => count === 300, schedule: Schedule.spaced("20 millis") }),
      Effect.andThen(version),
      Effect.provide(ClusterDistri.layer())
    )
    assert.isBelow((yield* version) - before, 20)
    assert.strictEqual(yield* locks, 0)
  }).pipe(
    Effect.provide(CloudNode.layer(RpcGroup.make(), { listen: "127.0.0.1:0" })),
    Effect.provide(DistriNode.layer),
    Effect.provideService(RestartsOften, true)
  )
)

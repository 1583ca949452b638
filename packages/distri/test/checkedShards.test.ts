import { assert, it } from "@effect/vitest"
import { ClusterDistri } from "@distri/cluster"
import { CloudNode, type CloudNodeOptions } from "@distri/core"
import { checkSeed } from "@distri/simulation/app/check"
import { Effect, Layer } from "effect"
import { EntityId, Sharding } from "effect/cluster"
import { RpcGroup } from "effect/rpc"
import { long } from "../../harness/tags.ts"

/** Among how many shards a node of the check divides its entities. */
const countShards = Effect.fnUntraced(function* (
  given: ClusterDistri.Options,
  isRehearsal = false
) {
  const shards = new Set<number>()
  const count = Sharding.Sharding.useSync(({ getShardId }) => {
    for (let id = 0; id < 5000; id++) shards.add(getShardId(EntityId.make(`${id}`), "default").id)
  })
  const app = (options: CloudNodeOptions) =>
    Layer.effectDiscard(count).pipe(
      Layer.provide(ClusterDistri.layer(given)),
      Layer.provideMerge(CloudNode.layer(RpcGroup.make(), options))
    )
  yield* checkSeed(app, isRehearsal ? { previous: app } : {}, 2)
  return shards.size
})

it.effect("[SIM68] a check has 12 shards, unless the program sets their number", () =>
  Effect.gen(function* () {
    assert.equal(yield* countShards({}), 12)
    assert.equal(yield* countShards({ sharding: { shardsPerGroup: 20 } }), 20)
  })
)

long(it.effect)("[SIM68] a rehearsal has the usual number of shards", () =>
  Effect.map(countShards({}, true), (count) => assert.equal(count, 300))
)

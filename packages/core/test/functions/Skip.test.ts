/** The documents that a read of `db` skips: what they cost, and what their changes do. */
import { assert } from "@effect/vitest"
import { Clock, DateTime, Effect, Layer, Logger, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { examinedMin } from "@distri/store/advice/Tally"
import { CloudNode, Collection, db, Mutation, Query } from "../../src/index.ts"
import { address, Base } from "../../../harness/cloud.ts"
import { simulated } from "../../../harness/simulated.ts"
import { connect, follow, settle } from "./liveCloud.ts"
import { once } from "./mutations.ts"

class Posts extends Collection.make("posts", {
  document: Schema.Struct({
    _id: Schema.String,
    rank: Schema.Int,
    until: Schema.optionalKey(Schema.Date)
  }),
  indexes: [{ name: "rank", keys: ["rank"] }],
  expires: "until"
}) {}

/** The rank of the post after the first `payload`. */
const definition = { payload: Schema.Int, success: Schema.Int }
class RankAt extends Query.make("RankAt", definition) {}
class CopyRankAt extends Mutation.make("CopyRankAt", definition) {}

const start = Effect.fnUntraced(function* (length: number) {
  const probe = {
    runs: 0,
    logs: [] as Array<unknown>,
    beforeCommit: Effect.void as Effect.Effect<unknown>
  }
  const rankAt = Effect.fnUntraced(function* (skip: number) {
    const [post] = yield* db(Posts).find({ sort: [["rank", 1]], skip, limit: 1 })
    probe.runs += 1
    return post!.rank
  })
  const copy = CopyRankAt.toLayer(function* (skip) {
    const rank = yield* rankAt(skip)
    yield* probe.beforeCommit
    yield* db(Posts).add({ rank: 1000 + rank })
    return rank
  })
  yield* CloudNode.layer(RpcGroup.make(RankAt, CopyRankAt), { listen: address(1) }).pipe(
    Layer.provide([RankAt.toLayer(rankAt), copy]),
    Layer.provide(Logger.layer([Logger.make(({ message }) => probe.logs.push(message))])),
    Layer.build
  )
  const client = yield* connect()
  const posts = client.collection(Posts)
  yield* posts.create
  yield* posts.addAll(Array.from({ length }, (_, at) => ({ _id: `p${at}`, rank: 10 * at })))
  return { client, posts, probe }
})

simulated("[FN19] a query seeks past the documents that it skips", () =>
  Effect.gen(function* () {
    const { client, probe } = yield* start(examinedMin + 1)
    probe.logs.length = 0
    // A scan of that length would be logged as a slow query.
    assert.deepEqual([yield* client.call(RankAt, examinedMin), probe.logs], [10 * examinedMin, []])
  }).pipe(Effect.provide(Base))
)

simulated("[FN19] a live result follows when a skipped document comes, goes or expires", () =>
  Effect.gen(function* () {
    const { client, posts, probe } = yield* start(5)
    const seen = yield* follow(client, RankAt, 2)
    yield* Effect.andThen(settle, posts.add({ rank: 99 }))
    yield* Effect.andThen(settle, posts.delete("p0"))
    const until = DateTime.toDateUtc(DateTime.makeUnsafe((yield* Clock.currentTimeMillis) + 500))
    yield* Effect.andThen(settle, posts.add({ rank: 1, until }))
    yield* settle
    assert.deepEqual([seen, probe.runs], [[20, 30, 20], 3])
    // Writes advance the log's time, and so hide the document before its removal.
    for (let at = 0; at < 50; at += 1) {
      yield* Effect.andThen(Effect.sleep(10), posts.add({ rank: 99 }))
      const fresh = yield* client.call(RankAt, 2)
      yield* client.synced
      assert.isAtLeast(seen.at(-1) as number, fresh)
    }
    assert.equal(seen.at(-1), 30)
  }).pipe(Effect.provide(Base))
)

simulated("[FN19] a mutation runs again if a skipped document goes before its commit", () =>
  Effect.gen(function* () {
    const { client, posts, probe } = yield* start(5)
    probe.beforeCommit = yield* once(posts.delete("p0"))
    assert.deepEqual([yield* client.call(CopyRankAt, 2), probe.runs], [30, 2])
  }).pipe(Effect.provide(Base))
)

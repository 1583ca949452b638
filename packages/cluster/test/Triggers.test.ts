// @module-tag long
import { Client, CloudNode, Collection, Database, db, Mutation } from "@distri/core"
import { assert } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { asUpkeep } from "../../database/src/node/triggers/triggerGate.ts"
import { simulated } from "../../harness/simulated.ts"
import { ClusterDistri, Queue, transact } from "../src/index.ts"
import { Platform } from "./cloud.ts"

class Feeds extends Collection.make("feeds", {
  document: Schema.Struct({
    _id: Schema.String,
    polls: Schema.Int,
    title: Schema.optionalKey(Schema.String)
  }),
  triggers: ["poll"]
}) {}

class Polls extends Queue.make("polls", Schema.String) {}
class Follow extends Mutation.make("Follow") {}

const poll = Feeds.trigger("poll", function* ({ after, id }) {
  if (after!.polls < 3) yield* Polls.offer(id, { id, ifExists: "replace", delay: "100 millis" })
})

const follow = Follow.toLayer(() => Effect.asVoid(db(Feeds).add({ _id: "f", polls: 0 })))

const Node = Polls.consume((id) =>
  transact(() => Effect.asVoid(Effect.orDie(db(Feeds).update(id, { inc: { polls: 1 } }))))
).pipe(
  Layer.provideMerge(ClusterDistri.layer()),
  Layer.provideMerge(
    CloudNode.layer(RpcGroup.make(Follow), { listen: "127.0.0.1:7400", collections: [Feeds] })
  ),
  Layer.provide([follow, poll]),
  Layer.provide(Platform)
)

const feeds = Database.useSync(({ documents }) => Collection.over(documents, Feeds))

simulated("[TG2] a trigger replaces the job whose write has fired it", () =>
  Effect.gen(function* () {
    yield* Client.use(({ call }) => call(Follow, undefined))
    yield* Effect.sleep("5 seconds")
    assert.equal(yield* (yield* feeds).count({ polls: 3 }), 1)
  }).pipe(Effect.provide(Node), Effect.orDie)
)

simulated(
  "[TG2] a job waits for a document that its trigger cannot read, and keeps its attempt",
  () =>
    Effect.gen(function* () {
      const { documents } = yield* Database
      yield* Client.use(({ call }) => call(Follow, undefined))
      const stray = {
        _tag: "UpdateDocument",
        collection: "feeds",
        id: "f",
        set: { title: 1 }
      } as const
      yield* Effect.andThen(asUpkeep(documents.execute(stray)), Effect.sleep("5 seconds"))
      const waiting = { state: "pending", attempts: 1, cause: null }
      assert.equal(yield* documents.count("distri--cluster-jobs", waiting), 1)
      yield* asUpkeep(documents.execute({ ...stray, set: { title: "a" } }))
      yield* Effect.sleep("5 seconds")
      assert.equal(yield* (yield* feeds).count({ polls: 3 }), 1)
    }).pipe(Effect.provide(Node), Effect.orDie)
)

simulated("[TG6] ClusterDistri.write is refused for a collection with triggers", () =>
  Effect.gen(function* () {
    const writing = ClusterDistri.write((yield* feeds).operations.add({ polls: 0 }))
    assert.include(String(yield* Effect.flip(writing)), "a direct write would skip")
  }).pipe(Effect.provide(Node), Effect.orDie)
)

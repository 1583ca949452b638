import { Client, CloudNode, Mutation, Query, Service, User } from "@distri/core"
import { assert } from "@effect/vitest"
import { Context, Effect, Layer, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { test } from "../../gateway/test/support.ts"
import { makeSampler } from "../src/overview/sampler.ts"

class Me extends User.make("Me", Schema.Struct({ id: Schema.String })) {}
class Feed extends Query.make("Feed") {}
class Ping extends Service.make("Ping") {}
class Post extends Mutation.make("Post", { user: Me }) {}

const nothing = () => Effect.void

test("the status has the kind of each service, and whether it needs a user", function* () {
  const node = CloudNode.layer(RpcGroup.make(Feed, Ping, Post), { listen: "127.0.0.1:0" }).pipe(
    Layer.provide([Feed.toLayer(nothing), Ping.toLayer(nothing), Post.toLayer(nothing)])
  )
  const { address } = Context.get(yield* Layer.build(node), CloudNode)
  const client = Context.get(yield* Layer.build(Client.layer({ seeds: [address] })), Client)
  const { services } = yield* yield* makeSampler(client, 1000)
  assert.deepEqual(
    services.map(({ kind, name, needsUser }) => [name, kind, needsUser]),
    [
      ["Feed", "query", false],
      ["Ping", "service", false],
      ["Post", "mutation", true]
    ]
  )
})

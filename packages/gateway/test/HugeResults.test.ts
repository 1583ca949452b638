/** Values that take little memory, because they share one string, but whose JSON is longer than any string can be. */
import { Client, CloudNode, Load, Mutation, Query, Service, Topic } from "@distri/core"
import { assert } from "@effect/vitest"
import { Context, Effect, Layer, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { startGateway, test } from "./support.ts"

const text = "x".repeat(2 ** 20)
const texts = (mebibytes: number) => Array<string>(mebibytes).fill(text)

const Texts = Schema.Array(Schema.String)
const plain = { payload: Schema.Int, success: Texts }
const general = { payload: Schema.Int, success: Schema.Record(Schema.String, Texts) }

class Said extends Topic.make("Said", Texts) {}
class Return extends Mutation.make("Return", plain) {}
class ReturnRecord extends Mutation.make("ReturnRecord", general) {}
class Fail extends Mutation.make("Fail", { payload: Schema.Int, error: Texts }) {}
class Publish extends Mutation.make("Publish", { payload: Schema.Int }) {}
class Read extends Query.make("Read", plain) {}
class ReadRecord extends Query.make("ReadRecord", general) {}
class Compute extends Service.make("Compute", plain) {}
const Api = RpcGroup.make(Return, ReturnRecord, Fail, Publish, Read, ReadRecord, Compute)

const list = (count: number) => Effect.succeed(texts(count))
const record = (count: number) => Effect.succeed({ a: texts(count) })

const start = Effect.gen(function* () {
  const memory = { heapBytes: 120 * 2 ** 20, spare: () => ({ bytes: 2 ** 30 }), collect() {} }
  const node = Layer.provide(CloudNode.layer(Api, { listen: "127.0.0.1:0" }), [
    Return.toLayer(list),
    ReturnRecord.toLayer(record),
    Fail.toLayer((count) => Effect.fail(texts(count))),
    Publish.toLayer((count) => Said.publish(texts(count))),
    Read.toLayer(list),
    ReadRecord.toLayer(record),
    Compute.toLayer(list)
  ])
  const load = Layer.succeed(Load, { ...(yield* Load), memory })
  const { address } = Context.get(yield* Layer.build(Layer.provide(node, load)), CloudNode)
  const client = Context.get(yield* Layer.build(Client.layer({ seeds: [address] })), Client)
  return yield* startGateway(client, { services: Api })
})

for (const name of ["Return", "ReturnRecord", "Fail", "Publish"])
  test(`[FN72] the mutation ${name} is refused before its JSON is built`, function* () {
    const { refuses } = yield* start
    yield* refuses(413, "TooLarge", `POST /call/${name}`, 600)
  })

for (const name of ["Read", "ReadRecord"])
  test(`[FN72] the live result of ${name} is refused before its JSON is built`, function* () {
    const { refuses } = yield* start
    yield* refuses(413, "BodyTooLarge", `GET /live/${name}?payload=600`)
  })

for (const name of ["Read", "Compute"])
  test(`[GW85] the JSON of ${name} may take a sixth of the heap`, function* () {
    const { refuses, send } = yield* start
    yield* refuses(413, "TooLarge", `POST /call/${name}`, 21)
    assert.deepStrictEqual((yield* send(`POST /call/${name}`, 2)).json, texts(2))
  })

import { assert, it } from "@effect/vitest"
import { Client, CloudNode, Service } from "@distri/core"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import { DistriNode } from "../src/index.ts"

class Echo extends Service.make("Echo", {
  payload: Schema.Uint8Array,
  success: Schema.Uint8Array
}) {}

const Cloud = Layer.unwrap(
  Effect.map(CloudNode, ({ address }) => Client.layer({ seeds: [address] }))
).pipe(
  Layer.provide(CloudNode.layer(RpcGroup.make(Echo), { listen: "127.0.0.1:0" })),
  Layer.provide(Echo.toLayer(Effect.succeed))
)

it.live.each([
  ["TCP", DistriNode.layer],
  ["TLS", DistriNode.layerKey(Buffer.alloc(32, 7).toString("base64"))]
] as const)(
  "[WI3] small and large bodies stay intact while buffers are reused: %s",
  ([, Platform]) =>
    Effect.gen(function* () {
      const { sendData } = yield* Client
      const sizes = [1_000_000, 9, 20_000, 262_145, 65_536, 70_000]
      const bodies = Array.from({ length: 36 }, (_, at) =>
        Buffer.alloc(sizes[at % sizes.length]!, `body ${at}`)
      )
      const echoes = yield* Effect.forEach(bodies, (body) => sendData(body, "Echo"), {
        concurrency: 4
      })
      assert.strictEqual(
        bodies.findIndex((body, at) => !body.equals(echoes[at]!)),
        -1
      )
    }).pipe(Effect.provide(Layer.provide(Cloud, Platform)))
)

import { Client, CloudNode } from "@distri/core"
import { SetMove } from "@distri/features/admin/services/MoveServices"
import { assert } from "@effect/vitest"
import { Context, Effect, Fiber, Latch, Layer } from "effect"
import * as HttpRouter from "effect/http/HttpRouter"
import { RpcGroup } from "effect/rpc"
import { startGateway, testBoth } from "./support.ts"

testBoth(
  "[GW9] while a move holds the writes, a gateway stops before its drainTimeout",
  function* (how) {
    const node = yield* Layer.build(CloudNode.layer(RpcGroup.make(), { listen: "127.0.0.1:0" }))
    const seeds = [Context.get(node, CloudNode).address]
    const client = Context.get(yield* Layer.build(Client.layer({ seeds })), Client)
    const started = Latch.makeUnsafe(false)
    const gateway = startGateway(client, {
      ...how,
      routes: HttpRouter.add("GET", "/stuck", Effect.andThen(started.open, Effect.never)),
      shorten: ["1 second", "2 seconds"],
      hold: { time: "20 seconds", until: Effect.never }
    })
    const { send, stop } = yield* Effect.provide(gateway, node)
    const move = { id: "id", destination: "a", title: "a", isSealed: true }
    yield* client.call(SetMove, { key: "key", move })
    const request = yield* Effect.forkChild(Effect.option(send("GET /stuck")))
    yield* started.await
    yield* stop
    const response = yield* Fiber.join(request)
    assert.isTrue(response._tag === "None" || response.value.status! >= 500)
  }
)

/** A program whose node starts until it gets a message. */
import { CloudNode, Service } from "@distri/core"
import { Gateway } from "@distri/gateway"
import { Effect, Layer } from "effect"
import { RpcGroup } from "effect/rpc"
import { serve } from "../src/serve.ts"

const released = new Promise((resolve) => process.once("message", resolve))
const Ping = Service.make("Ping", {})
const Held = Layer.effectDiscard(Effect.promise(() => released))

serve({
  node: (settings) =>
    CloudNode.layer(RpcGroup.make(Ping), settings).pipe(
      Layer.provide([Ping.toLayer(() => Effect.void), Held])
    ),
  gateway: ({ listen }) => Gateway.layer({ listen, services: [Ping] })
})

/** A gateway for the pages of `live.ts`: `node gateway.ts SEED`. It sends its URL to its parent process. */
import { Client } from "@distri/core"
import { Gateway } from "@distri/gateway"
import * as DistriNode from "@distri/node/DistriNode"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as ManagedRuntime from "effect/ManagedRuntime"
import { Feed } from "./app.ts"
import { subscriptions } from "./functions.ts"

const layer = Gateway.layer({
  listen: "127.0.0.1:0",
  services: [Feed],
  authenticate: ({ token = "" }) => Effect.succeed({ id: token }),
  limits: { streamsMax: subscriptions }
}).pipe(
  Layer.provide(Client.layer({ seeds: process.argv.slice(2) })),
  Layer.provide(DistriNode.layer)
)
process.once("disconnect", () => process.exit())
process.send!((await ManagedRuntime.make(layer).runPromise(Gateway)).url)

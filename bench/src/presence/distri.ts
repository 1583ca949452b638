/** Three nodes, and a gateway in the server's process. Each page is a whole client, with a WebSocket of its own. */
import { Client, joinRoom, StatsService } from "@distri/core"
import { LightClient } from "@distri/core/client/LightClient"
import * as GatewayTransport from "@distri/gateway/GatewayTransport"
import * as Effect from "effect/Effect"
import { HttpRouter, HttpServerResponse } from "effect/http"
import * as Latch from "effect/Latch"
import * as ManagedRuntime from "effect/ManagedRuntime"
import * as Result from "effect/Result"
import * as Scope from "effect/Scope"
import type { Contender } from "../Benchmark.ts"
import { serveGateway } from "../gateway/serveGateway.ts"
import * as Cloud from "../log/Cloud.ts"
import { Here } from "./app.ts"
import { drive } from "./presence.ts"

const logVersion = Client.use((client) => client.call(StatsService, undefined)).pipe(
  Effect.flatMap(({ version }) => HttpServerResponse.json(version)),
  Effect.orDie
)

export const serve = async () => {
  const nodes = await Cloud.start(3, "memory", { program: Cloud.programOf(import.meta.url) })
  return serveGateway(nodes, {
    services: [Here],
    routes: HttpRouter.add("GET", "/version", logVersion),
    authenticate: ({ token = "nobody" }) => Effect.succeed({ id: token })
  })
}

export const connect: Contender["connect"] = (port) => {
  const url = `http://127.0.0.1:${port}`
  return drive(
    async (token, room, onSeen) => {
      const layer = GatewayTransport.connect(LightClient.layer, { url, token })
      const client = await ManagedRuntime.make(layer).runPromise(LightClient)
      const last = new Map<string, number>()
      const hasJoined = Latch.makeUnsafe(false)
      return joinRoom(client, Here, room, 0, (others) => {
        hasJoined.openUnsafe()
        for (const { key, state } of Result.getOrThrow(others)) {
          if (state > (last.get(key) ?? 0)) onSeen(state)
          last.set(key, state)
        }
      }).pipe(Effect.tap(hasJoined.await), Scope.provide(Scope.makeUnsafe()), Effect.runPromise)
    },
    async () => Number(await (await fetch(`${url}/version`)).text())
  )
}

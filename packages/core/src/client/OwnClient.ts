/**
 * A client for code that runs beside a node, in its process, such as a gateway. It needs no seeds and no key.
 *
 * It reaches its node through memory, and prefers it. In all else it is like a `Client.layer` with the node's
 * transport: it has the rights of a holder of the cloud key, and not those of a node.
 */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import { Home } from "../cloud/internal/handlerClient.ts"
import { Client, makeRest } from "./Client.ts"
import { makeRunCall } from "./internal/call.ts"
import * as Members from "./internal/members.ts"
import { partsOf } from "./internal/nodeClient.ts"

const make = Effect.flatMap(makeRunCall, (runCall) =>
  Members.make(/* warmConnections */ 0, runCall, runCall, makeRest)
)

/** The client of the `CloudNode` in the context, if there is one, and that node's option `database`. */
export const find = Effect.map(
  Effect.serviceOption(Home),
  Option.map((home) => ({
    database: home.database,
    layer: Layer.provide(Layer.effect(Client, make), partsOf(home, home.table, {}))
  }))
)

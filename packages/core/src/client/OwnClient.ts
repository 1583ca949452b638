/**
 * A client for code that runs beside a node, in its process, such as a gateway. It needs no seeds and no key.
 *
 * It reaches its node through memory, and prefers it. In all else it is like a `Client.layer` with the node's
 * transport: it has the rights of a holder of the cloud key, and not those of a node.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import { Home } from "../cloud/internal/handlerClient.ts"
import { PreferredNode } from "../nodes/Placement.ts"
import { Transport } from "../transport/Transport.ts"
import { Client } from "./Client.ts"

/** The client of the `CloudNode` in the context, if there is one, and that node's option `database`. */
export const find = Effect.map(
  Effect.serviceOption(Home),
  Option.map(({ address, cluster, database, node, transport }) => ({
    database,
    layer: Client.layer({ seeds: [address], cluster, warm: 0 }).pipe(
      Layer.provide(
        Layer.succeedContext(
          Context.make(Transport, transport).pipe(Context.add(PreferredNode, { node, address }))
        )
      ),
      Layer.orDie
    )
  }))
)

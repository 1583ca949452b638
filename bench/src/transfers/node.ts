/** A node that serves `app.ts`. It takes the flags of `log/node.ts`, and sends its gateway's URL to its parent. */
import { CloudNode } from "@distri/core"
import { Gateway } from "@distri/gateway"
import * as DistriNode from "@distri/node/DistriNode"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { options, serveUntilStopped } from "../log/runNode.ts"
import { Transfer, transfer } from "./app.ts"

const layer = Gateway.layer({ listen: "127.0.0.1:0", services: [Transfer] }).pipe(
  Layer.provideMerge(CloudNode.layer(RpcGroup.make(Transfer), options)),
  Layer.provide([transfer, DistriNode.layer])
)

DistriNode.runMain(Gateway.use(({ url }) => serveUntilStopped(url)).pipe(Effect.provide(layer)))

import { CloudNode } from "distri"
import { Gateway } from "distri/gateway"
import { DistriNode } from "distri/node"
import { Effect, Layer } from "effect"
import { Services, Shout } from "../hello/services.ts"

const node = CloudNode.layer(Services, { listen: "127.0.0.1:7400" }).pipe(
  Layer.provide(Shout.toLayer((text) => Effect.succeed(text.toUpperCase()))),
  Layer.provideMerge(DistriNode.layer)
)

const layer = Gateway.layer({ services: [Shout], files: "page/dist" }).pipe(
  Layer.provideMerge(node)
)

DistriNode.runMain(Layer.launch(layer))

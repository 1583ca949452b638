/**
 * A node of `examples/conduit` with its gateway. It takes the flags of `log/node.ts`, and sends the gateway's
 * URL to its parent process.
 */
import { Gateway } from "@distri/gateway"
import * as DistriNode from "@distri/node/DistriNode"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { options, serveUntilStopped } from "../log/runNode.ts"
import { importExample } from "./example.ts"

const { app } = await importExample("app.ts")

// The benchmark's client fills the database, which the example keeps to its nodes.
const node = app.node({ ...options, cluster: "distri", database: () => true })
const layer = Layer.provideMerge(app.gateway({ listen: "127.0.0.1:0" }), node)

DistriNode.runMain(
  Effect.provide(
    Gateway.use(({ url }) => serveUntilStopped(url)),
    Layer.provide(layer, DistriNode.layer) as Layer.Layer<any>
  )
)

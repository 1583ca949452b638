/** Runs one node. Its address, the other nodes and its data folder come from the environment. */
import { Client, CloudNode } from "distri"
import { Dashboard } from "distri/dashboard"
import { DistriNode } from "distri/node"
import { Effect, Layer } from "effect"
import { app } from "./app.ts"

// `npm run dev` has its own dashboard. In production, each node serves one if it has a token.
const { DASHBOARD_TOKEN: token } = process.env
const dashboard = Dashboard.layer({ listen: "0.0.0.0:7300", token }).pipe(
  Layer.provide(Client.layer(DistriNode.clientSettings()))
)

Effect.flatMap(CloudNode, ({ halted }) => halted).pipe(
  Effect.provide([app(await DistriNode.settings()), token ? dashboard : Layer.empty]),
  Effect.provide(DistriNode.layer),
  DistriNode.runMain
)

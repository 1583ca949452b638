/** Benchmarks Distri's gateway with default options, which include schema validation and latency metrics. */
import { Client } from "@distri/core/client/Client"
import { Gateway } from "@distri/gateway"
import * as DistriNode from "@distri/node/DistriNode"
import * as Layer from "effect/Layer"
import * as ManagedRuntime from "effect/ManagedRuntime"
import { Echo, serve as startLocal } from "../request/distri.ts"
import { isRemote, startRemote } from "./remoteService.ts"

export { connect } from "./httpClient.ts"

/**
 * Starts a gateway in front of a node, and resolves with the gateway's port. If this module is imported with
 * `?service=remote`, the node runs in a process of its own.
 */
export const serve = async () => {
  const nodePort = await (isRemote(import.meta.url) ? startRemote("distri") : startLocal())
  const layer = Gateway.layer({ listen: "127.0.0.1:0", services: [Echo] }).pipe(
    Layer.provide(Client.layer({ seeds: [`127.0.0.1:${nodePort}`] })),
    Layer.provide(DistriNode.layer)
  )
  const { url } = await ManagedRuntime.make(layer).runPromise(Gateway)
  return Number(new URL(url).port)
}

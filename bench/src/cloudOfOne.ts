/** Distri as users run it, with default options: a node in one process, a client in another. */
import { Client } from "@distri/core/Client"
import { CloudNode } from "@distri/core/CloudNode"
import { Address } from "@distri/rpc/transport/Address"
import * as DistriNode from "@distri/node/DistriNode"
import * as Layer from "effect/Layer"
import * as ManagedRuntime from "effect/ManagedRuntime"
import type * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"

/** Serves one service until the process ends; resolves with the port. */
export const serve = async <R extends Rpc.Any>(
  service: R,
  handler: Layer.Layer<Rpc.ToHandler<R>>
): Promise<number> => {
  const runtime = ManagedRuntime.make(
    CloudNode.layer(RpcGroup.make(service), { listen: "127.0.0.1:0" }).pipe(
      Layer.provide(handler),
      Layer.provide(DistriNode.layer)
    )
  )
  const { address } = await runtime.runPromise(CloudNode)
  return Number(address.split(":")[1])
}

/** All clients share one `DistriNode.layer`, so that the process's load is sampled only once. */
const memoMap = Layer.makeMemoMapUnsafe()

/** `timeCalls`: whether the client records the duration of each call as a metric. */
export const connect = (port: number, timeCalls = false): Promise<Client["Service"]> => {
  const seeds = [Address.make(`127.0.0.1:${port}`)]
  const layer = Client.layer({ seeds, timeCalls }).pipe(Layer.provide(DistriNode.layer))
  return ManagedRuntime.make(layer, { memoMap }).runPromise(Client)
}

/** The code of docs/reference/layers.md. */
import { Client, CloudNode, type CloudNodeOptions } from "distri"
import { ClusterDistri } from "distri/cluster"
import { Gateway } from "distri/gateway"
import { DistriNode } from "distri/node"
import { Effect, Layer } from "effect"
import { RpcGroup } from "effect/rpc"
import { OpenTicket, openTicket, remind, Tickets } from "./jobs.ts"

export const node = (options: CloudNodeOptions) => {
  const cloudNode = CloudNode.layer(RpcGroup.make(OpenTicket), {
    ...options,
    cluster: "support",
    collections: [Tickets]
  })
  return remind.pipe(
    Layer.provideMerge(ClusterDistri.layer({ keepFinished: "7 days" })),
    Layer.provideMerge(cloudNode),
    Layer.provide(openTicket)
  )
}

export const gateway = ({ listen }: { listen: string }) =>
  Gateway.layer({ listen, services: [OpenTicket] })

export const runNode = (options: CloudNodeOptions) =>
  Effect.gen(function* () {
    const { address, halted } = yield* CloudNode
    yield* Effect.log(`ready on ${address}`)
    return yield* halted
  }).pipe(Effect.provide(node(options)), Effect.provide(DistriNode.layer))

export const besideNode = (listen: string, options: CloudNodeOptions) =>
  gateway({ listen }).pipe(Layer.provideMerge(node(options)), Layer.provide(DistriNode.layer))

export const alone = (listen: string, seeds: ReadonlyArray<string>) =>
  gateway({ listen }).pipe(Layer.provide(Client.layer({ seeds })), Layer.provide(DistriNode.layer))

/** Simulated nodes that offer the services of a test, and one client. */
import { Client, CloudNode } from "@distri/core"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import type * as Scope from "effect/Scope"
import { Nodes, story } from "../peer/story.ts"

export { fails } from "../peer/story.ts"

export type Offer = readonly [service: Rpc.Any, handler: Layer.Layer<never>]

export const served = (
  offers: (node: string) => ReadonlyArray<Offer>,
  body: (
    client: Client["Service"],
    nodes: any
  ) => Generator<Effect.Effect<unknown, unknown, Scope.Scope>, void, never>,
  options: Parameters<typeof story>[1] = {}
) =>
  story(
    function* () {
      const seeds = yield* Nodes
      const client = Context.get(yield* Layer.build(Client.layer({ seeds })), Client)
      // All nodes are ready by then.
      yield* Effect.sleep("5 seconds")
      yield* Effect.gen(() => body(client, seeds))
    },
    {
      node: ({ address, name, others }) => {
        const own = offers(name)
        const group = RpcGroup.make(...own.map(([service]) => service))
        return CloudNode.layer(group, { listen: address, seeds: others }).pipe(
          Layer.provide([Layer.empty, ...own.map(([, handler]) => handler)])
        )
      },
      ...options
    }
  )

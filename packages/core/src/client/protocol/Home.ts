/** Tells a client in the process of a node about that node. */
import * as Context from "effect/Context"
import * as Layer from "effect/Layer"
import type { Gate } from "@distri/database/caller/Gate"
import { NodeTable } from "@distri/rpc/nodes/NodeTable"
import type { Placement } from "@distri/rpc/nodes/Placement"
import type { Callers } from "@distri/rpc/request/Access"
import type { NodeId } from "@distri/rpc/wire/UpdateInfo"
import type { Address } from "@distri/rpc/transport/Address"
import type { Transport } from "@distri/rpc/transport/Transport"

/** What a client in a node's process needs of that node. */
export interface Home {
  readonly cluster: string
  readonly node: NodeId
  /** Where others reach the node. */
  readonly address: Address
  readonly listener: { readonly address: Address }
  /** The node's transport, which dials `address` through memory. */
  readonly transport: Transport["Service"]
  /** The transport that the program has provided. */
  readonly platform: Transport["Service"]
  readonly database: Callers | undefined
  readonly gate: Gate
  /** Adds the placement of threaded calls to that of a client, which is being built in `context`. */
  readonly placement: (
    fallback: Placement["Service"],
    context: Context.Context<never>
  ) => Placement["Service"]
  /** Whether the client is for background work, and not for handlers. */
  readonly isForWork?: boolean
}

/** `CloudNode.layer` provides it, beside the services in its type. */
export const Home = /* @__PURE__ */ Context.Service<
  Home & { readonly table: NodeTable["Service"] }
>("@distri/core/cloud/Home")

export const layerHome = (home: Home) =>
  Layer.effect(
    Home,
    NodeTable.useSync((table) => ({ ...home, table }))
  )

/** Finds the client of a gateway: the one that the program provides, or else that of the node in its process. */
import { Client } from "@distri/core/Client"
import * as OwnClient from "@distri/core/OwnClient"
import type { CloudNode } from "@distri/core/CloudNode"
import { declaresFiles } from "@distri/functions/declaresFiles"
import { FileHost } from "@distri/functions/FileHost"
import { isDeclared } from "@distri/rpc/service/Policy"
import * as Service from "@distri/rpc/service/Service"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import type { GatewayOptions } from "./GatewayOptions.ts"
import { OwnFiles } from "./routes/storedFile.ts"
import { servicesOf } from "./settings.ts"

/** A requirement that a `Client` meets, and a `CloudNode` too, because it is a subtype of both. */
export interface ClientOrNode extends Omit<Client, "key" | "Service"> {
  readonly key: never
  readonly Service: Client["Service"] & CloudNode["Service"]
}

export const withClient =
  (options: GatewayOptions) =>
  <A, E, R>(gateway: Layer.Layer<A, E, R>) =>
    Layer.provide(gateway, Layer.unwrap(clientLayer(options))) as Layer.Layer<
      A,
      E,
      Exclude<R, Client> | ClientOrNode
    >

const clientLayer = Effect.fnUntraced(function* (options: GatewayOptions) {
  const ruled = options.collections?.find?.((each) => isDeclared(Object(each)))
  if (ruled !== undefined)
    throw new TypeError(
      `the gateway cannot serve the collection ${ruled.collection}, since that would skip its rules; expose a query or a mutation instead`
    )
  const hasLogin = typeof options.authenticate === "function" || options.accounts !== undefined
  const withFiles = hasLogin
    ? options.collections?.find?.((each) => declaresFiles(Object(each)))
    : undefined
  if (withFiles !== undefined)
    throw new TypeError(
      `the gateway cannot serve the collection ${withFiles.collection}, since a user could store another user's file in it, and so read that; expose a query or a mutation instead`
    )
  const provided = yield* OwnClient.provided
  if (provided !== undefined) return Layer.succeed(Client, provided)
  const own = Option.getOrUndefined(yield* OwnClient.find)
  if (own === undefined)
    throw new TypeError("a gateway needs a cloud: provide a node's layer to it, or Client.layer")
  // The gateway does not call as the node (GW41), so these could only answer 403.
  const closed = servicesOf(options).find(
    (service) => Service.callersOf(Service.optionsOf(service)) === "nodes"
  )
  if (closed !== undefined)
    throw new TypeError(
      `the gateway cannot call ${closed._tag}, which is for nodes only; take it out of the option services, or change its option callers`
    )
  const [collection] = options.collections ?? []
  if (collection !== undefined && own.database === "nodes")
    throw new TypeError(
      `the gateway cannot serve the collection ${collection.collection}, since its node has users or database: "nodes"; expose a query or a mutation instead, or give the node database: (caller) => caller._tag === "Cloud"`
    )
  const files = Option.getOrUndefined(yield* Effect.serviceOption(FileHost))
  return files ? Layer.merge(own.layer, Layer.succeed(OwnFiles, files)) : own.layer
})

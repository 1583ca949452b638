/** The public API in Node.js: that of `index.ts`, with connections to nodes. */
import { Client } from "@distri/core/client/Client"
import * as DistriNode from "@distri/node/DistriNode"
import * as Layer from "effect/Layer"
import type { Connect } from "./Cloud.ts"
import { connectWith } from "./internal/connect.ts"

export type * from "./Cloud.ts"
export type * from "./CloudDatabase.ts"

/** Makes a client. Its connections open in the background, and the first call waits for one. */
export const connect: Connect = (options) =>
  connectWith(options, ({ key, seeds = DistriNode.clientSettings().seeds, ...rest }) =>
    Layer.provide(
      Client.layer({ ...rest, seeds } as Parameters<typeof Client.layer>[0]),
      key === undefined ? DistriNode.layer : DistriNode.layerKey(key)
    )
  )

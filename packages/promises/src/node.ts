/** The public API in Node.js: that of `index.ts`, with connections to nodes. */
import { Client } from "@distri/core/Client"
import { simulatedProcess } from "@distri/core/cloud/Simulator"
import * as DistriNode from "@distri/node/DistriNode"
import * as Layer from "effect/Layer"
import type { Connect } from "./Cloud.ts"
import { connectWith } from "./connect.ts"

// The `node` export condition selects this file or `index.ts`, so both must export the same names and types.
export type * from "./Cloud.ts"
export type * from "./CloudDatabase.ts"

/** Makes a client. Its connections open in the background, and the first call waits for one. */
export const connect: Connect = async (options) => {
  const simulated = simulatedProcess.current()
  if (simulated !== undefined && options?.url)
    throw new TypeError("the simulator has no WebSocket; give connect the seeds, not a url")
  return connectWith(
    options,
    ({ key, seeds = DistriNode.clientSettings().seeds, ...rest }) =>
      Layer.provide(
        Client.layer({ ...rest, seeds } as Parameters<typeof Client.layer>[0]),
        simulated?.platform ?? (key === undefined ? DistriNode.layer : DistriNode.layerKey(key))
      ),
    simulated?.context
  )
}

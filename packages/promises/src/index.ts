/** The public API outside Node.js, where there is no TCP. In Node.js, `node.ts` takes its place. */
import type { Connect } from "./Cloud.ts"
import { connectWith } from "./connect.ts"

export type * from "./Cloud.ts"
export type * from "./CloudDatabase.ts"

/** Makes a client. Its connections open in the background, and the first call waits for one. */
export const connect: Connect = (options) =>
  connectWith(options, () => {
    throw new TypeError(
      "only Node.js connects to nodes; here, connect to a gateway: connect({ url: location.origin })"
    )
  })

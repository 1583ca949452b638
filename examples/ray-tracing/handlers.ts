/** The handler. Each thread of each node imports this module. */
import { Threads } from "distri/node"
import { Effect } from "effect"
import { RenderTile } from "./services.ts"
import { traceRow } from "./tracer.ts"

const { CRASH_AT_ROW, NODE_NAME = "node", THREADS = "1" } = process.env
let rowsTraced = 0

const renderTile = RenderTile.toLayer(({ picture, rows, top }) =>
  Effect.sync(() => {
    const lines = Array.from({ length: rows }, (_, row) => {
      // For --faults. A signal from another process could arrive between two tiles.
      if (++rowsTraced === Number(CRASH_AT_ROW)) process.kill(process.pid, "SIGKILL")
      return traceRow(picture, top + row)
    })
    return { node: NODE_NAME, pixels: Buffer.concat(lines) }
  })
)

export const handlers = Threads.layer(import.meta.url, [RenderTile], renderTile, {
  threads: Number(THREADS),
  // The tracer is plain JavaScript, so its threads need no processes of their own.
  isolation: "thread"
})

/** Asks a node that runs `node.ts` for its longest step (event loop stall). */
import { setTimeout as sleep } from "node:timers/promises"
import * as Cloud from "../log/Cloud.ts"
import type { LongestStep } from "./node.ts"

export const nodeProgram = Cloud.programOf(import.meta.url)

/** The longest step of any of the nodes since the previous call. */
export const takeLongestStep = async (nodes: ReadonlyArray<Cloud.Node>): Promise<LongestStep> => {
  // Garbage collection entries reach the node's observer with a delay.
  await sleep(100)
  const steps = await Promise.all(nodes.map(({ ask }) => ask("longest") as Promise<LongestStep>))
  return {
    ms: Math.max(...steps.map(({ ms }) => ms)),
    withGcMs: Math.max(...steps.map(({ withGcMs }) => withGcMs))
  }
}

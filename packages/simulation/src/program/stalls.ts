/**
 * Finds stalled nodes and clients (SIM2). A fiber that waits for something outside the simulation never
 * runs again: the kernel drops a task that arrives from there.
 */
import { childrenOf } from "@distri/rpc/base/effectInternals"
import type * as Fiber from "effect/Fiber"
import { fiberName, unnamedFiber } from "../kernel/fiberName.ts"
import type { Machine } from "./Machine.ts"
import type { World } from "./World.ts"

/** Describes each node that has not finished starting and each stalled client. Called at the end of a run. */
export const findStalls = (world: World): ReadonlyArray<string> =>
  [
    ...world.nodes.map(describeNodeStall),
    ...world.clients.map((client) =>
      client.isDone ? undefined : describeClientStall(world, client)
    )
  ].filter((problem) => problem !== undefined)

/** A node without a `fiber` is down. A node has `services` once its layer is built. */
const describeNodeStall = ({ fiber, name, services }: Machine): string | undefined =>
  fiber === undefined || services !== undefined
    ? undefined
    : `${name} is still not built, in ${innermostName(fiber)}`

/**
 * An unfinished client is stalled if one of its calls is still pending, or if it has no timer that could
 * resume it. A client that sleeps between calls is not stalled: it may be designed to run forever.
 */
const describeClientStall = ({ kernel, recorder }: World, client: Machine): string | undefined => {
  const { name, fiber, process } = client
  const isDown = fiber === undefined || process === undefined
  if (isDown) return undefined
  const location = `in ${innermostName(fiber)}`
  const pending = [...recorder.pendingCalls].findLast((call) => call.client === name)
  if (pending !== undefined) {
    const sinceMs = Math.round(pending.startedAtMs)
    return `${name} has been waiting since ${sinceMs} ms for the end of ${pending.description}, ${location}`
  }
  if (kernel.hasTimer(process)) return undefined
  return `${name} waits for something outside of the simulation, ${location}`
}

/** The name of the innermost named fiber, following the first running child at each level. */
const innermostName = (fiber: Fiber.Fiber<unknown, unknown>): string => {
  const [child] = [...childrenOf(fiber)].filter((candidate) => candidate.pollUnsafe() === undefined)
  const inner = child === undefined ? unnamedFiber : innermostName(child)
  return inner === unnamedFiber ? fiberName(fiber) : inner
}

/** Lets a node or gateway notice that it runs in the simulator, whichever layers of the program hide it. */
import * as Context from "effect/Context"
import * as Fiber from "effect/Fiber"
import type { CloudNode, CloudNodeOptions } from "./CloudNode.ts"

/** What the simulator knows of the node on one machine. It decides by this which faults the cloud survives. */
export interface Simulator {
  /** Set when the node begins to start. */
  options?: CloudNodeOptions
  /** Set when it has started. */
  node?: CloudNode["Service"]
}

export const Simulator = Context.Reference<Simulator | undefined>("@distri/core/cloud/Simulator", {
  defaultValue: () => undefined
})

/** Not an effect, because one more step of a fiber would change the order of events for existing seeds. */
export const tellSimulator = (facts: Simulator): void =>
  void Object.assign(Fiber.getCurrent()?.getRef(Simulator) ?? {}, facts)

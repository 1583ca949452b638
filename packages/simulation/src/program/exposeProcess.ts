/** Lets `connect` of `distri/promises`, which is called outside of any fiber, find its process (SIM23). */
import { type SimulatedProcess, simulatedProcess } from "@distri/core/cloud/Simulator"
import { active } from "../kernel/platform/replace.ts"
import type { SimProcess } from "../kernel/SimProcess.ts"

const exposed = new WeakMap<SimProcess, SimulatedProcess>()

export const exposeProcess = (process: SimProcess, parts: SimulatedProcess): void => {
  exposed.set(process, parts)
  simulatedProcess.current = current
}

const current = () => {
  const caller = active.kernel?.currentProcess
  return caller && exposed.get(caller)
}

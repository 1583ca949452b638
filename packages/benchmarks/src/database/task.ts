/** Lets the module of one contender (see `Benchmark.ts`) implement several database benchmarks. */
import type { Contender, Load, Run } from "../Benchmark.ts"
import { loopSync } from "../closedLoop.ts"

/** A contender's tasks by name. Each does its unmeasured setup and returns the function to measure. */
export type Tasks = Readonly<Record<string, (port: number) => RunLoad | Promise<RunLoad>>>
type RunLoad = (load: Load) => Promise<Run>

/** Selects the task named by the parameter `task` of the module's URL. */
export const selectTask =
  (moduleUrl: string, tasks: Tasks): Contender["connect"] =>
  async (port) => {
    const name = new URL(moduleUrl).searchParams.get("task") ?? ""
    const task = tasks[name]
    if (task === undefined) throw new Error(`there is no task ${name}`)
    return task(port)
  }

/**
 * Like `selectTask`, but reads `load.inFlight` as the number of documents, and runs one operation at a time.
 * The setup for a size runs in its first round, the warm-up.
 */
export const selectSizedTask =
  (
    moduleUrl: string,
    tasks: Readonly<Record<string, (size: number) => () => unknown>>
  ): Contender["connect"] =>
  async () => {
    const task = tasks[new URL(moduleUrl).searchParams.get("task") ?? ""]!
    let current: { readonly size: number; readonly run: RunLoad } | undefined
    return (load) => {
      const size = load.inFlight
      if (current?.size !== size) current = { size, run: loopSync(task(size)) }
      return current.run({ ...load, inFlight: 1 })
    }
  }

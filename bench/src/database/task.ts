/** Lets the module of one contender (see `Benchmark.ts`) implement several database benchmarks. */
import type { Contender, RunLoad } from "../Benchmark.ts"
import { bySize, loopSync } from "../closedLoop.ts"

/** A contender's tasks by name. Each does its unmeasured setup and returns the function to measure. */
export type Tasks = Readonly<Record<string, (port: number) => RunLoad | Promise<RunLoad>>>

/** Selects the task named by the parameter `task` of the module's URL. */
export const selectTask =
  (moduleUrl: string, tasks: Tasks): Contender["connect"] =>
  async (port) => {
    const name = new URL(moduleUrl).searchParams.get("task") ?? ""
    const task = tasks[name]
    if (task === undefined) throw new Error(`there is no task ${name}`)
    return task(port)
  }

/** Like `selectTask`, but the load is the number of documents, and one operation runs at a time. */
export const selectSizedTask =
  (
    moduleUrl: string,
    tasks: Readonly<Record<string, (size: number) => () => unknown>>
  ): Contender["connect"] =>
  async () => {
    const task = tasks[new URL(moduleUrl).searchParams.get("task") ?? ""]!
    return bySize(1, (size) => loopSync(task(size)))
  }

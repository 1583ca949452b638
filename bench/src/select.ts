/** Narrows the benchmarks to what the flags of `pnpm bench` ask for. */
import { type Benchmark, casesOf } from "./Benchmark.ts"
import { choose, exitWithError } from "./flags.ts"

export const select = (
  all: ReadonlyArray<Benchmark>,
  flags: Partial<Record<"only" | "tasks" | "loads" | "rivals", string>>
): ReadonlyArray<Benchmark> => {
  const names = all.map(({ name }) => name)
  const isNamed = choose("benchmark", flags.only, names, (name, word) => name.startsWith(word))
  const named = all.filter(({ name }) => isNamed(name))
  const tasks = named.flatMap((each) => each.tasks ?? [])
  const loads = named.flatMap((each) => each.loads.map(String))
  const rivals = named.flatMap((each) => each.contenders.slice(1).map(([name]) => name))
  const isTask = choose("task", flags.tasks, tasks)
  const isLoad = choose("load", flags.loads, loads)
  const isRival = choose("rival", flags.rivals, rivals, (name, word) =>
    name.toLowerCase().includes(word.toLowerCase())
  )
  const selected = named
    .map((each) => ({
      ...each,
      ...(flags.tasks !== undefined && { tasks: each.tasks?.filter(isTask) ?? [] }),
      loads: each.loads.filter((load) => isLoad(String(load))),
      contenders: each.contenders.filter(([name], at) => at === 0 || isRival(name))
    }))
    .filter((each) => casesOf(each).length > 0)
  return selected.length > 0 ? selected : exitWithError("no benchmark has these tasks and loads")
}

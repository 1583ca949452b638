/** Measures the cost of one operation by collection size. `load.inFlight` is the number of documents. */
import type { State } from "@distri/store/state/State"
import { get } from "@distri/store/query/locate"
import type { Contender } from "../Benchmark.ts"
import { loopSync } from "../closedLoop.ts"
import { makeFilledState, readFirstPage, applyOperation } from "./distri.ts"
import { idOf, makePerson, randomBelow } from "./documents.ts"

/** Each task returns the operation to measure on a state of `size` documents. */
const tasks: Readonly<Record<string, (state: State, size: number) => () => unknown>> = {
  get: (state, size) => () => get(state, "people", idOf(randomBelow(size))),
  find: (state, size) => () =>
    readFirstPage(state, { city: `city ${randomBelow(Math.ceil(size / 10))}` }),
  page: (state) => () => readFirstPage(state, { age: { $gte: 18, $lt: 65 } }),
  insert: (state, size) => {
    let current = state
    let nextIndex = size
    return () => {
      // Reset the collection when it has doubled, so that it stays near the size being measured.
      if (nextIndex > size * 2) [current, nextIndex] = [state, size]
      const document = makePerson(nextIndex++) as never
      current = applyOperation(current, { _tag: "AddDocument", collection: "people", document })
    }
  },
  update: (state, size) => {
    let current = state
    let age = 0
    return () => {
      const id = idOf(randomBelow(size))
      const set = { age: ++age }
      current = applyOperation(current, { _tag: "UpdateDocument", collection: "people", id, set })
    }
  }
}

export const connect: Contender["connect"] = async () => {
  const task = tasks[new URL(import.meta.url).searchParams.get("task") ?? ""]!
  let cached: { readonly size: number; readonly state: State } | undefined
  return (load) => {
    const size = load.inFlight
    if (cached?.size !== size) cached = { size, state: makeFilledState(size) }
    return loopSync(task(cached.state, size))({ ...load, inFlight: 1 })
  }
}

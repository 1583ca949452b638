/** Measures what a process keeps. */
import * as Effect from "effect/Effect"
import * as v8 from "node:v8"
import * as vm from "node:vm"

v8.setFlagsFromString("--expose-gc")
const collect = vm.runInNewContext("gc") as () => void

/** The bytes in the heap after a full garbage collection. */
export const liveHeap = Effect.sync(() => {
  collect()
  return process.memoryUsage().heapUsed
})

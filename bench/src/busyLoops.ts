/** Throttles the machine with busy loops, as the neighbours of a small virtual machine do. */
import { awaitExit, launch, withChannel } from "@distri/harness/launch"

/** The loops are threads, so that the main thread can end them when its parent disconnects or dies. */
const programOf = (count: number) => `
  const { Worker } = require("node:worker_threads")
  const start = () => require("node:events").once(new Worker("for (;;);", { eval: true }), "online")
  process.on("disconnect", () => process.exit())
  Promise.all(Array.from({ length: ${count} }, start)).then(() => process.send("running"))`

/** The loops are none of `programs.ts`, so no figure counts their CPU time or their memory. */
export const besideBusyLoops = async <A>(count: number, run: () => Promise<A>): Promise<A> => {
  if (count === 0) return run()
  const loops = launch(process.execPath, ["--eval", programOf(count)], { stdio: withChannel })
  await loops.nextMessage()
  return run().finally(() => {
    loops.child.disconnect()
    return awaitExit(loops.child, 1000)
  })
}

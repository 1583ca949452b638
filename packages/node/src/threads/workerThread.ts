/** Runs a worker on a thread of the node's own process. A call costs less there, but only JavaScript can be stopped. */
import type { FromThread, ToThread } from "@distri/rpc/threads/messages"
import type { Listener } from "@distri/rpc/threads/Thread"
import * as Effect from "effect/Effect"
import type { Worker } from "node:worker_threads"
import type { Gauge } from "./memoryLimit.ts"
import { collectGarbage, post, startThread, type ThreadPlan } from "./startThread.ts"

/** V8 cannot stop a thread while it is in native code. */
const terminateTimeout = "5 seconds"

export const startInNode = Effect.fnUntraced(function* (plan: ThreadPlan, listener: Listener) {
  const start = () =>
    startThread(plan, (message, markRead) => {
      markRead()
      if (message._tag === "Ended") listener.onFailure(message.what, message.cause)
      else listener.onMessage(message as FromThread)
    })
  const { port, worker } = yield* Effect.acquireRelease(Effect.sync(start), (started) =>
    terminate(started.worker, plan.settings.names)
  )
  return {
    post: (message: ToThread) => post(port, message),
    kill: () => void worker.terminate(),
    gauge: gaugeOf(worker)
  }
})

const terminate = (worker: Worker, names: string) =>
  Effect.timeoutOrElse(Effect.interruptible(Effect.promise(async () => worker.terminate())), {
    duration: terminateTimeout,
    orElse: () =>
      Effect.logWarning(
        `a stopped thread for ${names} is still in native code, and ends when that returns`
      )
  })

const gaugeOf = (worker: Worker): Gauge => {
  const gauge: Gauge = {
    measure: Effect.tryPromise(() => worker.getHeapStatistics()).pipe(
      Effect.map(({ external_memory, heap_size_limit, used_heap_size }) => {
        gauge.isNearHeapLimit = used_heap_size > heap_size_limit / 2
        return used_heap_size + external_memory
      }),
      // The thread is not running yet, or no longer.
      Effect.orElseSucceed(() => 0)
    ),
    collectGarbage: Effect.callback<void>((resume) => {
      const close: Effect.Effect<void> = Effect.sync(
        collectGarbage(worker.threadId, () => resume(close))
      )
      return close
    })
  }
  return gauge
}

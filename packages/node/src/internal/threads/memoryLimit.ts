/**
 * Enforces the memory limit of a thread, by measuring it from the main thread (TH5).
 *
 * V8's own limit does not serve. It ignores buffers, and if one large allocation crosses it, as when an array or a
 * map grows, V8 aborts the whole process. So that limit is set far above ours, as a last resort.
 */
import * as Effect from "effect/Effect"
import type { ResourceLimits, Worker } from "node:worker_threads"

const mebibyte = 2 ** 20
const checkInterval = "50 millis"
/** V8 frees buffers in the background, so their memory may count until a later collection. */
const collectionsMax = 3
const collectTimeout = "5 seconds"

export const resourceLimitsFor = (limitBytes: number): ResourceLimits => ({
  maxOldGenerationSizeMb: Math.ceil((2 * limitBytes) / mebibyte) + 4096,
  // Small, because each thread has its own.
  maxYoungGenerationSizeMb: 12
})

/** Waits until the thread holds too much memory, and describes that. `awaitWork` waits while the thread is idle. */
export const awaitExcess = Effect.fnUntraced(function* (
  worker: Worker,
  limitBytes: number,
  awaitWork: Effect.Effect<unknown>
) {
  const measure = Effect.tryPromise(() => worker.getHeapStatistics()).pipe(
    Effect.map(({ external_memory, heap_size_limit, used_heap_size }) => {
      if (used_heap_size + external_memory > limitBytes)
        return `ran out of memory: its memoryLimit is ${Math.round(limitBytes / mebibyte)} MiB`
      // That flag overrides the `resourceLimits` of every thread.
      return used_heap_size > heap_size_limit / 2
        ? "ran out of memory: it may use half of the process's --max-old-space-size"
        : undefined
    }),
    // The thread is not running yet, or no longer.
    Effect.orElseSucceed(() => undefined)
  )
  for (;;) {
    yield* Effect.andThen(awaitWork, Effect.sleep(checkInterval))
    let excess = yield* measure
    for (let count = 0; excess !== undefined && count < collectionsMax; count++)
      excess = yield* Effect.andThen(collectGarbage(worker), measure)
    if (excess !== undefined) return excess
  }
})

/**
 * Garbage must not count. Only the inspector reaches a thread that is in a loop, and of its commands, the end of a
 * heap profile collects at once. The session is within this process, and opens no port.
 */
const collectGarbage = Effect.fnUntraced(
  function* ({ threadId }: Worker) {
    const { Session } = yield* Effect.promise(() => import("node:inspector"))
    const session = yield* Effect.acquireRelease(
      Effect.sync(() => new Session()),
      (opened) => Effect.sync(() => opened.disconnect())
    )
    session.connect()
    // The inspector can emit in the middle of other code, so the fiber resumes in a later turn.
    const sessionId = yield* Effect.callback<string>((resume) => {
      session.on("NodeWorker.attachedToWorker", ({ params }) => {
        if (params.workerInfo.title.startsWith(`[worker ${threadId}]`))
          setImmediate(resume, Effect.succeed(params.sessionId))
      })
      session.post("NodeWorker.enable", { waitForDebuggerOnStart: false })
    })
    const methods = ["HeapProfiler.startSampling", "HeapProfiler.stopSampling"]
    yield* Effect.callback<void>((resume) => {
      session.on("NodeWorker.receivedMessageFromWorker", ({ params }) => {
        if (JSON.parse(params.message).id === methods.length - 1) setImmediate(resume, Effect.void)
      })
      for (const [id, method] of methods.entries())
        session.post("NodeWorker.sendMessageToWorker", {
          sessionId,
          message: JSON.stringify({ id, method })
        })
    })
  },
  Effect.scoped,
  Effect.timeoutOption(collectTimeout),
  // Node.js may be built without the inspector.
  Effect.catchDefect(() => Effect.void)
)

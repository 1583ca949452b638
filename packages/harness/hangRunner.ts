/**
 * The Vitest runner. It times tests with the stopwatch of `hang.ts`, because Vitest's own timeout uses the wall clock,
 * which a correct test exceeds on a machine that is busy enough.
 */
import { clearInterval, setInterval } from "node:timers"
import { inject, type RunnerTestCase, TestRunner } from "vitest"
import { sampleProcessTree, startStopwatch } from "./hang.ts"

declare module "vitest" {
  interface ProvidedContext {
    readonly hangMs: number
  }
}

export default class extends TestRunner {
  async runTask(test: RunnerTestCase): Promise<void> {
    const run = TestRunner.getTestFn(test)
    if (test.timeout > 0) return run()

    const hangMs = inject("hangMs")
    const hang = new AbortController()
    // When this signal aborts, Vitest fails the test, and @effect/vitest runs its finalizers.
    Object.assign(test.context, { signal: AbortSignal.any([test.context.signal, hang.signal]) })
    let elapsedMs: (() => number) | undefined
    const timer = setInterval(() => {
      // The stopwatch starts late, so that quick tests do not pay for a sample.
      elapsedMs ??= startStopwatch(sampleProcessTree)
      if (elapsedMs() >= hangMs)
        hang.abort(new Error(`The test did not end in ${hangMs} ms, not counting waits for a CPU`))
    }, 1000)
    try {
      await run()
    } finally {
      clearInterval(timer)
    }
  }
}

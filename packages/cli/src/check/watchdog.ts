/**
 * Detects a thread that makes no progress, however busy the machine is (SIM28).
 *
 * Wall-clock time cannot tell an infinite loop from a thread that waits for a CPU. The watchdog therefore counts the
 * thread's CPU time. A blocked thread uses no CPU, so an interval in which the thread hardly ran counts in full.
 */
import * as Effect from "effect/Effect"
import type { Worker } from "node:worker_threads"

export interface Probe {
  /** A number that changes whenever the thread makes progress. */
  readonly progress: () => number
  /** The thread's CPU time so far. */
  readonly cpuMs: () => number
}

const intervalMs = 500
/** A thread that runs for less than this in an interval is blocked. */
const runningMinMs = 2

/** Returns once the thread has computed or been blocked for `limitMs` without progress. */
export const awaitStall = Effect.fnUntraced(function* (probe: Probe, limitMs: number) {
  const sample = () => ({ progress: probe.progress(), cpuMs: probe.cpuMs() })
  let previous = sample()
  let stalledMs = 0
  while (stalledMs < limitMs) {
    yield* Effect.sleep(intervalMs)
    const current = sample()
    // A sample can be stale, and the difference then includes earlier work.
    const ranMs = Math.min(current.cpuMs - previous.cpuMs, intervalMs)
    if (current.progress !== previous.progress) stalledMs = 0
    else stalledMs += ranMs < runningMinMs ? intervalMs : ranMs
    previous = current
  }
})

/**
 * Returns a function that gives the worker's last reported CPU time, and requests a new report. A worker inside a
 * native call does not report, and neither does a runtime without `cpuUsage`. Both count as blocked.
 */
export const cpuClockOf = (worker: Worker): Probe["cpuMs"] => {
  let cpuMs = 0
  return () => {
    worker.cpuUsage?.().then(
      ({ system, user }) => (cpuMs = (system + user) / 1000),
      // The worker has exited, and its owner reports that.
      () => {}
    )
    return cpuMs
  }
}

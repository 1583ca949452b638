/**
 * Preloaded by the processes of the tests, and by the programs of earlier releases.
 *
 * A node sheds requests when its event loop is late, which on a busy machine would fail any test of a real node. This
 * caps the measured delay below that threshold. A test of load shedding provides its own `Load`.
 */
import { monitorEventLoopDelay } from "node:perf_hooks"

const delayMaxNanos = 50e6

const prototype = Object.getPrototypeOf(monitorEventLoopDelay())
const { percentile } = prototype

/** @param {number} rank */
prototype.percentile = function (rank) {
  return Math.min(delayMaxNanos, percentile.call(this, rank))
}

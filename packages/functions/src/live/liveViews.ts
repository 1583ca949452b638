/**
 * Keeps what the latest run of each view has read, within a memory budget, and measures the runs.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { memoryBudgets } from "@distri/rpc/base/memoryBudgets"
import type { Instruments } from "@distri/rpc/wire/Instruments"
import { Load } from "@distri/rpc/base/Load"
import * as Histogram from "@distri/rpc/base/pure/Histogram"
import { Overloaded } from "@distri/rpc/request/RpcError"
import * as Tracing from "@distri/rpc/wire/Tracing"
import { PatchBases } from "./PatchBases.ts"
import { type Outcome, refusal } from "../protocol/LiveService.ts"
import type { View } from "./pure/Subscribers.ts"
import * as Limits from "../limits.ts"
import { LiveLimits } from "./liveLimits.ts"
import type { OutcomeOf } from "./liveOutcome.ts"
import { type Ended, type Job, tooSlow } from "./liveRunner.ts"
import { StaleViews } from "./staleViews.ts"

/** How often a view is run again that has failed for lack of time or memory, and not for its data. */
export const retryMs = 15_000
/** The estimated memory for one read in the index. */
const readBytes = 200

const allowed = (grant: unknown): Outcome => ({ kind: "success", json: `${grant}`, ended: false })
const noMemory = refusal(new Overloaded({ reason: "memory", retryAfterMs: retryMs }))

export const make = Effect.fnUntraced(function* (outcomeOf: OutcomeOf, instruments: Instruments) {
  const { memory } = yield* Load
  const { changesMax, viewsMaxBytes = memoryBudgets(memory?.heapBytes).views } = yield* LiveLimits
  const stale = new StaleViews<View<Job>>(changesMax)
  const toRetry = new Set<View<Job>>()
  const sizes = new Map<View<Job>, number>()
  let totalBytes = 0
  // Bases get only the room that the views leave, so they never cause a refusal.
  const bases = new PatchBases(() => viewsMaxBytes - totalBytes)
  const record = makeRecorder(instruments)
  instruments.gauge(
    "distri.live.size",
    "Results, what they have read, and the bases of patches.",
    () => totalBytes + bases.bytes,
    {
      unit: "By"
    }
  )

  const resize = (view: View<Job>, bytes: number) => {
    totalBytes += bytes - (sizes.get(view) ?? 0)
    if (bytes === 0) sizes.delete(view)
    else sizes.set(view, bytes)
    bases.trim()
  }

  return {
    bases,
    stale,
    toRetry: toRetry as ReadonlySet<View<Job>>,
    /** Returns the outcome of the run. */
    store: ({ exit, meter, ms, reads, run }: Ended): Outcome => {
      const { version, view } = run
      const { isGuard, service } = view.job
      if (view.members.size === 0) return noMemory
      record(service._tag, ms)
      const outcome =
        isGuard && Exit.isSuccess(exit)
          ? allowed(exit.value)
          : outcomeOf(service, exit, view.job.subject, meter)
      if (exit !== tooSlow) meter?.note(Limits.liveMs, ms)
      if (view.latest !== run) return outcome
      const bytes = outcome.json.length + readBytes * reads.size
      const fits = totalBytes + bytes - (sizes.get(view) ?? 0) <= viewsMaxBytes
      resize(view, fits ? bytes : 0)
      if (fits) stale.set(view, version, reads)
      else stale.delete(view)
      if (!fits || exit === tooSlow) toRetry.add(view)
      return fits ? outcome : noMemory
    },
    /** A stale view keeps its part of the budget, so that a new view cannot take it in between. */
    onObsolete: (view: View<Job>) => {
      toRetry.delete(view)
      if (view.members.size > 0) return stale.suspend(view)
      stale.delete(view)
      resize(view, 0)
    }
  }
})

const makeRecorder = (instruments: Instruments) => {
  const durations = new Map<string, Histogram.Histogram>()
  return (query: string, ms: number) => {
    if (!durations.has(query)) {
      const histogram = Histogram.make()
      durations.set(query, histogram)
      instruments.duration("distri.live.run.duration", "Time of a run.", () => histogram, {
        ...Tracing.rpcAttributes(query),
        unit: "s"
      })
    }
    Histogram.record(durations.get(query)!, ms)
  }
}

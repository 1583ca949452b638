/** Publishes the summary of all work as metrics. `docs/operating/observing.md` lists them. */
import { CloudNode } from "@distri/core/CloudNode"
import * as Work from "@distri/features/admin/services/Work"
import * as Instruments from "@distri/rpc/wire/Instruments"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Num from "effect/Number"
import { makeChanged } from "../storage/changed.ts"
import { Leases, prefix } from "../storage/collections.ts"

const refreshEvery = "10 seconds"

export const register = Effect.fnUntraced(function* <E>(
  summarize: Effect.Effect<Work.WorkSummary, E>,
  cronSkips: () => number
) {
  const { counter, gauge } = yield* Instruments.make((yield* CloudNode).node)
  const clock = yield* Clock.Clock
  const changed = yield* makeChanged(
    (name) => name.startsWith(prefix) && name !== Leases.collection
  )
  /** Opens when an exporter reads, because a job becomes due without a change. */
  const wasRead = Latch.makeUnsafe()
  let latest: Work.WorkSummary | undefined
  let latestMs = 0
  // Exporters read synchronously, so the summary is made ahead.
  yield* Effect.gen(function* () {
    changed.closeUnsafe()
    wasRead.closeUnsafe()
    const summary = yield* Effect.result(summarize)
    if (summary._tag === "Failure") changed.openUnsafe()
    else [latest, latestMs] = [summary.success, clock.currentTimeMillisUnsafe()]
    yield* Effect.raceFirst(changed.await, wasRead.await)
    yield* Effect.sleep(refreshEvery)
  }).pipe(Effect.forever, Effect.forkScoped)

  const sum: Read<number> = (select) => () => {
    wasRead.openUnsafe()
    return latest === undefined ? 0 : Num.sumAll(select(latest))
  }
  const age: Read<{ readonly oldestAt?: Date }> = (select) =>
    sum((summary) => {
      // While nothing changes, the oldest stays the oldest.
      const nowMs = changed.isOpen() ? latestMs : clock.currentTimeMillisUnsafe()
      const ages = select(summary).map(({ oldestAt }) => nowMs - Number(oldestAt ?? nowMs))
      return [Math.max(0, ...ages) / 1000]
    })
  registerGauges(gauge, sum, age)
  counter("distri.cron.skipped", "Times that this node has skipped runs of a cron job.", cronSkips)
})

const unit = { unit: "s" }

/** Makes the callback of a gauge from the latest summary. */
type Read<A> = (select: (summary: Work.WorkSummary) => ReadonlyArray<A>) => () => number

const registerGauges = (
  gauge: Instruments.Instruments["gauge"],
  sum: Read<number>,
  age: Read<{ readonly oldestAt?: Date }>
) => {
  for (const state of Work.RunState.literals) {
    const read = sum(({ workflows }) => workflows.map(({ runs }) => runs[state]))
    gauge("distri.workflows.runs", "Stored runs of workflows.", read, { state })
  }
  for (const state of Work.JobState.literals) {
    const read = sum(({ queues }) => queues.map(({ jobs }) => jobs[state]))
    gauge("distri.jobs", "Stored jobs of queues.", read, { state })
  }
  gauge(
    "distri.workflows.oldest",
    "Age of the oldest run that has not ended.",
    age(({ workflows }) => workflows),
    unit
  )
  gauge(
    "distri.jobs.oldest",
    "How long the oldest job that no worker has taken is due.",
    age(({ queues }) => queues),
    unit
  )
  gauge(
    "distri.queues.paused",
    "Queues and groups that are paused.",
    sum(({ queues }) =>
      queues.map(({ isPaused, pausedGroups }) => (isPaused ? 1 : 0) + (pausedGroups?.count ?? 0))
    )
  )
  gauge(
    "distri.messages.oldest",
    "How long the oldest unanswered message is due.",
    age(({ backlog }) => [backlog]),
    unit
  )
  gauge(
    "distri.messages.backlog",
    "Stored messages that are due and not held.",
    sum(({ backlog }) => [backlog.messages])
  )
  gauge(
    "distri.messages.held",
    "Messages to entities that wait or are quarantined.",
    sum(({ heldCount }) => [heldCount])
  )
  gauge(
    "distri.cron.failed",
    "Cron runs that have failed permanently.",
    sum(({ crons }) => crons.map(({ failed = 0 }) => failed))
  )
  gauge(
    "distri.workflows.storage.utilization",
    "The used part of bytesMax.",
    sum(({ space }) => [space.bytes / space.bytesMax])
  )
}

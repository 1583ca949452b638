/** Compares the starts of jobs on all nodes with the limits that their queues declare (SIM77). */
import type { Attempt } from "@distri/functions/node/Inspection"
import type { State } from "@distri/store/state/State"
import { find } from "./exposures/documents.ts"
import { Violation } from "./Violation.ts"

interface Parts {
  /** Includes the time that the check has skipped. */
  readonly nowMs: () => number
  /** That of the node which has applied the most. */
  readonly state: () => State | undefined
  readonly report: (violation: Violation) => void
}

interface Start {
  readonly attempt: Attempt
  readonly atMs: number
  readonly logTimeMs: number | undefined
  hasEnded: boolean
}

/** The most that log time gains at once (RL18). It gains more only while it catches up with a skip of the check. */
const leapMaxMs = 5000

export class QueueLimits {
  private readonly parts: Parts
  private readonly starts: Array<Start> = []

  constructor(parts: Parts) {
    this.parts = parts
  }

  readonly witness = (attempt: Attempt): (() => void) => {
    const { nowMs, state } = this.parts
    const start = { attempt, atMs: nowMs(), logTimeMs: state()?.time, hasEnded: false }
    this.starts.push(start)
    const { group, groupLimits, limits, queue } = attempt
    const ofQueue = this.starts.filter((each) => each.attempt.queue === queue)
    const ofGroup = ofQueue.filter((each) => each.attempt.group === group)
    this.check(queue, `the queue ${queue}`, limits, ofQueue)
    this.check(queue, `the group ${JSON.stringify(group)} of ${queue}`, groupLimits, ofGroup)
    return () => void (start.hasEnded = true)
  }

  private check(subject: string, who: string, limits: Attempt["limits"], starts: Array<Start>) {
    const { nowMs, report, state } = this.parts
    const fail = (what: string) => {
      const cure = "Every consumer of a queue must use the same Queue.make"
      report(new Violation({ rule: "QueueLimit", subject, detail: `${who} ${what}. ${cure}` }))
    }
    const now = state()
    // The attempt of a process that has crashed never ends, but loses its claim.
    const running = starts.filter(({ attempt: { claim, collection, id }, hasEnded }) => {
      const job = hasEnded || now === undefined ? undefined : find(now, collection, id)
      // One that waits for room has lent its slot (WF130).
      return job?.["claim"] === claim && Object(job["slot"]).claim !== claim
    }).length
    if (running > (limits.running ?? Infinity))
      fail(`runs ${running} jobs at once, but its limit is ${limits.running}`)
    for (const { jobs, perMs } of limits.rates) {
      const count = starts.filter(({ atMs, logTimeMs }) => {
        const logAgeMs = now === undefined || logTimeMs === undefined ? 0 : now.time - logTimeMs
        return nowMs() - atMs < perMs && logAgeMs < perMs + leapMaxMs
      }).length
      if (count > jobs) fail(`has started ${count} jobs in ${perMs} ms, but its limit is ${jobs}`)
    }
  }
}

/** Sees the log and the handlers of all processes, and compares them with the plan. */
import { Database } from "@distri/core"
import type { Change } from "@distri/store/watch/Change"
import { Effect } from "effect"
import { follow } from "../../src/jobs/changes.ts"
import { type Job, Jobs, type Schedule, Schedules } from "../../src/storage/collections.ts"
import { debounce, type Plan, skewMs } from "./plan.ts"

type Span = readonly [fromMs: number, toMs: number]

interface Chain {
  /** The planned times of its jobs. */
  readonly times: Array<number>
  firstMs: number
  nextMs: number
  /** The log time at which its latest job has ended. */
  endedMs: number
  lastJob?: string
}

const numberIn = (item: string): number => JSON.parse(item).element.number

export class Witness {
  readonly problems: Array<string> = []
  readonly coverage: Record<string, number> = {}
  /** The `_id`s of the jobs that have not ended, with the planned times of occurrences. */
  readonly open = new Map<string, number>()
  /** By id: the number of the last offer that a run has got. */
  readonly lastRun = new Map<string, number>()
  logMs = 0
  readonly #plan: Plan
  readonly #chains = new Map<string, Chain>()
  readonly #runs: Array<{ readonly id: string; readonly spans: Array<Span> }> = []
  /** By `_id`: the offers that no claim has followed yet. */
  readonly #unserved = new Map<string, Array<{ readonly number: number; readonly atMs: number }>>()
  readonly #seen = new Set<string>()

  constructor(plan: Plan) {
    this.#plan = plan
  }

  count(situation: string): void {
    this.coverage[situation] = (this.coverage[situation] ?? 0) + 1
  }

  /** Returns the list of the times at which the run works. A process that has crashed or is frozen does not. */
  starts(id: string, number: number): Array<Span> {
    this.lastRun.set(id, number)
    this.#runs.push({ id, spans: [] })
    this.count("debounced runs")
    return this.#runs.at(-1)!.spans
  }

  /** Each change counts once, whichever node applies it first. */
  readonly watch = Database.use(({ host }) =>
    follow([Jobs.collection, Schedules.collection], {
      onChange: (change) => {
        const key = `${change.index}/${change.op}`
        if (this.#seen.has(key)) return
        this.#seen.add(key)
        this.logMs = Math.max(this.logMs, host!.current().time)
        if (change.collection === Jobs.collection) this.#onJob(change)
        else this.#onSchedule(change)
      },
      onMissed: () => {}
    })
  ).pipe(Effect.asVoid)

  /** Whether each schedule has dealt with all its times up to `ms`. */
  hasPassed(ms: number): boolean {
    return (
      [...this.#chains.values()].every(({ nextMs }) => nextMs > ms) &&
      [...this.open.values()].every((plannedMs) => plannedMs > ms)
    )
  }

  /** Call this at the end, once `hasPassed(untilMs)`. */
  audit(untilMs: number): void {
    for (const [id, { firstMs, times }] of this.#chains) {
      const { endMs = Infinity, options, stepMs } = this.#plan.schedules[id]!
      if (stepMs === undefined) continue
      const stray = times.find((ms) => (ms - firstMs) % stepMs !== 0 || ms >= endMs)
      if (stray !== undefined) this.problems.push(`${id} has the unplanned occurrence ${stray}`)
      if (options[0]!.catchUp !== "all") continue
      for (let ms = firstMs; ms <= untilMs && ms < endMs; ms += stepMs)
        if (!times.includes(ms)) this.problems.push(`${id} has lost the occurrence ${ms}`)
    }
    for (const [at, { id, spans }] of this.#runs.entries())
      for (const earlier of this.#runs.slice(0, at))
        if (
          earlier.id === id &&
          earlier.spans.some(([from, to]) => spans.some((span) => span[0] < to && from < span[1]))
        )
          this.problems.push(`two runs of ${id} overlap`)
  }

  #onSchedule({ after, before }: Change): void {
    const [was, schedule] = [before?.document as Schedule | undefined, after!.document as Schedule]
    const { id, skipped = 0 } = schedule
    const nextMs = schedule.at.getTime()
    if (was === undefined)
      return void this.#chains.set(id, { times: [], firstMs: nextMs, nextMs, endedMs: 0 })
    const chain = this.#chains.get(id)!
    if (skipped > (was.skipped ?? 0)) {
      this.count("skipped occurrences")
      // Log time stands still under a new leader whose clock is behind.
      if (chain.endedMs < chain.nextMs - 2 * skewMs)
        this.problems.push(
          `${id} has lost the occurrence ${chain.nextMs} to a job that had ended ${chain.nextMs - chain.endedMs} ms before`
        )
    } else if (Number(schedule.lastAt) > chain.nextMs)
      this.count("occurrences merged after an outage")
    else if (schedule.element !== was.element)
      this.count(chain.nextMs <= this.logMs ? "upserts of a due schedule" : "other upserts")
    chain.nextMs = nextMs
  }

  #onJob({ after, before, id }: Change): void {
    const [was, job] = [before?.document as Job | undefined, after?.document as Job | undefined]
    if (job?.state !== "pending") this.open.delete(id)
    else this.open.set(id, job.occurrence?.at.getTime() ?? 0)
    if (job === undefined) return
    if (job.name === "edits") return this.#onEdit(id, was, job)
    const { at, schedule } = (was ?? job).occurrence!
    const chain = this.#chains.get(schedule)!
    if (job.state !== "pending" && chain.lastJob === id) chain.endedMs = job.at.getTime()
    if (was !== undefined) return
    this.count("occurrences")
    if (at.getTime() <= (chain.times.at(-1) ?? 0))
      this.problems.push(`${schedule} has doubled the occurrence ${at.getTime()}`)
    if (at.getTime() > job.at.getTime()) this.problems.push(`${schedule} is early`)
    if (
      this.#plan.schedules[schedule]!.options[0]!.overlap !== "allow" &&
      chain.endedMs === Infinity
    )
      this.problems.push(`${schedule} adds a job while the previous one is open`)
    chain.times.push(at.getTime())
    Object.assign(chain, { lastJob: id, endedMs: Infinity })
  }

  #onEdit(id: string, was: Job | undefined, job: Job): void {
    let unserved = this.#unserved.get(id) ?? []
    const offered =
      was === undefined ? job.item : job.next?.item !== was.next?.item && job.next?.item
    if (offered) {
      unserved.push({ number: numberIn(offered), atMs: this.logMs })
      this.count(was === undefined ? "offers to a waiting job" : "offers during a run")
    }
    if (job.claim !== undefined && job.claim !== was?.claim) {
      const dueMs = was!.at.getTime()
      const [first] = unserved.filter(({ number }) => number <= numberIn(job.item))
      // An attempt that was interrupted or has crashed is due again later.
      if (first !== undefined && was!.claim === undefined && dueMs > first.atMs + debounce.maxWait)
        this.problems.push(`an offer has waited ${dueMs - first.atMs} ms, beyond maxWait`)
      if (dueMs === was!.deadline?.getTime()) this.count("runs at their deadline")
      unserved = unserved.filter(({ number }) => number > numberIn(job.item))
    }
    this.#unserved.set(id, unserved)
  }
}

/** Sees the handlers of all processes, and the claims in the log, and compares them with the plan's limits. */
import { Database } from "@distri/core"
import type { Change } from "@distri/store/watch/Change"
import { Array as Arr, Effect } from "effect"
import { type Job, Jobs } from "../../src/storage/collections.ts"
import { type Limits, type Plan, stoppedGroup, type Task } from "./plan.ts"

interface Attempt {
  readonly task: Task
  readonly startMs: number
  /** When it has worked. A process that has crashed or is frozen does not. */
  readonly spans: Array<readonly [fromMs: number, toMs: number]>
}

export class Witness {
  readonly problems: Array<string> = []
  readonly coverage: Record<string, number> = {}
  readonly completed = new Set<string>()
  /** The ids of the jobs that were offered during the pause, until it is about to end. */
  readonly paused = new Set<string>()
  readonly #plan: Plan
  readonly #attempts: Array<Attempt> = []
  #index = 0
  /** By lane: the jobs that wait for their first claim. */
  readonly #waiting = new Map<string, Set<string>>()
  /** By lane: the lanes that have had a turn since every node could know that it waits. */
  readonly #passedBy = new Map<string, Set<string>>()

  constructor(plan: Plan) {
    this.#plan = plan
  }

  count(situation: string): void {
    this.coverage[situation] = (this.coverage[situation] ?? 0) + 1
  }

  starts(task: Task, startMs: number): Attempt["spans"] {
    if (this.paused.has(task.id)) this.problems.push(`${task.id} starts while its group is paused`)
    const spans: Attempt["spans"] = []
    this.#attempts.push({ task, startMs, spans })
    this.count("attempts")
    return spans
  }

  /** Call this at the end. */
  checkLimits(): void {
    const { groupLimits, limits } = this.#plan
    this.#check("the queue", limits, this.#attempts)
    for (const [group, attempts] of Object.entries(
      Arr.groupBy(this.#attempts, ({ task }) => task.group)
    ))
      if (groupLimits) this.#check(`the group ${group}`, groupLimits, attempts)
  }

  #check(who: string, { rate, running }: Limits, attempts: ReadonlyArray<Attempt>): void {
    const compare = (count: number, limit: number | undefined, what: string, atMs: number) => {
      if (count === limit) this.count(`starts that reached a limit of jobs ${what.split(" ")[0]}`)
      if (count > (limit ?? Infinity))
        this.problems.push(`${who} has ${count} jobs ${what} at ${atMs} ms, and allows ${limit}`)
    }
    for (const { startMs } of attempts) {
      const active = attempts.filter(({ spans }) =>
        spans.some(([fromMs, toMs]) => fromMs <= startMs && startMs < toMs)
      )
      compare(active.length, running, "running", startMs)
      for (const { jobs, per } of rate) {
        const recent = attempts.filter((it) => it.startMs <= startMs && startMs - it.startMs < per)
        compare(recent.length, jobs, `started within ${per} ms`, startMs)
      }
    }
  }

  /** Each entry counts once, whichever node applies it first. */
  readonly watch = Database.useSync(({ host }) =>
    host!.onChanges({
      push: (_, all) => {
        const changes = all.filter(
          (it): it is Change => it.collection === Jobs.collection && it.index > this.#index
        )
        if (changes.length === 0) return
        this.#index = changes.at(-1)!.index
        if (!changes.map((change) => this.#apply(change)).includes(true)) return
        // The next claim must have seen this one, and so every earlier offer.
        for (const [lane, ids] of this.#waiting)
          if (ids.size > 0 && !this.#passedBy.has(lane)) this.#passedBy.set(lane, new Set())
      },
      reset: () => {}
    })
  ).pipe(Effect.asVoid)

  /** Returns whether the change is a claim. */
  #apply({ after, before, id }: Change): boolean {
    const [was, job] = [before?.document as Job | undefined, after?.document as Job | undefined]
    if (job?.state === "completed") this.completed.add(JSON.parse(job.item).id)
    const lane = job?.lane
    if (job === undefined || lane === undefined) return false
    const mayMissTurns = job.group === stoppedGroup || this.#plan.groupLimits !== undefined
    if (was === undefined && job.state === "pending" && !mayMissTurns)
      this.#waiting.set(lane, (this.#waiting.get(lane) ?? new Set<string>()).add(id))
    if (was?.claim !== undefined && job.claim === undefined && job.state === "pending") {
      if (job.attempts < was.attempts) this.count("claims that were given back")
      else if (job.deliveries !== undefined) this.count("claims that were revoked")
    }
    if (was?.claim !== undefined || job.claim === undefined) return false
    this.#waiting.get(lane)?.delete(id)
    this.#passedBy.delete(lane)
    for (const [other, passedBy] of this.#passedBy) {
      if (other[0]! < lane[0]!) this.problems.push(`${job.group} is ahead of a higher priority`)
      if (other[0] !== lane[0]) continue
      if (passedBy.has(lane)) this.problems.push(`${job.group} has two turns while another waits`)
      passedBy.add(lane)
      this.count("turns while another group waited")
    }
    return true
  }
}

/**
 * Decides how many jobs of one queue a node claims, so that the node which sees them first does not take all (WF85).
 * Its _share_ is an equal part, among the runners, of the jobs that run or are due.
 *
 * A node does not know which runners have free workers. So it doubles its share whenever a job that it has left to
 * them is still due a moment later.
 */

/** Enough for another node to see a job and claim it. */
const momentMs = 100
/** How long a doubled share stays. Until then, later jobs need not wait for the same nodes again. */
const doubledForMs = 2000
/** After so many jobs in a row that ended within a moment, smaller claims would only cost log entries. */
const briefJobsMin = 3

export interface View {
  readonly nowMs: number
  readonly runners: number
  /** This node's free workers. */
  readonly free: number
}

export class JobShare {
  /** The ids of the jobs that any node has claimed. One that was missed comes with its next renewal. */
  readonly claimed = new Set<string>()
  private own = 0
  private briefJobs = 0
  private takesAllUntilMs = -Infinity
  private doubled = { factor: 1, untilMs: -Infinity }
  /** The last of the jobs that this node has left to the others. */
  private left: { readonly id: string; readonly untilMs: number } | undefined

  began(): void {
    this.own += 1
  }

  ended(beganMs: number, nowMs: number): void {
    this.own -= 1
    this.briefJobs = nowMs - beganMs < momentMs ? this.briefJobs + 1 : 0
    if (this.briefJobs >= briefJobsMin) this.takesAllUntilMs = nowMs + momentMs
  }

  /** With this many due jobs, the share has one for each free worker. */
  enough({ free, nowMs, runners }: View): number {
    const sharers = runners / this.factorAt(nowMs)
    if (sharers <= 1 || nowMs < this.takesAllUntilMs) return 0
    return Math.floor((this.own + free - 1) * sharers) + 1 - this.claimed.size
  }

  /** More than `enough` are due. They need not be counted again for each claim. */
  sawBacklog(nowMs: number): void {
    this.takesAllUntilMs = nowMs + momentMs
  }

  /** How many of the jobs with the ids `due` to claim, or else when to ask again. */
  decide({ nowMs, runners }: View, due: ReadonlyArray<string>): { limit: number; waitMs: number } {
    if (this.left !== undefined && !due.includes(this.left.id)) this.left = undefined
    if (this.left !== undefined && nowMs >= this.left.untilMs) {
      this.doubled = { factor: 2 * this.factorAt(nowMs), untilMs: nowMs + doubledForMs }
      this.left = undefined
    }
    if (due.length === 0) return { limit: 0, waitMs: 0 }
    const all = this.claimed.size + due.filter((id) => !this.claimed.has(id)).length
    const factor = this.factorAt(nowMs)
    const limit = factor >= runners ? Infinity : Math.ceil((all * factor) / runners) - this.own
    if (limit > 0) return { limit, waitMs: 0 }
    this.left ??= { id: due.at(-1)!, untilMs: nowMs + momentMs }
    return { limit: 0, waitMs: this.left.untilMs - nowMs }
  }

  private factorAt(nowMs: number): number {
    return nowMs < this.doubled.untilMs ? this.doubled.factor : 1
  }
}

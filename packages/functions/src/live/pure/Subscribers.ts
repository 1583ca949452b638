/**
 * Decides which live queries a node runs, and when a group of subscribers gets their results.
 *
 * A *view* is one guard or handler with its arguments; all subscriptions that need it share it. A *run*
 * computes a view at one version, and stays its `latest` until a change touches what it has read.
 *
 * Each group moves in *steps* of its own (FN14). A step takes the newest version, pins a run for each stale
 * subscription, waits for those runs, and delivers their outcomes together (FN7). Meanwhile other groups take
 * further steps, with newer runs of the same views.
 *
 * **Gotcha**: before `begin(version)`, every view whose latest run has ended and does not hold at `version`
 * must be invalidated.
 */
import type { Outcome } from "../../protocol/LiveService.ts"

/** Equal keys must mean equal outcomes. */
export interface Job {
  readonly key: string
}

/** Without a guard, everyone gets the handler's outcome. With one, only while the guard succeeds (FN9). */
export interface Jobs<J> {
  readonly guard: J | undefined
  /** `grant` is the text of the guard's success, or empty (AC6). */
  readonly handler: (grant: string) => J
}

export interface View<J> {
  readonly job: J
  readonly members: Set<Member<J>>
  latest: Run<J> | undefined
}

export interface Run<J> {
  readonly view: View<J>
  readonly version: number
  outcome: Outcome | undefined
  waiting: Array<Step<J>>
}

export interface Member<J> {
  readonly id: number
  readonly group: Group<J>
  /** In whose time its runs are made. */
  readonly party: string
  readonly jobs: Jobs<J>
  guard: View<J> | undefined
  /** Absent while the guard fails, so that a user without access causes no run of the handler. */
  handler: View<J> | undefined
  grant: string
  /** The runs of its group's step. */
  guardRun: Run<J> | undefined
  handlerRun: Run<J> | undefined
  delivered: Outcome | undefined
  isStale: boolean
  hasLeft: boolean
}

/** Where the results of a group go. It must only store them. */
export interface Outbox {
  put(id: number, outcome: Outcome, group: Group<unknown>): void
  /** `outcome` equals the one that was put last. */
  share(id: number, outcome: Outcome): void
  acknowledge(group: Group<unknown>, token: number): void
}

export class Group<J> {
  readonly id: number
  readonly outbox: Outbox
  /** The version of its last step. */
  version = 0
  size = 0
  stale: Array<Member<J>> = []
  /** The token of a sync that its next step answers. */
  token: number | undefined
  status: "idle" | "due" | "stepping" = "idle"
  /** Whether its last step was in vain. It then waits for no run of an older version again. */
  isRetrying = false

  constructor(id: number, outbox: Outbox) {
    this.id = id
    this.outbox = outbox
  }
}

interface Step<J> {
  readonly group: Group<J>
  readonly version: number
  readonly members: ReadonlyArray<Member<J>>
  readonly token: number | undefined
  /** How many of its runs have not ended. */
  pending: number
  /** Whether it lacks a run of its version. It then delivers nothing, and the group takes another step. */
  isInVain: boolean
}

export class Subscribers<J extends Job> {
  readonly #views = new Map<string, View<J>>()
  readonly #onObsolete: (view: View<J>) => void
  #joining: Array<Member<J>> = []
  readonly #syncing = new Map<Group<J>, number>()
  #due: Array<Group<J>> = []

  /** `onObsolete` is called when the latest run of a view has become stale, or is no longer needed. */
  constructor(onObsolete: (view: View<J>) => void) {
    this.#onObsolete = onObsolete
  }

  get viewCount(): number {
    return this.#views.size
  }

  /** Whether `admit` or `begin` has something to do. */
  get isDue(): boolean {
    return this.#due.length + this.#joining.length + this.#syncing.size > 0
  }

  join(group: Group<J>, id: number, party: string, jobs: Jobs<J>): Member<J> {
    const member: Member<J> = {
      id,
      group,
      party,
      jobs,
      guard: undefined,
      handler: undefined,
      grant: "",
      guardRun: undefined,
      handlerRun: undefined,
      delivered: undefined,
      isStale: false,
      hasLeft: false
    }
    group.size += 1
    this.#joining.push(member)
    return member
  }

  leave(member: Member<J>): void {
    member.hasLeft = true
    member.group.size -= 1
    this.#detach(member, member.guard)
    this.#detach(member, member.handler)
  }

  sync(group: Group<J>, token: number): void {
    this.#syncing.set(group, token)
  }

  /** Lets joins and syncs take effect. Call it when choosing the next version, so that none gets an older. */
  admit(): void {
    for (const member of this.#joining) {
      if (member.hasLeft) continue
      const { guard, handler } = member.jobs
      if (guard === undefined) member.handler = this.#attach(member, handler(""))
      else member.guard = this.#attach(member, guard)
    }
    for (const [group, token] of this.#syncing) {
      group.token = token
      this.#markDue(group)
    }
    this.#joining = []
    this.#syncing.clear()
  }

  invalidate(view: View<J>): void {
    view.latest = undefined
    this.#onObsolete(view)
    for (const member of view.members) this.#markStale(member)
  }

  /**
   * Begins a step of each group that is due. Calls `onWait` for each run that a member waits for, new or not. The
   * caller must `end` or `abandon` each, later.
   */
  begin(version: number, onWait: (run: Run<J>, party: string) => void): void {
    const due = this.#due
    this.#due = []
    for (const group of due) {
      const { stale: members, token } = group
      const step = { group, version, members, token, pending: 0, isInVain: false }
      group.status = "stepping"
      group.stale = []
      for (const member of members) {
        if (member.hasLeft) continue
        member.guardRun = member.guard && this.#pin(step, member.guard)
        member.handlerRun = member.handler && this.#pin(step, member.handler)
        for (const run of [member.guardRun, member.handlerRun])
          if (run !== undefined && run.outcome === undefined) onWait(run, member.party)
        member.isStale = false
      }
      if (step.pending === 0) this.#finish(step)
    }
  }

  end(run: Run<J>, outcome: Outcome): void {
    run.outcome = outcome
    this.#release(run)
  }

  /** Ends a run without an outcome. The groups that wait for it take another step. */
  abandon(run: Run<J>): void {
    if (run.view.latest === run) this.invalidate(run.view)
    for (const step of run.waiting) step.isInVain = true
    this.#release(run)
  }

  /** Abandons the run of a handler that needs another grant, and lets the guards of its members run again. */
  askGuards(run: Run<J>): void {
    for (const member of run.view.members) {
      this.#dropHandler(member)
      if (member.guard!.latest !== undefined) this.invalidate(member.guard!)
    }
    this.abandon(run)
  }

  #release(run: Run<J>): void {
    const { waiting } = run
    run.waiting = []
    for (const step of waiting) if (--step.pending === 0) this.#finish(step)
  }

  #pin(step: Step<J>, view: View<J>): Run<J> {
    const { latest } = view
    if (latest !== undefined && latest.outcome === undefined && latest.version < step.version) {
      // Waiting once brings the groups of a slow view into step, where each would otherwise start its own
      // run. Waiting every time could starve a group that has two slow views.
      if (step.group.isRetrying) this.invalidate(view)
      else step.isInVain = true
    }
    view.latest ??= { view, version: step.version, outcome: undefined, waiting: [] }
    if (view.latest.outcome === undefined) {
      view.latest.waiting.push(step)
      step.pending += 1
    }
    return view.latest
  }

  #finish(step: Step<J>): void {
    const { group, members, token, version } = step
    if (!step.isInVain) for (const member of members) this.#applyGuard(step, member)
    if (!step.isInVain) group.version = version
    for (const member of members) {
      if (step.isInVain) this.#markStale(member)
      else deliver(member)
      member.guardRun = member.handlerRun = undefined
    }
    if (!step.isInVain && token !== undefined) {
      group.outbox.acknowledge(group, token)
      if (group.token === token) group.token = undefined
    }
    group.isRetrying = step.isInVain
    group.status = "idle"
    if (group.stale.length > 0 || group.token !== undefined) this.#markDue(group)
  }

  #applyGuard(step: Step<J>, member: Member<J>): void {
    if (member.hasLeft || member.guardRun === undefined) return
    const { json, kind } = member.guardRun.outcome!
    if (kind !== "success" || json !== member.grant) this.#dropHandler(member)
    if (kind !== "success" || member.handler !== undefined) return
    member.grant = json
    member.handler = this.#attach(member, member.jobs.handler(json))
    // A first result can follow later. But an earlier error or result does not hold at this version.
    if (member.delivered !== undefined) step.isInVain = true
  }

  #dropHandler(member: Member<J>): void {
    this.#detach(member, member.handler)
    member.handler = member.handlerRun = undefined
  }

  #attach(member: Member<J>, job: J): View<J> {
    let view = this.#views.get(job.key)
    if (view === undefined)
      this.#views.set(job.key, (view = { job, members: new Set(), latest: undefined }))
    view.members.add(member)
    this.#markStale(member)
    return view
  }

  #detach(member: Member<J>, view: View<J> | undefined): void {
    if (view === undefined || !view.members.delete(member) || view.members.size > 0) return
    this.#views.delete(view.job.key)
    this.invalidate(view)
  }

  #markStale(member: Member<J>): void {
    if (member.isStale || member.hasLeft) return
    member.isStale = true
    member.group.stale.push(member)
    this.#markDue(member.group)
  }

  #markDue(group: Group<J>): void {
    if (group.status !== "idle") return
    group.status = "due"
    this.#due.push(group)
  }
}

/** An equal result is not sent again (FN8). */
const deliver = <J>(member: Member<J>): void => {
  const { delivered, group, guardRun, handlerRun, hasLeft, id } = member
  const isDenied = guardRun !== undefined && guardRun.outcome!.kind !== "success"
  const outcome = (isDenied ? guardRun : handlerRun)?.outcome
  if (hasLeft || outcome === undefined) return
  member.delivered = outcome
  if (outcome.json !== delivered?.json || outcome.kind !== delivered.kind)
    group.outbox.put(id, outcome, group)
  else if (outcome !== delivered) group.outbox.share(id, outcome)
}

/**
 * Decides which queries have to run, and when their results are delivered.
 *
 * A client must never show results of two versions side by side (FN7), and must not wait for the queries of other
 * clients (FN14). So each group (`LiveService.ts`) advances by updates of its own, while all groups share the runs.
 *
 * ```
 *  idle ──add, sync, invalidate──▶ due ──startUpdates──▶ updating ──its last run ends──▶ delivers, and is idle
 *                                   ▲                       │
 *                                   └─ discarded: a run of its version is missing
 * ```
 *
 * **Gotcha**: before `startUpdates(version)`, invalidate each result that does not hold at `version`.
 */
import type { Subject } from "@distri/rpc/request/FailureSink"
import type { Definition, Handler } from "../../definition.ts"
import type { Outcome } from "../../protocol/LiveService.ts"

/** The guard or the handler of a query, with its arguments. Equal keys must mean equal outcomes. */
export interface QuerySpec extends Pick<Definition, "service" | "context"> {
  readonly key: string
  readonly effect: ReturnType<Handler>
  /** Its payload and its user, for the record of a failure. */
  readonly subject: () => Subject
  /** Only a guard has it. The guard's result is not sent: it says what the handler may read (AC6). */
  readonly handlerFor: ((guardResult: string) => QuerySpec) | undefined
}

/** There is one for each key that has subscriptions. */
export interface SharedResult {
  readonly spec: QuerySpec
  readonly subscriptions: Set<Subscription>
  /** Its latest run, which may not have ended. Undefined while the result is stale. */
  run: Run | undefined
  /** Its part of the memory budget. */
  bytes: number
}

export interface Run {
  readonly shared: SharedResult
  readonly version: number
  outcome: Outcome | undefined
  waiting: Array<Update>
}

export class Subscription {
  readonly group: Group
  readonly id: number
  /** Who is charged for its runs. */
  readonly payer: string
  guard: SharedResult | undefined
  guardResult = ""
  /** Absent while the guard fails, so that a user without access causes no run of the handler (FN9). */
  handler: SharedResult | undefined
  /** The runs that the update of its group delivers. Other groups may have started newer ones. */
  guardRun: Run | undefined
  handlerRun: Run | undefined
  delivered: Outcome | undefined
  isStale = false
  isRemoved = false

  constructor(group: Group, id: number, payer: string) {
    this.group = group
    this.id = id
    this.payer = payer
  }
}

/** The part of `Outbox.ts` that a group needs. */
interface Outbox {
  put(id: number, outcome: Outcome, group: Group): void
  share(id: number, outcome: Outcome): void
  acknowledge(group: Group, token: number): void
}

export class Group {
  readonly id: number
  readonly outbox: Outbox
  /** Of the last update that it has delivered. */
  version = 0
  size = 0
  stale: Array<Subscription> = []
  /** Of a sync that its next update answers. */
  token: number | undefined
  status: "idle" | "due" | "updating" = "idle"
  /** Whether its last update was discarded. */
  isRetrying = false

  constructor(id: number, outbox: Outbox) {
    this.id = id
    this.outbox = outbox
  }
}

/** Brings the stale subscriptions of one group to one version. */
interface Update {
  readonly group: Group
  readonly version: number
  readonly stale: ReadonlyArray<Subscription>
  readonly token: number | undefined
  pendingRuns: number
  isDiscarded: boolean
}

export class Subscriptions {
  readonly #results = new Map<string, SharedResult>()
  readonly #added = new Map<Subscription, QuerySpec>()
  readonly #syncs = new Map<Group, number>()
  readonly #payers = new Map<string, number>()
  readonly #onInvalidated: (shared: SharedResult) => void
  #due: Array<Group> = []

  /** `onInvalidated` also gets each result that has lost its last subscription. */
  constructor(onInvalidated: (shared: SharedResult) => void) {
    this.#onInvalidated = onInvalidated
  }

  get resultCount(): number {
    return this.#results.size
  }

  get payerCount(): number {
    return this.#payers.size
  }

  /** Whether `acceptRequests` or `startUpdates` has something to do. */
  get isDue(): boolean {
    return this.#due.length + this.#added.size + this.#syncs.size > 0
  }

  add(group: Group, id: number, payer: string, spec: QuerySpec): Subscription {
    const subscription = new Subscription(group, id, payer)
    group.size += 1
    addCount(this.#payers, payer, 1)
    this.#added.set(subscription, spec)
    return subscription
  }

  remove(subscription: Subscription): void {
    subscription.isRemoved = true
    subscription.group.size -= 1
    addCount(this.#payers, subscription.payer, -1)
    this.#detach(subscription, subscription.guard)
    this.#detach(subscription, subscription.handler)
  }

  sync(group: Group, token: number): void {
    this.#syncs.set(group, token)
  }

  /** Lets `add` and `sync` take effect. Call it when choosing the next version, so that none gets an older one. */
  acceptRequests(): void {
    if (this.#added.size + this.#syncs.size === 0) return
    for (const [subscription, spec] of this.#added)
      if (!subscription.isRemoved) this.#attach(subscription, spec)
    for (const [group, token] of this.#syncs) {
      group.token = token
      this.#markDue(group)
    }
    this.#added.clear()
    this.#syncs.clear()
  }

  invalidate(shared: SharedResult): void {
    shared.run = undefined
    this.#onInvalidated(shared)
    for (const subscription of shared.subscriptions) this.#markStale(subscription)
  }

  /** `onWait` gets each run that a subscription waits for, new or not. Each must later be completed or abandoned. */
  startUpdates(version: number, onWait: (run: Run, payer: string) => void): void {
    const due = this.#due
    this.#due = []
    for (const group of due) {
      const { stale, token } = group
      const update = { group, version, stale, token, pendingRuns: 0, isDiscarded: false }
      group.status = "updating"
      group.stale = []
      for (const each of stale) {
        if (each.isRemoved) continue
        each.guardRun = each.guard && this.#runFor(update, each.guard)
        each.handlerRun = each.handler && this.#runFor(update, each.handler)
        if (each.guardRun && !each.guardRun.outcome) onWait(each.guardRun, each.payer)
        if (each.handlerRun && !each.handlerRun.outcome) onWait(each.handlerRun, each.payer)
        each.isStale = false
      }
      if (update.pendingRuns === 0) this.#finish(update)
    }
  }

  #runFor(update: Update, shared: SharedResult): Run {
    const { run } = shared
    if (run !== undefined && run.outcome === undefined && run.version < update.version) {
      // Waiting once for an older run lets the groups of a slow query share the next, where each would otherwise
      // start its own. Waiting every time could starve a group that has two slow queries.
      if (update.group.isRetrying) this.invalidate(shared)
      else update.isDiscarded = true
    }
    shared.run ??= { shared, version: update.version, outcome: undefined, waiting: [] }
    if (shared.run.outcome === undefined) {
      shared.run.waiting.push(update)
      update.pendingRuns += 1
    }
    return shared.run
  }

  complete(run: Run, outcome: Outcome | undefined): void {
    const { waiting } = run
    run.outcome = outcome
    run.waiting = []
    for (const update of waiting) if (--update.pendingRuns === 0) this.#finish(update)
  }

  /** Ends a run without an outcome. The groups that wait for it start over. */
  abandon(run: Run): void {
    if (run.shared.run === run) this.invalidate(run.shared)
    for (const update of run.waiting) update.isDiscarded = true
    this.complete(run, undefined)
  }

  /** Abandons the run of a handler that has read a collection which the guards' result does not cover. */
  rerunGuards(run: Run): void {
    for (const subscription of run.shared.subscriptions) {
      this.#dropHandler(subscription)
      if (subscription.guard!.run !== undefined) this.invalidate(subscription.guard!)
    }
    this.abandon(run)
  }

  #finish(update: Update): void {
    const { group, stale, token, version } = update
    if (!update.isDiscarded) for (const each of stale) this.#applyGuard(update, each)
    const { isDiscarded } = update
    if (!isDiscarded) group.version = version
    for (const each of stale) {
      if (isDiscarded) this.#markStale(each)
      else deliver(each)
      each.guardRun = each.handlerRun = undefined
    }
    if (!isDiscarded && token !== undefined) {
      group.outbox.acknowledge(group, token)
      if (group.token === token) group.token = undefined
    }
    group.isRetrying = isDiscarded
    group.status = "idle"
    if (group.stale.length > 0 || group.token !== undefined) this.#markDue(group)
  }

  /** Gives the subscription the handler that the result of its guard calls for, or none. */
  #applyGuard(update: Update, subscription: Subscription): void {
    if (subscription.isRemoved || subscription.guardRun === undefined) return
    const { json, kind } = subscription.guardRun.outcome!
    if (kind !== "success" || json !== subscription.guardResult) this.#dropHandler(subscription)
    if (kind !== "success" || subscription.handler !== undefined) return
    subscription.guardResult = json
    this.#attach(subscription, subscription.guard!.spec.handlerFor!(json))
    // A first result can follow later. But an earlier error or result does not hold at this version.
    if (subscription.delivered !== undefined) update.isDiscarded = true
  }

  #dropHandler(subscription: Subscription): void {
    this.#detach(subscription, subscription.handler)
    subscription.handler = subscription.handlerRun = undefined
  }

  #attach(subscription: Subscription, spec: QuerySpec): void {
    let shared = this.#results.get(spec.key)
    if (shared === undefined) {
      shared = { spec, subscriptions: new Set(), run: undefined, bytes: 0 }
      this.#results.set(spec.key, shared)
    }
    shared.subscriptions.add(subscription)
    if (spec.handlerFor === undefined) subscription.handler = shared
    else subscription.guard = shared
    this.#markStale(subscription)
  }

  #detach(subscription: Subscription, shared: SharedResult | undefined): void {
    if (!shared?.subscriptions.delete(subscription) || shared.subscriptions.size > 0) return
    this.#results.delete(shared.spec.key)
    this.invalidate(shared)
  }

  #markStale(subscription: Subscription): void {
    if (subscription.isStale || subscription.isRemoved) return
    subscription.isStale = true
    subscription.group.stale.push(subscription)
    this.#markDue(subscription.group)
  }

  #markDue(group: Group): void {
    if (group.status !== "idle") return
    group.status = "due"
    this.#due.push(group)
  }
}

/** An equal result is not sent again (FN8). */
const deliver = (subscription: Subscription): void => {
  const { delivered, group, guardRun, handlerRun, id, isRemoved } = subscription
  const isDenied = guardRun !== undefined && guardRun.outcome!.kind !== "success"
  const outcome = (isDenied ? guardRun : handlerRun)?.outcome
  if (isRemoved || outcome === undefined) return
  subscription.delivered = outcome
  if (outcome.json !== delivered?.json || outcome.kind !== delivered.kind)
    group.outbox.put(id, outcome, group)
  else if (outcome !== delivered) group.outbox.share(id, outcome)
}

/** A count of zero takes no memory. */
export const addCount = (counts: Map<string, number>, key: string, amount: number): void => {
  const count = (counts.get(key) ?? 0) + amount
  if (count === 0) counts.delete(key)
  else counts.set(key, count)
}

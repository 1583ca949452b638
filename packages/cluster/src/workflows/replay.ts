/**
 * The state of a run under one claim, from the start of its body (`execution.ts`) until it ends, suspends or is halted.
 *
 * ```
 *   claimed --body--> ends      : the result is stored, and its parents are woken
 *                     suspends  : it waits without an owner, or is claimed again if it was woken meanwhile
 *                     halted    : the claim is given back, and nothing is compensated
 * ```
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import type * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import type { Supervisor } from "effect/Supervisor"
import type * as Workflow from "effect/workflow/Workflow"
import { WorkflowInstance } from "effect/workflow/WorkflowEngine"
import type { WriteError } from "@distri/database/protocol/DatabaseError"
import type { AnyFiber } from "@distri/rpc/base/effectInternals"
import type { SingleOperation } from "@distri/store/command/Command"
import { ResultUnreadable } from "../errors/ClusterError.ts"
import { isTransient } from "../storage/collections.ts"
import { IsInActivity } from "../storage/currentWork.ts"
import type { Commit } from "../storage/groupCommit.ts"
import { type Compensation, Compensations } from "./compensations.ts"
import type { Pass } from "./pass.ts"
import * as Store from "./store.ts"
import { UnderWay } from "./underWay.ts"
import { isClosed } from "../storage/effectInternals.ts"

/**
 * Finds a step name that a replay uses twice (WF16).
 *
 * Compensations come from several executions of the body, and one that follows no single step may be collected from
 * two of them (`compensations.ts`). So two of one name are taken for the same only if no execution has added
 * both, and one of them has moved.
 */
export class StepNames {
  readonly #ofBody = new Set<string>()
  readonly #ofPasses = new Set<string>()
  readonly #ofCompensations = new Map<string, Set<Compensation>>()

  /** Without `user`, the body takes it. False if the name is reused. */
  take(name: string, user: Compensation | undefined): boolean {
    if (this.#ofBody.has(name)) return false
    if (user === undefined) {
      this.#ofBody.add(name)
      return true
    }
    const users = this.#ofCompensations.get(name) ?? new Set()
    const differs = ({ executions }: Compensation) =>
      [...executions].some((each) => user.executions.has(each))
    if (this.#ofPasses.has(name) || [...users].some(differs)) return false
    if (users.size > 0 && ![...users, user].some(({ hasMoved }) => hasMoved)) return false
    this.#ofCompensations.set(name, users.add(user))
    return true
  }

  release(name: string, user: Compensation | undefined): void {
    if (user === undefined) this.#ofBody.delete(name)
    else this.#ofCompensations.get(name)!.delete(user)
  }

  /** A pass repeats the body, so its names clash only with those of compensations. */
  recall(name: string): void {
    this.#ofPasses.add(name)
  }
}

export interface Definition {
  readonly workflow: Workflow.Any
  readonly body: (payload: object, id: string) => Effect.Effect<unknown, unknown, WorkflowInstance>
  /** Runs a replay with the services of the workflow's layer, and with none of its caller's. */
  readonly fork: (effect: Effect.Effect<void>) => Fiber.Fiber<void>
  /** That of the workflow's layer. A body also has that of `races.ts`, and an activity does not. */
  readonly supervisor: Supervisor | undefined
}

export class CurrentReplay extends Context.Service<CurrentReplay, Replay>()(
  "@distri/cluster/Replay"
) {}

/** In an activity: the entry that its result will complete. */
export class CurrentStep extends Context.Service<CurrentStep, Store.Step>()(
  "@distri/cluster/Step"
) {}

/**
 * For an offer or a message. If a body makes it, its run does not suspend meanwhile (WF79). A compensation does not
 * make it while an earlier compensation is unfinished (WF68).
 */
export const asPartOfRun = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.withFiber(({ context }) => {
    const replay = Context.getOrUndefined(context, CurrentReplay)
    if (replay === undefined) return effect
    const mustWait = replay.areCompensationsPaused && !Context.get(context, IsInActivity)
    return mustWait ? Effect.interrupt : replay.underWay.during(effect)
  })

/** The replay whose body or compensation this fiber runs. Undefined inside an activity, and outside a run. */
export const bodyOf = (context: Context.Context<never>): Replay | undefined =>
  Context.get(context, IsInActivity) ? undefined : Context.getOrUndefined(context, CurrentReplay)

/** `Replay.refuseRepeat`, if this fiber runs a body or a compensation. */
export const refuseRepeat = (what: string, fix: string): Effect.Effect<void> =>
  Effect.withFiber(({ context }) => bodyOf(context)?.refuseRepeat(what, fix) ?? Effect.void)

/** After a refusal that may pass, such as that of a database without a leader. */
export const retryMs = 200

export class Replay {
  /** The run as this node has last applied it. `scheduler.ts` keeps it current. */
  run: Store.Run
  readonly claim: string
  readonly definition: Definition
  /** Refuses a batch once the lease of the claim has ended. */
  readonly leaseCheck: SingleOperation
  readonly instance: WorkflowInstance["Service"]
  /** Its journal, without the signals that have come since its start. */
  readonly steps = new Map<string, Store.Step>()
  readonly names = new StepNames()
  /** The signals and children that it has found pending, by their id, with the name of a signal. */
  readonly missed = new Map<string, string | undefined>()
  /** The id of the signal that each fiber awaits, until it gets that or its race ends. */
  readonly waiters = new Map<AnyFiber, string>()
  /** The run's `lost`, with the changes that are being written. */
  readonly lost: Set<string>
  /** The run's `raced`, by id, with the changes that are being written. */
  readonly raced: Map<string, Store.RacedWait & { isReceived?: boolean }>
  /** The run's `received`. Additions go with the next write. */
  readonly received: Set<string>
  /** The jobs that its body has offered since the run was cancelled, and that were not added. */
  readonly heldBack = new Set<string>()
  /** Those of `missed` that have come since. */
  readonly arrived = new Set<string>()
  /** Those of `missed` whose branch has suspended. Another branch waits in memory. */
  readonly parked = new Set<string>()
  /** The activities whose branch has ended while they ran. */
  readonly interrupted = new Set<string>()
  /** The entries of the children whose result the body has awaited, and not got. */
  readonly awaitedChildren = new Set<string>()
  /** The stored steps that no pass has reached, so that their compensations are unknown. */
  readonly unreached: Array<Store.Step> = []
  readonly compensations: Compensations
  readonly underWay = new UnderWay(() => this.#interruptIfHalted())
  readonly timers = Scope.makeUnsafe()
  /** Set while the body runs again, only to find compensations. */
  pass: Pass | undefined
  /** Decoded, so that the log can mask its secrets. */
  payload: unknown
  hasBodyEnded = false
  /** An earlier replay has begun to compensate. */
  isUndoing = false
  /** That of the workflow's layer, which holds in its activities. */
  opsBeforeYield = 0
  /** One of `missed` has come since. */
  isWoken = false
  /** The earliest deadline of the sleeps that it has found pending. */
  wakeAt = Store.never
  /** It starts nothing more, and its result counts for nothing. */
  isHalted = false
  /** Its activities are interrupted too, and its writes are not tried again. */
  isCut = false
  /** It has suspended in a compensation, or for a child that must end before those. */
  waitsInCompensation = false
  /** Why this release cannot go on with it. */
  unreadable: string | undefined
  /** The fiber of the body, of its unwinding, or of the latest compensation. */
  #fiber: Fiber.Fiber<unknown, unknown> | undefined
  #hasCompensationBegun = false
  /** Of the latest compensation, if the run has failed or is cancelled. */
  #undoing: { refusal?: Error } | undefined
  readonly #commit: Commit

  constructor(run: Store.Run, definition: Definition, commit: Commit, leaseCheck: SingleOperation) {
    this.run = run
    this.claim = run.claim!
    this.lost = new Set(run.lost)
    this.raced = new Map(run.raced?.map((wait) => [wait.id, { ...wait }]))
    this.received = new Set(run.received)
    this.definition = definition
    this.leaseCheck = leaseCheck
    this.instance = WorkflowInstance.initial(definition.workflow, run.id)
    this.compensations = new Compensations(this.instance.scope)
    this.#commit = commit
  }

  /** Whether it may still write, as far as this node knows. */
  get holdsClaim(): boolean {
    return this.run.claim === this.claim && !this.isCut
  }

  /** Whether the remaining compensations are left to a later replay. */
  get areCompensationsPaused(): boolean {
    return this.#hasCompensationBegun && (this.isHalted || this.instance.suspended)
  }

  /** Lets the running activities finish, and leaves the run to the next claim. Nothing is compensated. */
  halt(unreadable?: string): void {
    this.unreadable ??= unreadable
    this.isHalted = true
    this.instance.abandoned = true
    this.#interruptIfHalted()
    if (this.isCut) this.underWay.interrupt()
  }

  /**
   * Ends the body with a defect, and holds the run for a release without the mistake. Unlike a failure, that undoes
   * no step of a run which an earlier release has begun.
   *
   * A compensation with the mistake fails instead, so that the others still run (WF124).
   */
  refuse(mistake: string): Effect.Effect<never> {
    return Effect.suspend(() => {
      const [undoing, fiber] = [this.#undoing, this.#fiber]
      const what = undoing === undefined ? "is held" : "has a compensation that cannot run"
      const error = new Error(`${describe(this.run)} ${what}: ${mistake}`)
      if (undoing !== undefined) undoing.refusal ??= error
      else {
        this.unreadable ??= mistake
        this.isHalted = true
        this.instance.abandoned = true
      }
      // A later turn, because an interruption would hide the defect. The body may catch that, or wait for a rival.
      const stop = Effect.sync(() => (undoing ? fiber!.interruptUnsafe() : this.halt()))
      return Effect.andThen(Effect.forkDetach(stop), Effect.die(error))
    })
  }

  /**
   * Refuses `what` in the body, since each replay would repeat it (WF120). A compensation does it at least once, in its
   * turn (WF68): a refusal would come only once a run has failed, and would leave its steps in effect.
   */
  refuseRepeat(what: string, fix: string): Effect.Effect<never> | undefined {
    if (!isClosed(this.instance.scope))
      return this.refuse(`each replay of its body would ${what} again; ${fix}`)
    return this.areCompensationsPaused ? Effect.interrupt : undefined
  }

  cut(): void {
    this.isCut = true
    this.halt()
  }

  /** Suspends it now, so that the next replay sees what a branch of a race has waited for. */
  preempt(): void {
    if (this.#fiber === undefined || this.hasBodyEnded) return
    this.instance.suspended = true
    this.#fiber.interruptUnsafe()
  }

  /** For `interruptUnsafe`, which waits for no activity. */
  abort(): void {
    if (isClosed(this.instance.scope)) return
    this.preempt()
    this.underWay.interrupt(({ isBlock }) => !isBlock)
  }

  /** The child `id`, or the signal or sleep `name` whose entry is `id`, is ready for the branches that wait for it. */
  wake(id: string, name?: string): void {
    this.arrived.add(id)
    this.underWay.announce()
    if (this.parked.has(id) && this.instance.awaitedDeferreds.has(name!)) this.preempt()
  }

  wakeAfter(delayMs: number, id: string, name: string): Effect.Effect<void> {
    const wake = Effect.sync(() => this.wake(id, name))
    return Effect.asVoid(Effect.forkIn(Effect.delay(wake, delayMs), this.timers))
  }

  /** What a failed body has waited for wakes the run no longer. */
  forgetWaits(): void {
    this.missed.clear()
    this.isWoken = false
    this.wakeAt = Store.never
  }

  /** Halts it if `parse` fails, and then returns undefined (WF12). */
  orHalt<A>(what: string, parse: Effect.Effect<A, Schema.SchemaError>) {
    return Effect.match(parse, {
      onSuccess: (value) => value,
      onFailure: ({ message: issue }) =>
        void this.halt(new ResultUnreadable({ what, issue }).message)
    })
  }

  /** Runs `effect` in a fiber of its own, which a halt interrupts. */
  untilHalted<A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<Exit.Exit<A, E>, never, R> {
    const watched = Effect.withFiber((fiber) => {
      this.#fiber = fiber
      return effect
    })
    return Effect.flatMap(Effect.forkChild(watched, { startImmediately: true }), Fiber.await)
  }

  /** A scope runs its finalizers uninterruptibly, so each compensation gets a fiber that a halt can end (WF107). */
  compensate(compensation: Effect.Effect<void>, isUndoing: boolean): Effect.Effect<void> {
    // An abandoned replay only releases resources, which must not be interrupted.
    if (this.instance.abandoned || Exit.isExit(compensation)) return compensation
    this.#hasCompensationBegun = true
    const undoing: { refusal?: Error } = {}
    this.#undoing = isUndoing ? undoing : undefined
    return Effect.flatMap(this.untilHalted(compensation), (exit) =>
      undoing.refusal === undefined ? exit : Effect.die(undoing.refusal)
    )
  }

  /** Commits `operations`, and `changes` of the run, if the lease is live and the claim is this one (WF3). */
  write(
    operations: ReadonlyArray<SingleOperation>,
    length: number,
    changes: Store.Changes = Store.unchanged
  ): Effect.Effect<void, WriteError> {
    const hasReceived = this.received.size > (this.run.received?.length ?? 0)
    const own = Store.updateRun(this.run._id, {
      ...changes,
      ...(hasReceived && { set: { ...changes.set, received: [...this.received] } }),
      if: { claim: this.claim, ...changes.if }
    })
    const write = { checks: [this.leaseCheck], operations: [own, ...operations], length }
    const commit: Effect.Effect<void, WriteError> = this.#commit(write).pipe(
      Effect.catch((error) => {
        if (isTransient(error) && !this.isCut) return Effect.delay(commit, retryMs)
        const hasLeaseEnded = error._tag === "BatchRefused" && error.position === 0
        if (hasLeaseEnded) this.cut()
        return Effect.fail(error)
      })
    )
    return commit
  }

  #interruptIfHalted(): void {
    const { hasActivities, isIdle } = this.underWay
    // Outside its steps and messages, a finalizer may be releasing a resource. It may finish, like an activity.
    const mayFinish = hasActivities || (this.#hasCompensationBegun && isIdle)
    if (this.isCut || (this.isHalted && !mayFinish)) this.#fiber?.interruptUnsafe()
  }
}

export const describe = ({ id, workflow }: Store.Run): string =>
  `the run ${JSON.stringify(id)} of ${workflow}`

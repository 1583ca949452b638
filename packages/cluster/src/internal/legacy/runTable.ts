/**
 * The runs of all workflows, as an index over the stored requests: their states and parents, and which of them
 * may be deleted (WF10). It is derived, so it needs nothing that an earlier release has not stored.
 */
import type { RunState } from "@distri/core/cloud/workflows/Work"
import type { Request } from "../storage/collections.ts"
import { parentKey, workflowPrefix } from "../storage/effectInternals.ts"
import { entityOfRun, envelopeOf, timeOf } from "../storage/envelopes.ts"
import { hasEnded, isOfWorkflow } from "./envelopes.ts"

/** The requests to one entity of a workflow. Without `run`, it is an orphan, such as a late signal. */
export interface Entry {
  readonly entity: string
  readonly workflow: string
  readonly executionId: string
  readonly shard: string
  run: Run | undefined
  /** The entities of the runs that have started or awaited it. */
  parents: ReadonlyArray<string>
  /** Its held requests, by id. */
  held: Map<string, NonNullable<Request["held"]>> | undefined
  /** When its run ended; for an orphan, when its last request was made. */
  sinceMs: number
}

export interface Run {
  readonly requestId: string
  readonly lastReply: string | undefined
  readonly startedMs: number
  /** As its last reply says. */
  readonly state: RunState
}

export type WithRun = Entry & { readonly run: Run }

/** The cause of the hold with which a run stops at the switch. */
export const movingCause = "it is being moved to the journal"

export const heldOf = ({ held }: Entry) => held?.values().next().value

export const stateOf = (entry: WithRun): RunState => {
  const held = heldOf(entry)
  if (hasEnded(entry.run.state) || held === undefined) return entry.run.state
  return held.cause === movingCause ? "running" : held.state
}

/** Whether `put` needs the state of this request: it may be that of a run. */
export const mayBeRun = ({ envelope }: Request): boolean => envelope.includes('"run"')

type Parent = { readonly workflowName: string; readonly executionId: string } | null | undefined

export class RunTable {
  readonly #entries = new Map<string, Entry>()
  readonly #everHeld = new Set<string>()

  get(entity: string): WithRun | undefined {
    const entry = this.#entries.get(entity)
    return entry?.run && (entry as WithRun)
  }

  /** A run or an orphan. */
  find(entity: string): Entry | undefined {
    return this.#entries.get(entity)
  }

  /** With the orphans. */
  get all(): Array<Entry> {
    return Array.from(this.#entries.values())
  }

  get runs(): Array<WithRun> {
    return Array.from(this.#entries.values()).filter((entry): entry is WithRun => !!entry.run)
  }

  get heldRuns(): Array<WithRun> {
    for (const entity of this.#everHeld)
      if (!this.#entries.get(entity)?.held?.size) this.#everHeld.delete(entity)
    return Array.from(this.#everHeld).flatMap((entity) => this.get(entity) ?? [])
  }

  put(request: Request, state: RunState): void {
    if (!isOfWorkflow(request.entityType)) return
    const { _id, entity, isPending, lastReply } = request
    // A node of an earlier release leaves the hold in a request that it finishes.
    const held = isPending || (state === "suspended" && request.held?.by) ? request.held : undefined
    const known = this.#entries.get(entity)
    // Most changes are those of steps, which need not be parsed.
    const isStep = known?.run && !mayBeRun(request) && !request.envelope.includes('"parent"')
    const envelope = isStep ? undefined : envelopeOf(request)
    const entry = known ?? {
      entity,
      workflow: request.entityType.slice(workflowPrefix.length),
      executionId: envelope!.address.entityId,
      shard: request.shard,
      run: undefined,
      parents: [],
      held: undefined,
      sinceMs: 0
    }
    this.#entries.set(entity, entry)
    if (held === undefined) entry.held?.delete(_id)
    else {
      entry.held = (entry.held ?? new Map()).set(_id, held)
      this.#everHeld.add(entity)
    }
    if (envelope?.tag === "parent") addParent(entry, envelope.payload as Parent)
    if (envelope?.tag === "run") {
      entry.run = { requestId: _id, lastReply, startedMs: timeOf(_id), state }
      entry.sinceMs = timeOf(lastReply ?? _id)
      addParent(entry, (envelope.payload as Record<string, Parent>)[parentKey])
    } else if (entry.run === undefined) entry.sinceMs = Math.max(entry.sinceMs, timeOf(_id))
  }

  /** The request of a run is deleted after its steps, and those of an orphan together. */
  remove({ _id, entity }: Request): void {
    const entry = this.#entries.get(entity)
    entry?.held?.delete(_id)
    if ((entry?.run?.requestId ?? _id) === _id) this.#entries.delete(entity)
  }

  clear(): void {
    this.#entries.clear()
  }

  /** The children of each run, by its entity. */
  get children(): ReadonlyMap<string, ReadonlyArray<WithRun>> {
    const byParent = new Map<string, Array<WithRun>>()
    for (const child of this.runs)
      for (const parent of child.parents)
        if (!byParent.get(parent)?.push(child)) byParent.set(parent, [child])
    return byParent
  }

  /** The runs that ended before `beforeMs`, unless a parent could ask for them again, and old orphans. */
  expired(beforeMs: number): Array<Entry> {
    const isOver = (entry: Entry | undefined) =>
      entry === undefined ||
      (entry.sinceMs < beforeMs && (entry.run === undefined || hasEnded(entry.run.state)))
    return Array.from(this.#entries.values()).filter((entry) => {
      if (!isOver(entry)) return false
      // A failed parent can be retried as long as its own parents keep it. The set grows while it is walked.
      const ancestors = new Set(entry.parents)
      for (const each of ancestors) {
        const ancestor = this.get(each)
        if (!isOver(ancestor)) return false
        if (ancestor?.run.state === "failed")
          ancestor.parents.forEach((next) => ancestors.add(next))
      }
      return true
    })
  }

  /**
   * Returns a test of whether a replay may send a message or job again that ended at `endedMs`. Then its key is
   * still needed. If `run` is undefined, an earlier release stored it, and any run before it may be its sender.
   */
  replayTest(): (run: string | null | undefined, endedMs: number) => boolean {
    const { runs } = this
    const oldestMs = runs.reduce(
      (ms, { run }) => (hasEnded(run.state) ? ms : Math.min(ms, run.startedMs)),
      Infinity
    )
    // A copy, because the table is empty while it is loaded anew. An operator can retry a failed run.
    const replayable = new Set<string | null>(
      runs.flatMap(({ entity, run }) =>
        run.state === "failed" || !hasEnded(run.state) ? entity : []
      )
    )
    return (run, endedMs) => (run === undefined ? oldestMs <= endedMs : replayable.has(run))
  }
}

const addParent = (entry: Entry, parent: Parent): void => {
  if (!parent) return
  const entity = entityOfRun(parent.workflowName, parent.executionId)
  if (!entry.parents.includes(entity)) entry.parents = [...entry.parents, entity]
}

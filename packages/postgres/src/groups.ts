/**
 * Queues commands, and commits them in order, in groups. The next group is computed while the last is written.
 *
 * If mutations wait for slots too, their commits and those of the groups take turns.
 */
import { Ambiguous, type AppendError } from "@distri/log/protocol/ReplicatedLog"
import { Overloaded } from "@distri/rpc/request/RpcError"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as FiberSet from "effect/FiberSet"
import * as Latch from "effect/Latch"
import type { Committer } from "./committer.ts"
import type { Committed, Proposed } from "./prepare.ts"
import type { Slots } from "./slots.ts"

export type Outcome = Exit.Exit<Pick<Committed, "index" | "result">, AppendError>

export interface Job extends Proposed {
  readonly data: Uint8Array
  readonly resume: (outcome: Outcome) => void
}

/** The function that it returns withdraws the job, unless that is being committed. */
export type Submit = (job: Job) => () => void

const mebibyte = 1024 * 1024
export const groupMaxBytes = mebibyte
const waitingMaxBytes = 16 * mebibyte
/** A group has at most 512 commands. */
export const bytesOf = ({ data }: Job): number => Math.max(data.length, 2048)

/** Fewer commands are not worth a commit of their own. */
const overlapMin = 12
/** If a write takes so many times longer than its computation, one large group is faster than two small ones. */
const slowWrite = 4

export const unknown: Outcome = Exit.fail(new Ambiguous({ id: "" }))
const overloaded: Outcome = Exit.fail(new Overloaded({ retryAfterMs: 100, reason: "memory" }))

export const make = Effect.fnUntraced(function* (commit: Committer, slots?: Slots) {
  const groups = new Groups(commit, slots)
  yield* Effect.addFinalizer(() => Effect.sync(() => groups.stop()))
  const fork = yield* FiberSet.makeRuntime()
  // The latch opens in the middle of a tick, whose other jobs join during the yield.
  const work = Effect.map(Effect.andThen(groups.isDue.await, Effect.yieldNow), () => {
    const next = groups.next()
    if (next !== undefined) fork(next)
  })
  yield* Effect.forkScoped(Effect.forever(work, { disableYield: true }))
  const submit: Submit = (job) => groups.submit(job)
  return submit
})

class Groups {
  readonly isDue = Latch.makeUnsafe()
  readonly #commit: Committer
  readonly #slots: Slots | undefined
  /** A job stays until it has an outcome. */
  readonly #jobs = new Set<Job>()
  #bytes = 0
  readonly #writing = new Set<Job>()
  #isComputing = false
  #mayOverlap = false
  #isTurnOfSlots = true
  #isStopped = false

  constructor(commit: Committer, slots: Slots | undefined) {
    this.#commit = commit
    this.#slots = slots
    if (slots === undefined) return
    slots.onDue = () => this.isDue.openUnsafe()
    slots.isCommitting = () => this.#isComputing || this.#writing.size > 0
  }

  submit(job: Job): () => void {
    if (this.#isStopped) job.resume(unknown)
    else if (this.#bytes > waitingMaxBytes) job.resume(overloaded)
    else {
      this.#jobs.add(job)
      this.#bytes += bytesOf(job)
      this.isDue.openUnsafe()
    }
    return () => this.#remove(job)
  }

  stop(): void {
    this.#isStopped = true
    this.#slots?.stop()
    for (const job of this.#jobs) job.resume(unknown)
  }

  /** The commit of the next group, if one is due. */
  next(): Effect.Effect<unknown> | undefined {
    this.isDue.closeUnsafe()
    const isAhead = this.#writing.size > 0
    const slots = this.#slots
    if (slots?.isHeld) return undefined
    if (this.#isComputing || (isAhead && (!this.#mayOverlap || slots?.hasWaiters))) return undefined
    if (slots?.hasEntries || (slots?.hasWaiters && (this.#isTurnOfSlots || this.#jobs.size === 0)))
      return this.#nextOfSlots(slots)
    let group = this.#take()
    if (group.length < (isAhead ? overlapMin : 1)) return undefined
    slots?.close()
    this.#isTurnOfSlots = true
    this.#isComputing = true
    let slowAtMs: number | undefined
    const onSent = (count: number, computeMs: number) => {
      group = group.slice(0, count)
      slowAtMs = performance.now() + slowWrite * computeMs
      for (const job of group) this.#writing.add(job)
      this.#isComputing = false
      this.isDue.openUnsafe()
    }
    return Effect.map(Effect.exit(this.#commit(group, onSent)), (exit) => {
      if (slowAtMs === undefined) this.#isComputing = false
      this.#mayOverlap = slowAtMs !== undefined && performance.now() < slowAtMs
      for (const job of group) this.#writing.delete(job)
      const ended = Exit.isSuccess(exit) ? group.slice(0, exit.value.length) : group
      for (const [at, job] of ended.entries()) {
        this.#remove(job)
        job.resume(Exit.map(exit, (all) => all[at]!))
      }
      this.isDue.openUnsafe()
    })
  }

  #nextOfSlots(slots: Slots): Effect.Effect<unknown> | undefined {
    this.#isTurnOfSlots = false
    const committing = slots.next()
    if (committing === undefined) return void this.isDue.openUnsafe()
    if (slots.isHeld) return committing
    this.#isComputing = true
    return Effect.onExit(committing, () => {
      this.#isComputing = false
      return this.isDue.open
    })
  }

  /** Callers that wait for their writes would all come back at once, so an overlap begins with half of them. */
  #take(): Array<Job> {
    const half = Math.ceil(this.#jobs.size / 2)
    const most = this.#mayOverlap && half >= overlapMin ? half : Infinity
    const group: Array<Job> = []
    let bytes = 0
    for (const job of this.#jobs) {
      if (this.#writing.has(job)) continue
      bytes += bytesOf(job)
      if (group.length === most || (group.length > 0 && bytes > groupMaxBytes)) break
      group.push(job)
    }
    return group
  }

  #remove(job: Job): void {
    if (this.#jobs.delete(job)) this.#bytes -= bytesOf(job)
  }
}

/**
 * Sends the reads by id that begin in one turn together: a request costs much more than finding a
 * document.
 *
 * Each gets its own answer. One that is alone is an ordinary `GetDocument`, and so is each of those that
 * no node took together: a node of an earlier release takes one at a time.
 */
import type * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"
import type { ReadError } from "../../database/DatabaseError.ts"
import type { Documents, Found, ReadOptions } from "../../database/Documents.ts"
import { millisOf } from "../../millisOf.ts"
import { GetDocument, GetDocuments } from "../../database/DatabaseServices.ts"
import { CurrentRequest } from "../../rpc/RequestContext.ts"
import type { CallError } from "../CallError.ts"
import type { Call } from "./remoteDocuments.ts"
import { BatchScheduler, giveUp, isAwaited, type Operation } from "./batchScheduler.ts"

/** A node finds so many documents in less than a millisecond. */
const requestMax = 64
/** Once no node took many together, they go one by one for so long. */
const oneByOneMs = 60_000

type Failure = ReadError | CallError
type Answer = Exit.Exit<Option.Option<Found>, Failure>

interface Read extends Operation<Answer> {
  readonly id: string
}

/** Reads that ask alike. */
interface Group {
  readonly collection: string
  readonly options: ReadOptions
  /** Of the fiber that began the first one. */
  readonly context: Context.Context<never>
  /** When the request ends that they all work for. */
  readonly deadlineMs: number
  readonly untilMs: number
  readonly reads: Array<Read>
}

/** `Documents.get` of a client. */
export const make = (call: Call, nowMs: () => number): Documents<CallError>["get"] => {
  const reads = new Reads(call, nowMs)
  return (collection, id, options = none) =>
    Effect.withFiber((fiber) =>
      Effect.callback((resume) => {
        const read: Read = { id, answer: resume, abandon: undefined }
        reads.begin(fiber, collection, options, read)
        return giveUp(read)
      })
    )
}

class Reads {
  readonly #call: Call
  readonly #nowMs: () => number
  /** Those of this turn. */
  #begun: Array<Group> = []
  /** The last one of each collection. */
  readonly #open = new Map<string, Group>()
  readonly #scheduler = new BatchScheduler(
    () => this.#sendBegun(),
    () => this.#begun.length > 0
  )
  #oneByOneUntilMs = -Infinity

  constructor(call: Call, nowMs: () => number) {
    this.#call = call
    this.#nowMs = nowMs
  }

  begin(
    fiber: Fiber.Fiber<unknown, unknown>,
    collection: string,
    options: ReadOptions,
    read: Read
  ): void {
    const { deadlineMs } = fiber.getRef(CurrentRequest)
    const last = this.#open.get(collection)
    const joins =
      last !== undefined &&
      last.reads.length < requestMax &&
      last.deadlineMs === deadlineMs &&
      last.options.consistency === options.consistency &&
      last.options.maxLag === options.maxLag &&
      last.options.timeout === options.timeout
    if (joins) return void last.reads.push(read)
    const { context, currentDispatcher } = fiber
    if (this.#begun.length === 0)
      this.#scheduler.begin((task) => currentDispatcher.scheduleTask(task, 0))
    const untilMs = this.#nowMs() + millisOf(options.timeout ?? defaultTimeout)
    const group = { collection, options, context, deadlineMs, untilMs, reads: [read] }
    this.#begun.push(group)
    this.#open.set(collection, group)
  }

  #sendBegun(): void {
    const groups = this.#begun
    this.#begun = []
    this.#open.clear()
    for (const group of groups) this.#send(group, group.reads)
  }

  /** Sends those of `some`, which are of `group`, whose callers have not given up. */
  #send(group: Group, some: ReadonlyArray<Read>): void {
    const reads = some.filter(isAwaited)
    if (reads.length > 1 && this.#nowMs() >= this.#oneByOneUntilMs) this.#request(group, reads)
    else this.#sendEach(group, reads)
  }

  #sendEach(group: Group, reads: ReadonlyArray<Read>): void {
    for (const read of reads) this.#request(group, [read])
  }

  #request(group: Group, reads: ReadonlyArray<Read>): void {
    const request = Effect.runForkWith(group.context)(this.#found(group, reads))
    this.#scheduler.follow(request, reads, (exit) => this.#answer(group, reads, exit))
  }

  #found(
    { collection, options, untilMs }: Group,
    reads: ReadonlyArray<Read>
  ): Effect.Effect<ReadonlyArray<Found | null>, Failure> {
    const fresh = freshness(options)
    const timeout = untilMs - this.#nowMs()
    const ids = reads.map(({ id }) => id)
    return ids.length > 1
      ? this.#call(GetDocuments, { collection, ids, ...fresh }, { timeout })
      : Effect.map(
          this.#call(GetDocument, { collection, id: ids[0]!, ...fresh }, { timeout }),
          ({ found = null }) => [found]
        )
  }

  #answer(
    group: Group,
    reads: ReadonlyArray<Read>,
    exit: Exit.Exit<ReadonlyArray<Found | null>, Failure>
  ): void {
    if (Exit.isSuccess(exit)) {
      const all = exit.value
      for (const [at, found] of all.entries())
        reads[at]?.answer?.(Exit.succeed(Option.fromNullOr(found)))
      // All together were more than one answer holds.
      const rest = reads.slice(all.length)
      return all.length > 0 ? this.#send(group, rest) : this.#sendEach(group, rest)
    }
    const error = Option.getOrUndefined(Exit.findErrorOption(exit))
    const isOfMany = reads.length > 1 && error !== undefined && ofMany.has(error._tag)
    if (!isOfMany) for (const read of reads) read.answer?.(Exit.failCause(exit.cause))
    else {
      if (error._tag === "ServiceNotFound") this.#oneByOneUntilMs = this.#nowMs() + oneByOneMs
      this.#sendEach(group, reads.filter(isAwaited))
    }
  }
}

const none: ReadOptions = {}
const defaultTimeout = Duration.seconds(10)

/** What ends a request for many, and may not end one for each. */
const ofMany: ReadonlySet<string> = new Set([
  "ServiceNotFound",
  "VersionMismatch",
  "NotReady",
  "Draining",
  "UnknownOutcome"
])

/** As it is on the wire: a lag in milliseconds, and no field without a value. */
export const freshness = ({ consistency, maxLag }: ReadOptions) => ({
  ...(consistency !== undefined && { consistency }),
  ...(maxLag !== undefined && { maxLag: millisOf(maxLag) })
})

/** Runs a computation of the store, and loads the rows that it asks for (`@distri/store/state/Base`). */
import type { Holding } from "@distri/log/protocol/ExternalDocuments"
import { Unavailable } from "@distri/log/protocol/ReplicatedLog"
import { ScanTooLong } from "@distri/store/state/Base"
import * as Work from "@distri/store/Work"
import * as Effect from "effect/Effect"
import type { Guesses } from "./guesses.ts"
import type { Answer, Request } from "./requests.ts"

/** Answers some of the requests, and at least one. */
export type Load<E> = (requests: ReadonlyArray<Request>) => Effect.Effect<unknown, E>

export const versionGone = new Unavailable({ reason: "SnapshotGone" })
/** Ends a run that has outgrown its `holding`. `runner.ts` begins it again. */
export const noRoom = new Unavailable({ reason: "Behind" })

/** What all reads of one slot share. */
export interface SlotReads {
  readonly guesses: Guesses
  /** Set by a read that is too long for a commit, which must refuse it. */
  hasLongScan: boolean
}

let current: Run | undefined

/** The run whose step is executing. */
export const running = (): Run => {
  if (current === undefined) throw new Error("PG1: documents in PostgreSQL are read within a run")
  return current
}

/** What one computation has loaded, and what it waits for. */
export class Run {
  /** Whether it computes a commit. It then reads the latest rows, and keeps all that it loads. */
  readonly isLocked: boolean
  hasGuessed = false
  /** Whether the step has ended for lack of an answer. */
  isWaiting = false
  /** Set if the changes since its version do not fit into memory. */
  isTooOld = false
  /** If set, it has loaded this many bytes, and may load no more. */
  spentBytes: number | undefined
  holding: Holding | undefined
  /** Present if it reads for a mutation in a slot (`slots.ts`). */
  readonly slot: SlotReads | undefined

  /** The memory of the answers since the last load, the most of any earlier load, and of those that it keeps. */
  #freshBytes = 0
  #passedBytes = 0
  #keptBytes = 0
  #heldBytes = 0
  readonly #wanted = new Set<Request>()
  /** What a second attempt will ask for again. */
  readonly #kept = new Map<string, Request>()
  /** What the next steps will take. */
  readonly #passing = new Map<string, Request>()

  constructor(isLocked = false, slot?: SlotReads) {
    this.isLocked = isLocked
    this.slot = slot
  }

  /** Whether it has needed nothing but the cache. */
  get isClean(): boolean {
    return this.#passing.size === 0 && !this.hasGuessed && !this.isTooOld
  }

  /** The requests that its next load has so far. */
  get wantedCount(): number {
    return this.#wanted.size
  }

  find(key: string): Request | undefined {
    return this.#passing.get(key) ?? this.#kept.get(key)
  }

  add(key: string, request: Request): Request {
    this.#passing.set(key, request)
    return request
  }

  /** Counts the memory of an answer. */
  decoded(bytes: number): void {
    this.#freshBytes += bytes
  }

  /** Counts the documents that it holds across loads. */
  holds(bytes: number): void {
    this.#heldBytes = Math.max(this.#heldBytes, bytes)
  }

  /** A commit refuses a scan of more than `max` entries, so a slot that has made one must not commit without it. */
  exceedsScanMax(max: number): void {
    if (this.isLocked) throw new ScanTooLong("documents", max)
    if (this.slot !== undefined) this.slot.hasLongScan = true
  }

  /** If there is none yet, asks for it. */
  answerTo(request: Request): Answer | undefined {
    if (request.answer !== undefined) return request.answer
    if (this.spentBytes !== undefined) throw new ScanTooLong("bytes", this.spentBytes)
    this.#wanted.add(request)
    this.isWaiting = true
    return undefined
  }

  /** After a guess, an exception may be a consequence of it, so it ends only the attempt. */
  step<A>(next: () => Work.Work<A>): Work.Work<A | undefined> {
    const outer = current
    // oxlint-disable-next-line typescript/no-this-alias
    current = this
    this.isWaiting = false
    try {
      return Work.step(next)
    } catch (thrown) {
      if (this.hasGuessed) return undefined
      throw thrown
    } finally {
      current = outer
    }
  }

  takeWanted(): ReadonlyArray<Request> {
    const isKept = this.hasGuessed || this.isLocked
    for (const [key, request] of this.#passing) {
      if (isKept) this.#kept.set(key, request)
      if (isKept || !this.#wanted.has(request)) this.#passing.delete(key)
    }
    if (isKept) this.#keptBytes += this.#freshBytes
    else this.#passedBytes = Math.max(this.#passedBytes, this.#freshBytes)
    this.#freshBytes = 0
    const wanted = Array.from(this.#wanted)
    this.#wanted.clear()
    this.hasGuessed = false
    return wanted
  }

  /** Runs `begin` to its end. After a guess, loads what it has asked for, and begins again. */
  finish<A, E>(
    begin: () => Work.Work<A>,
    load: Load<E>,
    next: () => Work.Work<unknown> = begin
  ): Effect.Effect<A, E | Unavailable> {
    const work = this.step(next)
    if (this.isTooOld) return Effect.fail(versionGone)
    const resume = Work.isPaused(work) ? work.resume : undefined
    if (resume === undefined && !this.hasGuessed) return Effect.succeed(work as A)
    // A page of the result, which no one reports, is about as large as one load.
    const bytes = this.#freshBytes + this.#keptBytes + Math.max(this.#passedBytes, this.#heldBytes)
    if (this.holding?.fits(bytes) === false) return Effect.fail(noRoom)
    // An attempt that has guessed goes on while it can, to find its other questions.
    if (resume !== undefined && !this.isWaiting)
      return Effect.flatMap(Effect.yieldNow, () => this.finish(begin, load, resume))
    const after = this.hasGuessed ? begin : resume
    return Effect.flatMap(load(this.takeWanted()), () => this.finish(begin, load, after))
  }
}

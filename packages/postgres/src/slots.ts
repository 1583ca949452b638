/**
 * The serial order of mutations during a streak (PG86). Between two commits, the waiting mutations run one after the
 * other, each on the result of the last. Their final state becomes the rows of the next commit, without validation and
 * without a second evaluation. That commit is written only on top of the state on which they began (PG80).
 *
 * Nobody waits for a mutation that misses the cache: it loses its slot to the next one, and runs again later (PG88).
 * The exception is a mutation whose loads would be outdated by then. One of these may hold up each batch (`hold.ts`).
 */
import type { ExternalSlot, SerialOrder } from "@distri/log/protocol/ExternalDocuments"
import type { Applied } from "@distri/store/apply/apply"
import { nameOf } from "@distri/store/apply/mutations"
import type { Mutation } from "@distri/store/command/Command"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import type { LogTime } from "@distri/store/value/LogIndex"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Commit from "./commit.ts"
import type { SerialCommitter } from "./committer.ts"
import type { Follower, Head } from "./follower.ts"
import { Distrust, type Guess, Guesses } from "./guesses.ts"
import { Hold } from "./hold.ts"
import type { Prepared } from "./prepare.ts"
import type { Publisher } from "./publisher.ts"
import * as Residents from "./residents.ts"
import * as Results from "./results.ts"
import type { SlotReads } from "./run.ts"
import type { Runner } from "./runner.ts"
import type { Limits } from "./table.ts"

interface Node {
  readonly committer: SerialCommitter
  readonly follower: Follower
  readonly publisher: Publisher
  readonly runner: Runner
  readonly limits: Limits
}

/** The entries of one commit. */
interface Batch {
  readonly previous: Head
  /** The follower's state at `previous`. */
  readonly based: State
  /** The state after the last entry, with the resident collections whole. */
  state: State
  readonly entries: Array<Applied>
  readonly guesses: Array<Guess>
  readonly keys: Map<string, number>
  readonly isCommitted: Deferred.Deferred<boolean>
  bytes: number
}

interface Waiter {
  /** Takes its slot, if there is one, and runs until it pauses. */
  readonly go: () => void
  readonly isBulk: () => boolean
  /** Present if it keeps its slot while it loads. */
  readonly hold: Hold | undefined
}

/** After this long the event loop runs, and the batch usually commits. */
const sliceMs = 20
/** A slow CPU gets more slices to reach this many entries, or it would spend its time on commits. */
const [entriesMin, slicesMax] = [16, 8]
const batchMaxBytes = 4 * 1024 * 1024
const entriesMax = 512

/** `groups.ts` decides when its turn is. */
export class Slots implements SerialOrder {
  /** Called when `next` has something to do. */
  onDue = () => {}
  /** Whether a commit of this node is in progress, after which there may be a streak. */
  isCommitting = () => false
  readonly #node: Node
  /** In the order of their arrival. */
  readonly #waiters = new Set<Waiter>()
  readonly #distrust = new Distrust()
  #open: Batch | undefined
  #writing: Batch | undefined
  /** The calls of `next` for the open batch so far, and the one hold that it may have. */
  #slices = 0
  #hold: Hold | undefined
  #appended = 0
  #isStopped = false

  constructor(node: Node) {
    this.#node = node
  }

  readonly isOpen = () => this.#node.committer.nowMs() !== undefined || this.isCommitting()

  readonly guessesKeys = () => !this.#distrust.hasKeys()

  readonly awaitSlot = (isBulk: () => boolean, hasLoaded: boolean, keepsSlot = false) =>
    Effect.callback<ExternalSlot | undefined>((resume) => {
      if (this.#isStopped) return resume(Effect.undefined)
      const hold = keepsSlot ? new Hold(this.onDue) : undefined
      const go = () => resume(Effect.succeed(this.#takeSlot(hasLoaded, hold)))
      const waiter = { go, isBulk, hold }
      this.#waiters.add(waiter)
      this.onDue()
      return Effect.sync(() => this.#waiters.delete(waiter))
    })

  readonly uncommittedChanges = () =>
    (this.#open ?? this.#writing)?.entries.flatMap(({ changes }) => changes) ?? []

  get hasWaiters(): boolean {
    return this.#waiters.size > 0
  }

  /** A mutation that has paused may be appended at any time. Its batch must then commit next. */
  get hasEntries(): boolean {
    return (this.#open?.entries.length ?? 0) > 0
  }

  /** While this is true, no other slot and no commit may begin. */
  get isHeld(): boolean {
    return this.#hold?.isOn === true
  }

  /** Ends the slots of paused mutations, because another commit comes first. */
  close(): void {
    this.#open = undefined
  }

  /** Ends all waits, because `next` will not be called again. */
  stop(): void {
    const batch = this.#open
    this.#isStopped = true
    this.close()
    if (batch !== undefined) Deferred.doneUnsafe(batch.isCommitted, no)
    for (const waiter of this.#waiters) waiter.go()
  }

  /**
   * Runs the waiting mutations for one time slice, and returns their commit once the batch is complete. If one of them
   * holds up the batch, returns the time limit of that hold instead.
   */
  next(): Effect.Effect<unknown> | undefined {
    const endMs = performance.now() + sliceMs
    this.#slices += 1
    for (const waiter of this.#inTurn()) {
      if (waiter.hold && this.#hold) continue
      this.#waiters.delete(waiter)
      waiter.go()
      if (waiter.hold?.isOn) return (this.#hold = waiter.hold).limit()
      const { bytes = 0, entries = [] } = this.#open ?? {}
      if (bytes > this.#maxBytes || entries.length >= entriesMax) break
      if (performance.now() <= endMs) continue
      if (this.#isTooSmall()) return undefined
      break
    }
    this.#slices = 0
    this.#hold = undefined
    if (!this.hasEntries) return undefined
    const batch = (this.#writing = this.#open!)
    this.#open = undefined
    const writing = Effect.suspend(() =>
      this.#node.committer.write(prepare(batch), batch, this.#distrust)
    )
    return Effect.onExit(Effect.tapDefect(writing, Effect.logError), (exit) => {
      this.#writing = undefined
      return Deferred.succeed(batch.isCommitted, exit._tag === "Success" && exit.value)
    })
  }

  /** No entry waits for bulk work. */
  #isTooSmall(): boolean {
    const count = this.#open?.entries.length ?? 0
    if (count === 0 || count >= entriesMin || this.#slices >= slicesMax) return false
    return [...this.#waiters].some(({ isBulk }) => !isBulk())
  }

  /** Bulk work comes last (FA1). The oldest waiter comes first all the same, so that none starves. */
  *#inTurn(): Generator<Waiter> {
    const [oldest] = this.#waiters
    for (const waiter of this.#waiters) if (waiter === oldest || !waiter.isBulk()) yield waiter
    yield* this.#waiters
  }

  get #maxBytes(): number {
    return Math.min(batchMaxBytes, this.#node.limits.workBytes / 8)
  }

  #takeSlot(hasLoaded: boolean, hold: Hold | undefined): ExternalSlot | undefined {
    const { committer, follower, runner } = this.#node
    const nowMs = committer.nowMs()
    if (nowMs === undefined || this.#isStopped) return undefined
    if (!this.hasEntries && this.#open?.previous !== follower.head()) this.#open = this.#newBatch()
    const batch = this.#open
    if (batch === undefined) return undefined
    const { state: before } = batch
    // A key that is still not in the cache after a run has loaded its keys is a random one.
    const guesses = new Guesses(hasLoaded ? undefined : this.#distrust)
    const reads: SlotReads = { guesses, hasLongScan: false }
    const isHeldByOther = () => this.isHeld && this.#hold !== hold
    const isLost = () =>
      this.#open !== batch ||
      batch.state !== before ||
      isHeldByOther() ||
      committer.nowMs() === undefined
    const run = runner.inSlot(reads)
    const appended = this.#appended
    const isFirst = batch.entries.length === 0
    const committing = isFirst ? yes : Deferred.await(batch.isCommitted)
    return {
      before,
      time: Math.max(before.time, nowMs) as LogTime,
      run: hold?.around(run) ?? run,
      isLost,
      isOvertaken: () =>
        this.#appended !== appended || (isLost() && (!isFirst || this.hasWaiters || this.isHeld)),
      append: (mutations, applied) =>
        isLost() || reads.hasLongScan ? undefined : this.#append(mutations, applied, reads),
      confirm: () => Effect.flatMap(committing, (is) => (is ? this.#verify(reads.guesses.all) : no))
    }
  }

  /** A running build has to follow each write, for which it may need a load. */
  #newBatch(): Batch | undefined {
    const { follower, publisher } = this.#node
    const state = publisher.current()
    if (state === undefined || state.builds.some(({ _tag }) => _tag === "Running")) return undefined
    const [previous, based] = [follower.head(), follower.state()]
    const isCommitted = Deferred.makeUnsafe<boolean>()
    return {
      previous,
      based,
      state,
      entries: [],
      guesses: [],
      keys: new Map(),
      isCommitted,
      bytes: 0
    }
  }

  #append(mutations: ReadonlyArray<Mutation>, applied: Applied, { guesses }: SlotReads) {
    const batch = this.#open!
    const outcomeBytes = mutations.reduce((sum, { outcome }) => sum + outcome.length, 0)
    const bytes = Commit.bytesOf(applied.changes) + outcomeBytes
    if (bytes > this.#maxBytes) return undefined
    this.#appended += 1
    batch.bytes += bytes
    batch.state = applied.state
    batch.entries.push(applied)
    for (const guess of guesses.all) batch.guesses.push(guess)
    for (const { key, seq } of mutations)
      if (!batch.keys.has(nameOf(key))) batch.keys.set(nameOf(key), seq)
    this.onDue()
    return Deferred.await(batch.isCommitted)
  }

  /** For a mutation that leaves the serial order. */
  #verify(guesses: ReadonlyArray<Guess>): Effect.Effect<boolean> {
    if (guesses.length === 0) return yes
    const findWrong = () =>
      guesses.filter(({ range, table }) => {
        const isEmpty = table.isEmpty(range)
        if (isEmpty === undefined) table.guessed()
        return isEmpty === false
      })
    return Effect.match(this.#node.runner.run(findWrong), {
      onFailure: () => false,
      onSuccess: (wrong) => {
        for (const guess of wrong) this.#distrust.add(guess)
        return wrong.length === 0
      }
    })
  }
}

const [yes, no] = [Effect.succeed(true), Effect.succeed(false)]

const prepare = ({ based: before, entries, previous, state }: Batch): Prepared => {
  const changes = entries.flatMap((entry) => entry.changes)
  const edit = Tree.makeEdit()
  let { collections } = state
  for (const [name, collection] of Tree.entries(state.collections)) {
    if (collection.base !== undefined) continue
    const based = Tree.get(before.collections, name)!
    const isChanged = collection.version !== based.version
    const next = isChanged ? Residents.toBased(based, collection, changes) : based
    collections = Tree.set(collections, name, next, edit)
  }
  const after = { ...state, collections }
  const { rows, update } = Commit.make(previous, before, after, changes, crypto.randomUUID())
  Results.addRows(rows, Results.toRecalled([]), after)
  const committed = entries.map(({ state: { index }, ...effects }) => ({ ...effects, index }))
  return { previous, before, after, rows, update: { ...update, isFromSlots: true }, committed }
}

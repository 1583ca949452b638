/**
 * The serial order of mutations during a streak (PG86). Between two commits, the waiting mutations run one after the
 * other, each on the result of the last. Their final state becomes the rows of the next commit, without validation and
 * without a second evaluation. That commit is written only on top of the state on which they began (PG80).
 *
 * Nobody waits for a mutation that misses the cache: it loses its slot to the next one, and runs again later (PG88).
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

/** Takes its slot, if there is one, and runs until it pauses. */
type Waiter = () => void

/** After this long a batch takes no more mutations, so that the event loop runs. */
const batchMaxMs = 20
const batchMaxBytes = 4 * 1024 * 1024
const entriesMax = 512

/** `groups.ts` decides when its turn is. */
export class Slots implements SerialOrder {
  /** Called when `next` has something to do. */
  onDue = () => {}
  /** Whether a commit of this node is in progress, after which there may be a streak. */
  isCommitting = () => false
  readonly #node: Node
  /** In the order of their arrival, each with its `isBulk`. */
  readonly #waiters = new Map<Waiter, () => boolean>()
  readonly #distrust = new Distrust()
  #open: Batch | undefined
  #writing: Batch | undefined
  #appended = 0
  #isStopped = false

  constructor(node: Node) {
    this.#node = node
  }

  readonly isOpen = () => this.#node.committer.nowMs() !== undefined || this.isCommitting()

  readonly guessesKeys = () => !this.#distrust.hasKeys()

  readonly awaitSlot = (isBulk: () => boolean, hasLoaded: boolean) =>
    Effect.callback<ExternalSlot | undefined>((resume) => {
      if (this.#isStopped) return resume(Effect.undefined)
      const waiter = () => resume(Effect.succeed(this.#takeSlot(hasLoaded)))
      this.#waiters.set(waiter, isBulk)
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
    for (const waiter of this.#waiters.keys()) waiter()
  }

  /** Runs the waiting mutations, and returns their commit, if they have left any entries. */
  next(): Effect.Effect<unknown> | undefined {
    const endMs = performance.now() + batchMaxMs
    for (const waiter of this.#inTurn()) {
      this.#waiters.delete(waiter)
      waiter()
      const { bytes = 0, entries = [] } = this.#open ?? {}
      if (bytes > this.#maxBytes || entries.length >= entriesMax || performance.now() > endMs) break
    }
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

  /** Bulk work comes last (FA1). The oldest waiter comes first all the same, so that none starves. */
  *#inTurn(): Generator<Waiter> {
    const [oldest] = this.#waiters.keys()
    for (const [waiter, isBulk] of this.#waiters) if (waiter === oldest || !isBulk()) yield waiter
    yield* this.#waiters.keys()
  }

  get #maxBytes(): number {
    return Math.min(batchMaxBytes, this.#node.limits.workBytes / 8)
  }

  #takeSlot(hasLoaded: boolean): ExternalSlot | undefined {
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
    const isLost = () =>
      this.#open !== batch || batch.state !== before || committer.nowMs() === undefined
    const appended = this.#appended
    const committing = batch.entries.length === 0 ? yes : Deferred.await(batch.isCommitted)
    return {
      before,
      time: Math.max(before.time, nowMs) as LogTime,
      run: runner.inSlot(reads),
      isLost,
      isOvertaken: () => this.#appended !== appended,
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

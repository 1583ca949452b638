/**
 * The transaction of one run of a mutation or consumer. Start reading at `write`.
 *
 * Each write is applied at once to a private draft of the database, so the handler can catch its error and read its
 * effect. On the leader, that draft usually becomes the next state (`database/node/replica/speculation.ts`).
 *
 * Otherwise every node validates what the handler has read, and then applies the recorded writes (optimistic
 * concurrency control, `store/apply/conflicts.ts`). A handler may pause at any time, so its reads are always recorded.
 *
 * **Gotchas**
 *
 * A handler's fibers may pause or be interrupted anywhere. So a write holds a lock and changes a copy of the draft,
 * which it publishes only after all checks have passed.
 *
 * The steps of a write run when they are called, unless they have to wait. So call a step only to run it at once.
 */
import * as Context from "effect/Context"
import type * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { applyOperation } from "@distri/store/apply/apply"
import { type ReadResult, runRead } from "@distri/store/apply/conflicts"
import { type Draft, getCollection } from "@distri/store/apply/Draft"
import type { Read } from "@distri/store/command/Command"
import type { Refused } from "@distri/store/command/Refusal"
import * as Validate from "@distri/store/command/validate"
import { isSearch } from "@distri/store/query/Selection"
import type { State, Stored } from "@distri/store/state/State"
import { isId } from "@distri/store/value/Canonical"
import { copy } from "@distri/store/value/Copy"
import * as Work from "@distri/store/Work"
import { inMutation, Isolation } from "@distri/rpc/calls/isolation"
import { withIds } from "@distri/database/caller/withIds"
import type { Any } from "@distri/database/collection/schema/Definition"
import { storedDefinition } from "@distri/database/collection/createCollection"
import { checkTarget } from "@distri/database/collection/schema/impossibleId"
import { suppliedBy } from "@distri/database/collection/upgrades/supplied"
import type { FunctionHost } from "@distri/database/node/FunctionHost"
import { findLacking } from "@distri/database/node/missingIndexes"
import { isSystemCollection } from "@distri/database/node/replica/systemCollections"
import type { Slot } from "@distri/database/node/replica/speculation"
import { Redirect } from "@distri/rpc/request/RequestContext"
import { Overloaded } from "@distri/rpc/request/RpcError"
import type { Rules } from "../access/rules.ts"
import type { Candidates, Corrected } from "../upgrades/missingDefaults.ts"
import { mayNeed, type Reader } from "../upgrades/reads.ts"
import { DbRead } from "../DbRead.ts"
import { type DbError, type DbOperation, DbWrite } from "../DbWrite.ts"
import type { Returned } from "../dbWrites.ts"
import type { Sent } from "../files/attach.ts"
import * as Limits from "../limits.ts"
import type { Meter } from "../meter.ts"
import type { Run } from "../run/ownRun.ts"
import { makeDbRead, makeRules } from "../run/reads.ts"
import { Cascades } from "../references/storage.ts"
import type { Source } from "../stored/scan.ts"
import * as Access from "./access.ts"
import {
  type Applied,
  applyToCopy,
  copyOf,
  errorOf,
  type OwnDraft,
  validate,
  type Write
} from "./apply.ts"
import type { RecordedRead, RecordedWrite } from "./batch.ts"
import * as Collisions from "./collisions.ts"
import * as Corrections from "./corrections.ts"
import * as Files from "./files.ts"
import { readerOf } from "./reader.ts"
import { ReadLog } from "./ReadLog.ts"
import * as References from "./references.ts"
import * as RequiredMembers from "./requiredMembers.ts"
import type { Output } from "./triggerOutputs.ts"
import * as Triggers from "./triggers.ts"
import { WriteLimits } from "./WriteLimits.ts"
import { eagerly, WriteLock } from "./WriteLock.ts"

export interface Options {
  readonly random: SecureRandom.SecureRandom["Service"]
  /** The caller's payload and user. A consumer has no caller. */
  readonly sent?: Sent
  /** Whether the draft is that of a slot in the leader's serial order. */
  readonly hasSlot?: boolean
  /** Present if that slot is an engine's. */
  readonly external?: Slot["external"]
  /** Interrupts the handler after the first read for which it returns true. */
  readonly stopAt?: ((read: Read, tx: Transaction) => boolean) | undefined
}

/** Provided only to an operator's writes, and to the steps of a large cascade. */
export const CurrentTransaction = Context.Service<Transaction>("@distri/core/CurrentTransaction")

export class Transaction {
  readonly run: Run
  readonly host: FunctionHost
  readonly meter: Meter
  readonly options: Options
  readonly reader: Reader
  readonly rules: Rules | undefined
  readonly writeLimits = new WriteLimits()

  /** The database before the first write. */
  readonly snapshot: State
  /** The database with the writes so far. A write replaces the draft, and never modifies it. */
  draft: OwnDraft
  readonly readLog = new ReadLog()
  readonly writes: Array<RecordedWrite> = []
  /** The documents that the writes have changed, in order. */
  readonly changes: Draft["changes"] = []
  /** The collections that exist only in the draft. A commit cannot validate reads of them. */
  missingCollections: Set<Any> | undefined
  missingOutputs: Array<Output> | undefined

  /** The read at which `stopAt` interrupted the handler. */
  stoppedAt: Read | undefined
  isAbandoned = false
  /** Set if the transaction was abandoned for lack of memory. */
  overloaded: Overloaded | undefined
  /** The candidates of a read that aborted because too many of them lack their defaults. */
  uncorrectable: Candidates | undefined

  // The state that the steps of `write` keep between writes. Each is created at its first use.
  corrected: Corrected | undefined
  references: References.Usage | undefined
  losses: RequiredMembers.Losses | undefined
  files: Files.Usable | undefined
  mayReadFiles: boolean | undefined

  #triggerQueue: Triggers.TriggerQueue | undefined
  readonly #lock = new WriteLock()
  /** Maps the ids of documents that were read alone to their collections. */
  readonly #readIds = new Map<string, string>()
  /** The collections that `open` has found usable. */
  readonly #opened: Array<Any> = []
  #searchCount = 0
  #shortWorkLeft = Work.stepCost
  #aborted: Exit.Exit<never> | undefined
  #hasEnded = false
  /** Whether the last write, and so its cascade, is a correction. */
  #isCorrecting = false

  constructor(run: Run, draft: Draft, options: Options) {
    const { uncounted = new Map() } = draft as Partial<OwnDraft>
    run.mayWrite = true
    this.run = run
    this.host = run.host
    this.meter = run.meter
    this.options = options
    this.snapshot = draft.state
    this.draft = { ...draft, updatedBytes: 0, isLarge: false, uncounted }
    this.reader = readerOf(this)
    this.rules = makeRules(run, this.reader)
  }

  get reads(): ReadonlyArray<RecordedRead> {
    return this.readLog.all
  }

  get triggerQueue(): Triggers.TriggerQueue {
    return (this.#triggerQueue ??= new Triggers.TriggerQueue(this))
  }

  /** The collections whose growth needs no room in a full database. */
  get exemptFromLimits(): ReadonlySet<string> | undefined {
    return this.#triggerQueue?.followersOfDeletes
  }

  /** Whether it has a slot, which a pause would cost it. */
  get #isSerial(): boolean {
    return this.options.hasSlot === true && !this.run.hasPaused
  }

  /** With an engine, a hash may need a load, and so cannot be computed later. */
  get #skipsHash(): boolean {
    return this.#isSerial && !this.host.isExternal
  }

  /** Runs `handler` in `context`, with `db` bound to this transaction. */
  provide<A, E>(handler: Effect.Effect<A, E>, context: Context.Context<never>) {
    const read = makeDbRead(this.run, this.reader, this.rules, (definition, result) =>
      Files.noteResult(this, definition, result)
    )
    const withReads = Context.add(Context.add(context, Isolation, inMutation), DbRead, read)
    const withDb = Context.add(withReads, DbWrite, this.write.bind(this))
    const isOwn =
      this.meter.name === Triggers.cascadeService || Context.get(context, Triggers.Operator)
    return Effect.setContext(
      handler,
      isOwn ? Context.add(withDb, CurrentTransaction, this) : withDb
    )
  }

  /** Serves a write of `db`. The methods below are its steps, in order. */
  write(definition: Any, given: DbOperation, isCopy = false): Effect.Effect<Returned, DbError> {
    const runsTriggers = this.host.triggers.isReachedFrom(definition.collection)
    return this.#write(definition, given, isCopy, runsTriggers)
  }

  /** Leaves the triggers in their queue, for the caller to run. */
  writeInTrigger(definition: Any, given: DbOperation): Effect.Effect<Returned, DbError> {
    return this.#write(definition, given, /* isCopy */ false, /* runsTriggers */ false)
  }

  #write(definition: Any, given: DbOperation, isCopy: boolean, runsTriggers: boolean) {
    const rejection = this.run.checkUse(definition, "write")
    if (rejection) return rejection
    const operation = isCopy ? given : copy(given)
    const writing = this.#lock.run(() => this.#authorizeAndStore(definition, operation))
    return this.run.trackWrite(runsTriggers ? this.triggerQueue.after(writing) : writing)
  }

  /** Stores what an unfinished cascade will do to a document, as a write of it would first. */
  correct(definition: Any, id: string): Effect.Effect<unknown> {
    const operation = { _tag: "DeleteDocument", collection: definition.collection, id } as const
    const upgrade = () => Corrections.upgrade(this, { definition, operation })
    const correcting = this.#lock.run(function* () {
      return yield* upgrade()
    })
    return correcting.pipe(Effect.catch(this.abort))
  }

  *#authorizeAndStore(definition: Any, given: DbOperation): Effect.fn.Return<Returned, DbError> {
    let operation = (yield* withIds(this.options.random, given)) as DbOperation
    const rejection = this.open(definition)
    if (rejection) return yield* rejection
    const parsed = validate(this, operation)
    if (parsed instanceof Error) return yield* this.abort(parsed)
    if (this.host.triggers.of(definition.collection))
      operation = Triggers.withFixedTime(this, operation)
    // A pause costs it its slot, so that its commit can be delayed. To wait here would age its snapshot.
    if (definition.declaredBound && this.#isSerial)
      yield* this.host.throttle?.delayOf(operation as never, 4) ?? Effect.void
    const permitting = this.rules?.permitFor(definition)
    const permit = permitting && (yield* permitting)
    const notFound = checkTarget(operation)
    if (notFound) return yield* notFound
    if (permit) {
      const authorizing = Access.authorize(this, definition, operation, permit)
      operation = yield* Collisions.hide(this, { definition, operation, permit }, authorizing)
    }

    let write: Write = { definition, operation, permit, parsed }
    if (mayNeed(this.host, definition))
      write = yield* Collisions.hide(this, write, Corrections.upgrade(this, write))

    const storing = References.storePastOrphans(this, write)
    const result = yield* Collisions.hide(this, write, storing)
    this.rules?.invalidate(definition, operation)
    Files.noteResult(this, definition, result)
    return result
  }

  /** Stores an authorized write, or a correction that must precede it. The caller holds the lock. */
  store(write: Write): Effect.Effect<Returned, DbError> {
    return eagerly(this.#applyAndCheck(write))
  }

  *#applyAndCheck(write: Write): Effect.fn.Return<Returned, DbError> {
    const { definition, permit } = write
    if (References.needsMarker(this, definition)) yield* this.open(Cascades) ?? Effect.void
    if (definition.requiredMember) yield* RequiredMembers.readTarget(this, write)
    // A write by id reads nothing, but its triggers depend on the document.
    if (this.host.triggers.of(definition.collection) && "id" in write.operation) {
      const { collection, id } = write.operation
      if (!this.hasRead(collection, id)) yield* this.get(collection, id)
    }
    const applied = yield* applyToCopy(this, write, Files.areWrittenBy(write))

    // If a check fails, the copy is discarded.
    let walk: References.Walk
    if (!write.isCorrection) {
      if (permit) yield* Access.checkResult(this, applied)
      if (suppliedBy(definition)) yield* Corrections.checkUniqueKeys(this, applied)
      if (References.mayBreak(this, applied)) walk = yield* References.check(this, applied)
      if (RequiredMembers.mayRemove(this, applied)) yield* RequiredMembers.deferCheck(this, applied)
    }

    const followUps: Array<() => Effect.Effect<unknown>> = []
    if (References.mayCascade(this, applied))
      followUps.push(() => References.cascade(this, applied, walk))
    if (applied.hasFiles) followUps.push(() => Files.attach(this, applied))
    if (isSystemCollection(definition.collection))
      followUps.push(() => Files.checkPayload(this, applied))

    this.#isCorrecting = write.isCorrection === true
    // A published write must not commit without its cascade and its files.
    yield* followUps.length === 0
      ? this.#publish(applied)
      : runUninterruptibly([() => this.#publish(applied), ...followUps])
    return applied.result
  }

  /** Stores a consequence of the current write, such as its cascade. No rules or checks apply. */
  storeUnchecked(
    definition: Any,
    operation: DbOperation,
    isCascade = true
  ): Effect.Effect<void, DbError> {
    return Effect.suspend(() =>
      Effect.flatMapEager(applyToCopy(this, { definition, operation }), (it) =>
        this.#publish(it, isCascade)
      )
    )
  }

  #publish(applied: Applied, isCascade = false): Effect.Effect<void> {
    const { definition, draft, recorded } = applied
    if (this.#hasEnded) return usedAfterEnd()
    const unknown = Triggers.checkKnown(this, definition)
    if (unknown) return this.abort(unknown)
    if (this.host.triggers.of(definition.collection))
      this.triggerQueue.add(applied, isCascade, this.#isCorrecting)
    this.draft = draft
    for (const write of recorded) this.writes.push(write)
    for (const change of draft.changes) this.changes.push(change)
    const excess = this.writeLimits.add(this, recorded)
    return excess ? this.abort(excess) : Effect.void
  }

  /** Searches the documents as they are stored, without rules, and records the read. */
  read(query: Read, limit: Limits.Limit): Effect.Effect<ReadResult> {
    const { draft, host, meter } = this
    const position = this.writes.length
    const action = query.count === true ? "count" : "find"
    const skipsHash = this.#skipsHash && action === "find"
    const search = () =>
      host.observe(action, draft.state, query, () => runRead(draft, query, skipsHash))
    return Effect.flatMapEager(this.runWork(search), (result) => {
      if (result._tag === "TooManyMatches") return this.abort(Limits.errorOf(meter.name, limit))
      meter.noteLists(query)
      if (result._tag === "ReadResult") meter.noteMatches(query, limit, result.matches.length)
      return this.#record(query, position, result, skipsHash ? draft : undefined)
    })
  }

  /** Like `read`, but opens the collection first, and returns only the matches. */
  select(
    definition: Any,
    query: Read,
    limit = Limits.matches
  ): Effect.Effect<ReadonlyArray<Stored>> {
    return this.open(definition) ?? Effect.mapEager(this.read(query, limit), (it) => it.matches)
  }

  /** Makes the commit validate how many of these documents exist. */
  dependOnCount(definition: Any, $in: ReadonlyArray<string>): Effect.Effect<unknown> {
    const query = { collection: definition.collection, filter: { _id: { $in } }, count: true }
    // A few ids make a valid read, so a serial run can leave the counting to its read log.
    if (!this.#skipsHash || $in.length > 100) return this.select(definition, query)
    return (
      this.open(definition) ?? this.#record(query, this.writes.length, notYetCounted, this.draft)
    )
  }

  /** Like `read`, for one id. */
  get(collection: string, id: string): Effect.Effect<Stored | undefined> {
    // No document can ever have an invalid id, so there is nothing to validate.
    if (!isId(id)) return Effect.undefined
    const query = { collection, filter: { _id: id } }
    const { draft } = this
    const position = this.writes.length
    const skipsHash = this.#skipsHash
    const result = Effect.flatMapEager(
      this.runShortWork(collection, () => runRead(draft, query, skipsHash)),
      (read) => this.#record(query, position, read, skipsHash ? draft : undefined)
    )
    return Effect.mapEager(result, ({ matches }) => matches[0])
  }

  /** Records a count that was taken elsewhere, as of the snapshot. */
  dependOn({ hash, position, ...query }: RecordedRead): Effect.Effect<unknown> {
    return this.#record(query, position, { _tag: "ReadResult", matches: [], hash })
  }

  /** If true, the commit already fails when that document changes. False negatives are possible. */
  hasRead(collection: string, id: string): boolean {
    return this.#readIds.get(id) === collection
  }

  /** `unhashed` is the draft of a read that has skipped its hash. */
  #record(
    query: Read,
    position: number,
    result: ReadResult | Refused,
    unhashed?: Draft
  ): Effect.Effect<ReadResult> {
    if (this.#hasEnded) return usedAfterEnd()
    if (result._tag !== "ReadResult") return this.abort(errorOf(result))
    const { meter, readLog } = this
    const { hash, matches } = result
    const overloaded = meter.hold(matches)
    if (overloaded) return this.abandon(overloaded)
    if (unhashed) readLog.addUnhashed({ query, position, draft: unhashed, matches })
    else readLog.add(query, position, hash)
    if (matches.length === 1) this.#readIds.set(matches[0]!.document._id, query.collection)
    if (isSearch(query)) this.#searchCount += 1
    const excess =
      meter.check(Limits.reads, readLog.queries.length) ??
      meter.check(Limits.searches, this.#searchCount)
    if (excess) return this.abort(excess)
    if (!this.options.stopAt?.(query, this)) return Effect.succeed(result)
    this.stoppedAt ??= query
    // A forked fiber continues, because the handler may wait for it without noticing its interruption.
    return Effect.withFiber((fiber) =>
      fiber === meter.fiber ? Exit.interrupt() : Effect.succeed(result)
    )
  }

  /** Creates the collection in the draft if it is missing. Returns a defect if the collection cannot be used. */
  open(definition: Any): Effect.Effect<never> | undefined {
    if (this.#opened.includes(definition)) return undefined
    this.host.onUse(definition)
    if (!this.host.references.knows(definition)) return this.abort(unlisted(definition))
    const lacking = findLacking(this.host, definition, /* mayWrite */ true)
    if (lacking !== undefined) return this.abort(lacking)
    if (getCollection(this.draft, definition.collection) !== undefined)
      return void this.#opened.push(definition)
    const creation = { _tag: "CreateCollection", ...storedDefinition(definition) } as const
    const draft = copyOf(this.draft)
    const result = Validate.check(creation) ?? Work.finish(applyOperation(draft, creation))
    if (result._tag !== "Written") return this.abort(errorOf(result))
    this.draft = draft
    ;(this.missingCollections ??= new Set()).add(definition)
    return undefined
  }

  /** Gives access to a draft without recording any read. */
  source({ state, uncounted } = this.draft): Source {
    const { hasSlot } = this.options
    const run: Source["run"] = (work) => this.runWork(work)
    return { host: this.host, state, run, isForLog: true, uncounted, hasSlot }
  }

  runWork<A>(begin: () => Work.Work<A>): Effect.Effect<A> {
    const running = this.host.run(begin, this.meter.task, this.options.external ?? this.#isSerial)
    return this.meter.track(Effect.catchEager(running, (error) => this.abandon(error)))
  }

  /** Runs without a pause, unless an engine stores the collection. Only each step's worth of such work asks for time. */
  runShortWork<A>(collection: string, begin: () => Work.Work<A>): Effect.Effect<A> {
    if (this.host.isExternal && getCollection(this.draft, collection)?.base !== undefined)
      return this.runWork(begin)
    if (this.#shortWorkLeft > 0) return Effect.succeed(this.#finish(begin))
    this.#shortWorkLeft = Work.stepCost
    const charging = this.runWork(() => Work.spend(Work.stepCost))
    return Effect.mapEager(charging, () => this.#finish(begin))
  }

  #finish<A>(begin: () => Work.Work<A>): A {
    const counted = () => {
      const work = begin()
      this.#shortWorkLeft = Work.budgetLeft() - callCost
      return work
    }
    return Work.finish(Work.step(counted, this.#shortWorkLeft))
  }

  /** Fails the transaction with a defect, even if the handler catches that defect. */
  readonly abort = (error: unknown): Effect.Effect<never> => (this.#aborted ??= Exit.die(error))

  /** Aborts without an outcome because this node cannot load documents, so that another node can take over. */
  abandon(error: Error): Effect.Effect<never> {
    if (error instanceof Overloaded) this.overloaded = error
    this.isAbandoned = true
    return (this.#aborted = Exit.die(new Redirect(error.message, /* started */ false)))
  }

  /** Rejects further reads and writes. Returns the handler's exit, unless the transaction has aborted. */
  end<A, E>(exit: Exit.Exit<A, E>): Exit.Exit<A, E> {
    this.#hasEnded = true
    const unfinished = Exit.isSuccess(exit) && this.#triggerQueue?.findUnfinished()
    if (unfinished) void this.abort(unfinished)
    return this.#aborted ?? exit
  }

  /** The documents whose missing defaults should be stored before the handler runs again (DB84). */
  missingDefaults(exit: Exit.Exit<unknown, unknown>): Candidates | undefined {
    // A failure of the handler itself, such as the end of a dry run, commits no corrections.
    const hasFailedItself = exit._tag === "Failure" && !this.#aborted
    return this.uncorrectable ?? (hasFailedItself ? undefined : this.corrected?.excess)
  }
}

/** What a call by id costs beside its `Work`. */
const callCost = 512

const notYetCounted: ReadResult = { _tag: "ReadResult", matches: [], hash: 0 }

const runUninterruptibly = (steps: ReadonlyArray<() => Effect.Effect<unknown>>) =>
  Effect.uninterruptible(Effect.forEach(steps, Effect.suspend, { discard: true }))

const unlisted = ({ collection, declaredBound }: Any) =>
  new Error(
    `${collection} has ${declaredBound ? "the option keep" : "references"}, which this node does not know; list it in the option collections`
  )

const usedAfterEnd = () =>
  Effect.die(new Error("the mutation has ended; do not use db in a fiber that outlives it"))

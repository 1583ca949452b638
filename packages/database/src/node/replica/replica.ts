/**
 * This node's replica: its copy of the database, whatever its role in the log. One fiber applies committed
 * log entries and publishes each new state.
 *
 * If continuing would make this node diverge from the others, the fiber stops and logs the remedy. The last
 * state stays readable, and writes are rejected.
 *
 * A replica that has diverged already is *condemned*: it serves nothing until `integrity/` replaces its state.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as FiberHandle from "effect/FiberHandle"
import * as Option from "effect/Option"
import * as Schedule from "effect/Schedule"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import type { Applied, AppliedBatch, Entry } from "@distri/store/apply/apply"
import type { LargeSearch } from "@distri/store/apply/Draft"
import type { Command } from "@distri/store/command/Command"
import * as CommandCodec from "@distri/store/command/CommandCodec"
import type { Result } from "@distri/store/command/Result"
import * as Snapshot from "@distri/store/snapshot/Snapshot"
import type { State } from "@distri/store/state/State"
import type { IndexCache } from "@distri/store/snapshot/IndexCache"
import { type LogIndex, next } from "@distri/store/value/LogIndex"
import type { Change, Dropped } from "@distri/store/watch/Change"
import * as Work from "@distri/store/Work"
import { Halt } from "@distri/rpc/base/Halt"
import type { ExternalDocuments } from "@distri/log/protocol/ExternalDocuments"
import {
  consume,
  Corrupt,
  entryBytes,
  type EntryHandler,
  type LogEntry,
  ReplicatedLog,
  type SnapshotRef,
  type Unavailable
} from "@distri/log/protocol/ReplicatedLog"
import { background, Task } from "@distri/rpc/admission/task"
import * as Timeshare from "@distri/rpc/admission/timeshare"
import * as Sha256 from "@distri/rpc/base/sha256"
import { CurrentStart, describeShare, type Step } from "@distri/rpc/base/StartProgress"
import type { Overloaded } from "@distri/rpc/request/RpcError"
import * as Pacer from "../../caller/pacer.ts"
import { type AppliedState, makeAppliedState } from "./appliedState.ts"
import * as IndexCaches from "./indexCaches.ts"
import { Checkpoints } from "./checkpoints.ts"
import { type Slot, Speculation } from "./speculation.ts"

/** Receives changes before the state that contains them is published. */
export interface ChangeListener {
  readonly push: (index: LogIndex, changes: ReadonlyArray<Change | Dropped>) => void
  /** Called when the replica is restored from the snapshot at `index`. */
  readonly reset: (index: LogIndex, collections: State["collections"]) => void
  /** Called for each write by filter that has examined many documents. */
  readonly searched?: (search: LargeSearch, timeMs: number) => void
}

export interface Replica extends AppliedState {
  /** A counter that grows while entries or a snapshot are applied, even within one long entry. */
  readonly progress: () => number
  /** The result of a recently applied entry. */
  readonly resultAt: (index: LogIndex) => Result | undefined
  /** Caches the decoded form of bytes that are about to be appended, to avoid decoding them twice. */
  readonly cacheDecoded: (data: Uint8Array, command: Command) => void
}

/** A replica that applies the log itself, as opposed to one whose engine keeps the documents. */
export interface OwnReplica extends Replica {
  readonly checkpoints: Checkpoints
  readonly speculation: Speculation
  /** Counts the calls of `replace`. */
  readonly generation: () => number
  readonly stopApplying: Effect.Effect<void>
  /** After `stopApplying`: continues from `state`, which is of a later version, and serves again. */
  readonly replace: (state: State) => Effect.Effect<void>
}

/** For continuous backup: gets each state before it is published, with the entries that led to it. */
export const CurrentTail = Context.Reference<
  | {
      readonly push: (entries: ReadonlyArray<LogEntry>, state: State) => void
      readonly reset: (state: State) => void
    }
  | undefined
>("@distri/core/database/CurrentTail", { defaultValue: () => undefined })

/** For tests: gets each entry whose result the leader has computed before the commit, with the preceding state. */
export const OnAdopted = Context.Reference<
  ((before: State, entry: LogEntry, adopted: Applied) => void) | undefined
>("@distri/core/database/OnAdopted", { defaultValue: () => undefined })

export const isOwn = (replica: Replica): replica is OwnReplica => "replace" in replica

/**
 * Starts the apply fiber. `onApplied` is called after each batch, and its effect runs before the next batch.
 * `bytes` is the size of the batch's entries, and `pauses` is how often the batch yielded to other fibers.
 */
export const make = Effect.fnUntraced(function* (
  listener: ChangeListener,
  onApplied: (state: State, bytes: number, pauses: number) => Effect.Effect<unknown> | undefined
): Effect.fn.Return<Replica, never, ReplicatedLog | Halt | Scope.Scope> {
  const log = yield* ReplicatedLog
  // When a fiber waits for an index, `hurry` requests the leader's commit index without the usual delay.
  const appliedState = yield* makeAppliedState(log.hurry)
  if (log.documents !== undefined) return yield* follow(log.documents, listener, appliedState)
  const pacer = yield* Pacer.make
  const results = makeRecentResults()
  const decodedCommands = new WeakMap<Uint8Array, Command>()
  const checkpoints = new Checkpoints()
  const [tail, onAdopted] = [yield* CurrentTail, yield* OnAdopted]
  const speculation = yield* makeSpeculation(appliedState, pacer, decodedCommands)

  /** Applies a batch. May return an effect that must finish before the next batch. */
  const applyBatch = (entries: ReadonlyArray<LogEntry>) => {
    const before = appliedState.current()
    const adopted = speculation.resultsOf(entries)
    adopted.forEach((it, at) => onAdopted?.(adopted[at - 1]?.state ?? before, entries[at]!, it))
    const { issue, supported } = decodeAll(entries.slice(adopted.length), decodedCommands)
    const bytes = bytesOf(entries)
    const stopIfUnsupported =
      issue === undefined ? undefined : logAndStop(appliedState, "Unsupported", issue)
    const finishBatch = ({ applied, state }: AppliedBatch, pauses: number) => {
      const effects = recordApplied(entries, applied, results, listener)
      tail?.push(issue === undefined ? entries : entries.slice(0, applied.length), state)
      appliedState.publish(state)
      const followUp = stopIfUnsupported ?? onApplied(state, bytes, pauses)
      if (followUp !== undefined) effects.push(followUp)
      return effects.length === 0 ? undefined : Effect.all(effects, { discard: true })
    }
    const startApply = () => checkpoints.apply(before, adopted, supported)
    // Decoding a large batch has used up a step of work, so the fiber yields before it applies the batch.
    const work = bytes > Work.stepCost ? new Work.Paused(startApply) : pacer.slice(startApply)
    if (!Work.isPaused(work)) return finishBatch(work, 0)
    // A batch arrives in an I/O callback, after which the first yield returns before any timer or socket is served.
    return Effect.flatMap(
      Effect.andThen(Effect.yieldNow, runToEnd(pacer, work)),
      ({ pauses, result }) =>
        Effect.andThen(finishBatch(result, pauses) ?? Effect.void, Effect.yieldNow)
    )
  }

  const jumpTo = (state: State) => {
    speculation.discard()
    tail?.reset(state)
    listener.reset(state.index, state.collections)
    appliedState.publish(state)
  }
  const applyLog = yield* makeApplyLog(appliedState, pacer, applyBatch, jumpTo)
  const applying = yield* FiberHandle.make()
  const startApplying = FiberHandle.run(applying, applyLog, { startImmediately: false })
  yield* startApplying
  let generation = 0
  const replica: OwnReplica = {
    ...appliedState,
    progress: pacer.sliceCount,
    resultAt: results.at,
    cacheDecoded: (data: Uint8Array, command: Command) => void decodedCommands.set(data, command),
    checkpoints,
    speculation,
    generation: () => generation,
    stopApplying: FiberHandle.clear(applying),
    replace: (state: State) =>
      Effect.suspend(() => {
        generation += 1
        checkpoints.clear()
        jumpTo(state)
        appliedState.acquit()
        return Effect.asVoid(startApplying)
      })
  }
  return replica
})

const makeSpeculation = Effect.fnUntraced(function* (
  replica: AppliedState,
  pacer: Pacer.Pacer,
  decodedCommands: WeakMap<Uint8Array, Command>
) {
  const { tail = () => undefined } = yield* ReplicatedLog
  const timeshare = yield* Timeshare.ofNode
  return new Speculation({
    tail,
    replica,
    decode: (entry) => decodeAll([entry], decodedCommands).supported[0],
    // A mutation that applies the entries of others must not be charged for them.
    slice: (begin) => timeshare.run(new Task(background, "Distri"), () => pacer.slice(begin))
  })
})

const logAndStop = ({ stop }: AppliedState, reason: Unavailable["reason"], detail: string) =>
  Effect.andThen(Effect.logError(stopMessage(reason, detail)), stop(reason))

/** Returns the loop that applies the log from the current state on, until the replica stops. */
const makeApplyLog = Effect.fnUntraced(function* (
  appliedState: AppliedState,
  pacer: Pacer.Pacer,
  applyBatch: EntryHandler<Unavailable>,
  jumpTo: (state: State) => void
) {
  const log = yield* ReplicatedLog
  const halt = yield* Halt
  let isFirstRestore = true
  const load = Effect.fnUntraced(function* (snapshot: SnapshotRef, cache?: IndexCache) {
    const decoder = Snapshot.makeDecoder(Sha256.make, cache)
    const decoding = decodeSnapshot(pacer, log.snapshots.read(snapshot), decoder)
    const step = () => loadingStep(decoder, snapshot.bytes)
    yield* (yield* CurrentStart).during(step, Effect.map(decoding, jumpTo))
  })
  /** Restores the latest snapshot, if it is ahead of the replica. */
  const restore = Effect.gen(function* () {
    const latest = yield* log.snapshots.latest
    const { index } = yield* appliedState.state
    if (Option.isNone(latest) || latest.value.index <= index) return
    if (!isFirstRestore) return yield* load(latest.value)
    isFirstRestore = false
    yield* IndexCaches.loadWith(log, pacer, (cache) => load(latest.value, cache))
  }).pipe(
    Effect.tapErrorTag("Corrupt", ({ message }) =>
      // Its bytes are as they were written, so no retry helps. Earlier releases wrote damaged states too.
      message.endsWith(Snapshot.digestDiffers)
        ? Effect.sync(() => appliedState.condemn("its snapshot was written from a damaged state"))
        : Effect.logError(`${message}; retrying`)
    ),
    retryWithBackoff
  )

  return Effect.gen(function* () {
    yield* restore
    const { index } = yield* appliedState.state
    yield* consume(log, next(index), applyBatch)
  }).pipe(
    // The next entries were compacted away. Loop to restore the snapshot that covers them.
    Effect.catchTag("Compacted", () => Effect.void),
    Effect.forever,
    Effect.catchTags({
      LogRegressed: ({ _tag, message }) => logAndStop(appliedState, _tag, message),
      WrongCluster: ({ _tag, theirs }) =>
        logAndStop(appliedState, _tag, `the log belongs to the cloud "${theirs}"`),
      Unavailable: ({ reason }) => appliedState.stop(reason)
    }),
    // A defect of this fiber stops the whole node. An error has stopped only the replica, above.
    halt.guard,
    Effect.ignore
  )
})

/** The engine has applied the entries. */
const follow = Effect.fnUntraced(function* (
  documents: ExternalDocuments,
  listener: ChangeListener,
  appliedState: AppliedState
) {
  const { guard } = yield* Halt
  yield* documents.follow({ ...listener, publish: appliedState.publish }).pipe(
    Effect.catch(({ reason }) => appliedState.stop(reason)),
    guard,
    Effect.ignore,
    Effect.forkScoped({ startImmediately: true })
  )
  const { cacheDecoded, resultAt } = documents
  return { ...appliedState, progress: () => appliedState.current().index, resultAt, cacheDecoded }
})

const bytesOf = (entries: ReadonlyArray<LogEntry>) =>
  entries.reduce((sum, { data }) => sum + entryBytes(data), 0)

/** Records the entries' results and passes their changes to `listener`. Returns effects that log defects. */
const recordApplied = (
  entries: ReadonlyArray<Entry>,
  applied: AppliedBatch["applied"],
  results: RecentResults,
  listener: ChangeListener
) => {
  const effects: Array<Effect.Effect<unknown, Unavailable>> = []
  for (const [offset, { changes, defect, largeSearches, result }] of applied.entries()) {
    const { index, time } = entries[offset]!
    // The store has refused this entry with `ApplyFailed`, as it does on every node of this release.
    if (defect !== undefined)
      effects.push(Effect.logError(`applying entry ${index} hit a bug in this release`, defect))
    if (result !== undefined) results.put(index, result)
    if (changes.length > 0) listener.push(index, changes)
    largeSearches?.forEach((search) => listener.searched?.(search, time))
  }
  return effects
}

/** Runs the rest of `work`, yielding to other fibers before each time slice. */
const runToEnd = Effect.fnUntraced(function* <A>(pacer: Pacer.Pacer, work: Work.Paused<A>) {
  let result: Work.Work<A> = work
  let pauses = 0
  for (; Work.isPaused(result); pauses += 1) {
    yield* Effect.yieldNow
    result = pacer.slice<A>(result.resume)
  }
  return { result, pauses }
})

const loadingStep = (decoder: ReturnType<typeof Snapshot.makeDecoder>, bytes: number): Step => {
  const [share, detail] = [describeShare(decoder.offset(), bytes), decoder.indexing()]
  return detail === undefined
    ? { doing: `reads a snapshot, at ${share}`, isWork: true }
    : { doing: `builds the indexes of a snapshot, at ${share}`, detail, isWork: true }
}

export const decodeSnapshot = Effect.fnUntraced(function* <E>(
  pacer: Pacer.Pacer,
  chunks: Stream.Stream<Uint8Array, E>,
  decoder: Snapshot.Decoder = Snapshot.makeDecoder(Sha256.make)
) {
  yield* Stream.runForEach(chunks, (chunk) =>
    Effect.flatMap(
      runToEnd(pacer, new Work.Paused(() => decoder.pushInSteps(chunk))),
      ({ result }) =>
        result === undefined ? Effect.void : Effect.fail(corruptSnapshotError(result))
    )
  )
  const decoded = decoder.finish()
  return decoded._tag === "State" ? decoded.state : yield* corruptSnapshotError(decoded)
})

/**
 * Decodes entries up to the first that this release does not support. `issue` describes that entry.
 * `decodedCommands` is the cache that `Replica.cacheDecoded` fills.
 */
export const decodeAll = (
  entries: ReadonlyArray<LogEntry>,
  decodedCommands = new WeakMap<Uint8Array, Command>()
) => {
  const supported: Array<Entry> = []
  for (const { data, index, kind, time } of entries) {
    if (kind === "internal") supported.push({ index, time })
    else {
      let command = decodedCommands.get(data)
      if (command === undefined) {
        const decoded = CommandCodec.decode(data)
        if (decoded._tag === "Unsupported")
          return { supported, issue: `entry ${index} is unknown: ${decoded.issue}` }
        command = decoded.command
      } else decodedCommands.delete(data)
      supported.push({ index, time, command })
    }
  }
  return { supported, issue: undefined }
}

const corruptSnapshotError = ({ issue, where }: Snapshot.SnapshotRefused) =>
  new Corrupt({ what: "a snapshot", where: `${where}: ${issue}` })

const isTransient = (error: Corrupt | Unavailable): boolean =>
  error._tag === "Corrupt" || !permanentReasons.includes(error.reason)

const permanentReasons: ReadonlyArray<Unavailable["reason"]> = [
  "Stopping",
  "LogRegressed",
  "WrongCluster"
]

const stopMessage = (reason: Unavailable["reason"], detail: string) =>
  `the database rejects writes and serves reads from its last version: ${detail}. ${
    reason === "Unsupported"
      ? "Run the newer release on this node, and restart it."
      : "Restart this node to follow the current log, with a new data folder if it uses one. Data that only this node holds stays in the old folder, or is lost if the node runs in memory."
  }`

/**
 * The size of `RecentResults`. It is enough because only about one batch of entries is applied between a
 * write and the lookup of its result.
 */
const resultsMax = 8192

/**
 * A ring buffer of the latest results, by log index. A write checks this buffer first: the state keeps
 * results for longer, but only of writes with a session or an idempotency key.
 */
interface RecentResults {
  readonly put: (index: LogIndex, result: Result) => void
  readonly at: (index: LogIndex) => Result | undefined
}

const makeRecentResults = (): RecentResults => {
  const indices = new Float64Array(resultsMax)
  const results: Array<Result | undefined> = Array.from({ length: resultsMax })
  return {
    put: (index: LogIndex, result: Result) => {
      indices[index % resultsMax] = index
      results[index % resultsMax] = result
    },
    at: (index: LogIndex): Result | undefined =>
      indices[index % resultsMax] === index ? results[index % resultsMax] : undefined
  }
}

/** From 100 ms up to 2 s. Jitter keeps nodes that lost the same leader from retrying in lockstep. */
const backoff = Schedule.min([
  Schedule.exponential("100 millis"),
  Schedule.spaced("2 seconds")
]).pipe(Schedule.jittered)

const retryWithBackoff = <A>(load: Effect.Effect<A, Corrupt | Unavailable>) =>
  load.pipe(
    Effect.retry({ schedule: backoff, while: isTransient }),
    // The schedule never ends, so only a permanent `Unavailable` can get here.
    Effect.catchTag("Corrupt", Effect.die)
  )

/** What a part of a node needs to follow and read its replica. */
export interface ReplicaReader {
  /** The latest applied state, which may be behind the leader's. */
  readonly current: () => State
  /** Calls `listener` with the current state, and then with each published state. */
  readonly onState: (listener: (state: State) => void) => void
  /** `listener` gets the changes of each entry, before the state that contains them is published. */
  readonly onChanges: (listener: ChangeListener) => void
  /**
   * For work that may read documents. It may begin in this call. Only an engine that keeps them lets it fail.
   * `slot` is that of an engine, or else whether the task has the leader's (`Timeshare.mayKeepSlot`).
   */
  readonly run: <A>(
    begin: () => Work.Work<A>,
    task?: Task,
    slot?: boolean | Slot["external"]
  ) => Effect.Effect<A, Unavailable | Overloaded>
}

/**
 * Lets the leader run transactions serially, on the state at the end of its log (FN60).
 *
 * ```
 *   committed state ─▶ uncommitted entries ─▶ open entry ─▶ slot of the running transaction
 *   (what readers see)   (applied in advance)   (closed before the next step of Raft)
 * ```
 *
 * The open entry is appended at exactly its reserved index and term, and is never forwarded or proposed again. By
 * Raft's log matching property (§5.3), it can therefore commit only after the entries that its transactions have seen.
 * So it needs no validation, and at the commit the replica adopts the state that was computed here.
 *
 * A new term may overwrite uncommitted entries, and so discards all speculative states (FN61).
 */
import * as Effect from "effect/Effect"
import { type Applied, applyInSteps, type Entry } from "@distri/store/apply/apply"
import type { Draft } from "@distri/store/apply/Draft"
import { SerialEntry, type Writes } from "@distri/store/apply/SerialEntry"
import type { Command, Mutation } from "@distri/store/command/Command"
import * as CommandCodec from "@distri/store/command/CommandCodec"
import { isCommonBatch } from "@distri/store/command/commonBatch"
import * as Language from "@distri/store/command/Language"
import { commandMaxBytes, mutationsMax } from "@distri/store/command/Limits"
import { checkMetadata } from "@distri/store/command/validate"
import type { State } from "@distri/store/state/State"
import type { Change, Dropped } from "@distri/store/watch/Change"
import * as Work from "@distri/store/Work"
import type { ExternalSlot } from "@distri/log/protocol/ExternalDocuments"
import type { LogEntry, Tail, TailPosition } from "@distri/log/protocol/ReplicatedLog"
import type { AppliedState } from "./appliedState.ts"
import { type Growth, limitError, type Limits } from "./limits.ts"

/** A transaction's place in the serial order. It is lost when the transaction pauses. */
export interface Slot {
  /** Has the index and the time of the open entry. */
  readonly draft: Draft
  /** The state before the open entry. */
  readonly before: State
  /**
   * Adds a transaction to the open entry, or returns undefined if it needs an optimistic commit. The effect returns
   * true once the entry is committed and applied, and false if the entry is lost or its outcome is unknown.
   */
  readonly append: (commit: SerialCommit) => Effect.Effect<boolean> | undefined
  /** Whether all that `draft` shows has committed. A transaction that was not appended must wait for this. */
  readonly awaitCommitted: () => Effect.Effect<boolean>
  /** Present if an engine keeps the documents (`externalSlots.ts`). */
  readonly external?: Pick<ExternalSlot, "isLost" | "isOvertaken" | "run">
}

export interface SerialCommit {
  /** Without reads. */
  readonly mutations: ReadonlyArray<Mutation>
  readonly writes: Writes | undefined
  /** See `Commit.grows`. */
  readonly grows: Growth
  /** A lower bound of the encoded size. */
  readonly bytes: number
}

export interface Options {
  /** Returns the same object for as long as this node leads in one term. */
  readonly tail: () => Tail | undefined
  readonly replica: AppliedState
  /** Undefined if this release does not support the entry. */
  readonly decode: (entry: LogEntry) => Entry | undefined
  /** Runs one time slice of the work. */
  readonly slice: <A>(begin: () => Work.Work<A>) => Work.Work<A>
}

/** The speculative states of one term. */
interface Branch {
  readonly tail: Tail
  /** The results of consecutive entries, starting right after the replica's state. */
  readonly applied: Array<Applied>
  /** The index of an entry that was too large to apply in advance. */
  blockedAt: number
}

interface OpenEntry {
  readonly branch: Branch
  readonly position: TailPosition
  readonly builder: SerialEntry
  readonly waiters: Array<(isCommitted: Effect.Effect<boolean>) => void>
  /** The slot of the transaction that has begun, and has not been appended. */
  running: Slot | undefined
  bytes: number
  isCommitted: boolean | undefined
}

/** With a longer backlog, as after an election, the replica catches up first. */
const backlogMax = 256
/** Leaves room below `commandMaxBytes` for what the estimate omits. */
const entryMaxBytes = 256 * 1024
const commitWaitMs = 1000
const sender = { _tag: "System" } as const

export class Speculation {
  readonly #options: Options
  #branch: Branch | undefined
  #open: OpenEntry | undefined

  constructor(options: Options) {
    this.#options = options
    options.replica.subscribe(() => this.#dropCommitted())
  }

  /** Returns undefined unless this node leads, accepts entries, and can apply its log at once. */
  begin(limits: Limits): Slot | undefined {
    if (!this.#options.replica.isRunning()) return undefined
    if (this.#open !== undefined && !acceptsMore(this.#open)) this.#close()
    const open = (this.#open ??= this.#openEntry())
    if (open === undefined) return undefined
    const { branch, builder, position } = open
    const seenIndex = position.index - (builder.mutations.length === 0 ? 1 : 0)
    const wasCommitted = seenIndex <= this.#options.replica.current().index
    const slot: Slot = {
      draft: builder.nextDraft(),
      before: builder.before,
      append: (commit) =>
        open === this.#open && open.running === slot
          ? this.#append(open, commit, limits)
          : undefined,
      awaitCommitted: () => (wasCommitted ? yes : this.#awaitCommitted(branch, seenIndex))
    }
    return (open.running = slot)
  }

  /** The results of the first of `entries`, which have just committed, as far as they were computed in advance. */
  resultsOf(entries: ReadonlyArray<LogEntry>): ReadonlyArray<Applied> {
    return this.#currentBranch()?.applied.slice(0, entries.length) ?? none
  }

  /** The changes that a slot's draft has, and the replica lacks. */
  uncommittedChanges(): ReadonlyArray<Change | Dropped> {
    const applied = this.#branch?.applied ?? none
    return [...applied, ...(this.#open ? [this.#open.builder] : [])].flatMap((it) => it.changes)
  }

  /** Drops all speculative states. The transactions of the open entry fail, and run again. */
  discard(): void {
    this.#branch = undefined
    this.#close()
  }

  #dropCommitted(): void {
    const applied = this.#branch?.applied
    if (applied === undefined || applied.length === 0) return
    applied.splice(0, this.#options.replica.current().index + 1 - applied[0]!.state.index)
  }

  #currentBranch(): Branch | undefined {
    if (this.#branch !== undefined && this.#branch.tail !== this.#options.tail()) this.discard()
    return this.#branch
  }

  #openEntry(): OpenEntry | undefined {
    const tail = this.#options.tail()
    if (tail === undefined) return undefined
    const branch = (this.#branch = this.#currentBranch() ?? { tail, applied: [], blockedAt: 0 })
    const state = this.#applyUncommitted(branch)
    if (state === undefined || state.language < Language.floor) return undefined
    const position = tail.reserve(() => this.#close())
    if (position === undefined) return undefined
    const builder = new SerialEntry(state, position)
    const [running, isCommitted] = [undefined, undefined]
    return { branch, position, builder, waiters: [], bytes: 0, running, isCommitted }
  }

  /** Returns the state after the last entry of the log, unless computing it would block the thread. */
  #applyUncommitted(branch: Branch): State | undefined {
    const { decode, replica, slice } = this.#options
    const { applied, tail } = branch
    // The replica resumes its waiters before its subscribers, so `applied` may still have committed entries.
    this.#dropCommitted()
    const last = () => applied.at(-1)?.state ?? replica.current()
    const backlog = tail.nextIndex - 1 - last().index
    if (backlog === 0) return last()
    if (backlog < 0 || backlog > backlogMax || last().index < branch.blockedAt) return undefined
    const applyNext = (): Work.Work<boolean> => {
      if (last().index + 1 === tail.nextIndex) return true
      const stored = tail.entry(last().index + 1)
      const entry = stored && stored.data.length <= entryMaxBytes && decode(stored)
      if (!entry) return false
      return Work.andThen(applyInSteps(last(), [entry]), ({ applied: [effects], state }) => {
        applied.push({ ...effects!, state })
        return applyNext()
      })
    }
    if (slice(applyNext) === true) return last()
    branch.blockedAt = last().index + 1
    return undefined
  }

  #append(open: OpenEntry, commit: SerialCommit, limits: Limits) {
    if (!tryAdd(open.builder, commit, limits)) return undefined
    open.bytes += commit.bytes
    open.running = undefined
    return Effect.callback<boolean>((resume) => {
      if (open.isCommitted === undefined) open.waiters.push(resume)
      else resume(this.#resultOf(open))
    })
  }

  #close(): void {
    const open = this.#open
    this.#open = undefined
    if (open === undefined || open.builder.mutations.length === 0) return
    const { branch, builder, position } = open
    const settle = (isCommitted: boolean) => {
      open.isCommitted = isCommitted
      const result = this.#resultOf(open)
      for (const resume of open.waiters) resume(result)
    }
    const { applied, command } = builder.finish()
    const data = branch === this.#branch ? encodeIfValid(command) : undefined
    if (data && branch.tail.append(position, data, settle)) return void branch.applied.push(applied)
    // A paused transaction may have seen this entry, whose index another entry will now get.
    this.#branch = undefined
    open.isCommitted = false
    for (const resume of open.waiters) resume(Effect.as(Effect.yieldNow, false))
  }

  #resultOf({ isCommitted, position: { index } }: OpenEntry): Effect.Effect<boolean> {
    const { replica } = this.#options
    if (!isCommitted) return no
    return replica.current().index >= index ? yes : Effect.isSuccess(replica.awaitApplied(index))
  }

  #awaitCommitted(branch: Branch, index: number): Effect.Effect<boolean> {
    return Effect.match(Effect.timeout(this.#options.replica.awaitApplied(index), commitWaitMs), {
      onSuccess: () => branch === this.#currentBranch(),
      onFailure: () => false
    })
  }
}

/** Returns false if the transaction needs an optimistic commit, which reports the cause. */
export const tryAdd = (builder: SerialEntry, commit: SerialCommit, limits: Limits): boolean => {
  const { bytes, grows, mutations, writes } = commit
  const operation = { _tag: "CommitMutations", mutations } as const
  const language = Language.of(operation)
  if (bytes > entryMaxBytes || language > builder.before.language) return false
  if (limitError(builder.before, { language, sender, operation }, limits, grows)) return false
  builder.add(mutations, language, writes)
  return true
}

const none: ReadonlyArray<Applied> = []
const [yes, no] = [Effect.succeed(true), Effect.succeed(false)]

/**
 * A transaction that has paused is validated by the revisions that it has read. A later write in the same entry would
 * keep those revisions, so an entry with a `running` transaction accepts no other. A commit has at most two mutations.
 */
const acceptsMore = ({ builder, bytes, running }: OpenEntry): boolean =>
  running === undefined && bytes < entryMaxBytes && builder.mutations.length + 2 <= mutationsMax

/** Undefined if another node would reject the command, or could not decode it. */
const encodeIfValid = (command: Command): Uint8Array | undefined => {
  if (checkMetadata(command.operation, command.language) !== undefined) return undefined
  const data = CommandCodec.encode(command)
  if (data.length > commandMaxBytes) return undefined
  return isCommonBatch(command) || CommandCodec.decode(data)._tag === "Known" ? data : undefined
}

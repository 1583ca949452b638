/** Computes a commit: applies commands to the rows that they need, and turns the difference into rows. */
import * as Effect from "effect/Effect"
import {
  type AppliedBatch,
  applyInSteps,
  type Effects,
  type Entry
} from "@distri/store/apply/apply"
import type { Command } from "@distri/store/command/Command"
import type { Collection, State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import type { LogIndex, LogTime } from "@distri/store/value/LogIndex"
import * as Builds from "@distri/store/state/Builds"
import * as Footprint from "@distri/store/state/Footprint"
import * as Work from "@distri/store/Work"
import * as Commit from "./commit.ts"
import type { Head, Update } from "./follower.ts"
import type { Request } from "./requests.ts"
import * as Results from "./results.ts"
import { Run } from "./run.ts"
import type { Rows } from "./sql/write.ts"
import { bytesOf } from "./commit.ts"

export interface Proposed {
  readonly command: Command
  /** If given, the command's session must belong to this caller (SE5). */
  readonly owner?: string | undefined
}

export interface Committed extends Effects {
  readonly index: LogIndex
}

/** The commit that the commands follow, and the way to its rows. */
export interface Basis<E> {
  readonly head: Head
  readonly state: State
  /** The server's time. */
  readonly nowMs: number
  /** Has the rows that were prefetched. */
  readonly run: Run
  readonly loadedBytes: number
  /** Returns the bytes of the answers. */
  readonly load: (requests: ReadonlyArray<Request>) => Effect.Effect<number, E>
  readonly recalled: Results.Recalled
}

export interface Prepared {
  readonly previous: Head
  readonly before: State
  /** Its trees hold what the commands have written. */
  readonly after: State
  readonly rows: Rows
  readonly update: Update
  readonly committed: ReadonlyArray<Committed>
}

const tooHeavy = { _tag: "TooHeavy" } as const

/** Applies half of the commands, and half of those, until what they load fits. A single one that loads too much is refused. */
export const prepare = Effect.fnUntraced(function* <E>(
  basis: Basis<E>,
  proposed: ReadonlyArray<Proposed>,
  maxBytes: number
) {
  const { head, load, nowMs, recalled, state } = basis
  let { loadedBytes, run } = basis
  const before: State = { ...state, keys: recalled.keys, sessions: recalled.sessions }
  const time = Math.max(before.time, nowMs) as LogTime
  for (let count = Math.min(proposed.length, recalled.covered); ; count = Math.ceil(count / 2)) {
    const group = proposed.slice(0, count)
    const loadWithin = (requests: ReadonlyArray<Request>) => {
      if (loadedBytes <= maxBytes)
        return Effect.map(load(requests), (bytes) => (loadedBytes += bytes))
      run.spentBytes = maxBytes
      return count > 1 ? Effect.fail(tooHeavy) : Effect.void
    }
    const result = yield* Effect.catchIf(
      run.finish<AppliedBatch, E | typeof tooHeavy>(
        applyAll(before, group, time, maxBytes),
        loadWithin
      ),
      (error): error is typeof tooHeavy => error === tooHeavy,
      () => Effect.undefined
    )
    if (result !== undefined) {
      const { applied, state: after } = result
      const changes = applied.flatMap((each) => each.changes)
      const { rows, update } = Commit.make(head, before, after, changes, crypto.randomUUID())
      Results.addRows(rows, recalled, after)
      const committed = applied.map((each, at): Committed => {
        return { index: (before.index + at + 1) as LogIndex, ...orDenied(each, group[at]!) }
      })
      return { previous: head, before, after, rows, update, committed } satisfies Prepared
    }
    run = new Run(/* isLocked */ true)
    loadedBytes = 0
  }
})

const applyAll = (
  before: State,
  group: ReadonlyArray<Proposed>,
  time: LogTime,
  maxBytes: number
) => {
  const owners = new Map<string, string>()
  const ownerOf = (id: string) => Tree.get(before.sessions, id)?.owner ?? owners.get(id)
  const entries = group.map(({ command, owner }, at) => {
    const { operation, sender } = command
    if (operation._tag === "OpenSession" && ownerOf(operation.session) === undefined)
      owners.set(operation.session, operation.owner)
    const isDenied =
      sender._tag === "Session" && owner !== undefined && ownerOf(sender.session) !== owner
    const index = (before.index + at + 1) as LogIndex
    return { index, time, command: isDenied ? undefined : command }
  })
  return () => applyWithin(before, entries, maxBytes)
}

/** The session of another caller is refused like an unknown one. Its entry had no command, and so no result. */
const orDenied = (effects: Effects, { command: { sender } }: Proposed): Effects =>
  effects.result === undefined && sender._tag === "Session"
    ? { ...effects, result: { _tag: "SessionExpired", session: sender.session } }
    : effects

/** The memory of an index entry, with its row in the commit. */
const entryBytes = 400

/**
 * Applies the first commands of a group: as many as one commit can hold in memory, and write in a short time.
 *
 * Ends with the entry that passes `maxBytes`. A short command may change, index or return much.
 */
const applyWithin = Work.fn(function* (
  before: State,
  entries: ReadonlyArray<Entry>,
  maxBytes: number
): Work.Steps<AppliedBatch> {
  const applied: Array<Effects> = []
  let [state, bytes] = [before, 0]
  for (const entry of entries) {
    if (bytes > maxBytes) break
    const next = yield* Work.wait(applyInSteps(state, [entry]))
    const { changes, result } = next.applied[0]!
    bytes += bytesOf(changes) + (result === undefined ? 0 : Footprint.ofReturned(result))
    for (const name of new Set(changes.map(({ collection }) => collection)))
      bytes += entryBytes * (writtenEntries(next.state, name) - writtenEntries(state, name))
    applied.push(...next.applied)
    state = next.state
  }
  return { state, applied }
})

/** The entries that were added to the indexes of a collection and of its build, or hidden there. */
const writtenEntries = (state: State, name: string): number => {
  const build = Builds.get(state, name)
  const partial = build?._tag === "Running" ? build.partial : undefined
  return entriesOf(Tree.get(state.collections, name)) + entriesOf(partial)
}

const entriesOf = (collection: Collection | undefined) =>
  collection?.indexes.reduce(
    (sum, { base, entries, postings }) =>
      sum + entries.size + (postings?.size ?? 0) + (base?.hidden.size ?? 0),
    0
  ) ?? 0

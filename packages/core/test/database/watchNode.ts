/** Test nodes for watches: a fake log, and replicas that apply it on demand. */
import * as Effect from "effect/Effect"
import type { Operation, SingleOperation } from "@distri/store/command/Command"
import { apply, type Entry } from "@distri/store/apply/apply"
import { compile } from "@distri/store/filter/compile"
import * as Filter from "@distri/store/filter/Filter"
import { empty, type State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import type { LogIndex, LogTime } from "@distri/store/value/LogIndex"
import type { Fields } from "@distri/store/value/Value"
import type { Change, Dropped } from "@distri/store/watch/Change"
import type { ChangeEvent, Documents } from "@distri/database/protocol/Documents"
import type { WatchedChange } from "@distri/database/protocol/WatchPoll"
import * as Changes from "@distri/database/node/replica/changes"
import { makeAppliedState } from "@distri/database/node/replica/appliedState"
import * as Watch from "@distri/database/node/reads/watch"
import { Unavailable } from "@distri/log/protocol/ReplicatedLog"
import { CurrentRequest } from "@distri/rpc/request/RequestContext"

/** The state and the changes after an entry. */
interface Moment {
  readonly state: State
  readonly changes: ReadonlyArray<Change | Dropped>
}

/** Element `i` is the moment after entry `i`. Each entry is 10 ms after the one before. */
export class Log {
  readonly moments: Array<Moment> = [{ state: empty, changes: [] }]

  append(...operations: ReadonlyArray<Operation>): void {
    for (const operation of operations) {
      const { state } = this.moments.at(-1)!
      const index = (state.index + 1) as LogIndex
      const command = { language: 1, sender: { _tag: "System" }, operation } as const
      const entry: Entry = { index, time: (index * 10) as LogTime, command }
      this.moments.push(apply(state, entry))
    }
  }
}

/** The raw documents that match, also those that have expired and are not removed yet. */
export const matching = ({ collections }: State, collection: string, filter: Fields) => {
  const parsed = Filter.parse(filter)
  if (parsed._tag !== "Filter") throw new Error("not a filter")
  const matches = compile(parsed.node)
  const found = Tree.get(collections, collection)
  const entries = found === undefined ? [] : Array.from(Tree.entries(found.documents))
  return new Map(
    entries.flatMap(([id, { document }]) => (matches(document) ? [[id, document]] : []))
  )
}

/** Pages of two, all of the version of the first. */
const reader =
  (log: Log, state: Effect.Effect<State>): Documents["read"] =>
  ({ collection, filter = {} }, { cursor } = {}) =>
    Effect.map(state, (current) => {
      const [at = String(current.index), after = ""] = cursor?.split("/") ?? []
      const version = Number(at) as LogIndex
      const all = Array.from(matching(log.moments[version]!.state, collection, filter).values())
      const rest = all.filter(({ _id }) => _id > after)
      const found = rest.slice(0, 2).map((document) => ({ document, rev: version }))
      const last = found.at(-1)?.document._id
      return rest.length > 2 ? { found, version, next: `${at}/${last}` } : { found, version }
    })

export type Node = Effect.Success<ReturnType<typeof makeNode>>

export const makeNode = Effect.fnUntraced(function* (
  log: Log,
  limits?: Parameters<typeof Changes.make>[0],
  home = "here"
) {
  const replica = yield* makeAppliedState()
  const changes = yield* Changes.make(limits)
  const read = reader(log, replica.state)
  let isCutOff = false
  const watching = yield* Watch.make({
    changes,
    replica,
    read,
    home,
    stateFor: () =>
      Effect.suspend(() =>
        isCutOff ? Effect.fail(new Unavailable({ reason: "NoLeader" })) : replica.state
      ),
    confirmLog: replica.ensureRunning,
    sessionPosition: Effect.map(
      Effect.andThen(replica.ensureRunning, CurrentRequest),
      ({ seen }) => ({
        log: "the-log",
        seen
      })
    )
  })
  return {
    ...watching,
    read,
    setCutOff: (value: boolean) => void (isCutOff = value),
    ring: changes.ring,
    state: replica.state,
    stop: Effect.ignore(replica.stop("LogRegressed")),
    /** Applies up to `count` entries as one batch. */
    apply: Effect.fnUntraced(function* (count = Infinity) {
      const { index } = yield* replica.state
      const to = Math.min(index + count, log.moments.length - 1)
      for (const { changes: list, state } of log.moments.slice(index + 1, to + 1))
        if (list.length > 0) changes.push(state.index, list)
      // A watch woken by a push must not read the state before it is published.
      yield* Effect.yieldNow
      replica.publish(log.moments[to]!.state)
    }),
    /** Restores a snapshot that is `count` entries ahead. */
    jump: Effect.fnUntraced(function* (count: number) {
      const { index } = yield* replica.state
      const { state } = log.moments[Math.min(index + count, log.moments.length - 1)]!
      if (state.index === index) return
      changes.reset(state.index, state.collections)
      yield* Effect.yieldNow
      replica.publish(state)
    })
  }
})

/** A node that has applied `operations`, and a function that appends and applies more. */
export const node = Effect.fnUntraced(function* (
  operations: ReadonlyArray<Operation>,
  limits?: Parameters<typeof makeNode>[1]
) {
  const log = new Log()
  log.append(...operations)
  const made = yield* makeNode(log, limits)
  yield* made.apply()
  const write = (...more: ReadonlyArray<Operation>) => {
    log.append(...more)
    return made.apply()
  }
  return { log, node: made, write }
})

export const create = (collection: string): Operation => ({ _tag: "CreateCollection", collection })
export const drop = (collection: string): Operation => ({ _tag: "DeleteCollection", collection })
export const put = (id: string, n: number, collection = "a"): SingleOperation => ({
  _tag: "UpdateDocument",
  collection,
  id,
  replace: { _id: id, n },
  upsert: true
})
export const remove = (id: string, collection = "a"): SingleOperation => ({
  _tag: "DeleteDocument",
  collection,
  id
})
export const batch = (...operations: ReadonlyArray<SingleOperation>): Operation => ({
  _tag: "Batch",
  operations
})

/** Summarizes events for assertions. */
export const brief = (events: ReadonlyArray<ChangeEvent | WatchedChange>) =>
  events.map((event) => ("id" in event ? `${event.kind} ${event.id}` : event.kind))

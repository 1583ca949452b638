/**
 * Loads what a commit needs without the write lock, on the guess that this node's last commit stays the last (PG80).
 *
 * That commit may still be on its way. The server then shows the rows before it or after it, which are the same
 * wherever it writes nothing. Commands that need anything else have to wait for it (PG81).
 */
import type { Unavailable } from "@distri/log/protocol/ReplicatedLog"
import type { Command } from "@distri/store/command/Command"
import * as KeyRange from "@distri/store/state/KeyRange"
import type { State } from "@distri/store/state/State"
import * as Rank from "@distri/store/tree/Rank"
import * as Tree from "@distri/store/tree/Tree"
import * as Effect from "effect/Effect"
import { Cache } from "./cache.ts"
import * as Catalog from "./catalog.ts"
import { numberOf } from "./commit.ts"
import type { Follower } from "./follower.ts"
import { replyMs } from "./locked.ts"
import { prefetch } from "./prefetch.ts"
import type { Basis, Prepared } from "./prepare.ts"
import * as Requests from "./requests.ts"
import * as Results from "./results.ts"
import { Run } from "./run.ts"
import type { Server } from "./server/server.ts"
import { sessionIdleMs } from "./sql/prune.ts"
import { Kind } from "./sql/read.ts"
import type { Limits } from "./table.ts"

/** The commands need the lock, or the end of the last commit. */
export type Miss = typeof needsLock | typeof tooEarly
const needsLock = { _tag: "NeedsLock" } as const
const tooEarly = { _tag: "TooEarly" } as const

export const make = (
  { query, schema }: Server,
  follower: Follower,
  limits: Limits,
  maxBytes: number
) =>
  Effect.fnUntraced(function* (last: Prepared, commands: ReadonlyArray<Command>, nowMs: number) {
    const { head } = last.update
    const isPending = follower.head().stamp !== head.stamp
    if (isPending && follower.head().stamp !== last.previous.stamp)
      return yield* Effect.fail(needsLock)
    const state = isPending ? stateAfter(last, follower.state(), limits) : follower.state()
    const changed = changedBy(isPending ? last : undefined)

    const load = (requests: ReadonlyArray<Requests.Request>) =>
      requests.some((each) => changed.get(each.collection)?.(each))
        ? Effect.fail(tooEarly)
        : Effect.flatMap(
            query(Requests.statement(schema, follower.head(), requests), replyMs),
            (rows) => {
              const receipt = Requests.deliver(requests, rows)
              for (const each of requests)
                if (changed.has(each.collection))
                  each.answer &&= { ...each.answer, head: head.version }
              const isExpected =
                receipt.head === head.version || receipt.head === last.previous.version
              return Effect.andThen(
                follower.confirm(receipt),
                isExpected ? Effect.succeed(receipt.bytes) : Effect.fail(needsLock)
              )
            }
          )

    const known = Results.written(last.before, last.after)
    const needs = Results.needsOf(commands, known.sessions)
    const isWritten = ({ kind, name }: Results.Need) =>
      kind === "key" ? Tree.get(last.after.keys, name) !== undefined : known.versions.has(name)
    if (isPending && needs.some(isWritten)) return yield* Effect.fail(tooEarly)
    const run = new Run(/* isLocked */ true)
    prefetch(run, state, commands)
    const wanted = run.takeWanted()
    const loadedBytes = wanted.length === 0 ? 0 : yield* load(wanted)
    const results =
      needs.length === 0 ? [] : yield* query(Results.recall(schema, needs, maxBytes), replyMs)
    const recalled = Results.toRecalled(results, known)
    // The leader deletes an idle session under the lock, and without a commit.
    for (const [, { seen }] of Tree.entries(recalled.sessions))
      if (seen < nowMs - sessionIdleMs / 2) return yield* Effect.fail(needsLock)
    const basis: Basis<Unavailable | Miss> = {
      head,
      state,
      nowMs,
      run,
      loadedBytes,
      load,
      recalled
    }
    return basis
  })

/** The collections that the commit changes do without the node's cache, which lacks those changes. */
const stateAfter = (
  { update: { catalog, head } }: Prepared,
  before: State,
  limits: Limits
): State => {
  const { language, time, version: index } = head
  const node = { cache: new Cache(0), limits, version: () => index }
  return { ...Catalog.update(before, catalog, node), index, time, language }
}

/** By the number of each collection that the commit changes: whether it may change the answer to a request. */
const changedBy = (commit: Prepared | undefined) => {
  const changed = new Map<number, (request: Requests.Request) => boolean>()
  for (const { described, name } of commit?.update.catalog ?? []) {
    if (described === undefined) continue
    const collection = Tree.get(commit!.after.collections, name)!
    changed.set(described.number, ({ index, kind, range }) => {
      const tree =
        index === 0
          ? { base: collection.base, entries: collection.documents }
          : collection.indexes.find(({ base }) => base !== undefined && numberOf(base) === index)
      if (tree?.base === undefined) return true
      const within = KeyRange.within(kind === Kind.document ? KeyRange.only(range.from) : range)
      return Rank.count(tree.entries, within) + Rank.count(tree.base.hidden, within) > 0
    })
  }
  return changed
}

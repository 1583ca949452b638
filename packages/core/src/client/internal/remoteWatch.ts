/**
 * Implements `Documents.watch` for a client by long polling. Each poll carries a resume token (the position
 * after the last change that was read), so any node can serve it, and a watch survives the loss of a node.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import * as SubscriptionRef from "effect/SubscriptionRef"
import type { NodeTable } from "../../nodes/NodeTable.ts"
import { type ResumeExpired, SlowConsumer, type WatchError } from "../../database/DatabaseError.ts"
import type { ChangeEvent, Documents, WatchSpec } from "../../database/Documents.ts"
import type { OpenChanges } from "../../database/internal/liveQuery.ts"
import { fromStart } from "../../database/internal/watchStart.ts"
import { waitMaxMs, type WatchPoll, type WatchReply } from "../../database/WatchPoll.ts"
import type { Unavailable } from "../../log/ReplicatedLog.ts"
import { serviceFor as watchServiceFor } from "../../database/WatchService.ts"
import * as Address from "../../transport/Address.ts"
import type { CallError } from "../CallError.ts"
import type { CallOptions } from "../Client.ts"
import type { Call } from "./remoteDocuments.ts"

type Failure = WatchError | CallError

/**
 * - `after`: where the next poll starts: a resume token or a database version. If undefined, it starts now.
 * - `pinnedNode`: the node to long-poll. It is cleared after a failure or an empty long poll. Placement then
 *   chooses again, so that watches spread to new nodes over time. A poll without a pinned node returns
 *   immediately, and pins the node that replied.
 * - `failures`: the number of failed polls, on any node, since the last successful long poll or change.
 */
interface PollState {
  readonly after: WatchPoll["after"]
  readonly pinnedNode: Address.Address | undefined
  readonly failures: number
}

/**
 * `read` fetches the existing documents for `from: "start"`. `table` lists the nodes to fall back to, since
 * some may retain older changes than others.
 */
export const watch = (
  call: Call,
  read: Documents<CallError>["read"],
  table: Pick<NodeTable["Service"], "nodes">
): Documents<CallError>["watch"] => {
  const nextReply = makePoller(call, table)

  const changesAfter = (spec: WatchSpec, after: WatchPoll["after"]) => {
    // A watch that resumes from a token emits no `ready` event.
    const initialToken = typeof after === "string" ? after : undefined
    const initial: PollState = { after, pinnedNode: undefined, failures: 0 }
    return Stream.paginate(
      { ...initial, hasEmittedReady: initialToken !== undefined },
      ({ hasEmittedReady, ...state }) =>
        Effect.map(nextReply(spec, state, initialToken), ([{ events, start }, nextState]) => {
          const emitted: ReadonlyArray<ChangeEvent> = hasEmittedReady
            ? events
            : [{ kind: "ready", token: start }, ...events]
          return [emitted, Option.some({ ...nextState, hasEmittedReady: true })] as const
        })
    )
  }

  return (spec) => {
    const { from = "now" } = spec
    if (from === "now") return changesAfter(spec, undefined)
    return from === "start"
      ? fromStart<CallError>(read, spec, (after) => changesAfter(spec, after))
      : changesAfter(spec, from)
  }
}

/** The changes for a live query, with the same failover as a watch. */
export const openChanges = (
  call: Call,
  table: Pick<NodeTable["Service"], "nodes">
): OpenChanges<CallError> => {
  const nextReply = makePoller(call, table)
  return (query, version) => {
    let state: PollState = { after: { version }, pinnedNode: undefined, failures: 0 }
    return Effect.fnUntraced(function* (wait) {
      // A poll without a pinned node does not wait.
      const pinnedNode = wait ? state.pinnedNode : undefined
      const [reply, nextState] = yield* nextReply(query, { ...state, pinnedNode }, undefined)
      state = nextState
      return reply
    })
  }
}

/**
 * Builds the function that polls until a node replies, and returns the reply with the state for the next
 * poll. `initialToken` is the token from which the consumer resumed the watch, if any.
 */
const makePoller = (call: Call, table: Pick<NodeTable["Service"], "nodes">) => {
  /** After a poll has failed with `failure`, sends it to each ready node in turn, as an immediate poll. */
  const tryEachNode = Effect.fnUntraced(function* (
    poll: WatchPoll,
    failure: ResumeExpired | Unavailable,
    initialToken: string | undefined
  ): Effect.fn.Return<WatchReply, Failure> {
    let failureToReport = failure
    for (const { info, status } of SubscriptionRef.getUnsafe(table.nodes).values()) {
      const node = addressOf(info.address)
      if (status === "down" || info.state !== "ready" || node === undefined) continue
      const options = { node, timeout: fallbackTimeout } as const
      const result = yield* Effect.result(call(watchServiceFor(poll), poll, options))
      if (result._tag === "Success") return result.success
      if (result.failure._tag === "ResumeExpired")
        failureToReport = withLongerHistory(failureToReport, result.failure)
      else if (permanentErrors.has(result.failure._tag)) return yield* Effect.fail(result.failure)
    }
    const { after } = poll
    // If the watch has advanced past its initial token, the token expired because the consumer fell behind.
    const fellBehind =
      failureToReport._tag === "ResumeExpired" &&
      typeof after === "string" &&
      after !== initialToken
    return yield* fellBehind ? new SlowConsumer({ resume: after }) : failureToReport
  })

  return Effect.fnUntraced(function* (
    { collection, filter }: WatchSpec,
    { after, ...state }: PollState,
    initialToken: string | undefined
  ): Effect.fn.Return<readonly [WatchReply, PollState], Failure> {
    const poll: WatchPoll = {
      collection,
      ...(filter !== undefined && { filter }),
      ...(after !== undefined && { after })
    }
    let { failures, pinnedNode } = state
    for (;;) {
      const request: Effect.Effect<WatchReply, Failure> =
        pinnedNode === undefined
          ? call(watchServiceFor(poll), poll)
          : call(
              watchServiceFor(poll),
              { ...poll, waitMs: waitMaxMs },
              { ...longPollOptions, node: pinnedNode }
            )
      const result = yield* Effect.result(
        Effect.catchTag(request, ["ResumeExpired", "Unavailable"], (failure) =>
          tryEachNode(poll, failure, initialToken)
        )
      )
      if (result._tag === "Success") {
        const { events, node, token } = result.success
        const isEmptyLongPoll = pinnedNode !== undefined && events.length === 0
        // An empty immediate reply does not reset the backoff, since the long polls may still be failing.
        if (pinnedNode !== undefined || events.length > 0) failures = 0
        return [
          result.success,
          { after: token, pinnedNode: isEmptyLongPoll ? undefined : addressOf(node), failures }
        ]
      }
      const { failure } = result
      // `Unavailable` is retried up to `failuresMax` times. Another error is retried only if the poll was
      // pinned: `call` has already retried an unpinned poll on other nodes.
      const isExhausted =
        failure._tag === "Unavailable" ? failures >= failuresMax : pinnedNode === undefined
      if (isExhausted || permanentErrors.has(failure._tag)) return yield* Effect.fail(failure)
      pinnedNode = undefined
      yield* Effect.sleep(backoffMs(failures))
      failures++
    }
  })
}

/** The longest time that a node holds a poll, plus a margin for the call itself. */
const longPollOptions: CallOptions = { timeout: waitMaxMs + 10_000 }
/** The timeout of each poll in `tryEachNode`. */
const fallbackTimeout = "5 seconds"

/** The first retry is immediate: usually one node is shutting down, and another can serve the poll. */
const backoffMs = (failures: number) => (failures === 0 ? 0 : Math.min(25 * 2 ** failures, 2000))

/** The backoffs add up to about 30 s, the default timeout of a call. */
const failuresMax = 20

/** Errors that end the watch, because retrying cannot help. `ResumeExpired` does so after `tryEachNode`. */
const permanentErrors: ReadonlySet<string> = new Set<WatchError["_tag"]>([
  "CollectionNotFound",
  "FilterError",
  "ResumeExpired",
  "ResumeInvalid",
  "SlowConsumer",
  "CollectionDropped"
])

/** Picks the error of the node whose retained changes go back further. */
const withLongerHistory = (a: ResumeExpired | Unavailable, b: ResumeExpired) =>
  a._tag === "ResumeExpired" && a.oldest <= b.oldest ? a : b

const addressOf = (node: string) => {
  const address = Address.parse(node)
  return address._tag === "Success" ? address.success : undefined
}

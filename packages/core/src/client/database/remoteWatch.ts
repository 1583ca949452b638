/**
 * Implements `Documents.watch` for a client by long polling. Each poll carries a resume token (the position
 * after the last change that was read), so any node can serve it, and a watch survives the loss of a node.
 *
 * A node that is cut off from the majority refuses the polls that wait. The watch then moves (DB30), or waits
 * until some node accepts one (DB31).
 */
import * as Effect from "effect/Effect"
import type * as Result from "effect/Result"
import * as Stream from "effect/Stream"
import * as SubscriptionRef from "effect/SubscriptionRef"
import type { NodeTable } from "@distri/rpc/nodes/NodeTable"
import {
  type ResumeExpired,
  SlowConsumer,
  type WatchError
} from "@distri/database/protocol/DatabaseError"
import type { Documents, WatchSpec } from "@distri/database/protocol/Documents"
import { graceMsOf, makeToEvents, progressMs, startWatch } from "@distri/database/caller/watchStart"
import {
  type OpenChanges,
  waitMaxMs,
  type WatchPoll,
  type WatchReply
} from "@distri/database/protocol/WatchPoll"
import { Unavailable } from "@distri/log/protocol/requestErrors"
import { Watch } from "@distri/database/protocol/WatchService"
import * as Address from "@distri/rpc/transport/Address"
import type { CallError } from "@distri/rpc/calls/CallError"
import type { CallOptions } from "@distri/rpc/calls/CallOptions"
import { makeOutageLog } from "../protocol/outages.ts"
import type { Call } from "../protocol/ClientMembers.ts"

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

/** `initialToken` is the token from which the consumer resumed the watch, if any. */
interface Watcher extends Pick<WatchSpec, "collection" | "filter" | "progress"> {
  readonly initialToken: string | undefined
  /** How long it looks for a node after a failed poll. */
  readonly graceMs: number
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
  const nextReply = makePoller(call, table, "watches")

  const changesAfter = (spec: WatchSpec, after: WatchPoll["after"]) =>
    Stream.suspend(() => {
      const initialToken = typeof after === "string" ? after : undefined
      const watcher = { ...spec, initialToken, graceMs: graceMsOf(spec) }
      const toEvents = makeToEvents(spec, after)
      let state: PollState = { after, pinnedNode: undefined, failures: 0 }
      const nextEvents = Effect.gen(function* () {
        const hasWaited = state.pinnedNode !== undefined
        const [reply, nextState] = yield* nextReply(watcher, state)
        state = nextState
        return toEvents(reply, hasWaited)
      })
      return Stream.fromIterableEffectRepeat(nextEvents)
    })

  return (spec) => startWatch<CallError>(read, spec, (after) => changesAfter(spec, after))
}

/** The changes for a live query, with the same failover as a watch. */
export const openChanges = (
  call: Call,
  table: Pick<NodeTable["Service"], "nodes">
): OpenChanges<CallError> => {
  const nextReply = makePoller(call, table, "live queries")
  return (query, version, graceMs) => {
    const watcher = { ...query, initialToken: undefined, graceMs }
    let state: PollState = { after: { version }, pinnedNode: undefined, failures: 0 }
    return Effect.fnUntraced(function* (wait) {
      // A poll without a pinned node does not wait.
      const pinnedNode = wait ? state.pinnedNode : undefined
      const [reply, nextState] = yield* nextReply(watcher, { ...state, pinnedNode })
      state = nextState
      return reply
    })
  }
}

/** Builds the function that sends one poll, and tries each node if the first lacks the changes. */
const makeSend = (call: Call, table: Pick<NodeTable["Service"], "nodes">) => {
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
      const result = yield* Effect.result(call(Watch, poll, options))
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

  return (poll: WatchPoll, { initialToken }: Watcher, waitMs = 0, options?: CallOptions) =>
    Effect.catchTag(
      call(Watch, waitMs === 0 ? poll : { ...poll, waitMs }, options),
      ["ResumeExpired", "Unavailable"],
      (failure) =>
        // An immediate reply of a stale node must not end the search for a current one.
        failure._tag === "Unavailable" && options === searchOptions
          ? Effect.fail(failure)
          : tryEachNode(poll, failure, initialToken)
    )
}

/** Builds the function that polls until a node replies. It returns the reply, and the next poll's state. */
const makePoller = (call: Call, table: Pick<NodeTable["Service"], "nodes">, what: string) => {
  const send = makeSend(call, table)
  const logIfLong = makeOutageLog(what)

  /** Polls until a node replies that is not known to be behind. */
  const leaveStaleNode = Effect.fnUntraced(function* (poll: WatchPoll, watcher: Watcher) {
    for (;;) {
      // Such a node refuses a poll that waits, however briefly. `call` then tries or dials another.
      const current = yield* Effect.result(send(poll, watcher, /* waitMs */ 1, searchOptions))
      if (current._tag === "Success") return current.success
      if (permanentErrors.has(current.failure._tag)) return yield* Effect.fail(current.failure)
      // The watch goes on waiting as long as any node answers.
      const stale = yield* send(poll, watcher)
      if (stale.events.length > 0) return stale
      yield* Effect.sleep("1 second")
    }
  })

  const recover = Effect.fnUntraced(function* (
    poll: WatchPoll,
    watcher: Watcher,
    state: PollState,
    firstFailure: Failure
  ): Effect.fn.Return<readonly [WatchReply, PollState], Failure> {
    let { failures } = state
    let wasPinned = state.pinnedNode !== undefined
    for (let failure = firstFailure; ; wasPinned = false) {
      // `Unavailable` is retried up to `failuresMax` times. Another error is retried only if the poll was
      // pinned: `call` has already retried an unpinned poll on other nodes.
      const isExhausted = failure._tag === "Unavailable" ? failures >= failuresMax : !wasPinned
      if (isExhausted || permanentErrors.has(failure._tag)) return yield* Effect.fail(failure)
      yield* Effect.sleep(backoffMs(failures++))
      const result: Result.Result<WatchReply, Failure> = yield* Effect.result(
        failure._tag === "NotReady" ? leaveStaleNode(poll, watcher) : send(poll, watcher)
      )
      if (result._tag === "Success")
        return advance({ pinnedNode: undefined, failures }, result.success)
      failure = result.failure
    }
  })

  return (watcher: Watcher, state: PollState) => {
    const { collection, filter, graceMs } = watcher
    const { after, pinnedNode: node } = state
    const poll: WatchPoll = {
      collection,
      ...(filter !== undefined && { filter }),
      ...(after !== undefined && { after })
    }
    const reply =
      node === undefined
        ? send(poll, watcher)
        : send(poll, watcher, watcher.progress === true ? progressMs : waitMaxMs, {
            ...longPollOptions,
            node
          })
    return Effect.matchEffect(reply, {
      onSuccess: (success) => Effect.succeed(advance(state, success)),
      onFailure: (failure) =>
        Effect.timeoutOrElse(logIfLong(recover(poll, watcher, state, failure)), {
          duration: graceMs,
          orElse: () => Effect.fail(new Unavailable({ reason: "NoLeader" }))
        })
    })
  }
}

const advance = (
  { failures, pinnedNode }: Omit<PollState, "after">,
  reply: WatchReply
): readonly [WatchReply, PollState] => {
  const [wasLong, isEmpty] = [pinnedNode !== undefined, reply.events.length === 0]
  const state = {
    after: reply.token,
    pinnedNode: wasLong && isEmpty ? undefined : addressOf(reply.node),
    // An empty immediate reply does not reset the backoff, since the long polls may still be failing.
    failures: isEmpty && !wasLong ? failures : 0
  }
  return [reply, state]
}

/** Leaves time to pass over a node that is silent (CL26). */
const searchOptions: CallOptions = { timeout: "10 seconds" }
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

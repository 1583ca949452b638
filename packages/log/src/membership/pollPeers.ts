/**
 * Polls the other nodes of the cloud (Raft peers, unrelated to `Peer`) with `JoinLog`, which asks what they
 * know about the log. From their recent replies, `bootstrap.ts` decides which log this node joins.
 *
 * A round asks the leader, then a subset, then all nodes. It stops early if the replies are sufficient (they
 * show that this node must neither bootstrap a new cloud nor abandon its log), or if a node of the subset may
 * still reply. `pure/PollTargets.ts` chooses the addresses.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Result from "effect/Result"
import { JoinLog, type JoinRequest, type JoinResponse } from "../protocol/LogServices.ts"
import { CallFailed, isConnected, type RaftTransport } from "../protocol/RaftTransport.ts"
import * as PollTargets from "./pure/PollTargets.ts"
import { nodeOf } from "../pure/VoterPolicy.ts"

const requestTimeoutMs = 3000
/** How long the reply to a request, or its failure, counts as recent. */
const outcomeMaxAgeMs = 3000
/** How long a stage waits for replies. Slower replies count in a later round. */
const stageWaitMs = 150
/** A leader that has not replied for this long may have been replaced. */
const leaderSilenceMaxMs = 1200

/** The recent replies of the polled nodes. */
export interface PollResult {
  /** At most one reply per node, even if it has several addresses. */
  readonly replies: ReadonlyArray<JoinResponse>
  /** The addresses without a reply, except those whose node has replied at another address. */
  readonly unreachable: ReadonlyArray<string>
  /** Whether every polled address, if any, refused the connection. A node that times out may be alive. */
  readonly isRefused: boolean
  /** When the oldest of the requests behind this result was sent. Infinity if none has ended recently. */
  readonly sentAtMs: number
}

/** A request that has ended, with a reply or a failure. */
interface Outcome {
  readonly reply: Result.Result<JoinResponse, unknown>
  readonly sentAtMs: number
  readonly endedAtMs: number
}

type LocalState = Pick<PollTargets.PollState, "id" | "leader" | "log" | "members">

export interface PollPeers {
  /** Runs one round. */
  readonly poll: (local: LocalState) => Effect.Effect<PollResult>
  /**
   * Resets the time spent without a leader. As that time grows, `PollTargets.subset` rotates through
   * further addresses.
   */
  readonly resetWait: () => void
}

export const make = Effect.fnUntraced(function* (
  transport: RaftTransport["Service"],
  buildRequest: () => JoinRequest,
  nowMs: () => number
) {
  let members: LocalState["members"] = []
  const isMember = () => members.includes(buildRequest().id)
  const pollAddresses = yield* makePoller(transport, buildRequest, nowMs, isMember)
  let lastReplies: PollResult["replies"] = []
  let logId: string | undefined
  /** When this node last heard from a leader, changed its log, or started. */
  let waitStartMs = nowMs()
  let lastRoundEndMs = waitStartMs
  /** The part of the time since `waitStartMs` in which `areRepliesSufficient` was false. */
  let insufficientMs = 0
  const resetWait = () => {
    waitStartMs = lastRoundEndMs = nowMs()
    insufficientMs = 0
  }

  const pollInStages = Effect.fnUntraced(function* (state: PollTargets.PollState) {
    const leaderResult = yield* pollAddresses(PollTargets.leaderAddresses(state))
    if (hasLeader(leaderResult) && nowMs() - leaderResult.lastReplyAtMs < leaderSilenceMaxMs)
      return leaderResult
    const subsetResult = yield* pollAddresses(PollTargets.subset(state))
    // While a node of the subset may still reply, polling all nodes could not decide anything either.
    if (
      subsetResult.isReplyOutstanding ||
      PollTargets.areRepliesSufficient(state, subsetResult.replies)
    )
      return subsetResult
    return yield* pollAddresses(Array.from(state.nodeByAddress.keys()))
  })
  const hasLeader = (result: PollResult) =>
    result.replies.some((reply) => PollTargets.isFromLeader(reply, logId))

  const poll = Effect.fnUntraced(function* (local: LocalState) {
    if (local.log !== logId) resetWait()
    logId = local.log
    members = local.members
    const nodeByAddress = new Map(
      (yield* transport.addresses).map((address) => [address, transport.nodeAt(address) ?? address])
    )
    const state = {
      ...local,
      replies: lastReplies,
      nodeByAddress,
      silentMs: insufficientMs,
      waitedMs: nowMs() - waitStartMs
    }
    const result = yield* pollInStages(state)
    if (!PollTargets.areRepliesSufficient(state, result.replies))
      insufficientMs += nowMs() - lastRoundEndMs
    lastRoundEndMs = nowMs()
    if (hasLeader(result)) resetWait()
    if (result.replies.length > 0) lastReplies = result.replies
    return result
  })
  return { resetWait, poll } satisfies PollPeers
})

/**
 * Returns what a member does if the request that it sends to `address` now gets no reply: it dials anew. A
 * member polls while it has no leader, so an election waits for that node. TCP doubles its pause after each
 * lost retransmission, so the old connection may stay silent for as long again as the network was down.
 */
const prepareRedial = (transport: RaftTransport["Service"], address: string) => {
  const node = transport.nodeAt(address)
  if (node === undefined) return Effect.void
  // A connection that opens only during the request has not had its time.
  const wasConnected = isConnected(transport, node)
  return Effect.suspend(() => {
    transport.resetBackoff(node)
    return wasConnected ? transport.disconnect(node) : Effect.void
  })
}

/**
 * Returns a function that polls the given addresses and returns their recent replies. Each address has at
 * most one request in flight, and a slow node does not delay the others.
 */
const makePoller = Effect.fnUntraced(function* (
  transport: RaftTransport["Service"],
  buildRequest: () => JoinRequest,
  nowMs: () => number,
  isMember: () => boolean
) {
  const scope = yield* Effect.scope
  const outcomes = new Map<string, Outcome>()
  const inFlight = new Set<string>()
  const noneInFlight = yield* Latch.make()

  const pollAddress = (address: string) =>
    Effect.suspend(() => {
      const sentAtMs = nowMs()
      inFlight.add(address)
      noneInFlight.closeUnsafe()
      const onSilence = isMember() ? prepareRedial(transport, address) : Effect.void
      const call = transport.callAddress(address)
      return call(JoinLog, buildRequest()).pipe(
        Effect.timeoutOption(requestTimeoutMs),
        Effect.flatMap((reply) => Effect.fromOption(reply)),
        Effect.tapErrorTag("NoSuchElementError", () => onSilence),
        Effect.result,
        Effect.map((reply) => {
          outcomes.set(address, { reply, sentAtMs, endedAtMs: nowMs() })
          inFlight.delete(address)
          if (inFlight.size === 0) noneInFlight.openUnsafe()
        })
      )
    })
  const startPoll = (address: string) => Effect.forkIn(pollAddress(address), scope)

  return Effect.fnUntraced(function* (addresses: ReadonlyArray<string>) {
    for (const [address, { endedAtMs }] of outcomes)
      if (nowMs() - endedAtMs > outcomeMaxAgeMs) outcomes.delete(address)
    const idleAddresses = addresses.filter((address) => !inFlight.has(address))
    yield* Effect.forEach(idleAddresses, startPoll, { discard: true })
    if (addresses.length > 0) {
      yield* Effect.yieldNow
      yield* Effect.timeoutOption(noneInFlight.await, stageWaitMs)
    }
    const recent = addresses.flatMap((address) => {
      const last = outcomes.get(address)
      return last === undefined || nowMs() - last.endedAtMs > outcomeMaxAgeMs
        ? []
        : [{ address, ...last }]
    })
    const succeeded = recent.flatMap(({ address, reply, endedAtMs }) =>
      Result.isSuccess(reply) ? [{ address, reply: reply.success, endedAtMs }] : []
    )
    const replyById = new Map(succeeded.map(({ reply }) => [reply.id, reply]))
    const responders = new Set(succeeded.map(({ reply }) => nodeOf(reply.id)))
    const isUnreachable = (address: string) =>
      !succeeded.some((other) => other.address === address) &&
      !responders.has(transport.nodeAt(address) ?? "")
    // Drop this node's own reply: one of the addresses may be an alias of this node.
    replyById.delete(buildRequest().id)
    const refused = recent
      .filter(({ reply }) => isConnectionRefused(reply))
      .map(({ address }) => address)
    const result: PollResult = {
      replies: Array.from(replyById.values()),
      unreachable: addresses.filter(isUnreachable),
      isRefused: refused.length === addresses.length,
      sentAtMs: Math.min(...recent.map(({ sentAtMs }) => sentAtMs))
    }
    return {
      ...result,
      lastReplyAtMs: Math.max(...succeeded.map(({ endedAtMs }) => endedAtMs)),
      // An address that has neither replied nor refused the connection may only be slow.
      isReplyOutstanding: result.unreachable.some((address) => !refused.includes(address))
    }
  })
})

const isConnectionRefused = (reply: Result.Result<JoinResponse, unknown>): boolean =>
  Result.isFailure(reply) && reply.failure instanceof CallFailed && reply.failure.refused === true

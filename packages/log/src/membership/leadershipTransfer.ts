/** Transfers Raft leadership to another voter, before this node stops or when its disk is full or slow. */
import type { IncarnationId } from "@distri/raft/IncarnationId"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import type { RaftNode } from "../raft/RaftNode.ts"
import { Unavailable } from "../protocol/ReplicatedLog.ts"
import type { Autopilot } from "./autopilot.ts"

const pollSchedule = Schedule.spaced("20 millis")
/** How long one voter gets to take over before the next is tried. */
const transferTimeout = "1500 millis"
/** A voter that has been silent for this long counts as unresponsive. */
export const unresponsiveAfterMs = 2000

/** Polls `condition` until it is true. */
export const pollUntil = (condition: () => boolean): Effect.Effect<void> =>
  Effect.asVoid(
    Effect.repeat(Effect.sync(condition), { until: (isMet) => isMet, schedule: pollSchedule })
  )

interface Options {
  readonly raftNode: () => RaftNode | undefined
  readonly nowMs: () => number
  readonly autopilot: Pick<Autopilot, "isLeaving">
}

/**
 * Tries each responsive voter until one takes over: the most up-to-date first, and voters that are leaving
 * last. Fails with `NoQuorum` if none does. Does nothing if this node is not the leader.
 */
export const transferLeadership = (
  { raftNode: getRaftNode, nowMs, autopilot }: Options,
  reason = "it leaves the cloud"
): Effect.Effect<void, Unavailable> =>
  Effect.suspend(() => {
    const raftNode = getRaftNode()
    if (raftNode === undefined || !raftNode.isLeader) return Effect.void
    const { configuration, progress } = raftNode.view
    const now = nowMs()
    // `match` is the highest index that the voter is known to have.
    const successors = progress
      .filter(({ id }) => id !== raftNode.id && configuration.voters.includes(id))
      .filter(({ id }) => now - (raftNode.lastContactMs.get(id) ?? -Infinity) < unresponsiveAfterMs)
      .toSorted(
        (a, b) =>
          Number(autopilot.isLeaving(a.id)) - Number(autopilot.isLeaving(b.id)) || b.match - a.match
      )
      .map(({ id }) => id)
    return Effect.andThen(transferToFirst(raftNode, successors, reason), () =>
      raftNode.isLeader ? Effect.fail(new Unavailable({ reason: "NoQuorum" })) : Effect.void
    )
  })

/** Offers leadership to each of `voters` in turn, until one takes over. */
export const transferToFirst = (
  raftNode: RaftNode,
  voters: ReadonlyArray<IncarnationId>,
  reason: string
) => Effect.forEach(voters, (id) => transferTo(raftNode, id, reason), { discard: true })

/** Does nothing once this node has stepped down, so the voters after a successful one are skipped. */
const transferTo = (raftNode: RaftNode, to: IncarnationId, reason: string): Effect.Effect<void> =>
  Effect.suspend(() => {
    if (!raftNode.isLeader) return Effect.void
    raftNode.handOver(to, reason)
    const awaitStepDown = pollUntil(() => !raftNode.isLeader)
    return Effect.asVoid(Effect.timeoutOption(awaitStepDown, transferTimeout))
  })

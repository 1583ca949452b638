/**
 * One node of a Raft cluster as a deterministic state machine. `step` processes an event, and `take`
 * returns what the caller (the "shell") has to write, send and apply. This package has no clock, I/O or
 * concurrency: the same events and random numbers produce the same outputs.
 *
 * ```
 *  ticks, messages, proposals, reads ──▶ step ──▶ (private state) ──▶ take ──▶ persist, messages, commits
 *        ▲                                                                         │
 *        └── Persisted, Applied, SnapshotTaken, SnapshotSent ◀── the shell does it ┘
 * ```
 *
 * Sources: Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm" (2014), cited as
 * "Raft"; Ongaro's dissertation (2014), cited as "Ongaro". docs/internals/raft.md maps each rule of Raft to the code
 * that implements it.
 */
import { campaign } from "./election/campaign.ts"
import { drawElectionTimeout } from "./election/roles.ts"
import { requestTransfer } from "./election/transfer.ts"
import { encodeState } from "./encodeState.ts"
import type { Event } from "./Event.ts"
import { invariant } from "./invariant.ts"
import { onApplied } from "./membership/applied.ts"
import type { Output } from "./Output.ts"
import type { RaftConfig } from "./RaftConfig.ts"
import type { RaftView } from "./RaftView.ts"
import { requestRead } from "./reading/read.ts"
import { receive } from "./receive.ts"
import { propose, proposeChange } from "./replication/propose.ts"
import { onPeerUnreachable, onSnapshotStatus } from "./replication/reports.ts"
import type { Restored } from "./Restored.ts"
import { State } from "./State.ts"
import { onPersisted } from "./storage/persisted.ts"
import * as Take from "./storage/take.ts"
import { tick } from "./tick.ts"

declare const brand: unique symbol

/**
 * A node. Its state is private: `view` shows it, `step` changes it.
 *
 * @category models
 */
export interface Raft {
  readonly [brand]: State
}

const stateOf = (raft: Raft): State => raft as unknown as State

/**
 * Creates a node from the state restored from disk. The node starts as a follower without a known leader.
 *
 * @category constructors
 */
export const make = (config: RaftConfig, restored: Restored): Raft =>
  new State(config, restored) as unknown as Raft

/**
 * Processes one event. `random` returns numbers in [0, 1) and is called only to set an election timeout. If
 * a rule of Raft is violated, `step` throws `InvariantViolation` and the node must stop.
 *
 * @category protocols
 */
export const step = (raft: Raft, event: Event, env: { readonly random: () => number }): void => {
  const state = stateOf(raft)
  state.random = env.random
  // `make` has no random source, so the first step draws the first timeout.
  if (state.randomizedElectionTicks === 0) drawElectionTimeout(state)
  switch (event._tag) {
    case "Ticked":
      return tick(state)
    case "Received":
      return receive(state, event.message)
    case "Proposed":
      return propose(state, event.token, event.entries, event.timeMs)
    case "ConfChangeProposed":
      return proposeChange(state, event.token, event.change, event.timeMs)
    case "ReadRequested":
      return requestRead(state, event.token)
    case "Persisted":
      return onPersisted(state, event.batch)
    case "Applied":
      return onApplied(state, event.index)
    case "SnapshotTaken":
      return state.log.compact(event.snapshot, event.keepFrom)
    case "SnapshotSent":
    case "SnapshotFailed":
      return onSnapshotStatus(state, event.peer, event.index, event._tag === "SnapshotSent")
    case "PeerUnreachable":
      return onPeerUnreachable(state, event.peer)
    case "TransferRequested":
      return requestTransfer(state, event.to)
    case "CampaignRequested":
      return campaign(state, /* transfer */ false)
    case "LeaderForgotten":
      if (state.role === "follower") state.leader = undefined
      return
    default:
      invariant(false, `RA17: unknown event: ${String((event satisfies never as Event)._tag)}`)
  }
}

/**
 * Whether `take` would return anything.
 *
 * @category protocols
 */
export const hasOutput = (raft: Raft): boolean => Take.hasOutput(stateOf(raft))

/**
 * Returns the combined output of all events since the last `take`.
 *
 * @category protocols
 */
export const take = (raft: Raft): Output => Take.take(stateOf(raft))

/**
 * Encodes the private state canonically: equal states give equal bytes. For tests of determinism (RA17).
 *
 * @category protocols
 */
export const encode = (raft: Raft): Uint8Array => encodeState(stateOf(raft))

/**
 * Returns a read-only view of the state. The view is not a copy, so read it before the next `step`.
 *
 * @category models
 */
export const view = (raft: Raft): RaftView => stateOf(raft)

/**
 * Says why the leader has changed, as far as this node has seen it (OB13). A leader knows why it has stepped
 * down. Another member knows only whether the leader has handed over, lost its connection, or fallen silent.
 *
 * Pure: `RaftNode` shows it each message, and the state after each iteration.
 */
import type { IncarnationId } from "@distri/raft/IncarnationId"
import type { Message } from "@distri/raft/Message"
import type { RaftView } from "@distri/raft/RaftView"
import type { LeaderEvent, Loss } from "../../protocol/LeaderChanges.ts"
import { nodeOf } from "../../pure/VoterPolicy.ts"

interface Options {
  readonly view: Pick<RaftView, "id" | "leader" | "term" | "configuration">
  readonly electionTimeoutMs: number
  /** See `TickClock`. */
  readonly blockedMs: (nowMs: number) => number
  readonly lastContactMs: (id: IncarnationId) => number | undefined
}

/** The last leader that this node has known, and what it has seen of it. */
interface Reign {
  readonly leader: IncarnationId
  readonly term: number
  heardMs: number
  isDisconnected: boolean
  /** On the leader itself, with the reason. */
  handOver?: { readonly atMs: number; readonly reason?: string }
  /** Set while this node knows no leader. The same one may yet return. */
  ended?: { readonly atMs: number; readonly loss: Loss } | undefined
}

const ms = (duration: number) => `${Math.round(duration)} ms`

const unseen: Loss = { cause: "unknown", reason: "was replaced, for a reason that its own log has" }

export class LeaderWitness {
  readonly #options: Options
  #reign: Reign | undefined

  constructor(options: Options) {
    this.#options = options
  }

  onMessage(message: Message, nowMs: number): void {
    const reign = this.#reign
    if (reign === undefined) return
    const { _tag, from, term } = message
    if (from === reign.leader && term === reign.term && (_tag === "App" || _tag === "Heartbeat")) {
      reign.heardMs = nowMs
      reign.isDisconnected = false
    }
    const isHandOver =
      _tag === "Vote"
        ? message.transfer && term > reign.term
        : _tag === "TimeoutNow" && term === reign.term
    if (isHandOver) reign.handOver = { ...reign.handOver, atMs: nowMs }
  }

  /** Sends to the leader keep failing. */
  onDisconnected(): void {
    if (this.#reign) this.#reign.isDisconnected = true
  }

  /** This leader asks another voter to take over. */
  onHandOver(reason: string, nowMs: number): void {
    if (this.#reign) this.#reign.handOver = { atMs: nowMs, reason }
  }

  /** Returns what has happened since the last call. The first leader that a member meets is no change. */
  check(nowMs: number): ReadonlyArray<LeaderEvent> {
    const { id, leader, term } = this.#options.view
    const reign = this.#reign
    if (reign !== undefined && leader === reign.leader && term === reign.term) {
      reign.ended = undefined
      return []
    }
    const events: Array<LeaderEvent> = []
    if (reign !== undefined && reign.ended === undefined) {
      const loss = reign.leader === id ? this.#ownLoss(reign, nowMs) : this.#seenLoss(reign, nowMs)
      reign.ended = { atMs: nowMs, loss }
      if (reign.leader === id) events.push({ _tag: "SteppedDown", term: reign.term, ...loss })
    }
    if (leader === undefined) return events
    this.#reign = { leader, term, heardMs: nowMs, isDisconnected: false }
    if (reign?.ended === undefined) return events
    const [from, to] = [nodeOf(reign.leader), nodeOf(leader)]
    const { atMs, loss } = reign.ended
    return [...events, { _tag: "Elected", term, from, to, leaderlessMs: nowMs - atMs, ...loss }]
  }

  #ownLoss(reign: Reign, nowMs: number): Loss {
    const { electionTimeoutMs, lastContactMs, view } = this.#options
    const { voters } = view.configuration
    const handOver = this.#recentHandOver(reign, nowMs)
    if (handOver !== undefined)
      return {
        cause: "handedOver",
        reason: `handed over, because ${handOver.reason ?? "it was asked to"}`
      }
    if (!voters.includes(view.id)) return { cause: "handedOver", reason: "is no longer a voter" }
    const blockedMs = this.#blockedMs(nowMs)
    if (blockedMs !== undefined)
      return {
        cause: "blocked",
        reason: `sent no heartbeat, because its event loop stalled for ${ms(blockedMs)}`
      }
    if (view.term > reign.term)
      return {
        cause: "silent",
        reason: "was voted out by voters that received no heartbeat from it"
      }
    const silent = voters.filter(
      (voter) =>
        voter !== view.id && nowMs - (lastContactMs(voter) ?? -Infinity) > electionTimeoutMs / 2
    )
    const who = silent.map(nodeOf).join(", ") || "the other voters"
    return {
      cause: "lostMajority",
      reason: `lost its majority, because ${who} did not answer for ${ms(electionTimeoutMs)}`
    }
  }

  #seenLoss(reign: Reign, nowMs: number): Loss {
    const { configuration, id } = this.#options.view
    // The leader sends nothing to a node that it has removed.
    if (![...configuration.voters, ...configuration.learners].includes(id)) return unseen
    if (this.#recentHandOver(reign, nowMs)) return { cause: "handedOver", reason: "handed over" }
    if (reign.isDisconnected)
      return { cause: "disconnected", reason: "has stopped, or the connection to it has broken" }
    const blockedMs = this.#blockedMs(nowMs)
    if (blockedMs !== undefined)
      return {
        cause: "unknown",
        reason: `was replaced while the event loop of ${nodeOf(id)} stalled for ${ms(blockedMs)}`
      }
    const silentMs = nowMs - reign.heardMs
    return silentMs > this.#options.electionTimeoutMs / 2
      ? { cause: "silent", reason: `was unresponsive for ${ms(silentMs)}` }
      : unseen
  }

  /** Raft gives up a transfer after one election timeout. */
  #recentHandOver({ handOver }: Reign, nowMs: number) {
    const isRecent = handOver && nowMs - handOver.atMs <= 2 * this.#options.electionTimeoutMs
    return isRecent ? handOver : undefined
  }

  /** Undefined unless it was long enough to cause an election. */
  #blockedMs(nowMs: number): number | undefined {
    const blockedMs = this.#options.blockedMs(nowMs)
    return blockedMs > 0.6 * this.#options.electionTimeoutMs ? blockedMs : undefined
  }
}

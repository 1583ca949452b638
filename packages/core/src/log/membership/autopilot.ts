import type { IncarnationId } from "@distri/raft/IncarnationId"
import type { ConfChangeStep } from "@distri/raft/membership/ConfChange"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import { pause } from "../../sharedTimer.ts"
import {
  type Candidate,
  inOneChange,
  isWanted,
  type Limits,
  next,
  nodeOf,
  type Situation
} from "./pure/VoterPolicy.ts"
import type { Core } from "../raft/RaftNode.ts"
import { handOver } from "./leave.ts"

/** How often the leader looks whether the membership should change, */
const lookEveryMs = 100
/** and how often when nothing was to be done and no node has come or gone since. */
const calmMs = 500
/** How often the others only look whom to forget. */
const forgetEveryMs = 10_000
/** A change that is not applied by then was lost with a leadership; it is looked at anew. */
const changeMaxMs = 5000
/** A node that asked so long ago, and is no member, is not counted as part of the cloud. */
const rememberedMs = 600_000
/** By then a new leader was asked by all who are there, and are no members. */
const knownAfterMs = 1000
/** Who left may ask to come back after so long; before, its question may be an old one. */
const leavingMs = 60_000
/** Nodes that leave within so long are stopped together; one that left before may be starting again. */
const togetherMs = 100
/** What hinders this leader may hinder the next one too: leadership does not go round. */
const handOverEveryMs = 300_000
/** More returns of one node in a minute than this are two processes that take turns, or a crash loop. */
const returnsMax = 6
const returnsWithinMs = 60_000

/**
 * Keeps the membership as it should be, wherever this node leads. The rules are in
 * `../pure/Membership.ts`; here is what they are asked about.
 */
export class Steward {
  readonly #core: () => Core | undefined
  readonly #nowMs: () => number
  readonly #limits: Limits
  /** By node: the memory that asked last, and when. */
  readonly #asked = new Map<string, { readonly id: IncarnationId; readonly atMs: number }>()
  /** Those that were asked to go, and when. */
  readonly #leaving = new Map<IncarnationId, number>()
  /** When this leader first had each of its members. */
  readonly #metMs = new Map<IncarnationId, number>()
  readonly #returns = new Map<string, ReadonlyArray<number>>()
  #pendingSinceMs: number | undefined = undefined
  #leadsSinceMs: number | undefined = undefined
  #handedOverMs = -Infinity
  #isCalm = false
  /** A node has come or gone. */
  readonly #news = Latch.makeUnsafe(false)

  constructor(core: () => Core | undefined, nowMs: () => number, limits: Limits) {
    this.#core = core
    this.#nowMs = nowMs
    this.#limits = limits
  }

  /** A node says which memory it has now. */
  asked(id: IncarnationId): void {
    const node = nodeOf(id)
    // A late question does not bring back a node that left.
    if (this.#leaving.has(id)) return
    const atMs = this.#nowMs()
    const known = this.#asked.get(node)
    const isThere = known?.id === id && atMs - known.atMs < this.#limits.presentMs
    if (!isThere) this.#news.openUnsafe()
    this.#asked.set(node, { id, atMs })
  }

  /** The memory is to be removed; it is not asked to come back. */
  leaving(id: IncarnationId): void {
    this.#leaving.set(id, this.#nowMs())
    this.#asked.delete(nodeOf(id))
    this.#news.openUnsafe()
  }

  /** It wanted to go, and could not. */
  stays(id: IncarnationId): void {
    this.#leaving.delete(id)
  }

  isLeaving(id: IncarnationId): boolean {
    return this.#leaving.has(id)
  }

  /** Whether `node` stops together with this one, which began to leave at `sinceMs`. */
  stopsToo(node: string, sinceMs: number): boolean {
    const stops = ([id, atMs]: readonly [IncarnationId, number]) =>
      nodeOf(id) === node && atMs > sinceMs - togetherMs
    return Array.from(this.#leaving).some(stops)
  }

  /** Whether a node is there that could take the vote of this one. */
  get hasHeir(): boolean {
    const core = this.#core()
    const heardMs = (core?.view.configuration.learners ?? [])
      .filter((id) => !this.#leaving.has(id))
      .map((id) => core?.heardMs.get(id) ?? -Infinity)
    const all = [...heardMs, ...Array.from(this.#asked.values(), ({ atMs }) => atMs)]
    return all.some((atMs) => this.#nowMs() - atMs < this.#limits.presentMs)
  }

  /** Whether it will be a member, as far as the rules say now. Undefined: not known yet. */
  wants(id: IncarnationId): boolean | undefined {
    const core = this.#core()
    if (core === undefined || !core.leads) return undefined
    if (isWanted(this.#situation(core), id)) return true
    const since = this.#leadsSinceMs
    return since !== undefined && this.#nowMs() - since >= knownAfterMs ? false : undefined
  }

  readonly run: Effect.Effect<never> = Effect.suspend(() => this.#look()).pipe(
    Effect.andThen(Effect.suspend(() => this.#pause())),
    Effect.forever({ disableYield: true })
  )

  /** Where another node leads there is next to nothing to do until that changes. */
  #pause(): Effect.Effect<void> {
    const core = this.#core()
    const soon = Effect.sleep(lookEveryMs)
    if (core === undefined || !core.follows) return soon
    if (!core.leads) return Effect.raceFirst(core.leaderChanged, Effect.sleep(forgetEveryMs))
    if (!this.#isCalm) return soon
    const news = Effect.andThen(this.#news.await, soon)
    return Effect.raceAllFirst([news, core.leaderChanged, pause(calmMs)])
  }

  #look(): Effect.Effect<void> {
    const core = this.#core()
    const now = this.#nowMs()
    this.#news.closeUnsafe()
    this.#isCalm = false
    this.#leadsSinceMs = core?.leads === true ? (this.#leadsSinceMs ?? now) : undefined
    this.#forget(now)
    this.#meet(core)
    if (core === undefined || !core.leads || core.view.transferee !== undefined) {
      this.#pendingSinceMs = undefined
      return Effect.void
    }
    const { hindrance } = core
    if (hindrance !== undefined && now - this.#handedOverMs >= handOverEveryMs) {
      this.#handedOverMs = now
      return Effect.andThen(
        Effect.logWarning(`this node hands the lead of the log to another one: ${hindrance}`),
        Effect.ignore(handOver({ core: this.#core, nowMs: this.#nowMs, steward: this }))
      )
    }
    const { log, pendingConfIndex } = core.view
    const isPending = pendingConfIndex > log.applied
    if (isPending && now - (this.#pendingSinceMs ?? now) < changeMaxMs) {
      this.#pendingSinceMs ??= now
      return Effect.void
    }
    this.#pendingSinceMs = undefined
    const step = next(this.#situation(core))
    // A learner may vote as soon as it has caught up.
    this.#isCalm = step === undefined && core.view.configuration.learners.length === 0
    if (step === undefined || (step.kind === "AddLearner" && this.#returnsTooOften(step, now)))
      return Effect.void
    core.change(inOneChange(this.#situation(core), step))
    // It is as much there as it was: who joins meanwhile finds a cloud with it.
    const heardMs = core.heardMs.get(step.node)
    if (step.kind === "Remove" && heardMs !== undefined && !this.#leaving.has(step.node))
      this.#remember(step.node, heardMs)
    return Effect.logInfo(`the log's members change: ${described(step)}`)
  }

  #situation(core: Core): Situation {
    const now = this.#nowMs()
    const { configuration, log, progress } = core.view
    return {
      self: core.id,
      configuration,
      lastIndex: log.lastIndex,
      members: new Map(
        progress.map(({ id, match }) => {
          const silentMs = id === core.id ? 0 : now - (core.heardMs.get(id) ?? 0)
          const missedMs = Math.min(silentMs, now - (this.#metMs.get(id) ?? now))
          return [id, { match, silentMs, missedMs }]
        })
      ),
      candidates: Array.from(this.#asked.values(), ({ atMs, id }): Candidate => ({
        id,
        silentMs: now - atMs
      })),
      leaving: new Set(this.#leaving.keys()),
      ledMs: now - (this.#leadsSinceMs ?? now),
      limits: this.#limits
    }
  }

  /** On every node: whoever is told may lead one day. */
  #forget(now: number): void {
    for (const [node, { atMs }] of this.#asked)
      if (now - atMs > rememberedMs) this.#asked.delete(node)
    for (const [id, atMs] of this.#leaving) if (now - atMs > leavingMs) this.#leaving.delete(id)
    for (const [node, times] of this.#returns)
      if (now - times.at(-1)! > returnsWithinMs) this.#returns.delete(node)
  }

  #meet(core: Core | undefined): void {
    const members = core?.leads === true ? core.view.progress.map(({ id }) => id) : []
    for (const id of this.#metMs.keys()) if (!members.includes(id)) this.#metMs.delete(id)
    for (const id of members) if (!this.#metMs.has(id)) this.#metMs.set(id, this.#nowMs())
  }

  #remember(id: IncarnationId, atMs: number): void {
    const known = this.#asked.get(nodeOf(id))
    if (known === undefined || (known.id === id && known.atMs < atMs))
      this.#asked.set(nodeOf(id), { id, atMs })
  }

  #returnsTooOften({ node: id }: ConfChangeStep, now: number): boolean {
    const node = nodeOf(id)
    const recent = (this.#returns.get(node) ?? []).filter((at) => now - at < returnsWithinMs)
    const tooOften = recent.length >= returnsMax
    this.#returns.set(node, tooOften ? recent : [...recent, now])
    return tooOften
  }
}

const described = ({ kind, node }: ConfChangeStep): string =>
  kind === "Remove"
    ? `${node} is removed`
    : kind === "AddLearner"
      ? `${node} joins`
      : `${node} may vote`

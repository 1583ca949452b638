/**
 * Lets optimistic mutations that conflict share a log entry.
 *
 * Alone, each would wait for the commit of the one before it. Here those that wait for a hot key (`hotKeys.ts`), or
 * for others of its family, take one turn together. They run one after the other, each on the draft that the last
 * has left, and commit with one command. Every node validates their reads as usual, and stops at the first that
 * fails (`store/apply/mutations.ts`).
 */
import type * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import { type Draft, dryRun } from "@distri/store/apply/Draft"
import type { Mutation } from "@distri/store/command/Command"
import { mutationsMax } from "@distri/store/command/Limits"
import { conflict, isConflict } from "@distri/store/command/retries"
import { traced } from "@distri/database/caller/tracedDocuments"
import type { Turn } from "@distri/database/caller/direct/turns"
import type { WriteError } from "@distri/database/protocol/DatabaseError"
import type { FunctionHost } from "@distri/database/node/FunctionHost"
import { reject } from "@distri/database/protocol/refusals"
import { taskIn } from "@distri/rpc/admission/task"
import { bulkMs } from "@distri/rpc/admission/timeshare"
import { Families } from "./pure/Families.ts"
import type { Transaction } from "../transaction/Transaction.ts"
import { afterFailure, timeoutOf, toMutations } from "./commit.ts"
import type { EndedRun } from "./EndedRun.ts"
import type { HotKeys } from "./hotKeys.ts"
import { grows, writesTime } from "../transaction/batch.ts"
import { decide } from "./pure/EndPolicy.ts"
import { retry } from "./retries.ts"
import type { Call, Ran, ReplyOrRetry, Round } from "./call.ts"

export interface Member {
  readonly round: Round
  /** The first hot key that it has read, or else written. */
  readonly key: string
  /** Runs the handler on `draft`, in the group's `turn`. */
  readonly run: (draft: Draft, turn: Turn) => Effect.Effect<EndedRun>
}

/** How a member goes on, in its own fiber. */
type Verdict = (round: Round) => ReplyOrRetry

/** All members wait for a handler, so one that pauses for longer runs alone, as does its service for `slowMs`. */
const pauseMaxMs = 5
const slowMs = 1000
/** After this long a group takes no more members, so that the event loop runs. After a heavy user's, sooner. */
const groupMaxMs = 20
/** Both limits, if each read may be a round trip to an engine. Alone, the handlers would hold the key as long. */
const externalMaxMs = 100
/** A handler that pauses runs alone after this many rounds, so that other members cannot fail it forever (FN66). */
const pausingRoundsMax = 2

interface Waiting extends Member {
  readonly resume: (verdict: Effect.Effect<Verdict>) => void
}

/** A member whose handler has succeeded, ready to commit. */
interface Prepared extends Pick<Waiting, "round" | "resume">, Ran {
  readonly mutations: ReadonlyArray<Mutation>
}
type Group = ReadonlyArray<Prepared>

interface Node {
  readonly host: FunctionHost
  readonly nowMs: () => number
  readonly newId: () => string
  readonly clock: Clock.Clock
  readonly hotKeys: HotKeys
  readonly fork: (work: Effect.Effect<void>) => void
}

/** Returns undefined if the call has to run alone. */
const prepare = ({ round, resume, run }: Waiting, draft: Draft, turn: Turn) =>
  Effect.map(run(draft, turn), (ended): Prepared | undefined => {
    if (decide("group", ended) === "RunAlone") return undefined
    const { ending, exit, tx } = ended
    return { round, resume, tx, exit, mutations: toMutations(round, ending.outcome, tx) }
  })

/** Runs the handlers of a group. */
const makeRunner = (node: Node) => {
  const slowUntilMs = new WeakMap<object, number>()
  const { isExternal } = node.host
  const [pauseMs, groupMs] = isExternal ? [externalMaxMs, externalMaxMs] : [pauseMaxMs, groupMaxMs]
  /** A call that has once had to run alone stays alone. */
  const admits = ({ retries, service }: Call): boolean =>
    (retries.mayShare &&=
      retries.pausedMs <= pauseMs && (slowUntilMs.get(service) ?? -Infinity) <= node.nowMs())

  /** Most handlers never pause, and then need no timer. */
  const runBriefly = (waiting: Waiting, draft: Draft, turn: Turn) =>
    Effect.flatMap(
      Effect.forkChild(prepare(waiting, draft, turn), { startImmediately: true }),
      (fiber) => {
        const exit = fiber.pollUnsafe()
        if (exit !== undefined) return Effect.succeed(valueOf(exit))
        return Effect.map(Effect.timeoutOption(Fiber.await(fiber), pauseMs), (late) => {
          if (Option.isSome(late)) return valueOf(late.value)
          slowUntilMs.set(waiting.round.call.service, node.nowMs() + slowMs)
          return void fiber.interruptUnsafe()
        })
      }
    )

  const runGroup = Effect.fnUntraced(function* (queue: Set<Waiting>, turn: Turn) {
    const group: Array<Prepared> = []
    const startMs = node.nowMs()
    let draft = dryRun(node.host.current(), node.clock.currentTimeMillisUnsafe())
    let room = mutationsMax
    for (const waiting of queue) {
      queue.delete(waiting)
      const prepared = admits(waiting.round.call)
        ? yield* runBriefly(waiting, draft, turn)
        : undefined
      if (prepared === undefined) waiting.resume(Effect.succeed(alone))
      else {
        group.push(prepared)
        draft = prepared.tx.draft
        room -= prepared.mutations.length
      }
      // The next member must not read a time that the log will replace with its own.
      if (writesTime(prepared?.tx.writes ?? []) || room < 2) break
      const isShort =
        !isExternal && node.host.timeshare.isOfHeavyUser(taskIn(waiting.round.call.context))
      if (node.nowMs() - startMs >= (isShort ? bulkMs : groupMs)) break
    }
    return group
  })
  return { admits, runGroup }
}

export const make = (node: Node) => {
  const { fork, hotKeys } = node
  const { admits, runGroup } = makeRunner(node)
  const families = new Families()
  /** By family, or else by key. */
  const queues = new Map<string, Set<Waiting>>()

  /** Returns the hot keys that the group has read. Those that several members have used stay hot. */
  const learnFrom = (group: Group) => {
    const read = new Set<string>()
    const uses = new Map<string, number>()
    for (const { tx } of group) {
      const reads = hotKeys.readBy(tx)
      const keys = [...new Set(reads.concat(hotKeys.writtenBy(tx)))]
      for (const key of reads) read.add(key)
      for (const key of keys) uses.set(key, (uses.get(key) ?? 0) + 1)
      families.link(keys, node.nowMs())
    }
    hotKeys.markHot([...read].filter((key) => uses.get(key)! > 1))
    return read
  }

  const serve = Effect.fnUntraced(function* (name: string, queue: Set<Waiting>) {
    /** Each member has stopped at one key. The others that they will read are probably those of the last group. */
    let likely = new Set<string>()
    while (queue.size > 0) {
      const turn = hotKeys.newTurn()
      yield* turn.take([...Array.from(queue, ({ key }) => key), ...likely])
      // The turn arrives before this node hears of the last holder's commit.
      if (node.host.isExternal || node.host.isFollower?.()) yield* Effect.ignore(node.host.latest)
      const group = yield* runGroup(queue, turn)
      likely = learnFrom(group)
      // A defect goes to the members, so that the queue is still served.
      const verdicts = yield* Effect.exit(
        group.length === 0 ? Effect.succeed([]) : commit(node, group)
      )
      yield* turn.release
      for (const [at, { resume }] of group.entries())
        resume(Effect.mapEager(verdicts, (all) => all[at]!))
    }
    queues.delete(name)
  })

  const enqueue = (member: Member): Effect.Effect<Verdict> =>
    Effect.callback((resume) => {
      const name = families.nameOf(member.key, node.nowMs()) ?? member.key
      const waiting = { ...member, resume }
      const isServed = queues.has(name)
      const queue = queues.get(name) ?? new Set()
      queues.set(name, queue.add(waiting))
      // The other calls of this tick join first.
      if (!isServed) fork(Effect.andThen(Effect.yieldNow, serve(name, queue)))
      return Effect.sync(() => queue.delete(waiting))
    })
  const join = (member: Member): ReplyOrRetry =>
    Effect.flatMap(traced(enqueue(member), "Commit"), (verdict) => verdict(member.round))
  /** Whether groups commit on `key`, so that a write of it outside of them would fail one. */
  const isShared = (key: string) =>
    queues.has(key) || families.nameOf(key, node.nowMs()) !== undefined
  return { admits, isShared, join }
}

/** It has not committed, because of another member. */
const again: Verdict = ({ call }) => {
  const { retries } = call
  retries.mayCommitLate = true
  if (retries.pausedMs > 0 && retries.rounds >= pausingRoundsMax) retries.mayShare = false
  return retry(call, "queued")
}

/** It needs a turn of its own. */
const alone: Verdict = ({ call }) => {
  call.retries.mayShare = false
  return retry(call, "queued")
}

const failed =
  (error: WriteError, tx: Transaction): Verdict =>
  (round) => {
    round.call.retries.mayShare = false
    return afterFailure(round, error, tx)
  }

const valueOf = <A>(exit: Exit.Exit<A>) => (Exit.isSuccess(exit) ? exit.value : undefined)

const commit = (node: Node, group: Group): Effect.Effect<ReadonlyArray<Verdict>> => {
  const { host, newId } = node
  const committing = host.commit({
    operation: {
      _tag: "CommitMutations",
      mutations: group.flatMap(({ mutations }) => mutations)
    },
    sender: { _tag: "System" },
    id: newId(),
    grows: grows(...group.map(({ tx }) => tx)),
    timeoutMs: Math.max(...group.map(({ round }) => timeoutOf(round.call)))
  })
  /** `left` counts the mutations that have committed. */
  const upTo = (left: number, error: () => WriteError) =>
    group.map(({ tx, exit, mutations }): Verdict => {
      if (left < 0) return again
      left -= mutations.length
      return left < 0 ? failed(error(), tx) : () => Effect.succeed(exit)
    })
  const verdictsOf = (error: WriteError) => {
    if (isConflict(error) || error._tag === "BatchRefused") return upTo(0, () => error)
    // Any other error, such as a full database, may not hold for each member.
    const isForAll = error._tag === "Ambiguous" || error._tag === "Unavailable"
    return group.map(({ tx }) => (isForAll ? failed(error, tx) : alone))
  }
  return Effect.matchEffect(committing, {
    onSuccess: ({ matched }) => Effect.succeed(upTo(matched, () => Result.merge(reject(conflict)))),
    onFailure: (error) =>
      error._tag === "TooLarge" && group.length > 1
        ? Effect.map(commit(node, group.slice(0, group.length >> 1)), (ofFirstHalf) =>
            group.map((_, at) => ofFirstHalf[at] ?? again)
          )
        : Effect.succeed(verdictsOf(error))
  })
}

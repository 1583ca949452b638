/**
 * Polls other nodes with `JoinLog` and collects their recent replies for `bootstrap.ts`.
 *
 * A round asks the leader, then a subset, then all nodes, and stops at the first stage whose replies are
 * sufficient. `pure/PollTargets.ts` chooses the addresses.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Result from "effect/Result"
import { type JoinAnswer, JoinLog, type JoinQuestion } from "../LogServices.ts"
import { callAt, LinkFailed, nodeAt, type RaftTransport } from "../RaftTransport.ts"
import * as PollTargets from "./pure/PollTargets.ts"
import { nodeOf } from "./pure/VoterPolicy.ts"

/** The timeout of a request, and also how long its reply stays valid. */
const answerMaxMs = 3000
/** How long a stage waits for replies. Slower replies count in a later round. */
const roundMs = 150
/** A leader that has not replied for this long may have been replaced. */
const leaderMaxMs = 1200

/** The recent replies of the polled nodes. */
export interface PollResult {
  /** One reply for each other node, even if it has several addresses. */
  readonly answers: ReadonlyArray<JoinAnswer>
  /** The addresses without a reply, except those whose node has replied at another address. */
  readonly silent: ReadonlyArray<string>
  /** Whether every address refused the connection. A node that only times out may be alive and hold data. */
  readonly isRefused: boolean
  /** When the oldest of the requests behind this result was sent. */
  readonly askedMs: number
}

interface Reply {
  readonly answer: Result.Result<JoinAnswer, unknown>
  readonly askedMs: number
  readonly atMs: number
}

type LocalState = Pick<PollTargets.Situation, "id" | "leader" | "log" | "members">

export interface PollPeers {
  /** Runs one round. */
  readonly poll: (own: LocalState) => Effect.Effect<PollResult>
  /** Resets the time spent without a leader, which drives the rotation through other addresses. */
  readonly resetWait: () => void
}

export const make = Effect.fnUntraced(function* (
  peers: RaftTransport["Service"],
  question: () => JoinQuestion,
  nowMs: () => number
) {
  const ask = yield* makePoller(peers, question, nowMs)
  let answers: PollResult["answers"] = []
  let log: string | undefined
  let sinceMs = nowMs()
  let roundAtMs = sinceMs
  let silentMs = 0
  const resetWait = () => {
    sinceMs = roundAtMs = nowMs()
    silentMs = 0
  }

  const pollInStages = Effect.fnUntraced(function* (situation: PollTargets.Situation) {
    const ofLeader = yield* ask(PollTargets.ofLeader(situation))
    if (hasLeader(ofLeader) && nowMs() - ofLeader.lastAnsweredMs < leaderMaxMs) return ofLeader
    const ofSubset = yield* ask(PollTargets.subset(situation))
    // While a reply from the subset is outstanding, polling all nodes could not decide anything either.
    if (ofSubset.mayAnswer || PollTargets.areEnough(situation, ofSubset.answers)) return ofSubset
    return yield* ask(Array.from(situation.known.keys()))
  })
  const hasLeader = (result: PollResult) =>
    result.answers.some((answer) => PollTargets.leads(answer, log))

  const poll = Effect.fnUntraced(function* (own: LocalState) {
    if (own.log !== log) resetWait()
    log = own.log
    const known = new Map((yield* peers.known).map((at) => [at, nodeAt(peers, at) ?? at]))
    const situation = { ...own, answers, known, silentMs, waitedMs: nowMs() - sinceMs }
    const result = yield* pollInStages(situation)
    if (!PollTargets.areEnough(situation, result.answers)) silentMs += nowMs() - roundAtMs
    roundAtMs = nowMs()
    if (hasLeader(result)) resetWait()
    if (result.answers.length > 0) answers = result.answers
    return result
  })
  return { resetWait, poll } satisfies PollPeers
})

/**
 * Returns a function that polls the given addresses and returns their recent replies. Each address has at
 * most one request in flight, and a slow node does not delay the others.
 */
const makePoller = Effect.fnUntraced(function* (
  peers: RaftTransport["Service"],
  question: () => JoinQuestion,
  nowMs: () => number
) {
  const scope = yield* Effect.scope
  const replies = new Map<string, Reply>()
  const inFlight = new Set<string>()
  const idle = yield* Latch.make()

  const askOne = (address: string) =>
    Effect.suspend(() => {
      const askedMs = nowMs()
      inFlight.add(address)
      idle.closeUnsafe()
      return callAt(peers, address)(JoinLog, question()).pipe(
        Effect.timeoutOption(answerMaxMs),
        Effect.flatMap((answer) => Effect.fromOption(answer)),
        Effect.result,
        Effect.map((answer) => {
          replies.set(address, { answer, askedMs, atMs: nowMs() })
          inFlight.delete(address)
          if (inFlight.size === 0) idle.openUnsafe()
        })
      )
    })

  return Effect.fnUntraced(function* (addresses: ReadonlyArray<string>) {
    for (const [address, { atMs }] of replies)
      if (nowMs() - atMs > answerMaxMs) replies.delete(address)
    const free = addresses.filter((address) => !inFlight.has(address))
    yield* Effect.forEach(free, (address) => Effect.forkIn(askOne(address), scope), {
      discard: true
    })
    if (addresses.length > 0) {
      yield* Effect.yieldNow
      yield* Effect.timeoutOption(idle.await, roundMs)
    }
    const recent = addresses.flatMap((address) => {
      const last = replies.get(address)
      return last === undefined || nowMs() - last.atMs > answerMaxMs ? [] : [{ address, ...last }]
    })
    const answering = recent.flatMap(({ address, answer, atMs }) =>
      Result.isSuccess(answer) ? [{ address, answer: answer.success, atMs }] : []
    )
    const byId = new Map(answering.map(({ answer }) => [answer.id, answer]))
    const responders = new Set(answering.map(({ answer }) => nodeOf(answer.id)))
    const isSilent = (address: string) =>
      !answering.some((other) => other.address === address) &&
      !responders.has(nodeAt(peers, address) ?? "")
    // One of the addresses may be an alias of this node.
    byId.delete(question().id)
    const poll: PollResult = {
      answers: Array.from(byId.values()),
      silent: addresses.filter(isSilent),
      isRefused:
        recent.length === addresses.length && recent.every(({ answer }) => isRefused(answer)),
      askedMs: Math.min(...recent.map(({ askedMs }) => askedMs))
    }
    const refusing = recent.filter(({ answer }) => isRefused(answer)).map(({ address }) => address)
    return {
      ...poll,
      lastAnsweredMs: Math.max(...answering.map(({ atMs }) => atMs)),
      mayAnswer: poll.silent.some((address) => !refusing.includes(address))
    }
  })
})

const isRefused = (answer: Result.Result<JoinAnswer, unknown>): boolean =>
  Result.isFailure(answer) &&
  answer.failure instanceof LinkFailed &&
  answer.failure.refused === true

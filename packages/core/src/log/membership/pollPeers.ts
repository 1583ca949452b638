import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Result from "effect/Result"
import { type JoinAnswer, JoinLog, type JoinQuestion } from "../LogServices.ts"
import { callAt, LinkFailed, nodeAt, type RaftTransport } from "../RaftTransport.ts"
import * as PollTargets from "./pure/PollTargets.ts"
import { nodeOf } from "./pure/VoterPolicy.ts"

/** How long an answer may take, and how long it counts. */
const answerMaxMs = 3000
/** So long a round waits for those who answer at once. */
const roundMs = 150
/** A leader that has not answered for so long may have been replaced. */
const leaderMaxMs = 1200

/** What the other nodes said lately. */
export interface Survey {
  /** Of each other node one, however many addresses lead to it. */
  readonly answers: ReadonlyArray<JoinAnswer>
  /** The addresses from which there is no answer, but for those that a node has left that answers elsewhere. */
  readonly silent: ReadonlyArray<string>
  /** Nothing is there at all. Who only does not answer may be cut off, and have all that there is. */
  readonly isRefused: boolean
  /** When the earliest of the questions was asked that these are the answers to. */
  readonly askedMs: number
}

interface Asked {
  readonly answer: Result.Result<JoinAnswer, unknown>
  readonly askedMs: number
  readonly atMs: number
}

/** Asks the smallest circle whose answers are enough (`../pure/Circles.ts`). */
export const make = Effect.fnUntraced(function* (
  peers: RaftTransport["Service"],
  question: () => JoinQuestion,
  nowMs: () => number
) {
  const ask = yield* makeAsking(peers, question, nowMs)
  let answers: Survey["answers"] = []
  let log: string | undefined
  let sinceMs = nowMs()
  let roundAtMs = sinceMs
  let silentMs = 0
  /** A leader was heard, or there is another log: the wait begins anew. */
  const ledNow = () => {
    sinceMs = roundAtMs = nowMs()
    silentMs = 0
  }

  const widening = Effect.fnUntraced(function* (situation: PollTargets.Situation) {
    const ofLeader = yield* ask(PollTargets.ofLeader(situation))
    if (isLed(ofLeader) && nowMs() - ofLeader.lastAnsweredMs < leaderMaxMs) return ofLeader
    const ofFew = yield* ask(PollTargets.few(situation))
    // While one of them may still answer, the answers of all would decide nothing either.
    if (ofFew.mayAnswer || PollTargets.areEnough(situation, ofFew.answers)) return ofFew
    return yield* ask(Array.from(situation.known.keys()))
  })
  const isLed = (said: Survey) => said.answers.some((answer) => PollTargets.leads(answer, log))

  const survey = Effect.fnUntraced(function* (
    own: Pick<PollTargets.Situation, "id" | "leader" | "log" | "members">
  ) {
    if (own.log !== log) ledNow()
    log = own.log
    const known = new Map((yield* peers.known).map((at) => [at, nodeAt(peers, at) ?? at]))
    const situation = { ...own, answers, known, silentMs, waitedMs: nowMs() - sinceMs }
    const said = yield* widening(situation)
    if (!PollTargets.areEnough(situation, said.answers)) silentMs += nowMs() - roundAtMs
    roundAtMs = nowMs()
    if (isLed(said)) ledNow()
    if (said.answers.length > 0) answers = said.answers
    return said
  })
  return { ledNow, survey }
})

/**
 * Asks the nodes at some addresses, each as often as it answers, and reads what they said lately. One that
 * does not answer holds up no other.
 */
const makeAsking = Effect.fnUntraced(function* (
  peers: RaftTransport["Service"],
  question: () => JoinQuestion,
  nowMs: () => number
) {
  const scope = yield* Effect.scope
  const asked = new Map<string, Asked>()
  const underWay = new Set<string>()
  const quiet = yield* Latch.make()

  const askOne = (address: string) =>
    Effect.suspend(() => {
      const askedMs = nowMs()
      underWay.add(address)
      quiet.closeUnsafe()
      return callAt(peers, address)(JoinLog, question()).pipe(
        Effect.timeoutOption(answerMaxMs),
        Effect.flatMap((answer) => Effect.fromOption(answer)),
        Effect.result,
        Effect.map((answer) => {
          asked.set(address, { answer, askedMs, atMs: nowMs() })
          underWay.delete(address)
          if (underWay.size === 0) quiet.openUnsafe()
        })
      )
    })

  return Effect.fnUntraced(function* (addresses: ReadonlyArray<string>) {
    for (const [address, { atMs }] of asked) if (nowMs() - atMs > answerMaxMs) asked.delete(address)
    const free = addresses.filter((address) => !underWay.has(address))
    yield* Effect.forEach(free, (address) => Effect.forkIn(askOne(address), scope), {
      discard: true
    })
    if (addresses.length > 0) {
      yield* Effect.yieldNow
      yield* Effect.timeoutOption(quiet.await, roundMs)
    }
    const recent = addresses.flatMap((address) => {
      const last = asked.get(address)
      return last === undefined || nowMs() - last.atMs > answerMaxMs ? [] : [{ address, ...last }]
    })
    const answering = recent.flatMap(({ address, answer, atMs }) =>
      Result.isSuccess(answer) ? [{ address, answer: answer.success, atMs }] : []
    )
    const byId = new Map(answering.map(({ answer }) => [answer.id, answer]))
    const there = new Set(answering.map(({ answer }) => nodeOf(answer.id)))
    const isSilent = (address: string) =>
      !answering.some((other) => other.address === address) &&
      !there.has(nodeAt(peers, address) ?? "")
    // It was told of itself, under another name of this machine.
    byId.delete(question().id)
    const survey: Survey = {
      answers: Array.from(byId.values()),
      silent: addresses.filter(isSilent),
      isRefused:
        recent.length === addresses.length && recent.every(({ answer }) => isRefused(answer)),
      askedMs: Math.min(...recent.map(({ askedMs }) => askedMs))
    }
    const refusing = recent.filter(({ answer }) => isRefused(answer)).map(({ address }) => address)
    return {
      ...survey,
      lastAnsweredMs: Math.max(...answering.map(({ atMs }) => atMs)),
      mayAnswer: survey.silent.some((address) => !refusing.includes(address))
    }
  })
})

const isRefused = (answer: Result.Result<JoinAnswer, unknown>): boolean =>
  Result.isFailure(answer) &&
  answer.failure instanceof LinkFailed &&
  answer.failure.refused === true

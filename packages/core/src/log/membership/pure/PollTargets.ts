/**
 * Decides which nodes a node asks about the log: the leader, else a few, else all. The first circle whose
 * answers are enough ends a round, so the questions of a cloud grow with its nodes, not with their square.
 *
 * The answers of a small circle are enough only if they rule out founding a cloud and giving a log up. Those
 * two decisions still need an answer from every address (LM1, LM19).
 */
import type { JoinAnswer } from "../../LogServices.ts"
import { nodeOf } from "./VoterPolicy.ts"

/** Up to so many nodes, each keeps a connection to every other. */
export const meshMax = 7
/** Nodes that start with the same list meet at its first addresses. */
const meetingPlaces = 3
/**
 * The few may be cut off, or no longer members, so without a leader the other addresses take turns. Not all at
 * once: where nodes are silent because they are overloaded, that would keep them so.
 */
const turnMs = 3000
const perTurn = 2
/** While the few answer, they are most likely about to elect a leader, or to found the cloud. */
const patientTurnMs = 20_000

export interface Situation {
  readonly id: string
  /** The log that this node has joined. */
  readonly log: string | undefined
  /** By address: the name of the node there, or the address again if that is not known. */
  readonly known: ReadonlyMap<string, string>
  /** Undefined: none is known, or the other members have to hear the question too. */
  readonly leader: string | undefined
  /** Ids of the members, by this node's own log. */
  readonly members: ReadonlyArray<string>
  /** Of the last round that had any. */
  readonly answers: ReadonlyArray<JoinAnswer>
  /** Since this node last heard a leader, joined its log, or started. */
  readonly waitedMs: number
  /** The part of that time in which the answers were not enough. */
  readonly silentMs: number
}

/** Whether the node that answers has something of `log`. One that does not say may have. */
export const holds = (answer: JoinAnswer, log: string): boolean =>
  answer.log === log && answer.holds !== false

/**
 * Whether the node that answers leads `log`: only a leader says `wanted`. That it names itself is not enough,
 * since a node that has started again repeats what the others remember of its last life.
 */
export const leads = (answer: JoinAnswer, log: string | undefined): boolean =>
  log !== undefined && holds(answer, log) && answer.wanted !== undefined

/** The addresses of the leader. None: this circle is left out. */
export const ofLeader = ({ known, leader, log }: Situation): ReadonlyArray<string> =>
  log === undefined || leader === undefined ? [] : addressesOf(known, [leader])

/** The addresses of the members and of the likely founder, and some others. None: ask all. */
export const few = (situation: Situation): ReadonlyArray<string> => {
  const { answers, known, members } = situation
  if (known.size < meshMax) return []
  const ids = [...members, ...answers.flatMap((answer) => answer.members)]
  const founder = answers
    .map(({ id }) => nodeOf(id))
    .toSorted()
    .slice(0, 1)
  const sorted = Array.from(known.keys()).toSorted()
  const likely = addressesOf(known, [...ids.map(nodeOf), ...founder])
  return [...new Set([...likely, ...sorted.slice(0, meetingPlaces), ...inTurn(situation, sorted)])]
}

/** Each node begins at its own place in the list, so that they do not all dial one address. */
const inTurn = ({ id, known, silentMs, waitedMs }: Situation, sorted: ReadonlyArray<string>) => {
  const turn = Math.floor(silentMs / turnMs + (waitedMs - silentMs) / patientTurnMs) - 1
  if (turn < 0) return []
  const place = Array.from(known.values()).filter((node) => node < nodeOf(id)).length
  const from = (place + turn * perTurn) % sorted.length
  return [...sorted, ...sorted].slice(from, from + perTurn)
}

/** Whether one of the few has the log, or would found the cloud before this node does. */
export const areEnough = ({ id, log }: Situation, answers: ReadonlyArray<JoinAnswer>): boolean =>
  answers.some((answer) => {
    if (log !== undefined) return holds(answer, log)
    return answer.log !== undefined || nodeOf(answer.id) < nodeOf(id)
  })

const addressesOf = (known: Situation["known"], nodes: ReadonlyArray<string>) =>
  Array.from(known.keys()).filter((address) => nodes.includes(known.get(address)!))

/**
 * What every sender was answered, so that a command which is delivered twice takes effect once and
 * gets the same answer.
 *
 * A session numbers its commands from 1. They may arrive in any order, and each says up to which
 * number the sender has its answers. Whoever sends a single command gives it a key instead. All
 * this is part of the state, so it outlives restarts and is the same on every node.
 */
import type { Sender } from "../command/Command.ts"
import { unacknowledgedMax } from "../command/Limits.ts"
import type { Result } from "../command/Result.ts"
import { keyName, ofKey } from "../state/resultFingerprints.ts"
import type { Remembered, Session, State } from "../state/State.ts"
import * as Tree from "../tree/Tree.ts"
import * as Fingerprint from "../value/Fingerprint.ts"
import type { Transaction } from "./Transaction.ts"

type OfKey = Extract<Sender, { readonly _tag: "Key" }>
type OfSession = Extract<Sender, { readonly _tag: "Session" }>

/**
 * The answer that `sender` got before. A node may give it without asking the log; if there is none,
 * the command can still stand in the log further on.
 *
 * @category getters
 */
export const recall = (state: State, sender: Sender): Result | undefined => {
  switch (sender._tag) {
    case "System":
      return undefined
    case "Key": {
      const known = Tree.get(state.keys, keyName(sender))
      if (known === undefined || known.fingerprint === sender.fingerprint) return known?.result
      return { _tag: "IdempotencyKeyReused", key: sender.key }
    }
    case "Session": {
      const session = Tree.get(state.sessions, sender.session)
      return session === undefined ? undefined : recallIn(session, sender)
    }
  }
}

const recallIn = ({ lowest, results }: Session, { seq, session }: OfSession): Result | undefined =>
  seq < lowest ? { _tag: "Stale", session, seq } : Tree.get(results, seq)?.result

/**
 * Refusals that nobody remembers. Each is about the one attempt that got it: another attempt of the
 * same command may have run before, or may still run.
 *
 * @category configuration
 */
export const unremembered: ReadonlyArray<Result["_tag"]> = [
  "SessionExpired",
  "TooManyUnacknowledged"
]

/** What a command is answered that does not run: as before, or why it may not. @category getters */
export const answer = (state: State, sender: Sender): Result | undefined => {
  if (sender._tag !== "Session") return recall(state, sender)
  const { ack, session: id } = sender
  const session = Tree.get(state.sessions, id)
  if (session === undefined) return { _tag: "SessionExpired", session: id }
  const known = recallIn(session, sender)
  const { results } = session
  // What this very command acknowledges makes room for it.
  if (
    known !== undefined ||
    results.size < unacknowledgedMax ||
    after(results, ack) < unacknowledgedMax
  )
    return known
  return { _tag: "TooManyUnacknowledged", session: id, max: unacknowledgedMax }
}

/**
 * Whether a command of a session lets go of a result for the one that it adds, or its session holds no
 * more than `shareBytes` of them.
 *
 * @category predicates
 */
export const makesRoom = (
  { sessions }: State,
  { ack, session: id }: OfSession,
  shareBytes: number
): boolean => {
  const session = Tree.get(sessions, id)
  const first = session === undefined ? undefined : Tree.first(session.results)
  return session === undefined || first === undefined || first[0] <= ack
    ? true
    : bytesOfSession(session) <= shareBytes
}

/** Keeps the answer, and forgets those that the sender says it has. @category combinators */
export const remember = (tx: Transaction, sender: Sender, result: Result): void => {
  if (sender._tag === "Key") rememberKey(tx, sender, result)
  if (sender._tag === "Session") rememberInSession(tx, sender, result)
}

const rememberKey = (tx: Transaction, sender: OfKey, result: Result) => {
  const { edit, state } = tx
  const { index, time } = state
  const name = keyName(sender)
  const kept: Remembered = { index, time, fingerprint: sender.fingerprint, result }
  state.keys = Tree.set(state.keys, name, kept, edit)
  state.keyOrder = Tree.set(state.keyOrder, index, name, edit)
  state.keysSum = Fingerprint.add(state.keysSum, ofKey(name, kept))
}

const rememberInSession = (
  tx: Transaction,
  { ack, seq, session: id }: OfSession,
  result: Result
) => {
  const { edit, state } = tx
  const before = Tree.get(state.sessions, id)
  // The command may have ended its own session.
  if (before === undefined) return
  const kept: Remembered = { index: state.index, time: state.time, fingerprint: 0, result }
  let results = Tree.set(before.results, seq, kept, edit)
  let bytes = state.resultBytes + bytesOfResult(kept)
  let first = Tree.first(results)
  while (first !== undefined && first[0] <= ack) {
    bytes -= bytesOfResult(first[1])
    results = Tree.remove(results, first[0], edit)
    first = Tree.first(results)
  }
  const { lowest, owner } = before
  const session: Session = { owner, lowest: Math.max(lowest, ack + 1), results, seen: state.time }
  state.sessions = Tree.set(state.sessions, id, session, edit)
  state.resultBytes = bytes
}

/** How many results stand after number `ack`. */
const after = (results: Session["results"], ack: number) => {
  const result = Tree.scan(results, { within: (seq) => (seq <= ack ? -1 : 0) })
  let count = 0
  while (result.next()) count += 1
  return count
}

/** An answer, what it is remembered with, and its place in a tree. */
const emptyBytes = 200

/** About, and of its texts a byte a character. @category getters */
export const bytesOfResult = ({ result }: Remembered): number =>
  emptyBytes +
  (result._tag === "Written" ? (result.id?.length ?? 0) : JSON.stringify(result).length)

/** Of all results of a session. @category getters */
export const bytesOfSession = ({ results }: Session): number => {
  let all = 0
  for (const [, kept] of Tree.entries(results)) all += bytesOfResult(kept)
  return all
}

/**
 * Stores the result of each command, so that a command delivered twice takes effect once and returns the
 * same result.
 *
 * A session numbers its commands from 1 (`seq`). They may arrive in any order, and each acknowledges the
 * results up to some number (`ack`). A one-shot command has no session, and carries an idempotency key
 * instead. The results are part of the replicated state, so they survive restarts and are the same on every
 * node.
 */
import type { Sender } from "../command/Command.ts"
import { unacknowledgedMax } from "../command/Limits.ts"
import type { Result } from "../command/Result.ts"
import * as Footprint from "../state/Footprint.ts"
import { keyName, ofKey as fingerprintOfKey } from "../state/resultFingerprints.ts"
import { orderOf, type StoredResult, type Session, type State } from "../state/State.ts"
import * as Tree from "../tree/Tree.ts"
import * as Fingerprint from "../value/Fingerprint.ts"
import * as Work from "../Work.ts"
import type { Draft } from "./Draft.ts"

export { transientRefusals } from "../command/retries.ts"

type KeySender = Extract<Sender, { readonly _tag: "Key" }>
type SessionSender = Extract<Sender, { readonly _tag: "Session" }>

/**
 * Returns the stored result of the command, or a refusal if that result is already acknowledged or the key
 * belongs to another command. A node may reply with either instead of appending the command again. Undefined
 * does not prove that the command is new: it may be in a part of the log that is not applied yet.
 *
 * @category getters
 */
export const findStoredResult = (state: State, sender: Sender): Result | undefined => {
  switch (sender._tag) {
    case "System":
      return undefined
    case "Key": {
      const stored = Tree.get(state.keys, keyName(sender))
      if (stored === undefined || stored.fingerprint === sender.fingerprint) return stored?.result
      return { _tag: "IdempotencyKeyReused", key: sender.key }
    }
    case "Session": {
      const session = Tree.get(state.sessions, sender.session)
      return session === undefined ? undefined : findInSession(session, sender)
    }
  }
}

const findInSession = (
  { lowest: lowestUnacknowledged, results }: Session,
  { seq, session }: SessionSender
): Result | undefined =>
  seq < lowestUnacknowledged ? { _tag: "Stale", session, seq } : Tree.get(results, seq)?.result

/** If the command must not run, returns its stored result or its refusal. @category getters */
export const resultWithoutApplying = (state: State, sender: Sender): Result | undefined => {
  if (sender._tag !== "Session") return findStoredResult(state, sender)
  const { ack, session: id } = sender
  const session = Tree.get(state.sessions, id)
  if (session === undefined) return { _tag: "SessionExpired", session: id }
  const stored = findInSession(session, sender)
  if (stored !== undefined) return stored
  const { results } = session
  // Results that this command acknowledges do not count towards the limit.
  const hasRoom = results.size < unacknowledgedMax || countAfter(results, ack) < unacknowledgedMax
  return hasRoom
    ? undefined
    : { _tag: "TooManyUnacknowledged", session: id, max: unacknowledgedMax }
}

/**
 * While stored results are at their memory limit, a node appends a session's command to the log only if this
 * is true: the command acknowledges a stored result, or its session's results take at most `quotaBytes`.
 *
 * @category predicates
 */
export const mayStoreResult = (
  { sessions }: State,
  { ack, session: id }: SessionSender,
  quotaBytes: number
): boolean => {
  const session = Tree.get(sessions, id)
  if (session === undefined) return true
  const oldestSeq = Tree.first(session.results)?.[0]
  return oldestSeq === undefined || oldestSeq <= ack || session.resultBytes <= quotaBytes
}

/** Stores the result, and deletes the results that the sender has acknowledged. @category combinators */
export const storeResult = (draft: Draft, sender: Sender, result: Result): void => {
  if (sender._tag === "Key") storeUnderKey(draft, sender, result)
  if (sender._tag === "Session") storeInSession(draft, sender, result)
}

const storeUnderKey = (draft: Draft, sender: KeySender, result: Result) => {
  const { index, time } = draft.state
  putKey(draft, keyName(sender), { index, time, fingerprint: sender.fingerprint, result })
}

/** Stores a result in `State.keys`, in place of the one with that name, if any. @category combinators */
export const putKey = (draft: Draft, name: string, storedResult: StoredResult): void => {
  const { edit, state } = draft
  const replaced = Tree.get(state.keys, name)
  if (replaced !== undefined) forgetKey(draft, name, replaced)
  const stored = withTotals(name, storedResult)
  state.keys = Tree.set(state.keys, name, stored, edit)
  state.keyOrder = Tree.set(state.keyOrder, orderOf(stored), name, edit)
  state.keysSum = Fingerprint.add(state.keysSum, stored.totals.hash)
  state.keysFootprint += stored.totals.footprint
}

/** Removes a result from all that is derived from `State.keys`, but not from there. @category combinators */
export const forgetKey = ({ edit, state }: Draft, name: string, stored: StoredResult): void => {
  state.keyOrder = Tree.remove(state.keyOrder, orderOf(stored), edit)
  const { footprint, hash } = stored.totals ?? withTotals(name, stored).totals
  state.keysSum = Fingerprint.subtract(state.keysSum, hash)
  state.keysFootprint -= footprint
}

/** Both totals read the whole outcome, and the next call of a slot needs them again. @category constructors */
export const withTotals = (name: string, stored: StoredResult) => {
  const { fingerprint, index, mutation, result, time } = stored
  const totals = { hash: fingerprintOfKey(name, stored), footprint: Footprint.ofKey(stored) }
  return mutation === undefined
    ? { index, time, fingerprint, result, totals }
    : { index, time, fingerprint, result, mutation, totals }
}

const storeInSession = (draft: Draft, { ack, seq, session: id }: SessionSender, result: Result) => {
  const { edit, state } = draft
  const before = Tree.get(state.sessions, id)
  // The command may have ended its own session.
  if (before === undefined) return
  const storedResult: StoredResult = {
    index: state.index,
    time: state.time,
    // The sequence number already identifies the command.
    fingerprint: 0,
    result
  }
  let results = Tree.set(before.results, seq, storedResult, edit)
  let bytes = before.resultBytes + bytesOfResult(storedResult)
  let oldest = Tree.first(results)
  while (oldest !== undefined && oldest[0] <= ack) {
    const freedBytes = bytesOfResult(oldest[1])
    Work.spend(freedBytes)
    bytes -= freedBytes
    results = Tree.remove(results, oldest[0], edit)
    oldest = Tree.first(results)
  }
  const { lowest: lowestUnacknowledged, owner } = before
  const session: Session = {
    owner,
    lowest: Math.max(lowestUnacknowledged, ack + 1),
    results,
    resultBytes: bytes,
    seen: state.time
  }
  state.sessions = Tree.set(state.sessions, id, session, edit)
  state.resultBytes += bytes - before.resultBytes
}

/** Counts the results with a sequence number above `ack`. */
const countAfter = (results: Session["results"], ack: number) => {
  // `within` returns -1 for a key before the range, and 0 for one inside it.
  const scan = Tree.scan(results, { within: (seq) => (seq <= ack ? -1 : 0) })
  let count = 0
  while (scan.next()) count += 1
  return count
}

/** The fixed overhead of a result: the object, its `StoredResult` record and its tree slot. */
const overheadBytes = 200

/**
 * Estimates the memory of a stored result, at one byte per character of its strings. A node checks the total
 * before it appends a command. The formula may change: neither snapshots nor the state's digest contain it.
 *
 * @category getters
 */
export const bytesOfResult = ({ result }: StoredResult): number =>
  overheadBytes +
  Footprint.ofReturned(result) +
  (result._tag === "Written" ? (result.id?.length ?? 0) : JSON.stringify(result).length)

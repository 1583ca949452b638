/** Opens sessions, and expires idle sessions and old idempotency keys. */
import type { ExpireSessions, OpenSession } from "../command/Command.ts"
import { forgetMax } from "../command/Limits.ts"
import * as Footprint from "../state/Footprint.ts"
import { ofKey } from "../state/resultFingerprints.ts"
import { emptyResults, type Session } from "../state/State.ts"
import * as Tree from "../tree/Tree.ts"
import * as Fingerprint from "../value/Fingerprint.ts"
import * as Work from "../Work.ts"
import * as Transaction from "./Transaction.ts"

/** Opens a session. Does nothing if the same owner has already opened it. @category combinators */
export const open = (
  tx: Transaction.Transaction,
  op: typeof OpenSession.Type
): Transaction.Outcome => {
  const { owner, session: id } = op
  const { edit, state } = tx
  const known = Tree.get(state.sessions, id)
  if (known !== undefined && known.owner !== owner)
    return { _tag: "InvalidCommand", path: "session", issue: "the session belongs to someone else" }
  if (known !== undefined) return Transaction.writtenResult(tx, 0, 0)
  const session: Session = {
    owner,
    lowest: 1,
    results: emptyResults,
    resultBytes: 0,
    seen: state.time
  }
  state.sessions = Tree.set(state.sessions, id, session, edit)
  return Transaction.writtenResult(tx, 0, 0)
}

/**
 * Deletes up to `forgetMax` idempotency keys, oldest first, and about as many sessions and session results,
 * in session id order. The rest is left for the next `ExpireSessions`.
 *
 * @category combinators
 */
export const expire = (
  tx: Transaction.Transaction,
  op: typeof ExpireSessions.Type
): Transaction.Outcome => {
  // Removals must not mutate the trees that are being scanned.
  Transaction.savepoint(tx)
  const { edit, state } = tx
  let { keyOrder, keys, keysSum: sum, resultBytes: bytes, sessions } = state
  let deletedCount = 0
  for (const [id, session] of Tree.entries(state.sessions)) {
    if (deletedCount >= forgetMax) break
    if (session.seen > op.sessionsBefore) continue
    deletedCount += 1 + session.results.size
    bytes -= session.resultBytes
    sessions = Tree.remove(sessions, id, edit)
  }
  const keysMin = keys.size - forgetMax
  for (const [index, name] of Tree.entries(state.keyOrder)) {
    if (keys.size <= keysMin) break
    const remembered = Tree.get(keys, name)!
    // Log time never decreases, so none of the remaining keys has expired.
    if (remembered.time > op.keysBefore) break
    sum = Fingerprint.subtract(sum, ofKey(name, remembered))
    state.keysFootprint -= Footprint.ofReturned(remembered.result)
    keys = Tree.remove(keys, name, edit)
    keyOrder = Tree.remove(keyOrder, index, edit)
  }
  Work.spend(forgetMax * Work.entryCost)
  tx.state = { ...state, keyOrder, keys, keysSum: sum, resultBytes: bytes, sessions }
  return Transaction.writtenResult(tx, 0, 0)
}

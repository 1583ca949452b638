/** Opens sessions, and expires idle sessions and old idempotency keys. */
import type { ExpireKeys, ExpireSessions, OpenSession } from "../command/Command.ts"
import { forgetMax } from "../command/Limits.ts"
import { emptyResults, type Session } from "../state/State.ts"
import * as Tree from "../tree/Tree.ts"
import * as Work from "../Work.ts"
import { forgetKey } from "./deduplication.ts"
import * as Draft from "./Draft.ts"

/** Opens a session. Does nothing if the same owner has already opened it. @category combinators */
export const open = (draft: Draft.Draft, op: typeof OpenSession.Type): Draft.Outcome => {
  const { owner, session: id } = op
  const { edit, state } = draft
  const existing = Tree.get(state.sessions, id)
  if (existing !== undefined && existing.owner !== owner)
    return { _tag: "InvalidCommand", path: "session", issue: "the session belongs to someone else" }
  if (existing !== undefined) return noDocumentsWritten(draft)
  const session: Session = {
    owner,
    lowest: 1, // The lowest sequence number that is not yet acknowledged.
    results: emptyResults,
    resultBytes: 0,
    seen: state.time
  }
  state.sessions = Tree.set(state.sessions, id, session, edit)
  return noDocumentsWritten(draft)
}

/**
 * Deletes the sessions that are idle since `op.sessionsBefore`, in id order, and the idempotency keys that
 * are no newer than `op.keysBefore`, oldest first. One command deletes up to `forgetMax` keys, and about as
 * many sessions and session results. The rest is left for the next `ExpireSessions`.
 *
 * @category combinators
 */
export const expire = (draft: Draft.Draft, op: typeof ExpireSessions.Type): Draft.Outcome => {
  // Removals must not mutate the trees that are being scanned.
  Draft.savepoint(draft)
  const { edit, state } = draft
  let deletedSessionsAndResults = 0
  for (const [id, session] of Tree.entries(state.sessions)) {
    if (deletedSessionsAndResults >= forgetMax) break
    if (session.seen > op.sessionsBefore) continue
    deletedSessionsAndResults += 1 + session.results.size
    state.resultBytes -= session.resultBytes
    state.sessions = Tree.remove(state.sessions, id, edit)
  }
  const remainingKeysMin = state.keys.size - forgetMax
  for (const [, key] of Tree.entries(state.keyOrder)) {
    if (state.keys.size <= remainingKeysMin) break
    const storedResult = Tree.get(state.keys, key)!
    // Log time never decreases, so none of the remaining keys has expired.
    if (storedResult.time > op.keysBefore) break
    forgetKey(draft, key, storedResult)
    state.keys = Tree.remove(state.keys, key, edit)
  }
  // The cost is a flat estimate, however much was deleted.
  Work.spend(forgetMax * Work.entryCost)
  return noDocumentsWritten(draft)
}

/** Deletes the named keys that are no newer than `op.indexMax`. @category combinators */
export const expireKeys = (draft: Draft.Draft, op: typeof ExpireKeys.Type): Draft.Outcome => {
  const { edit, state } = draft
  for (const name of op.names) {
    const storedResult = Tree.get(state.keys, name)
    if (storedResult === undefined || storedResult.index > op.indexMax) continue
    forgetKey(draft, name, storedResult)
    state.keys = Tree.remove(state.keys, name, edit)
  }
  Work.spend(op.names.length * Work.entryCost)
  return noDocumentsWritten(draft)
}

const noDocumentsWritten = (draft: Draft.Draft) => Draft.writtenResult(draft, 0, 0)

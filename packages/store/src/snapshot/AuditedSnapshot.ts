/**
 * Encodes a snapshot and audits its state in one pass (DB54).
 *
 * Each document is audited after it was encoded, so the audit also finds a change in between. It follows one chunk
 * behind, while the documents are still in the CPU's cache.
 */
import { findDamageBehind } from "../state/Audit.ts"
import type { State } from "../state/State.ts"
import type * as Sha256 from "../value/Sha256.ts"
import * as Work from "../Work.ts"
import * as Records from "./Records.ts"
import { makeEncoder } from "./Snapshot.ts"

/**
 * Yields a chunk, or undefined where the caller may only pause. Returns the damage, if any, instead of the last chunks.
 *
 * @category encoding
 */
export function* encode(
  state: State,
  header: Records.Header,
  makeHash: () => Sha256.Sha256
): Generator<Uint8Array | undefined, string | undefined> {
  const encoder = makeEncoder(makeHash)
  const lead = { documents: 0 }
  let audit = Work.step(() => findDamageBehind(state, lead))
  function* catchUp() {
    while (Work.isPaused(audit) && lead.documents > 0) {
      audit = Work.step(audit.resume)
      yield undefined
    }
    return Work.isPaused(audit) ? undefined : audit
  }

  yield encoder.begin(state, header)
  for (const sized of Records.contents(state)) {
    // Sorting, encoding and auditing each traverse the record, so a large one gets a step for each.
    const isLarge = sized.bytes > Work.stepCost
    if (isLarge) yield undefined
    const chunk = encoder.add(sized)
    if (isLarge) yield undefined
    if (sized.record[0] === "d") lead.documents += 1
    if (chunk === undefined) continue
    const damage = yield* catchUp()
    if (damage !== undefined) return damage
    yield chunk
  }
  const lastChunks = [...encoder.end(state)]
  lead.documents = Infinity
  const damage = yield* catchUp()
  if (damage === undefined) yield* lastChunks
  return damage
}

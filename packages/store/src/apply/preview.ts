/**
 * A dry run: applies a write to a draft of the state, runs a read on the draft, and discards it. This is how
 * a transaction reads its own writes, and how a typed collection sees the documents that an update would
 * make.
 */
import { type Read, type UserOperation } from "../command/Command.ts"
import { selectionMaxBytes } from "../command/Limits.ts"
import type { Refused } from "../command/Refusal.ts"
import type { Found, Preview } from "../command/Result.ts"
import { checkInSteps } from "../command/validate.ts"
import type { State, Stored } from "../state/State.ts"
import * as Work from "../Work.ts"
import { applyOperation } from "./apply.ts"
import { hashOfWrites, runRead } from "./conflicts.ts"
import * as Draft from "./Draft.ts"

export { Preview } from "../command/Result.ts"

/** The update operator `currentDate` writes `nowMs`. The log time stays that of `state`. @category getters */
export const preview = Work.fn(function* (
  state: State,
  nowMs: number,
  write: UserOperation,
  read?: Read
): Work.Steps<Preview | Refused> {
  const draft = { ...Draft.dryRun(state), nowMs }
  const refused = yield* Work.wait(checkInSteps(write))
  const writeResult = refused ?? (yield* Work.wait(applyOperation(draft, write)))
  if (writeResult._tag !== "Written") return writeResult
  if (read === undefined)
    return {
      _tag: "Preview",
      found: [],
      written: writtenBy(draft),
      hash: yield* Work.wait(hashOfWrites(draft))
    }
  const readResult = yield* Work.wait(runRead(draft, read))
  if (readResult._tag !== "ReadResult") return readResult
  const { hash, matches } = readResult
  const foundBytes = matches.reduce((sum, { bytes }) => sum + bytes, 0)
  return foundBytes > selectionMaxBytes
    ? { _tag: "LimitReached", what: "bytes in one read of a transaction", max: selectionMaxBytes }
    : { _tag: "Preview", found: matches.map(toFound), written: [], hash }
})

/** One item per document, as its last change leaves it. Omits deleted documents. */
const writtenBy = ({ changes }: Draft.Draft): Preview["written"] => {
  const written = new Map<string, Preview["written"][number]>()
  for (const change of changes) {
    if (change.kind === "dropped") continue
    const { after, collection, id } = change
    const key = `${collection}/${id}`
    if (after === undefined) written.delete(key)
    else written.set(key, { collection, document: after.document })
  }
  return Array.from(written.values())
}

const toFound = ({ document, rev }: Stored): Found => ({ document, rev })

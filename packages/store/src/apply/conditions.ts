/** Evaluates a write's conditions: `ifRev` and `if` on the old document, `constraints` on the new one. */
import type { Constraint, DeleteDocument } from "../command/Command.ts"
import { conditionPath, type OperationRefused } from "../command/Refusal.ts"
import * as Matcher from "../filter/Matcher.ts"
import { parseFilter } from "../query/parse.ts"
import type { Stored } from "../state/State.ts"
import { start as revOfMissing } from "../value/LogIndex.ts"
import type { Fields } from "../value/Value.ts"
import * as Work from "../Work.ts"

type CheckResult = Work.Work<OperationRefused | undefined>

/**
 * Checks `ifRev`, the expected revision, and the filter `if`. Returns undefined if both hold.
 *
 * `before` is undefined if an upsert adds the document. Its revision then counts as 0, and `if` is ignored.
 *
 * @category predicates
 */
export const checkBefore = (
  op: Pick<typeof DeleteDocument.Type, "collection" | "id" | "ifRev" | "if">,
  before: Stored | undefined,
  language?: number
): CheckResult => {
  const { collection, id, ifRev: expected } = op
  const actual = before?.rev ?? revOfMissing
  if (expected !== undefined && expected !== actual)
    return { _tag: "RevisionMismatch", collection, id, expected, actual }
  if (op.if === undefined || before === undefined) return undefined
  const issue = `"${id}" of "${collection}" does not match the condition of the write`
  // The schema of the errors decodes an `InvalidCommand` at `conditionPath` as `ConditionFailed`.
  return requireMatch(op.if, before, language, {
    _tag: "InvalidCommand",
    path: conditionPath,
    issue
  })
}

/** Returns the refusal for the first constraint that `after` violates, if any. @category predicates */
export const checkAfter = (
  constraints: ReadonlyArray<Constraint>,
  after: Stored,
  language?: number
): CheckResult =>
  Work.reduce<Constraint, OperationRefused | undefined>(
    constraints,
    undefined,
    (refused, { filter, issue, path }) =>
      refused ?? requireMatch(filter, after, language, { _tag: "InvalidDocument", path, issue })
  )

const requireMatch = (
  filter: Fields,
  stored: Stored,
  language: number | undefined,
  refusal: OperationRefused
): CheckResult => {
  const parsed = parseFilter(filter, language)
  if (parsed._tag !== "Filter") return parsed
  return Work.andThen(Matcher.test(Matcher.make(parsed.node), stored), (isMatch) =>
    isMatch ? undefined : refusal
  )
}

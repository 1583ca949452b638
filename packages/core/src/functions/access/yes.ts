/** What a guard or a lookup has to return to admit (AC10). */
import * as Option from "effect/Option"
import type { Gate } from "../../database/caller/Gate.ts"
import * as Verdict from "../../Verdict.ts"

/** `true`, or a document that was found. */
const isYes = (value: unknown): boolean =>
  value === true || (Option.isOption(value) ? Option.exists(value, isYes) : "_id" in Object(value))

/** For a `value` in which `Verdict` has found no refusal. A node that is not closed takes any such value. */
export const admits = (gate: Gate, who: string, value: unknown): boolean => {
  if (isYes(value)) return true
  const { isClosed } = gate.options
  gate.warnOnce(who, () => {
    const returned = `${who} has returned ${value === undefined ? "nothing" : Verdict.describe(value)}`
    return isClosed
      ? `${returned}, which is a no on a closed node; to admit, return true or the document that it has found`
      : `${returned}, which admits its caller; return true or the document that it has found, and else false. On a node with closed: true, all else is a no`
  })
  return !isClosed
}

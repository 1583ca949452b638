/**
 * Recognizes the defects that a caller can cause with a valid payload, such as an id that is too long, so that a
 * gateway answers them as it does at `/collections` (GW70).
 *
 * They stay defects: the node logs them, and the caller gets a `ServiceFailed`, which every release knows. Its
 * `reference` ends in a reason, `CODE: TEXT`. That is a wire format, is stored as the outcome of a mutation, and
 * never quotes data.
 */
import * as Predicate from "effect/Predicate"
import { shownToCaller } from "./RequestContext.ts"
import { keyReused } from "./InvalidPayload.ts"

const textByCode = new Map([
  ["ClusterStorageFull", "the storage for jobs and workflows is full"],
  ["CollectionFull", "a collection is full"],
  ["CursorInvalid", "the cursor does not belong to this query; read from the start"],
  ["DatabaseFull", "the database is full"],
  ["DocumentTooLarge", "a document would be too large; send less"],
  ["FilterError", "a value is too long or malformed for a search"],
  ["InvalidCommand", "an id or a value is empty, too long or malformed"],
  ["InvalidDocument", "a field is missing, invalid or too large for its collection"],
  ["InvalidQuery", "a limit, an offset or a value is out of range"],
  ["SortTooLarge", "too many documents would be sorted; use a lower offset"],
  ["TooLarge", "the call would read, write or return too much; send or ask for less"]
])

/** These also report mistakes in the code, such as an unknown operator, so their issue decides. */
const mixed = new Set(["FilterError", "InvalidCommand", "InvalidQuery"])
const aboutValue =
  /an id is|at most \d+ (?:bytes|values|characters|clauses|paths|fields)|half of a character|a field name|finite|\d levels|beyond 2|whole number|segment|no field (?:is named|has a name)/

/** Whether a code says that there is no room, so that the same call may succeed later. */
export const isLackOfRoom = (code: string | undefined): boolean =>
  ["ClusterStorageFull", "CollectionFull", "DatabaseFull"].includes(code!)

/** For the `shownToCaller` of a defect. */
export const reasonFor = (code: string): string => `${code}: ${textByCode.get(code)}`

/** The refusal for which an error of a call stands, if any. */
export const codeOf = (error: unknown): string | undefined => {
  const { _tag, issue, reference } = Object(error)
  if (_tag === "InvalidPayload" && issue === keyReused) return "IdempotencyKeyReused"
  const code = _tag === "ServiceFailed" && /^[\w-]+: (\w+): /.exec(reference)?.[1]
  return code && textByCode.has(code) ? code : undefined
}

const ownCodeOf = (error: unknown): string | undefined => {
  const { _tag, issue } = Object(error)
  const code = codeOf(error) ?? _tag
  const isMistake = mixed.has(_tag) && !aboutValue.test(issue)
  return textByCode.has(code) && !isMistake ? code : undefined
}

/** The refusal for which `defect` stands, if any. That of a stored outcome or of another thread has only its reason. */
export const codeOfDefect = (defect: unknown): string | undefined => {
  if (Predicate.hasProperty(defect, shownToCaller))
    return /^(\w+): /.exec(String(defect[shownToCaller]))?.[1]
  const { cause, reason } = Object(defect)
  return ownCodeOf(defect) ?? ownCodeOf(reason) ?? ownCodeOf(cause)
}

/** What a caller may learn of `defect`. */
export const reasonOf = (defect: unknown): string | undefined => {
  if (Predicate.hasProperty(defect, shownToCaller)) return String(defect[shownToCaller])
  const code = codeOfDefect(defect)
  return code && reasonFor(code)
}

/** Logs what an operator does to the data or the accounts, so that the console can show it among a node's failures. */
import * as Effect from "effect/Effect"

/** The annotation that marks such a line. */
export const auditAnnotation = "audit"

/** `action` completes "an operator ...", as `deletes "t1" of tickets` does. It holds no value of a document. */
export const audit = (action: string): Effect.Effect<void> =>
  Effect.annotateLogs(Effect.logWarning(`an operator ${action}`), auditAnnotation, true)

/** Logs what an operator does to the data or the accounts, so that the dashboard can show it among a node's failures. */
import * as Effect from "effect/Effect"
import { MinimumLogLevel } from "effect/References"

/** The annotation that marks such a line. */
export const auditAnnotation = "audit"
/** The annotation with the id of the user whom the action concerns. */
export const auditUserAnnotation = "auditUser"

/** `action` completes "an operator ...", as `deletes "t1" of tickets` does. It holds no value of a document. */
export const audit = (action: string, user?: string): Effect.Effect<void> =>
  Effect.logWarning(`an operator ${action}`).pipe(
    Effect.annotateLogs({ [auditAnnotation]: true, ...(user && { [auditUserAnnotation]: user }) }),
    // No setting may let an operator act without a trace.
    Effect.provideService(MinimumLogLevel, "Warn")
  )

/** What a client may conclude from an error of the typed API. */

interface Tagged {
  readonly _tag: string
}

/** Errors that are documented to mean that the operation had no effect and never will. */
const refused = [
  "Unavailable",
  "Overloaded",
  "Draining",
  "NotReady",
  "CloudUnreachable",
  "ResumeExpired",
  "SlowConsumer",
  "CursorExpired"
]

/** Errors after which the outcome is unknown. */
const unknown = ["Ambiguous", "UnknownOutcome", "DeadlineExceeded"]

export const isRefused = (error: Tagged): boolean =>
  refused.includes(error._tag) ||
  (error._tag === "DeadlineExceeded" && (error as { started?: boolean }).started === false)

/** Errors that network and node faults can cause. Any other error is a bug. */
export const isExpected = (error: Tagged): boolean =>
  refused.includes(error._tag) || unknown.includes(error._tag)

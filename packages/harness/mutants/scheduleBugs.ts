/** Deliberate bugs in schedules and debouncing. `bugs.ts` explains them. */
import { bug } from "./patch.ts"

const jobs = "cluster/src/jobs"

export const scheduleBugs = {
  /** A runner advances a schedule, and only then adds the job. */
  jobAfterAdvance: bug("WF111", [
    `${jobs}/occurrences.ts`,
    "commit({ checks: [], operations, length: schedule.element.length })",
    "Effect.forEach(operations, (each) => commit({ checks: [], operations: [each], length: 0 }))"
  ]),
  /** Two runners may both add the job of one occurrence. */
  occurrenceUnfenced: bug(
    "WF111",
    [`${jobs}/occurrences.ts`, "if: isUnchanged,", ""],
    [
      `${jobs}/occurrences.ts`,
      "operationsOfOffer(offer)",
      'operationsOfOffer(schedule.overlap === "allow" ? { ...offer, id: offer.id + Number(offer.at) } : offer)'
    ]
  ),
  /** An upsert computes the next time anew, although an occurrence is due. */
  upsertPassesDue: bug("WF110", [`${jobs}/schedules.ts`, "keepsTime ? { at", "false ? { at"]),
  /** An hourly schedule pauses in the hour that is repeated in autumn. */
  repeatedHourLeftOut: bug("WF112", [`${jobs}/timing.ts`, "hours.size % 24 === 0", "false"]),
  /** An offer during a run is forgotten. */
  successorDropped: bug("WF116", [
    `${jobs}/debounce.ts`,
    '"next.item": { $exists: true }',
    '"next.item": ""'
  ]),
  /** Each offer postpones the job. */
  deadlineIgnored: bug("WF116", [
    `${jobs}/debounce.ts`,
    "if (deadline) yield*",
    "if (false) yield*"
  ]),
  /** An offer replaces a running job, as `ifExists: "replace"` does. */
  runningJobReplaced: bug(
    "WF116",
    [`${jobs}/debounce.ts`, "const isRunning = ", "const isRunning = false && "],
    [`${jobs}/consumer.ts`, " || job?.deadline !== undefined", ""]
  )
}

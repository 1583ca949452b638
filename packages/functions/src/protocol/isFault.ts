import type { WriteError } from "@distri/database/protocol/DatabaseError"
import { isLogFault } from "@distri/log/leaderTask"

/** Whether a commit has failed for a fault of the cloud, so that another node or a later try may succeed. */
export const isFault = (error: WriteError): boolean =>
  isLogFault(error) ||
  // A node that has not yet reported its release prevents a new language (`languageGate.ts`).
  (error._tag === "InvalidCommand" && error.path === "language")

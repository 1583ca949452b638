import type { WriteError } from "../../database/protocol/DatabaseError.ts"
import { isLogFault } from "../../log/leaderTask.ts"

/** Whether a commit has failed for a fault of the cloud, so that another node or a later try may succeed. */
export const isFault = (error: WriteError): boolean =>
  isLogFault(error) ||
  // A node that has not yet reported its release prevents a new language (`languageGate.ts`).
  (error._tag === "InvalidCommand" && error.path === "language")

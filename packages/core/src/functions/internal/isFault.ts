import type { WriteError } from "../../database/protocol/DatabaseError.ts"
import { isLanguageTooOld } from "../../database/protocol/internal/language.ts"
import { isLogFault } from "../../log/leaderTask.ts"

/** Whether a commit has failed for a fault of the cloud, so that another node or a later try may succeed. */
export const isFault = (error: WriteError): boolean =>
  isLogFault(error) ||
  // Language 2 is enabled at its first use, which has to wait until every member has reported its release.
  isLanguageTooOld(error)

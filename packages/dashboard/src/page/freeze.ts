/** The status that the tables keep showing while "Freeze tables" is on. The health summary stays live. */
import type { Status } from "../protocol/api.ts"

/** `status` is undefined while the tables are live. */
export const frozen: { status: Status | undefined } = { status: undefined }

/** "Freeze tables": while this holds a status, the tables show it. The verdict always stays live. */
import type { Status } from "../internal/api.ts"

export const frozen: { status: Status | undefined } = { status: undefined }

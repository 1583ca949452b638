/** The service options that the write services share. */
import { WriteError } from "./DatabaseError.ts"

/** A command in the log has at most 900 KiB, so the node rejects a body over 1 MiB without decoding it. */
const bodyBytesMax = 1024 * 1024

export const writeOptions = {
  error: WriteError,
  access: "database",
  repeat: "keyed",
  bodyBytesMax
} as const

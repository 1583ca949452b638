/** For an engine that is short of storage, and keeps the rest for the entries that free some. */
import * as CommandCodec from "@distri/store/command/CommandCodec"
import * as Limits from "../replica/limits.ts"

/** Whether a full database would refuse the command in the data of this log entry. */
export const mayGrow = (data: Uint8Array): boolean => {
  const decoded = CommandCodec.decode(data)
  if (decoded._tag !== "Known") return true
  const { operation } = decoded.command
  return Limits.mayGrow(operation) && !Limits.isExemptFromLimits(operation)
}

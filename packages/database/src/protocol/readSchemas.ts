/**
 * The service options and schemas that the read services share. The schemas are a wire format: earlier
 * releases reject a changed one, or drop a new field inside `packed`. `ReadOptions`, `PageOptions` and `Page`
 * in `Documents.ts` explain the schemas' fields.
 */
import * as Schema from "effect/Schema"
import { pageMax } from "@distri/store/command/Limits"
import { Found } from "@distri/store/command/Result"
import { LogIndex } from "@distri/store/value/LogIndex"
import { ReadError } from "./DatabaseError.ts"
import { Consistency } from "./Documents.ts"

export const readServiceOptions = {
  error: ReadError,
  access: "database",
  repeat: "read",
  // The limit is high because, while there is no leader, most running reads only wait for one. With a low
  // limit, reads that need no leader would queue behind them. Real overload still shows as event loop delay.
  concurrency: 1000,
  bodyBytesMax: 1024 * 1024
} as const

export const consistencyFields = {
  consistency: Schema.optionalKey(Consistency),
  /** With the consistency `bounded`: how stale the result may be, in milliseconds. */
  maxLag: Schema.optionalKey(Schema.Finite.check(Schema.isGreaterThanOrEqualTo(0)))
}

export const pageFields = {
  limit: Schema.optionalKey(Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: pageMax }))),
  cursor: Schema.optionalKey(Schema.String),
  mode: Schema.optionalKey(Schema.Literals(["live", "snapshot"])),
  ...consistencyFields
}

export const PageReply = Schema.Struct({
  found: Schema.Array(Found),
  next: Schema.optionalKey(Schema.String),
  total: Schema.optionalKey(Schema.Natural),
  version: LogIndex,
  /** With the mode `snapshot`: the id of the log that `version` belongs to. */
  log: Schema.optionalKey(Schema.String)
})

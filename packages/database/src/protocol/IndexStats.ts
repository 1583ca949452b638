/** The service that tells the dashboard which indexes are missing, and which are being built. */
import * as Schema from "effect/Schema"
import * as Service from "@distri/rpc/service/Service"
import { BuildStatus } from "./Documents.ts"

/** The slow queries of one shape, on one node. Holds paths and operators, but no values. */
export const SlowQuery = Schema.Struct({
  collection: Schema.String,
  /** Such as `find { age: { $gt: ? } } sort { name: 1 }`. */
  shape: Schema.String,
  /** Every node runs a write by filter, so each of them counts it. */
  isWrite: Schema.Boolean,
  /** The index that would serve it, as it is written in the definition of a collection. */
  index: Schema.optionalKey(Schema.String),
  /** What no index can do for it. */
  reason: Schema.optionalKey(Schema.String),
  /** How often it was slow. `examined` and `returned` are sums over these times. */
  times: Schema.Number,
  examined: Schema.Number,
  returned: Schema.Number,
  /** When it was last slow, by the node's clock, in ms since 1970. */
  lastMs: Schema.Number
})
export type SlowQuery = typeof SlowQuery.Type

/** Like `BuildStatus`, with the failure as text, so that a new refusal is no new schema. */
export const BuildSummary = Schema.Struct({
  ...BuildStatus.fields,
  failure: Schema.optionalKey(Schema.String)
})
export type BuildSummary = typeof BuildSummary.Type

/** A caller that may not read the database gets empty lists. */
export class IndexStats extends Service.make("distri/IndexStats", {
  success: Schema.Struct({
    slowQueries: Schema.Array(SlowQuery),
    builds: Schema.Array(BuildSummary)
  }),
  repeat: "read",
  always: true
}) {}

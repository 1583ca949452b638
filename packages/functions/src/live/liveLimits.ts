import * as Context from "effect/Context"
import { streamSubscriptionsMax } from "../protocol/LiveService.ts"

export interface LiveLimits {
  readonly streamSubscriptionsMax: number
  readonly nodeSubscriptionsMax: number
  /** With more unchecked changes than this, every view is run again instead. */
  readonly changesMax: number
  /** For the results of all views, what they have read, and the bases of patches. Default: a part of the heap. */
  readonly viewsMaxBytes?: number
  /** For the payloads and users of all subscriptions. Default: half of that part. */
  readonly argumentsMaxBytes?: number
}

/** The limits of one node's live queries. Tests lower them. */
export const LiveLimits = Context.Reference<LiveLimits>("@distri/core/functions/LiveLimits", {
  defaultValue: () => ({
    streamSubscriptionsMax,
    nodeSubscriptionsMax: 100_000,
    changesMax: 100_000
  })
})

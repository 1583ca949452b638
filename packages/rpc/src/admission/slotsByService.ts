/** Tells a `Server` which of its services share their slots, as those of one thread pool do. */
import * as Context from "effect/Context"
import type { SharedSlots } from "./pure/AdmissionState.ts"

export const SlotsByService = Context.Reference<ReadonlyMap<string, SharedSlots>>(
  "@distri/core/rpc/SlotsByService",
  { defaultValue: () => new Map() }
)

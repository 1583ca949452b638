/** What a replay needs of the node that plays it. */
import type * as Effect from "effect/Effect"
import type * as Store from "./store.ts"

export interface Owner {
  readonly store: Store.Store
  readonly version: () => number
  readonly logTimeMs: () => number
  /** Null if its lease is not live. */
  readonly nextClaim: () => string | null
  /** The changes which store that this process cannot read the run. */
  readonly waiting: (run: Store.Run, cause: string) => Store.Changes
  /** Waits until the run is no longer running. */
  readonly awaitRest: (id: string) => Effect.Effect<void>
}

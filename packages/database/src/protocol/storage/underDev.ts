/** Lets `distri dev` decide on a node's storage, whatever the program writes after the settings (SO10). */
import type * as Layer from "effect/Layer"
import type { Storage } from "./Storage.ts"

/** A symbol, so that it survives a spread of the settings. @internal */
export const storageUnderDev = Symbol.for("@distri/core/storage/storageUnderDev")

/** @internal */
export interface UnderDev {
  /** Returns the storage to use in place of the node's option. */
  readonly [storageUnderDev]?: (given: unknown) => Layer.Layer<Storage, unknown>
}

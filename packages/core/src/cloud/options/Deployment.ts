/** What the platform and the settings tell a node about the place of its data. `Production.ts` acts on it. */
import * as Context from "effect/Context"
import type { CloudNodeOptions } from "./CloudNodeOptions.ts"

/** Provided by a platform whose nodes can have real data. `allowsMemory`: its environment calls the data disposable. */
export const Deployment = Context.Reference<{ readonly allowsMemory: boolean } | undefined>(
  "@distri/core/cloud/Deployment",
  { defaultValue: () => undefined }
)

/** A node provides true if it keeps its data in memory only because it was told nothing else. */
export const DataIsUnplaced = Context.Reference("@distri/core/cloud/DataIsUnplaced", {
  defaultValue: () => false
})

/** Keeps the engine of `DISTRI_ENGINE` in the settings, so that a node notices an option that replaces it (PG107). */
export const engineOfVariable = Symbol.for("@distri/core/engineOfVariable")

/** Lets `distri dev` replace the program's engine (PG36). A symbol, so that it survives a spread of the settings. */
export const placeUnderDev = Symbol.for("@distri/core/placeUnderDev")

export interface UnderDev {
  readonly [placeUnderDev]?: (given: CloudNodeOptions) => CloudNodeOptions
}

/** The definition of a collection as its table stores it. It is a stored format. */
import type * as State from "@distri/store/state/State"

/** The number of a collection in `stored`, or of an index in `entries`, and how many rows it has there. */
export interface Placed {
  readonly number: number
  readonly size: number
}

export interface DescribedCollection
  extends Placed, Pick<State.Collection, "uid" | "version" | "options" | "bytes" | "sum"> {
  readonly indexes: ReadonlyArray<
    Omit<State.Index, "columns" | "entries" | "postings" | "base"> & Placed
  >
}

export interface Described extends DescribedCollection {
  /** The partial collection of a build has indexes of its own, and shares the documents. */
  readonly build?:
    | State.FailedBuild
    | (Omit<State.RunningBuild, "partial"> & { readonly partial: DescribedCollection })
}

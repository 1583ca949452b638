/** Reads a small system collection whole. An engine is asked once for each version. */
import * as Effect from "effect/Effect"
import type { Collection } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import { noCorrection, scan, type Source } from "./scan.ts"

const known = new WeakMap<Collection, ReadonlyArray<unknown>>()

/** Empty if the collection does not exist. */
export const allIn = <A>(source: Source, collection: string): Effect.Effect<ReadonlyArray<A>> => {
  const version = Tree.get(source.state.collections, collection)
  if (version === undefined || known.has(version))
    return Effect.succeed((known.get(version!) ?? []) as ReadonlyArray<A>)
  const all: Array<A> = []
  const reading = scan(source, noCorrection, { collection, filter: {} }, ({ document }) =>
    all.push(document as A)
  )
  return Effect.map(reading, () => {
    known.set(version, all)
    return all
  })
}

/** Loads documents into an engine's cache, many per round trip, for code that will read them one by one (PG95). */
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Base from "@distri/store/state/Base"
import type { Stored } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import { isId } from "@distri/store/value/Canonical"
import type { Source } from "./scan.ts"

/** The documents that `preload` holds at a time. */
const preloadMax = 250

/** `visit` gets the documents that exist. Does nothing for a single document, or for a collection in memory. */
export const preload = (
  { run, state }: Source,
  name: string,
  ids: ReadonlyArray<string>,
  visit: (found: ReadonlyArray<Stored>) => Effect.Effect<void> = () => Effect.void
): Effect.Effect<void> => {
  const collection = ids.length > 1 ? Tree.get(state.collections, name) : undefined
  if (collection?.base === undefined) return Effect.void
  const load = (chunk: ReadonlyArray<string>) =>
    run(() => chunk.flatMap((id) => Base.get(collection, id) ?? []))
  const chunks = Arr.chunksOf(new Set(ids.filter(isId)), preloadMax)
  return Effect.forEach(chunks, (chunk) => Effect.flatMap(load(chunk), visit), { discard: true })
}

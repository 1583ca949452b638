/** Keeps a new document from inheriting what referred to an earlier one with its id (RF9). */
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import { DuplicateKey } from "@distri/store/command/Refusal"
import type { Change } from "@distri/store/watch/Change"
import type { References } from "@distri/database/node/references/references"
import type { Source } from "../stored/scan.ts"
import { hasDependents } from "./edges.ts"
import { type Notice, Notices } from "./notices.ts"
import { Cascades, type Gone, names, recordsIn, valuesMax } from "./storage.ts"

export const addedIn = (changes: ReadonlyArray<Change>): Array<string> =>
  changes.flatMap(({ id, kind }) => (kind === "added" ? id : []))

/** The deletes that a node has seen, and that may still need a notice (`strays.ts`). */
export const straysOf = memoize<References, Set<Gone>>(() => new Set())

export interface Addition {
  readonly collection: string
  readonly ids: ReadonlyArray<string>
  /** The ids that the write itself frees, as when it replaces an expired document. */
  readonly freed: ReadonlySet<string>
  /** The ids that a bulk load has itself deleted. A node of 0.6.0 may have left no notice of that swap. */
  readonly swapped?: ReadonlyArray<string>
}

/**
 * The first id whose cascade has yet to reach a document. `source` is the state before the write. Documents that were
 * dangling without a cascade do not count, so an import may bring children before their parents.
 */
export const findTaken = Effect.fnUntraced(function* (source: Source, addition: Addition) {
  const { collection, freed, ids, swapped } = addition
  const notices = (yield* recordsIn(source, Notices.collection)) as ReadonlyArray<Notice>
  const ofKind = (kind: Notice["kind"]) => notices.filter((it) => it.kind === kind)
  const certain = [...(yield* recordsIn(source, Cascades.collection)), ...ofKind("delete")]
  const unforeseen = [...straysOf(source.host.references), ...ofKind("unknown")]
  const place = { collection, key: "_id" }
  const isIn = (records: ReadonlyArray<Gone>, id: string) =>
    records.some((it) => names(it, place, id))
  const deleted = ids.filter(
    (id) => freed.has(id) || isIn(certain, id) || (isIn(unforeseen, id) && !swapped?.includes(id))
  )
  // One search clears many ids. Halving finds the first that is taken.
  const parts: Array<Array<string>> = Arr.chunksOf(deleted, valuesMax)
  for (let values = parts.shift(); values !== undefined; values = parts.shift()) {
    if (!(yield* hasDependents(source, { ...place, values }))) continue
    if (values.length === 1) return values[0]
    parts.unshift(...Arr.split(values, 2))
  }
  return undefined
})

export const whyTaken = (collection: string, id: string): string =>
  `"${id}" of "${collection}" was deleted or has expired, and what referred to it is still being deleted; use another id, or try again later`

export const takenError = (collection: string, id: string): DuplicateKey =>
  Object.defineProperty(new DuplicateKey({ collection, index: "_id", id }), "message", {
    value: whyTaken(collection, id)
  })

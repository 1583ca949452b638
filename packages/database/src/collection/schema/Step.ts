/**
 * What a collection needs from its upgrades. `Collection.upgrade` attaches the code for it (`chain.ts`,
 * `samples.ts`), so that a page without upgrades downloads none.
 */
import * as Effect from "effect/Effect"
import { own } from "@distri/store/filter/Path"
import { equals, isObject } from "@distri/store/value/Compare"
import { copy } from "@distri/store/value/Copy"
import type { Fields, Value } from "@distri/store/value/Value"
import type { Definition, DocumentSchema, Upgrade } from "./Definition.ts"

export type Any = Definition<DocumentSchema>

/** The functions on all upgrades of a definition. */
export interface Chain {
  /** Throws a `TypeError` if two versions of a document cannot be told apart. */
  readonly check: (definition: Any) => void
  /** Upgrades a document that does not fit the current schema. The result may not fit either. */
  readonly upgrade: (definition: Any, stored: Fields) => Effect.Effect<Fields>
  /** The result tells whether an upgrade may change a top-level field. */
  readonly mayChange: (definition: Any) => (field: string) => boolean
  /** The top-level fields that an upgrade removes, and that the current schema does not declare. */
  readonly retiredFields: (definition: Any) => ReadonlyArray<string>
  /** Removes those from a document that fits. Fails with the reason if that would lose a value. */
  readonly retire: (definition: Any, stored: Fields) => Effect.Effect<Fields, string>
}

export interface Step {
  readonly from: DocumentSchema
  readonly convert: (document: never) => unknown
  readonly chain: Chain
  /** The schemas after `from`, up to a plain function. The first that declares a field says how it is stored. */
  readonly later?: ReadonlyArray<DocumentSchema>
  /** The top-level fields to remove from what `convert` returns. */
  readonly superseded?: ReadonlyArray<string>
}

/** Undefined for a function that `Collection.upgrade` has not made. */
export const stepOf = (upgrade: Upgrade) => (upgrade as { readonly step?: Step } | undefined)?.step

export const chainOf = ({ upgrades }: Any): Chain =>
  upgrades?.map(stepOf).find(Boolean)?.chain ?? plain

/**
 * Runs a function that `Collection.upgrade` has not made. It may change its input, so it gets a copy (FN65). Returns
 * `stored` itself if nothing has changed.
 */
export const runPlain = (upgrade: Upgrade, stored: Fields): Effect.Effect<Fields> =>
  Effect.suspend(() => {
    const given = copy(stored)
    return Effect.map(upgrade(given), (result) =>
      result === given && equals(result, stored) ? stored : result
    )
  })

/** For no upgrades, or only functions that decide themselves which documents they convert. */
const plain: Chain = {
  check: () => {},
  upgrade: ({ upgrades = [] }, stored) =>
    upgrades.reduce<Effect.Effect<Fields>>(
      (earlier, upgrade) => Effect.flatMap(earlier, (document) => runPlain(upgrade, document)),
      Effect.succeed(stored)
    ),
  mayChange:
    ({ upgrades = [] }) =>
    () =>
      upgrades.length > 0,
  retiredFields: () => [],
  retire: (_, stored) => Effect.succeed(stored)
}

/** `stored` with the fields that only `other` has, at any depth. It is `stored` itself if there are none. */
export const withMissing = <V extends Value>(stored: V, other: Value | undefined): V => {
  const areLists = Array.isArray(stored) && Array.isArray(other) && stored.length === other.length
  if (!areLists && !(isObject(stored) && isObject(other))) return stored
  let result = stored as Record<string, Value>
  for (const [name, value] of Object.entries(other as Fields)) {
    const present = own(stored as Fields, name)
    const merged = present === undefined ? value : withMissing(present, value)
    if (merged === present) continue
    if (result === stored) result = Object.assign(areLists ? [] : {}, stored) as never
    result[name] = merged
  }
  return result as V
}

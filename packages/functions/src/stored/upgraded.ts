/** The `Correction` that shows outdated documents as they would be after a migration (DB70). */
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import type { Stored } from "@distri/store/state/State"
import type { Document } from "@distri/store/value/Value"
import type { Any } from "@distri/database/collection/schema/Definition"
import { currentForm } from "@distri/database/collection/upgrades/currentForm"
import {
  type Differences,
  misread,
  type Tested
} from "@distri/database/collection/upgrades/differences"
import { suppliedBy } from "@distri/database/collection/upgrades/supplied"
import { forSchema } from "../forSchema.ts"
import type { Correction, Source } from "./scan.ts"
import { Uncounted } from "./uncounted.ts"

/** An upgrade takes many times as long as a read. So its result is kept, for a bounded number of documents. */
const keptMax = 100_000
const cacheOf = memoize<Any, { forms: WeakMap<Stored, Stored>; upgraded: number }>(() => ({
  forms: new WeakMap(),
  upgraded: 0
}))

/** Returns `stored` itself unless it is outdated. */
export const upgraded = (definition: Any, stored: Stored): Effect.Effect<Stored> => {
  if (suppliedBy(definition) === undefined) return Effect.succeed(stored)
  const cache = cacheOf(definition)
  const known = cache.forms.get(stored)
  if (known !== undefined) return Effect.succeed(known)
  return Effect.map(forSchema(currentForm(definition, stored)), (document) => {
    const form =
      document === stored.document ? stored : { ...stored, document: document as Document }
    if (form !== stored && ++cache.upgraded % keptMax === 0) cache.forms = new WeakMap()
    cache.forms.set(stored, form)
    return form
  })
}

/** A rule sees the fields that an upgrade or a default supplies (DB70). */
export const asTestedBy = (
  rule: { readonly fields: ReadonlyArray<string> },
  definition: Any,
  all: ReadonlyArray<Stored>
): Effect.Effect<ReadonlyArray<Stored>> => {
  const supplied = suppliedBy(definition)
  return supplied && rule.fields.some((field) => supplied.differences(field))
    ? Effect.forEach(all, (stored) => upgraded(definition, stored))
    : Effect.succeed(all)
}

/** What may differ, before any census has been asked. */
export const possibleIn = ({ host }: Source, definition: Any): Differences | undefined => {
  const supplied = suppliedBy(definition)
  const census = supplied && host.censuses.running(definition)
  return supplied && ((field) => supplied.differences(field) ?? census?.differences(field))
}

/** Undefined if the stored documents give `tested` the right result. */
export const upgradesFor = (
  source: Source,
  definition: Any,
  tested: Tested
): Effect.Effect<Correction | undefined> => {
  const possible = possibleIn(source, definition)
  if (possible === undefined || misread(tested, possible).length === 0) return Effect.undefined
  const census = source.host.censuses.of(definition)
  // A commit is validated against the latest documents, so an earlier version does not matter to it.
  const covering = census?.covers(source.isForLog ? Infinity : source.state.index)
  const apply = (stored: Stored) => upgraded(definition, stored)
  const finding = Effect.flatMapEager(covering ?? Effect.succeed(false), (isCovered) => {
    if (!isCovered) return Effect.succeed(possible)
    // A copy, since the census goes on while this reads.
    const counted = census!.snapshot()
    return uncountedIn(source, definition)?.extend(counted, apply) ?? Effect.succeed(counted)
  })
  return Effect.mapEager(finding, (differences) =>
    misread(tested, differences).length === 0 ? undefined : { differences, apply }
  )
}

/** A census has seen neither the writes of a draft nor uncommitted entries. */
const uncountedIn = ({ hasSlot, host, uncounted }: Source, { collection }: Any) => {
  const own = uncounted?.get(collection)
  if (!hasSlot) return own
  const all = own ?? new Uncounted()
  all.add(host.uncommittedChanges().filter((change) => change.collection === collection))
  return all
}

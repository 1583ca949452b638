/** Decides what is stored for a whole document that an operator gives: it may be new, or of an earlier schema (DA44). */
import * as Effect from "effect/Effect"
import { equals } from "@distri/store/value/Compare"
import * as LogIndex from "@distri/store/value/LogIndex"
import type { Fields } from "@distri/store/value/Value"
import type * as Collection from "@distri/database/collection/Collection"
import { defaultIdOf, hasDefaultId } from "@distri/database/collection/defaults/defaultId"
import { complete, valueAt } from "@distri/database/collection/schema/schemaDefaults"
import { currentForm } from "@distri/database/collection/upgrades/currentForm"
import { chainOf, withMissing } from "@distri/database/collection/schema/Step"
import { DocumentMisfit, type FieldIssue } from "../services/EditServices.ts"
import { findIssues, isTooLarge, misspelled, tooLarge } from "./misfits.ts"

/** What the operator types is new if it can be. A backup has stored documents. An import may have either. */
export type Origin = "operator" | "import" | "backup"

/** Stands for a ULID that the database will make. */
const placeholderId = "0".repeat(26)

/** Gives a document without an `_id` one for its checks. `newId` is the schema's default, if there is one (DB85). */
export const identify = Effect.fnUntraced(function* (definition: Collection.Any, given: Fields) {
  const { ast } = definition.document
  const newId = "_id" in given || !hasDefaultId(ast) ? undefined : yield* defaultIdOf(ast, given)
  return { identified: { _id: newId ?? placeholderId, ...given } as Fields, newId }
})

export const upgraded = (definition: Collection.Any, document: Fields) =>
  currentForm(definition, { document, rev: LogIndex.start })

/** Returns the current form. `before` is as for `findIssues`. A document `isNew` if it came without an id. */
export const toStored = Effect.fnUntraced(function* (
  definition: Collection.Any,
  given: Fields,
  origin: Origin,
  before: Fields | undefined,
  isNew = false
) {
  const refuse = (issues: ReadonlyArray<FieldIssue>) =>
    new DocumentMisfit({ collection: definition.collection, issues })
  if (isTooLarge(given)) return yield* refuse([tooLarge])
  if (origin === "import" && definition.lookupSpellings) {
    const unfindable = misspelled(definition.lookupSpellings, given, before ?? {})
    if (unfindable.length > 0) return yield* refuse(unfindable)
  }
  const old = yield* upgraded(definition, given)
  const oldIssues = yield* findIssues(definition, old, before)
  const filled = origin === "backup" ? given : yield* complete(definition.document.ast, given, true)
  if (filled === given) return oldIssues.length === 0 ? old : yield* refuse(oldIssues)

  const issues = yield* findIssues(definition, filled, before)
  if (issues.length > 0) return oldIssues.length === 0 ? old : yield* refuse(issues)
  const fresh = yield* upgraded(definition, filled)
  if (origin === "operator" || oldIssues.length > 0) return fresh
  const advice =
    "if the document is new, add the missing fields; if it is old, store it unchecked and run distri migrate"
  if ((yield* findIssues(definition, given, undefined)).length === 0) {
    const expiry = definition.expires?.split(".")
    if (isNew || !expiry || valueAt(old, expiry) || !valueAt(fresh, expiry)) return fresh
    const message = `its default would let the document expire; ${advice}`
    return yield* refuse([{ path: expiry, message }])
  }
  // A computed decoding default differs between any two runs, so this compares the form without those.
  const upgradedOnly = yield* chainOf(definition).upgrade(definition, given)
  const differing = Object.keys(fresh).filter(
    (name) =>
      name in upgradedOnly && !equals(withMissing(upgradedOnly[name]!, fresh[name]), fresh[name])
  )
  const converted = differing.find((name) => name in given && name in old)
  const hasEarlierField = Object.keys(given).some((name) => !(name in old))
  if (converted === undefined && hasEarlierField) return old
  const ambiguous = converted ?? (isNew ? undefined : differing[0])
  if (ambiguous === undefined) return isNew ? fresh : old
  const missing = Object.keys(filled).filter((name) => filled[name] !== given[name])
  const message = `without "${missing.join('", "')}" the document also fits an earlier schema, whose upgrade gives this field another value; ${advice}`
  return yield* refuse([{ path: [ambiguous], message }])
})

/** Decides what is stored for a whole document that an operator gives: it may be new, or of an earlier schema (DA44). */
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import * as Schema from "effect/Schema"
import { equals, isObject } from "@distri/store/value/Compare"
import * as LogIndex from "@distri/store/value/LogIndex"
import type { Fields, Value } from "@distri/store/value/Value"
import type * as Collection from "../../../database/collection/Collection.ts"
import { currentForm } from "../../../database/collection/internal/upgrades/currentForm.ts"
import { DocumentMisfit, type FieldIssue } from "../../EditServices.ts"
import { findIssues, isTooLarge, misspelled, tooLarge } from "./misfits.ts"

/** What the operator types is new if it can be. A backup has stored documents. An import may have either. */
export type Origin = "operator" | "import" | "backup"

/** Stands for an id that the database will make. */
export const placeholderId = "0".repeat(26)

export const upgraded = (definition: Collection.Any, document: Fields) =>
  currentForm(definition, { document, rev: LogIndex.start })

/** Returns the current form. `before` is as for `findIssues`. */
export const toStored = Effect.fnUntraced(function* (
  definition: Collection.Any,
  given: Fields,
  origin: Origin,
  before: Fields | undefined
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
  const filled = origin === "backup" ? given : yield* withDefaults(definition.document, given)
  if (filled === given) return oldIssues.length === 0 ? old : yield* refuse(oldIssues)

  const issues = yield* findIssues(definition, filled, before)
  if (issues.length > 0) return oldIssues.length === 0 ? old : yield* refuse(issues)
  const fresh = yield* upgraded(definition, filled)
  if (origin === "operator" || oldIssues.length > 0) return fresh
  const converted = Object.keys(given).find(
    (name) => name in old && !equals(old[name], fresh[name])
  )
  // An upgrade has the better value for what an exported document lacks.
  if (converted === undefined || (yield* findIssues(definition, given, undefined)).length === 0)
    return old
  const missing = Object.keys(filled).filter((name) => filled[name] !== given[name])
  const message = `without "${missing.join('", "')}" the document also fits an earlier schema, whose upgrade changes this field; complete the document if it is new, and store it unchecked if it is old`
  return yield* refuse([{ path: [converted], message }])
})

/** The parts of a struct, a list, a union, and a schema that wraps or transforms another. */
interface Parts {
  readonly fields?: Readonly<Record<string, Schema.Top>>
  readonly value?: Schema.Top
  readonly members?: ReadonlyArray<Schema.Top>
  readonly schema?: Schema.Top
  readonly to?: Schema.Top
}

/** Adds to an encoded value what the schema's constructor would. Returns `given` itself if nothing is missing. */
const withDefaults: <A extends Value>(schema: Schema.Top, given: A) => Effect.Effect<A> =
  Effect.fnUntraced(function* (schema: Schema.Top, given: any): Effect.fn.Return<any> {
    if (!isObject(given) && !Array.isArray(given)) return given
    const { fields, members = [], schema: wrapped, to, value: item } = schema as Parts
    if (fields && isObject(given)) return yield* withFields(fields, given)
    if (item && Array.isArray(given)) {
      const items = yield* Effect.forEach(given, (each) => withDefaults(item, each))
      return items.every((each, at) => each === given[at]) ? given : items
    }
    if (wrapped) return yield* withDefaults(wrapped, given)
    const fits = (value: Value) =>
      Effect.map(
        Effect.exit(Schema.decodeUnknownEffect(schema as Schema.Codec<unknown>)(value)),
        ({ _tag }) => _tag === "Success"
      )
    if (yield* fits(given)) return given
    for (const member of to ? [to] : members) {
      const filled = yield* withDefaults(member, given)
      if (yield* fits(filled)) return filled
    }
    return given
  })

const withFields = Effect.fnUntraced(function* (
  fields: NonNullable<Parts["fields"]>,
  given: Fields
) {
  let filled = given
  for (const [name, field] of Object.entries(fields)) {
    const value = yield* Object.hasOwn(given, name)
      ? withDefaults(field, given[name]!)
      : defaultOf(field)
    if (value !== undefined && value !== given[name]) filled = { ...filled, [name]: value }
  }
  return filled
})

const defaultOf = memoize((field: Schema.Top): Effect.Effect<Value | undefined> => {
  const alone = Schema.Struct({ field: field as Schema.Codec<unknown, Value> })
  return Effect.suspend(() => alone.makeEffect({} as never)).pipe(
    Effect.flatMap((made) => Schema.encodeUnknownEffect(alone)(made)),
    Effect.matchCause({ onSuccess: (encoded) => encoded.field, onFailure: () => undefined })
  )
})

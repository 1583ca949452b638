/** Runs one upgrade on one document, and finds out whether the document was newer than that upgrade. */
import * as Effect from "effect/Effect"
import { constVoid, memoize } from "effect/Function"
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"
import * as Record from "effect/Record"
import * as Schema from "effect/Schema"
import { own } from "@distri/store/filter/Path"
import { isObject } from "@distri/store/value/Compare"
import { normalize } from "@distri/store/value/Normal"
import type { Fields } from "@distri/store/value/Value"
import type { DocumentSchema } from "../schema/Definition.ts"
import { decodeCopy } from "../schema/decodeCopy.ts"
import { type Step, withMissing } from "../schema/Step.ts"
import { toStoredForm } from "./storedForm.ts"
import { markOrigins, withUndeclared } from "./undeclared.ts"

const stripperOf = memoize((schema: DocumentSchema) =>
  Schema.decodeUnknownOption(Schema.toEncoded(schema))
)

/** The part of a document that `schema` declares, or undefined if the document does not fit. */
export const see = (schema: DocumentSchema, stored: Fields): Effect.Effect<Fields | undefined> =>
  Effect.match(decodeCopy(schema, stored), {
    onFailure: () => undefined,
    onSuccess: () => Option.getOrElse(stripperOf(schema)(stored), () => stored) as Fields
  })

export const hasAllFieldsOf = (whole: Fields | undefined, part: Fields): boolean =>
  whole !== undefined && withMissing(whole, part) === whole

export interface Conversion {
  /** The part of the input that the upgrade's schema declares. */
  readonly seen: Fields
  /** What the application's function has returned, in its stored form. */
  readonly written: Fields
  readonly document: Fields
}

/** Undefined if the document does not fit the upgrade's schema. Dies if the application's function throws. */
export const convert = Effect.fnUntraced(function* (
  step: Step,
  stored: Fields
): Effect.fn.Return<Conversion | undefined> {
  const seen = yield* see(step.from, stored)
  if (seen === undefined) return undefined
  // A copy, because the function may change its input, and `stored` is compared with the result.
  const decoded = yield* Effect.orDie(decodeCopy(step.from, normalize(stored)))
  markOrigins(decoded, [stored, seen])
  const written = toStoredForm(step, fieldsOf(step.convert(decoded as never)), decoded, () =>
    Effect.runSync(decodeCopy(step.from, normalize(stored)))
  )
  const fields = without(withUndeclared(written, [stored, seen]) as Fields, step.superseded ?? [])
  return { seen, written, document: normalize({ ...fields, _id: stored["_id"]! }) }
})

export const without = (document: Fields, names: ReadonlyArray<string>): Fields =>
  Record.filter(document, (_, name) => !names.includes(name))

const fieldsOf = (result: unknown): Fields => {
  // Nobody awaits it, and an unhandled rejection would end the process.
  if (Predicate.isPromiseLike(result)) result.then(undefined, constVoid)
  else if (Predicate.isObject(result) && !Effect.isEffect(result)) return { ...result } as Fields
  throw new TypeError("return the document's fields, and not a promise, an Effect or nothing")
}

/**
 * Whether the upgrade writes over a field of `stored` that is not in `seen`, and so comes from a later schema.
 * A document that still has a field which the upgrade removes, and lacks one that it adds, is older anyway.
 */
export const isNewer = (stored: Fields, { document, seen, written }: Conversion): boolean => {
  // A superseded field proves nothing: earlier releases of Distri stored it beside the new one.
  const returned = { ...document, ...Record.filter(written, Predicate.isNotUndefined) }
  const isRenamed = hasOtherNames(stored, returned) && hasOtherNames(returned, stored)
  return !isRenamed && overwritesUnseen(written, stored, seen)
}

const hasOtherNames = (a: Fields, b: Fields) =>
  Object.keys(a).some((name) => !Object.hasOwn(b, name))

const overwritesUnseen = (written: unknown, stored: unknown, seen: unknown): boolean => {
  if (Array.isArray(written) && Array.isArray(stored) && Array.isArray(seen))
    return written.some((item, at) => overwritesUnseen(item, stored[at], seen[at]))
  if (!isObject(written) || !isObject(stored) || !isObject(seen)) return false
  return Object.entries(written).some(([name, value]) => {
    const [storedValue, seenValue] = [own(stored, name), own(seen, name)]
    if (value === undefined || storedValue === undefined) return false
    return seenValue === undefined || overwritesUnseen(value, storedValue, seenValue)
  })
}

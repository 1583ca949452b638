/**
 * Tries an upgrade on generated documents, to refuse a definition whose versions cannot be told apart (DB61).
 *
 * The schemas alone do not show that. If a field goes from `Finite` to `Int`, 20 fits both, which is harmless
 * if the upgrade rounds, and not if it multiplies by 100. The seed is fixed, so every start decides alike.
 */
import * as Arbitrary from "effect/Arbitrary"
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import * as Exit from "effect/Exit"
import { memoize } from "effect/Function"
import * as Record from "effect/Record"
import * as Schema from "effect/Schema"
import * as Canonical from "@distri/store/value/Canonical"
import { date, equals, isDate, isObject, isPlain } from "@distri/store/value/Compare"
import { normalize, normalizeValue } from "@distri/store/value/Normal"
import type { Fields, Value } from "@distri/store/value/Value"
import type { DocumentSchema } from "../schema/Definition.ts"
import { declaredFieldsOf, schemaAt } from "../schema/schemaFields.ts"
import { decodeCopy } from "../schema/decodeCopy.ts"
import { convert, isNewer, see } from "./conversion.ts"
import type { Step } from "../schema/Step.ts"

/** Undefined if the effect throws, fails or waits, as it may for a generated document. */
export const attempt = <A>(begin: () => Effect.Effect<A, unknown>): A | undefined => {
  const exit = Effect.runSyncExit(Effect.suspend(begin))
  return Exit.isSuccess(exit) ? exit.value : undefined
}

const draw = (schema: Schema.Top): ReadonlyArray<unknown> | undefined =>
  attempt(() => Arbitrary.sampleEffect(Arbitrary.schema(schema), { count: 64, size: 4, seed: 1 }))

/** In their stored form. */
export const samplesOf = memoize((schema: DocumentSchema): ReadonlyArray<Fields> => {
  const encode = Schema.encodeUnknownEffect(schema)
  const samples =
    draw(schema)?.map((value) => attempt(() => encode(value))) ?? draw(Schema.toEncoded(schema))
  return (samples ?? []).filter(isObject).map(toStorable) as Array<Fields>
})

/** To discard a sample for one such value would leave none of a schema with many fields. */
const toStorable = (value: unknown): Value => {
  if (Array.isArray(value)) return value.map(toStorable)
  if (isObject(value) && isPlain(value)) {
    const fields = Object.entries(value).filter(
      ([name, field]) => isStorable({ [name]: 0 }) && field !== undefined
    )
    return Object.fromEntries(fields.map(([name, field]) => [name, toStorable(field)]))
  }
  if (isStorable(value)) return normalizeValue(value as Value)
  return typeof value === "string" ? "a" : isDate(value) ? date(0) : 0
}

const isStorable = (value: unknown) => Canonical.of(value)._tag === "Canonical"

/** What a program reads from a stored document, encoded again so that it can be compared. */
const readerOf = (schema: DocumentSchema) => {
  const encode = Schema.encodeUnknownEffect(schema)
  return (stored: Fields | undefined) => {
    const read = attempt(() => Effect.flatMap(decodeCopy(schema, stored), (value) => encode(value)))
    return isStorable(read) ? normalize(read as Fields) : undefined
  }
}

/** Why a document of the upgrade's schema cannot be told from one of `later`, if it cannot. */
export const confusionOf = (step: Step, later: DocumentSchema): string | undefined => {
  const drawable = withoutUndrawable(step.from, later)
  if (drawable !== undefined) return confusionOf({ ...step, from: drawable[0] }, drawable[1])
  const read = readerOf(later)
  const fitsBoth = (sample: Fields) =>
    attempt(() => see(step.from, sample)) !== undefined &&
    attempt(() => see(later, sample)) !== undefined
  const older = samplesOf(step.from).filter(fitsBoth)
  // A record declares every name, so only a field that it lacks shows that a document is older.
  const isOpen = declaredFieldsOf(step.from.ast) === undefined
  const newer = isOpen && older.length === 0 ? [] : samplesOf(later).filter(fitsBoth)
  let [changes, isHarmless] = [false, false]
  for (const sample of [
    ...older,
    ...newer,
    ...withKnownTexts(step, [...newer, ...older]).filter(fitsBoth)
  ]) {
    const result = attempt(() => convert(step, sample))
    if (result !== undefined && isNewer(sample, result)) continue
    const [asNewer, asOlder] = [read(sample), read(result?.document)]
    changes ||= result !== undefined && !equals(sample, result.document)
    if (asNewer === undefined || asOlder === undefined) continue
    isHarmless = true
    const field = Object.keys({ ...asNewer, ...asOlder }).find(
      (name) => !equals(asNewer[name], asOlder[name])
    )
    if (field !== undefined && !isNewerText(step, later, sample, field)) return changing(field)
  }
  // The samples may lack the one value that the upgrade changes.
  if (!changes && Equal.equals(step.from.ast, later.ast)) return "they are the same"
  const neverRuns = older.length > 0 && older.length === samplesOf(step.from).length
  return neverRuns && !isHarmless ? "the older documents fit both" : undefined
}

/** Two structs without the fields that they share and the generator cannot fill, as for a custom filter. */
export const withoutUndrawable = (older: DocumentSchema, later: DocumentSchema) => {
  if (samplesOf(older).length > 0) return undefined
  const [a, b] = [older, later].map((schema) =>
    schema.ast.checks === undefined
      ? (schema as { fields?: Schema.Struct.Fields }).fields
      : undefined
  )
  if (a === undefined || b === undefined) return undefined
  const names = Object.keys(a).filter(
    (name) => Equal.equals(a[name]!.ast, b[name]?.ast) && draw(a[name] as Schema.Top) === undefined
  )
  const without = (fields: Schema.Struct.Fields) =>
    Schema.Struct(
      Record.filter(fields, (_, name) => !names.includes(name))
    ) as never as DocumentSchema
  return names.length === 0 ? undefined : ([without(a), without(b)] as const)
}

/**
 * Whether a field has gone from any text to a format, or to literals, and so shows itself that `sample` is
 * newer. A literal does not if the upgrade knows it, that is, treats it otherwise than any text.
 */
const isNewerText = (step: Step, later: DocumentSchema, sample: Fields, field: string): boolean => {
  const withOlderText = samplesOf(step.from).flatMap(({ [field]: text }) =>
    typeof text === "string" ? [{ ...sample, [field]: text }] : []
  )
  const fitsLater = (document: Fields) => attempt(() => see(later, document)) !== undefined
  if (typeof sample[field] !== "string" || withOlderText.length === 0) return false
  if (withOlderText.some(fitsLater)) return false
  const resultOf = (document: Fields) => attempt(() => convert(step, document))?.document[field]
  const isFormat = schemaAt(later.ast, field)?.ast._tag === "String"
  return isFormat || equals(resultOf(sample), resultOf(withOlderText[0]!))
}

/** Variants of some samples with the texts in the function's source, such as "EUR", which none would draw. */
const withKnownTexts = (step: Step, samples: ReadonlyArray<Fields>): ReadonlyArray<Fields> => {
  const quoted = String(step.convert).matchAll(/(["'`])(.*?)\1/g)
  const texts = [...new Set(Array.from(quoted, (match) => match[2]!))].slice(0, 32)
  const mayBeOlder = (sample: Fields) => {
    const result = attempt(() => convert(step, sample))
    return result === undefined || !isNewer(sample, result)
  }
  const some = texts.length === 0 ? [] : samples.filter(mayBeOlder).slice(0, 16)
  return some.flatMap((sample) =>
    Object.entries(sample).flatMap(([name, value]) =>
      texts
        .map((text) => withText(value, text))
        .filter((varied) => !equals(varied, value))
        .map((varied) => ({ ...sample, [name]: varied }))
    )
  )
}

const withText = (value: Value, text: string): Value => {
  if (Array.isArray(value)) return value.map((item) => withText(item, text))
  if (isObject(value)) return Record.map(value, (field) => withText(field, text))
  return typeof value === "string" ? text : value
}

/**
 * Like `confusionOf`, for a document that the upgrade has just made of a real one, and so for values that no
 * sample has. A text may show by its format that it is newer, so it does not count.
 */
export const confusionAt = (step: Step, later: DocumentSchema, upgraded: Fields) => {
  const again = attempt(() => convert(step, upgraded))
  if (again === undefined || isNewer(upgraded, again) || equals(upgraded, again.document))
    return undefined
  const [once, twice] = [upgraded, again.document].map(readerOf(later))
  if (once === undefined || twice === undefined) return undefined
  const field = Object.keys(once).find(
    (name) => !equals(withText(once[name]!, ""), withText(twice[name]!, ""))
  )
  return field && changing(field)
}

const changing = (field: string) =>
  `a document may fit both, and the upgrade changes its "${field}"`

/**
 * Decides which upgrades a stored document needs, and runs them (DB60).
 *
 * A document has the newest schema that it fits. An older schema often fits it too, because a schema ignores
 * the fields that it does not declare. So an upgrade that would write over such a field has met a newer
 * document, and its result is dropped. `check` refuses a definition for which these rules would be wrong.
 */
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import * as Record from "effect/Record"
import { own } from "@distri/store/filter/Path"
import { equals } from "@distri/store/value/Compare"
import type { Fields } from "@distri/store/value/Value"
import type { DocumentSchema, Upgrade } from "../schema/Definition.ts"
import { declaredFieldsOf } from "../schema/schemaFields.ts"
import { convert, hasAllFieldsOf, isNewer, see, without } from "./conversion.ts"
import { findRandomField, findUnstableField } from "./determinism.ts"
import { changedFieldsOf, forgottenFieldOf, isSource, removedFieldsOf, trialsOf } from "./fields.ts"
import { confusionAt, confusionOf } from "./samples.ts"
import { type Any, type Chain, runPlain, type Step, stepOf, withMissing } from "../schema/Step.ts"

export const makeUpgrade = (from: DocumentSchema, toNext: Step["convert"]): Upgrade => {
  const step: Step = {
    from,
    convert: toNext,
    chain: { check, upgrade, mayChange, retiredFields, retire }
  }
  const run: Upgrade = (stored) =>
    Effect.map(convert(step, stored), (result) => result?.document ?? stored)
  return Object.assign(run, { step })
}

/** The schema of each upgrade, and the current one. A plain function has none. */
const schemasOf = ({ document, upgrades = [] }: Any) => [
  ...upgrades.map((each) => stepOf(each)?.from),
  document
]

const linkedStepsOf = memoize((definition: Any) =>
  definition.upgrades!.map(stepOf).map((step, at): Step | undefined => {
    const later = Arr.takeWhile(schemasOf(definition).slice(at + 1), (each) => each !== undefined)
    return step && { ...step, later: later as Array<DocumentSchema> }
  })
)

/** A field is superseded if its upgrade computes another from it, and no later schema declares it (DB63). */
const stepsOf = memoize((definition: Any) => {
  const declared = schemasOf(definition).map((schema) => schema && declaredFieldsOf(schema.ast))
  return linkedStepsOf(definition).map((step, at): Step | undefined => {
    const superseded = [...(declared[at]?.keys() ?? [])].filter(
      (name) =>
        name !== "_id" &&
        declared.slice(at + 1).every((later) => later?.has(name) === false) &&
        isSource(step!, name)
    )
    return superseded.length === 0 ? step : { ...step!, superseded }
  })
})

const check: Chain["check"] = (definition) => {
  for (const [at, step] of linkedStepsOf(definition).entries())
    if (step !== undefined) checkDeterminism(step, definition, at)
  for (const [at, step] of linkedStepsOf(definition).entries())
    for (const [later, schema] of schemasOf(definition).entries()) {
      if (later <= at || step === undefined || schema === undefined) continue
      refuseIf(confusionOf(step, schema), definition, at, later)
      const path = forgottenFieldOf(step, schema)
      if (path === undefined) continue
      throw new TypeError(
        `upgrades[${at}] of "${definition.collection}" loses "${path}", which a later schema has too. Return it, as with a spread of the old fields. To remove it, return it as undefined`
      )
    }
}

const checkDeterminism = (step: Step, definition: Any, at: number) => {
  for (const { sample } of trialsOf(step))
    refuseUnstable(findUnstableField(step, sample), definition, at)
}

const refuseUnstable = (field: string | undefined, { collection }: Any, at: number) => {
  if (field === undefined) return
  throw new TypeError(
    `upgrades[${at}] of "${collection}" is not deterministic: "${field}" differs between two runs, as a random value or the time does, so each read would show another value. Compute it from the document or use a constant, or make the field optional and set it in a mutation`
  )
}

const refuseIf = (confusion: string | undefined, definition: Any, at: number, later: number) => {
  if (confusion === undefined) return
  const { collection, upgrades } = definition
  const other = later === upgrades!.length ? "its current schema" : `that of upgrades[${later}]`
  throw new TypeError(
    `"${collection}" cannot tell a document with the schema of upgrades[${at}] from one with ${other}: ${confusion}. Let the later schema require a new field that the upgrade sets, without a default for decoding: a new name for a field whose meaning changes, or version: Schema.tag(${later + 1}). If no older document is like that, say so in the schema of upgrades[${at}]`
  )
}

const upgrade: Chain["upgrade"] = Effect.fnUntraced(function* (definition, stored) {
  const start = yield* findStart(stepsOf(definition), stored)
  if (start < 0) return stored
  const upgraded = yield* runFrom(definition, start, stored)
  // A schema may declare only the fields that its upgrade reads, and then fits older documents too.
  const isRight = start === 0 || (yield* see(definition.document, upgraded)) !== undefined
  return isRight ? upgraded : yield* runFrom(definition, 0, stored)
})

/** The position of the first schema that fits, unless a later one fits and sees all the same fields. */
const findStart = Effect.fnUntraced(function* (
  steps: ReadonlyArray<Step | undefined>,
  stored: Fields
) {
  if (steps.length === 1) return 0
  const views = yield* Effect.forEach(steps, (step) =>
    step === undefined ? Effect.undefined : see(step.from, stored)
  )
  return views.findIndex(
    (view, at) =>
      steps[at] === undefined ||
      (view !== undefined && !views.slice(at + 1).some((later) => hasAllFieldsOf(later, view)))
  )
})

const runFrom = Effect.fnUntraced(function* (definition: Any, start: number, stored: Fields) {
  let document = stored
  let seen: Fields = {}
  let hasUpgraded = false
  for (const [at, step] of stepsOf(definition).entries()) {
    if (at < start) continue
    if (step === undefined) document = yield* runPlain(definition.upgrades![at]!, document)
    const result = step && (yield* convert(step, document))
    if (result === undefined) continue
    seen = withMissing(result.seen, seen)
    if (!isNewer(stored, { ...result, seen })) {
      refuseUnstable(findRandomField(step!, document, result.document), definition, at)
      document = result.document
      hasUpgraded = true
      const next = schemasOf(definition)[at + 1]
      refuseIf(next && confusionAt(step!, next, document), definition, at, at + 1)
      continue
    }
    // Older than one upgrade and newer than a later one: a release after this one has written it.
    if (hasUpgraded) return stored
    // An older release may have put items of its own into the lists of a newer document.
    document = Record.map(document, (value, name) => withMissing(value, own(result.document, name)))
  }
  return document
})

const mayChange: Chain["mayChange"] = (definition) => {
  const changed = stepsOf(definition).map(
    (step) => step && changedFieldsOf(step, definition.document)
  )
  return (field) => changed.some((fields) => fields?.has(field) ?? true)
}

const retiredFields: Chain["retiredFields"] = (definition) => {
  const declared = declaredFieldsOf(definition.document.ast)
  const removed = stepsOf(definition).flatMap((step) => (step ? removedFieldsOf(step) : []))
  return [...new Set(removed)].filter((name) => declared?.has(name) === false)
}

const retire: Chain["retire"] = Effect.fnUntraced(function* (definition, stored) {
  let document = stored
  for (const step of stepsOf(definition)) {
    if (step === undefined) continue
    const removed = removedFieldsOf(step).filter((name) => Object.hasOwn(document, name))
    const names = removed.filter((name) => retiredFields(definition).includes(name))
    if (names.length === 0) continue
    const result = yield* Effect.catchDefect(convert(step, document), () => Effect.undefined)
    if (result === undefined || !equals(result.document, without(document, names)))
      return yield* Effect.fail(
        `it has "${names[0]}" of an earlier schema beside the current fields, with another value, as after a write of an older release. Reads ignore "${names[0]}"; replace the document with the right values`
      )
    document = result.document
  }
  return document
})

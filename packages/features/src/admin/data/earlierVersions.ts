/**
 * Finds the earlier versions of a document, on which `rowForms.ts` tries the rows of an import.
 *
 * An upgrade has no inverse. So unless the document is still outdated, a version is a mock: it matches the earlier
 * schema, but takes its values from the current document and from generated samples.
 */
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import * as SchemaAST from "effect/SchemaAST"
import { equals, isObject } from "@distri/store/value/Compare"
import type { Fields, Value } from "@distri/store/value/Value"
import type * as Collection from "@distri/database/collection/Collection"
import { type Path, valueAt } from "@distri/database/collection/schema/schemaDefaults"
import { declaredFieldsOf, schemaAt } from "@distri/database/collection/schema/schemaFields"
import { convert, see, without } from "@distri/database/collection/upgrades/conversion"
import { trialsOf } from "@distri/database/collection/upgrades/fields"
import { attempt } from "@distri/database/collection/upgrades/samples"
import { type Step, stepOf } from "@distri/database/collection/schema/Step"

type DocumentSchema = Collection.DocumentSchema

export interface Version {
  /** Undefined if the upgrade is a plain function. */
  readonly step: Step | undefined
  /** The schema that `step` takes. */
  readonly schema: DocumentSchema | undefined
  readonly document: Fields
  /** Whether `document` is the stored document, rather than a mock. */
  readonly isStored: boolean
  /** The fields that the upgrades from this version on add. */
  readonly added: ReadonlyArray<Path>
}

export const declares = ({ ast }: DocumentSchema, path: Path) =>
  schemaAt(ast, path.join(".")) !== undefined

/** A field with a single value, such as `version: Schema.tag(2)`. */
export const isTag = ({ ast }: DocumentSchema, path: Path) =>
  schemaAt(ast, path.join("."))?.ast._tag === "Literal"

/** Lists count as leaves, unless `entersLists`. */
export const leavesOf = (value: Value | undefined, entersLists = false): ReadonlyArray<Path> =>
  isObject(value) || (entersLists && Array.isArray(value))
    ? Object.entries(value as Fields).flatMap(([name, inner]) =>
        leavesOf(inner, entersLists).map((path) => [name, ...path])
      )
    : [[]]

const namesOf = ({ ast }: DocumentSchema) => [...(declaredFieldsOf(ast)?.keys() ?? [])]

/** Only the schemas can tell if the upgrade has no samples. */
const addedBy = memoize(({ document, upgrades = [] }: Collection.Any) =>
  upgrades.map(stepOf).map((step): ReadonlyArray<Path> => {
    const declared = namesOf(document).map((name) => [name])
    if (step === undefined) return declared.filter((path) => isTag(document, path))
    const written = trialsOf(step).flatMap((trial) => leavesOf(trial.document))
    const paths = new Map((written.length > 0 ? written : declared).map((it) => [it.join("."), it]))
    return [...paths.values()].filter((path) => path[0] !== "_id" && !declares(step.from, path))
  })
)

/** One for each upgrade, oldest first. `current` is the upgraded form of `stored`. */
export const versionsOf = Effect.fnUntraced(function* (
  definition: Collection.Any,
  stored: Fields,
  current: Fields
) {
  const isOutdated = (yield* see(definition.document, stored)) === undefined
  const versions: Array<Version> = []
  let [mock, added] = [current, [] as ReadonlyArray<Path>]
  for (const [at, step] of [...(definition.upgrades ?? []).map(stepOf).entries()].toReversed()) {
    const [schema, own] = [step?.from, addedBy(definition)[at]!]
    added = [...own, ...added.filter((path) => !schema || !declares(schema, path))]
    const addedNames = own.flatMap(([name]) => (schema && declares(schema, [name!]) ? [] : name!))
    mock = without(mock, addedNames)
    if (step !== undefined) mock = yield* adapt(mock, step)
    const isStored =
      isOutdated &&
      added.every((path) => valueAt(stored, path) === undefined) &&
      (schema === undefined || (yield* see(schema, stored)) !== undefined)
    versions.unshift({ step, schema, document: isStored ? stored : mock, isStored, added })
  }
  return versions
})

/** Whether the upgrade of `version` changes the value at `path` in some generated document, after its `edit`. */
export const mayConvert = ({ step }: Version, edit: (sample: Fields) => Fields, path: Path) => {
  const differs = (before: Fields, after: Fields | undefined) =>
    after !== undefined && !equals(valueAt(before, path), valueAt(after, path))
  return (step ? trialsOf(step) : []).some(({ document, sample }) => {
    if (!differs(sample, document)) return false
    const edited = edit(sample)
    return differs(edited, attempt(() => convert(step!, edited))?.document)
  })
}

/** Makes `document` match the schema of the upgrade. */
const adapt = Effect.fnUntraced(function* (document: Fields, step: Step) {
  const result: Record<string, Value> = { ...document }
  for (const name of namesOf(step.from)) {
    const field = schemaAt(step.from.ast, name)
    if (field === undefined || name === "_id") continue
    const present = document[name]
    if (present === undefined && SchemaAST.isOptional(SchemaAST.toEncoded(field.ast))) continue
    const seen = yield* see(field as DocumentSchema, present as Fields)
    const value = seen === undefined ? trialsOf(step)[0]?.sample[name] : seen
    if (value === undefined) delete result[name]
    else result[name] = value
  }
  return result as Fields
})

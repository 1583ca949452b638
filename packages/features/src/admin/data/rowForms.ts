/**
 * Serves `ClassifyRows`: finds out whether a row of an import is written in an earlier schema (CM32).
 *
 * A row may have only a few fields, so it need not match any schema. It is therefore applied to each earlier version
 * of its document, and the result is upgraded. A field that the upgrade leaves alone means the same in both schemas.
 */
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type { AST } from "effect/SchemaAST"
import * as Struct from "effect/Struct"
import { memoize } from "effect/Function"
import * as SchemaAST from "effect/SchemaAST"
import { InvalidCommand } from "@distri/store/command/Refusal"
import { equals, isObject } from "@distri/store/value/Compare"
import * as Packed from "@distri/store/value/Packed"
import type { Fields, Value } from "@distri/store/value/Value"
import type * as Collection from "@distri/database/collection/Collection"
import { decodeCopy } from "@distri/database/collection/schema/decodeCopy"
import {
  complete,
  gapsOf,
  type Path,
  schemasAt,
  valueAt,
  withValueAt
} from "@distri/database/collection/schema/schemaDefaults"
import { declaredFieldsOf, schemaAt } from "@distri/database/collection/schema/schemaFields"
import { convert, see, without } from "@distri/database/collection/upgrades/conversion"
import { withDefaults } from "@distri/database/collection/upgrades/currentForm"
import { hasUnstableDefault } from "@distri/database/collection/upgrades/determinism"
import { chainOf, type Step, stepOf } from "@distri/database/collection/schema/Step"
import { redirect } from "@distri/rpc/request/RequestContext"
import { trialsOf } from "@distri/database/collection/upgrades/fields"
import { attempt } from "@distri/database/collection/upgrades/samples"
import {
  type Classification,
  ClassifyRows,
  EditRefused,
  Row,
  type RowForm
} from "../services/BulkEditServices.ts"
import { resetValueOf } from "./loads.ts"
import { unpackAs } from "./unpack.ts"
import { upgraded } from "./wholeDocuments.ts"

export const layer = (changing: ReadonlyArray<Collection.Any>) =>
  ClassifyRows.toLayer(
    Effect.fnUntraced(function* ({ collection, rows }) {
      const definition = changing.find((each) => each.collection === collection)
      if (definition === undefined)
        return yield* redirect(`it has no upgrade or default of "${collection}"`)
      const decoded = yield* Effect.mapError(
        unpackAs(Rows, rows),
        (issue) => new EditRefused({ reason: new InvalidCommand({ path: "rows", issue }) })
      )
      const mayChange = chainOf(definition).mayChange(definition)
      const examineRow = Effect.fnUntraced(function* (row: Row): Effect.fn.Return<Classification> {
        const isAffected = row.paths.some(([name]) => mayChange(name!))
        const found = isAffected ? yield* classify(definition, row) : undefined
        return { ...(found && { found }), regenerated: findRegenerated(definition, row) }
      })
      return Packed.encode((yield* Effect.forEach(decoded, examineRow)) as Value)
    })
  )

const Rows = Schema.Array(Row)

/** Where `value` leaves its field, or a part of it, to a default that differs each time. */
const unstableGapsOf = (field: AST | undefined, value: Value | undefined): ReadonlyArray<Path> => {
  if (field === undefined) return []
  const gaps = value === undefined ? [[[], field] as const] : gapsOf(field, value, false)
  return gaps.flatMap(([path, each]) => (hasUnstableDefault(each) ? [path] : []))
}

/** A migration stores such a default, so an earlier export has a gap where the document now has a value. */
const findRegenerated = ({ document }: Collection.Any, { paths, stored, values }: Row) =>
  paths
    .flatMap((path) => {
      const [field] = schemasAt(document.ast, path, stored)
      return unstableGapsOf(field, valueAt(values, path)).map((gap) => [...path, ...gap])
    })
    .filter((path) => valueAt(stored, path) !== undefined)

/** Takes the oldest version that nothing in the row contradicts. */
const classify = Effect.fnUntraced(function* (definition: Collection.Any, row: Row) {
  const current = yield* upgraded(definition, row.stored)
  let contradicted: RowForm | undefined
  for (const version of yield* versionsOf(definition, row.stored, current)) {
    const trial = yield* tryRow(definition, row, current, version)
    const found = trial && (yield* judge(trial))
    if (found === undefined) continue
    if (found.form !== "current" && found.form !== "mixed") return found
    contradicted = found
  }
  return contradicted
})

/** Unlike a read, it also returns a result that does not match the schema, as that of a mock may not. */
const upgrade = Effect.fnUntraced(
  function* (definition: Collection.Any, document: Fields) {
    const isCurrent = (yield* see(definition.document, document)) !== undefined
    const result = isCurrent ? document : yield* chainOf(definition).upgrade(definition, document)
    return yield* withDefaults(definition.document, result)
  },
  (upgrading, _, document) => Effect.catchDefect(upgrading, () => Effect.succeed(document))
)

const agreeAt = (a: Value | undefined, b: Value | undefined, path: Path) =>
  equals(valueAt(a, path), valueAt(b, path))

const overlap = (a: Path, b: Path) => a.every((name, at) => at >= b.length || b[at] === name)

/** Undefined removes the field, and an object with its last field. */
const withField = (fields: Fields, [name, ...rest]: Path, value: Value | undefined): Fields => {
  const present = valueAt(fields, [name!])
  if (rest.length > 0 && value === undefined && valueAt(present, rest) === undefined) return fields
  const next = rest.length === 0 ? value : withField(isObject(present) ? present : {}, rest, value)
  const isGone = next === undefined || (rest.length > 0 && Object.keys(next!).length === 0)
  return isGone ? without(fields, [name!]) : { ...fields, [name!]: next }
}

const accepts = ({ ast }: Collection.DocumentSchema, path: Path, value: Value) => {
  const field = schemaAt(ast, path.join("."))
  return field ? Effect.isSuccess(decodeCopy(field, value)) : Effect.succeed(true)
}

type Trial = NonNullable<Effect.Success<ReturnType<typeof tryRow>>>

/** Undefined if the row has the tag of another version. */
const tryRow = Effect.fnUntraced(function* (
  definition: Collection.Any,
  row: Row,
  current: Fields,
  version: Version
) {
  const { added, document, schema } = version
  const { paths, values } = row
  const control = yield* upgrade(definition, document)
  const hasValue = (path: Path) => valueAt(values, path) !== undefined
  const isOtherTag = (path: Path) =>
    hasValue(path) &&
    isTag(definition.document, path) &&
    !agreeAt(values, document, path) &&
    !agreeAt(control, document, path)
  if (paths.some(isOtherTag)) return undefined
  const isAdded = (path: Path) =>
    !(schema && declares(schema, path)) && added.some((each) => overlap(each, path))
  let edited = document
  const rejected = new Set<Path>()
  const earlierPaths = paths.filter((path) => !isAdded(path))
  for (const group of Object.values(Arr.groupBy(earlierPaths, ([name]) => `.${name}`))) {
    const next = group.reduce((it, path) => withField(it, path, valueAt(values, path)), edited)
    if (schema === undefined || equals(next, edited) || (yield* see(schema, next))) edited = next
    else for (const path of group) rejected.add(path)
  }
  const result = yield* upgrade(definition, edited)
  const changed = leavesOf(document).filter((leaf) => !agreeAt(document, control, leaf))
  const onto = (sample: Fields) =>
    earlierPaths
      .filter((path) => !rejected.has(path))
      .reduce((it, path) => withField(it, path, valueAt(values, path)), sample)
  return { changed, control, current, definition, isAdded, onto, rejected, result, row, version }
})

/** What one field of a row shows. */
interface Finding {
  readonly path: Path
  readonly signs: ReadonlyArray<RowForm["form"]>
  readonly isEdited: boolean
}

const judge = Effect.fnUntraced(function* (trial: Trial) {
  const { definition, isAdded, rejected, result, row, version } = trial
  const later = row.paths.filter((path) => isAdded(path) && valueAt(row.values, path) !== undefined)
  const examined = row.paths.filter((path) => !later.includes(path))
  const findings = (yield* Effect.forEach(examined, (path) => examine(trial, path))).filter(
    (finding) => finding !== undefined
  )
  const isCurrent = later.length > 0 || findings.some(({ signs }) => signs.includes("current"))
  // An export of old and new documents has empty cells for the fields of the other schema.
  const telling = findings.filter(
    ({ path }) => !isCurrent || valueAt(row.values, path) !== undefined
  )
  const signs = new Set(telling.flatMap((finding) => finding.signs))
  if (signs.size === 0) return undefined
  const sign = (["earlier", "likelyEarlier", "mixed"] as const).find((each) => signs.has(each))
  const isEdited = findings.some((finding) => finding.isEdited)
  const fits = (document: Fields) => Effect.map(see(definition.document, document), Boolean)
  const isExact = version.isStored && !findings.some(({ path }) => rejected.has(path))
  return {
    form: isCurrent ? (sign ? "mixed" : "current") : (sign ?? "unknown"),
    converted: findings.map(({ path }) => path),
    isEdited,
    isWhole: yield* fits(yield* upgrade(definition, Struct.pick(version.document, row.names))),
    isOutdated: version.isStored,
    ...(isEdited && isExact && (yield* fits(result)) && { upgraded: result })
  } satisfies RowForm
})

/** Undefined if the field means the same in both schemas. */
const examine = Effect.fnUntraced(function* (
  trial: Trial,
  path: Path
): Effect.fn.Return<Finding | undefined> {
  const { changed, current, definition, isAdded, rejected, result, row, version } = trial
  const { document, isStored, schema } = version
  const [value, converted, actual] = [row.values, result, current].map((it) => valueAt(it, path))
  const isAsStored = isStored && agreeAt(row.values, document, path)
  const wasDeclared = schema
    ? declares(schema, path)
    : value !== undefined && converted === undefined
  if (wasDeclared && !declares(definition.document, path)) {
    const isEdited = rejected.has(path) || !(isStored ? isAsStored : explainsCurrent(trial, value))
    return { path, signs: ["earlier"], isEdited }
  }
  if (rejected.has(path)) {
    if (!changed.some((leaf) => overlap(leaf, path))) return undefined
    if (value === undefined) return { path, signs: [], isEdited: true }
    const isCurrent = equals(value, actual) || !(yield* accepts(schema!, path, value))
    return { path, signs: [isCurrent ? "current" : "unknown"], isEdited: true }
  }
  const isEdited = !isAsStored && !equals(converted, actual)
  const leaves = value === undefined ? [] : leavesOf(value, true)
  const differing = leaves.filter((leaf) => !agreeAt(value, converted, leaf))
  if (differing.length > 0) {
    const likely = isStored ? "earlier" : "likelyEarlier"
    const isValid = yield* accepts(definition.document, path, value!)
    const signs = differing.flatMap((leaf): Finding["signs"] => {
      if (agreeAt(value, actual, leaf)) return ["current"]
      return [!isValid ? "earlier" : agreeAt(converted, actual, leaf) ? likely : "unknown"]
    })
    return { path, signs, isEdited }
  }
  // The upgrade may depend on another field, whose earlier value the mock does not have.
  if (!isStored && isEdited && value !== undefined && mayConvert(version, trial.onto, path))
    return { path, signs: ["unknown"], isEdited }
  // The cell is empty, or has a list to whose items the upgrade adds a field.
  if (equals(value, converted) && !isAdded(path)) return undefined
  const [field] = schemasAt(definition.document.ast, path, current)
  const asCurrent =
    field && (yield* value === undefined ? resetValueOf(field) : complete(field, value, false))
  const withSameDefaults = unstableGapsOf(field, value).reduce(
    (it, gap) => withValueAt(it, gap, valueAt(converted, gap) ?? null),
    asCurrent ?? null
  )
  if (equals(withSameDefaults, converted) && !isAdded(path)) return undefined
  if (value === undefined && isAdded(path) && isTag(definition.document, path))
    return { path, signs: ["earlier"], isEdited: false }
  // It may be from before a backfill, or may ask to undo the backfill.
  const isAmbiguous = !isEdited && !equals(asCurrent, actual)
  const sign = isStored ? "earlier" : "mixed"
  return { path, signs: isAmbiguous ? [sign] : [], isEdited: isEdited && !isAdded(path) }
})

/**
 * Whether a removed field with this `value` yields the current document. It is unknown which fields the upgrade computes
 * from it, so this compares all that may be among them.
 */
const explainsCurrent = (trial: Trial, value: Value | undefined) => {
  const { changed, control, current, result, row, version } = trial
  const isUnnamed = (leaf: Path) => !row.paths.some((path) => overlap(path, leaf))
  const affected = leavesOf(result).filter((leaf) => !agreeAt(result, control, leaf))
  const compared = [...version.added, ...changed, ...affected.filter(isUnnamed)]
  // An empty cell has no effect on the mock, so any field of the later schema may come from it.
  const isLater = (leaf: Path) =>
    isUnnamed(leaf) && leaf[0] !== "_id" && !declares(version.schema!, leaf)
  if (value === undefined && leavesOf(version.document).some(isLater)) return false
  return compared.every((path) => agreeAt(result, current, path))
}

// Finds the earlier versions of a document, on which the rows of an import are tried.
//
// An upgrade has no inverse. So unless the document is still outdated, a version is a mock: it matches the earlier
// schema, but takes its values from the current document and from generated samples.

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

const declares = ({ ast }: DocumentSchema, path: Path) =>
  schemaAt(ast, path.join(".")) !== undefined

/** A field with a single value, such as `version: Schema.tag(2)`. */
const isTag = ({ ast }: DocumentSchema, path: Path) =>
  schemaAt(ast, path.join("."))?.ast._tag === "Literal"

/** Lists count as leaves, unless `entersLists`. */
const leavesOf = (value: Value | undefined, entersLists = false): ReadonlyArray<Path> =>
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
const versionsOf = Effect.fnUntraced(function* (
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
const mayConvert = ({ step }: Version, edit: (sample: Fields) => Fields, path: Path) => {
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

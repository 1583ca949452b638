/**
 * Translates a schema's rules for the changed fields into filters, which the store evaluates on the updated
 * document. If `stock` must not be negative, `inc: { stock: -1 }` gets `{ stock: { $not: { $lt: 0 } } }`. So
 * a valid document stays valid, and concurrent updates need no retries.
 */
import { memoize } from "effect/Function"
import * as SchemaAST from "effect/SchemaAST"
import { type Constraint, operatorNames, type Operators } from "@distri/store/command/Command"
import { isDate } from "@distri/store/value/Compare"
import { copy } from "@distri/store/value/Copy"
import type { Fields, Value } from "@distri/store/value/Value"
import { declarationName } from "@distri/rpc/codec/Shape"
import { builtInName, representationOf } from "@distri/rpc/base/effectInternals"
import { isDecodingDefault } from "./schemaDefaults.ts"

/** Empty if there is nothing to check. Undefined if filters cannot express a rule, as for a custom check. */
type Constraints = ReadonlyArray<Constraint> | undefined

interface FieldChange {
  readonly operator: Exclude<keyof Operators, "rename" | "setOnInsert">
  readonly path: string
  readonly operand: Value | undefined
}

/**
 * Returns the filters that the updated document must match, or `undefined` if filters cannot enforce the
 * schema. The caller must itself validate an upserted document, and the operands of `set`, `push` and
 * `addToSet`.
 */
export const constraintsOf = (schema: SchemaAST.AST, update: Operators): Constraints => {
  if (update.rename !== undefined) return undefined
  // Every typed update comes here, and `flat` and `flatMap` are slow.
  const constraints: Array<Constraint> = []
  for (const operator of operatorNames) {
    if (operator === "rename" || operator === "setOnInsert" || update[operator] === undefined)
      continue
    const operands = update[operator]
    for (const path of operator === "unset" ? update.unset! : Object.keys(operands)) {
      const operand = operator === "unset" ? undefined : (operands as Fields)[path]
      const ofChange = cachedConstraints(schema, { operator, path, operand })
      if (ofChange === undefined) return undefined
      for (const each of ofChange) constraints.push(copy(each))
    }
  }
  return constraints.length <= constraintsMax ? constraints : undefined
}

/** Limits the size of the command, which carries the constraints. */
const constraintsMax = 100

const cacheOf = memoize<SchemaAST.AST, Map<string, Partial<Record<string, Constraints>>>>(
  () => new Map()
)
/** Paths may come from data, as in `votes.<user>`. */
const cachedPathsMax = 1000

/** The constraints of `set`, and of an `inc` by an integer, do not depend on the operand. */
const cachedConstraints = (schema: SchemaAST.AST, change: FieldChange): Constraints => {
  const { operand, operator, path } = change
  if (operator !== "set" && !(operator === "inc" && Number.isSafeInteger(operand)))
    return constraintsAt(schema, change, 0, false)
  const cache = cacheOf(schema)
  if (cache.size >= cachedPathsMax) cache.clear()
  const byOperator = cache.get(path) ?? cache.set(path, {}).get(path)!
  return (byOperator[operator] ??= constraintsAt(schema, change, 0, false))
}

const combine = (parts: ReadonlyArray<Constraints>): Constraints =>
  parts.reduce((all, part) => part && all?.concat(part), [])

const isRemoval = ({ operator }: FieldChange) =>
  operator === "unset" || operator === "pull" || operator === "pop"

/**
 * Descends along the path of `change`. `ast` is the schema of the value at the first `depth` segments, and
 * `mayBeMissing` says whether a valid document can lack that value.
 */
const constraintsAt = (
  ast: SchemaAST.AST,
  change: FieldChange,
  depth: number,
  mayBeMissing: boolean
): Constraints => {
  const segments = change.path.split(".")
  const name = segments[depth]
  if (name === undefined) return fieldConstraints(ast, change, mayBeMissing)
  const parent = unwrap(ast)
  if (hasChecksOrTransformation(parent)) return undefined
  if (isAnyOrUnknown(parent)) return []
  if (parent._tag === "Union") {
    const shared = mayBeMissing ? undefined : sharedField(parent, name)
    return shared && constraintsAt(shared, change, depth + 1, isOptional(shared))
  }
  // The store would create a missing array as an object.
  if (isList(parent))
    return mayBeMissing ? undefined : constraintsAt(parent.rest[0]!, change, depth + 1, true)
  if (parent._tag !== "Objects") return undefined
  const { indexSignatures, propertySignatures } = parent
  const [indexSignature] = indexSignatures
  if (indexSignature !== undefined) {
    const isPlainRecord =
      indexSignatures.length + propertySignatures.length === 1 &&
      isPlainString(indexSignature.parameter)
    if (!isPlainRecord) return undefined
    const removesRecordKey = change.operator === "unset" && depth === segments.length - 1
    return removesRecordKey ? [] : constraintsAt(indexSignature.type, change, depth + 1, true)
  }
  // If the change creates this object, the object must get all its required fields.
  const required =
    mayBeMissing && !isRemoval(change)
      ? propertySignatures.filter(({ type }) => !isOptional(type))
      : []
  const siblingConstraints = required.flatMap((sibling) => {
    const path = [...segments.slice(0, depth), sibling.name].join(".")
    return sibling.name === name
      ? []
      : constraint(path, "Missing key", { [path]: { $exists: true } })
  })
  const field = propertySignatures.find((property) => property.name === name)?.type
  if (field === undefined) return siblingConstraints
  return combine([
    siblingConstraints,
    constraintsAt(field, change, depth + 1, mayBeMissing || isOptional(field))
  ])
}

/** The schema of the field `name`, if all members of the union are plain objects that agree on it. */
const sharedField = ({ types }: SchemaAST.Union, name: string): SchemaAST.AST | undefined => {
  const fields = types
    .map(unwrap)
    .map((member) =>
      member._tag === "Objects" &&
      !hasChecksOrTransformation(member) &&
      member.indexSignatures.length === 0
        ? member.propertySignatures.find((property) => property.name === name)?.type
        : undefined
    )
  return fields.every((field) => field === fields[0]) ? fields[0] : undefined
}

/** The constraints for the field at the end of the path, whose schema is `ast`. */
const fieldConstraints = (
  ast: SchemaAST.AST,
  change: FieldChange,
  mayBeMissing: boolean
): Constraints => {
  const { operand, operator } = change
  if (operator === "set") return []
  if (operator === "unset") return isOptional(ast) ? [] : undefined
  const field = unwrap(ast)
  const checks = checksOf(field)
  if (isAnyOrUnknown(field) && checks.length === 0 && field.encoding === undefined) return []
  const isMinOrMax = operator === "min" || operator === "max"
  if (operator === "currentDate" || (isMinOrMax && isDate(operand)))
    return isPlainDate(field) ? [] : undefined
  if (isTransformed(field) || hasEncodingChecks(field)) return undefined
  if (operator === "inc" || operator === "mul" || isMinOrMax)
    return field._tag === "Number" && typeof operand === "number"
      ? combine(checks.map((check) => numberConstraints(check, change)))
      : undefined
  // A new operator needs its case here. It may also belong in `isRemoval`, or have operands for the caller to check.
  operator satisfies "push" | "addToSet" | "pull" | "pop"
  if (!isList(field)) return undefined
  // `pull` and `pop` leave a missing array missing, which is valid but would fail a minimum length filter.
  if (checks.length > 0 && mayBeMissing && isRemoval(change)) return undefined
  return combine(checks.map((check) => lengthConstraints(check, change)))
}

const numberConstraints = (
  { issue, name, settings }: Check,
  { operand, path }: FieldChange
): Constraints => {
  // The store refuses a result that is not finite, or that leaves the safe integers.
  if (name === "isFinite") return []
  if (name === "isInt") return Number.isSafeInteger(operand) ? [] : undefined
  if (!/^is(Between|(Greater|Less)Than(OrEqualTo)?)$/.test(name)) return undefined
  const { exclusiveMaximum, exclusiveMinimum, maximum, minimum } = settings
  // In `isBetween` the exclusive settings are flags. In the other checks they are the bounds.
  const includesMinimum = exclusiveMinimum === undefined || exclusiveMinimum === false
  const includesMaximum = exclusiveMaximum === undefined || exclusiveMaximum === false
  const violations = [
    [includesMinimum ? "$lt" : "$lte", minimum ?? exclusiveMinimum],
    [includesMaximum ? "$gt" : "$gte", maximum ?? exclusiveMaximum]
  ] as const
  return violations.flatMap(([operator, bound]) =>
    bound === undefined ? [] : constraint(path, issue, { [path]: { $not: { [operator]: bound } } })
  )
}

const lengthConstraints = (
  { issue, name, settings }: Check,
  { path }: FieldChange
): Constraints => {
  if (!/^is(Min|Max|Between)Length$/.test(name)) return undefined
  // `isBetweenLength` calls its bounds `minimum` and `maximum`.
  const { maximum, minimum = 0, maxLength = maximum, minLength = minimum } = settings
  // An array has at least n elements if index n - 1 exists, and at most n if index n does not.
  const filter = {
    ...(minLength !== 0 && { [`${path}.${Number(minLength) - 1}`]: { $exists: true } }),
    ...(maxLength !== undefined && { [`${path}.${maxLength}`]: { $exists: false } })
  }
  return [constraint(path, issue, filter)]
}

/** The store limits a constraint's `path` and `issue` to this length. */
const errorTextMaxLength = 256

const constraint = (path: string, issue: string, filter: Fields): Constraint => ({
  filter,
  path: path.slice(0, errorTextMaxLength),
  issue: issue.slice(0, errorTextMaxLength)
})

/** A schema check. `name` is that of the built-in function which made it, and empty for a custom check. */
interface Check {
  readonly name: string
  readonly settings: Readonly<Record<string, number | boolean | undefined>>
  /** The error message if the check fails. */
  readonly issue: string
}

interface Checked {
  readonly checks?: ReadonlyArray<SchemaAST.Check<unknown>> | undefined
}

const checksOf: (checked: Checked) => ReadonlyArray<Check> = memoize(({ checks }: Checked) =>
  (checks ?? []).flatMap((check) => {
    if (check._tag !== "Filter") return checksOf(check)
    const { id = "", payload } = representationOf(check)
    const { expected, message = `Expected ${expected}` } = check.annotations ?? {}
    return [{ name: builtInName(check) || id, settings: { ...payload }, issue: message }]
  })
)

/** Looks through recursion, a class, and a union with null or undefined. */
const unwrap = (ast: SchemaAST.AST): SchemaAST.AST => {
  if (ast.checks !== undefined || hasEncodingChecks(ast)) return ast
  if (isClass(ast)) return unwrap(ast.typeParameters[0]!)
  if (ast.encoding !== undefined) return ast
  if (ast._tag === "Suspend") return unwrap(ast.thunk())
  if (ast._tag !== "Union") return ast
  const [only, other] = ast.types.filter(({ _tag }) => _tag !== "Undefined" && _tag !== "Null")
  return only !== undefined && other === undefined ? unwrap(only) : ast
}

const isClass = (ast: SchemaAST.AST): ast is SchemaAST.Declaration =>
  ast._tag === "Declaration" &&
  ast.encoding?.length === 1 &&
  ast.encoding[0].to === ast.typeParameters[0]

/** Whether the schema takes every date: `Schema.Date` or `Schema.DateTimeUtcFromDate`, without checks. */
const isPlainDate = (ast: SchemaAST.AST): boolean => {
  if (ast._tag !== "Declaration" || ast.checks !== undefined) return false
  if (ast.encoding === undefined) return declarationName(ast) === "Date"
  return declarationName(ast) === "DateTimeUtc" && ast.encoding.every(({ to }) => isPlainDate(to))
}

const hasChecksOrTransformation = (ast: SchemaAST.AST) =>
  ast.checks !== undefined || isTransformed(ast) || hasEncodingChecks(ast)

/** Whether decoding changes the value. A default does not count, since it leaves a stored value as it is. */
const isTransformed = ({ encoding }: SchemaAST.AST): boolean =>
  encoding !== undefined && (encoding.length > 1 || !isDecodingDefault(encoding[0]))

/** Whether the schema is an array with one element type, as opposed to a tuple. */
const isList = (ast: SchemaAST.AST): ast is SchemaAST.Arrays =>
  ast._tag === "Arrays" && ast.elements.length === 0 && ast.rest.length === 1

const isPlainString = ({ _tag, checks, encoding }: SchemaAST.AST) =>
  _tag === "String" && checks === undefined && encoding === undefined

const isAnyOrUnknown = ({ _tag }: SchemaAST.AST) => _tag === "Unknown" || _tag === "Any"

const isOptional = (ast: SchemaAST.AST) => SchemaAST.isOptional(SchemaAST.toEncoded(ast))

const hasEncodingChecks = (ast: SchemaAST.AST) =>
  "encodingChecks" in ast && ast.encodingChecks !== undefined

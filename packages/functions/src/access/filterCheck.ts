/**
 * Checks the filter of a rule against the schema of its collection (AC9). A field that no document has, or a value
 * of another type, would admit every document under `$ne`. So would a `null`, for those that lack the field.
 */
import { memoize } from "effect/Function"
import * as Predicate from "effect/Predicate"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import { isObject } from "@distri/store/value/Compare"
import type { Any } from "@distri/database/collection/schema/Definition"
import { stepOf } from "@distri/database/collection/schema/Step"

/** What may be stored at a path: no union, and with each list the types of its elements. */
class Types {
  readonly #all: ReadonlyArray<SchemaAST.AST>
  readonly #children = new Map<string, Types>()

  constructor(asts: ReadonlyArray<SchemaAST.AST>) {
    const all = new Set<SchemaAST.AST>()
    const add = (ast: SchemaAST.AST) => {
      if (all.has(ast)) return
      all.add(ast)
      if (ast._tag === "Union") ast.types.forEach(add)
      if (ast._tag === "Suspend") add(ast.thunk())
      if (ast._tag === "Arrays") [...ast.elements, ...ast.rest].forEach(add)
    }
    asts.forEach(add)
    this.#all = [...all].filter(({ _tag }) => _tag !== "Union" && _tag !== "Suspend")
  }

  get isEmpty(): boolean {
    return this.#all.length === 0
  }

  get fields(): ReadonlyArray<string> {
    const all = this.#all.flatMap((ast) => (ast._tag === "Objects" ? ast.propertySignatures : []))
    return [...new Set(all.map(({ name }) => String(name)))]
  }

  at(path: string): Types {
    const known = this.#children.get(path)
    if (known !== undefined) return known
    const [name = "", ...rest] = path.split(".")
    const child = new Types(this.#all.flatMap((ast) => childrenOf(ast, name)))
    const found = rest.length === 0 ? child : child.at(rest.join("."))
    // The keys of a record may be ids, of which there is no end.
    if (this.#children.size < pathsMax) this.#children.set(path, found)
    return found
  }

  admits(value: unknown): boolean {
    return this.#all.some((ast) => hasType(ast, value))
  }
}

const pathsMax = 100

const takesAnyField = (ast: SchemaAST.AST) =>
  ast._tag === "Unknown" ||
  ast._tag === "Any" ||
  ast._tag === "ObjectKeyword" ||
  (ast._tag === "Declaration" && isOf(ast)({}))

const childrenOf = (ast: SchemaAST.AST, name: string): ReadonlyArray<SchemaAST.AST> => {
  if (ast._tag === "Arrays") return /^\d+$/.test(name) ? [...ast.elements, ...ast.rest] : []
  if (ast._tag !== "Objects") return takesAnyField(ast) ? [Schema.Unknown.ast] : []
  const declared = ast.propertySignatures.filter((each) => each.name === name)
  return (declared.length > 0 ? declared : ast.indexSignatures).map(({ type }) => type)
}

const isOf = memoize((ast: SchemaAST.AST) => Schema.is(Schema.make(ast)))

/** Only the type counts, since a later release may have stored another literal. */
const hasType = (ast: SchemaAST.AST, value: unknown): boolean => {
  switch (ast._tag) {
    case "String":
    case "TemplateLiteral":
      return typeof value === "string"
    case "Number":
      return typeof value === "number"
    case "Boolean":
      return typeof value === "boolean"
    case "Literal":
      return typeof value === typeof ast.literal
    case "Enum":
      return ast.enums.some(([, each]) => typeof value === typeof each)
    case "Objects":
      return isObject(value)
    case "Arrays":
      return Array.isArray(value)
    case "Declaration":
      // A date or bytes. Their checks are not for the bound of a range.
      return typeof value === "object" || isOf(ast)(value)
    default:
      return takesAnyField(ast)
  }
}

const first = <A>(all: Iterable<A>, find: (each: A) => string | undefined) => {
  for (const each of all) {
    const found = find(each)
    if (found !== undefined) return found
  }
  return undefined
}

const inFilter = (filter: unknown, types: Types): string | undefined =>
  first(Object.entries(Object(filter)), ([path, operand]) => {
    if (path === "$search")
      return first([Object(operand).fields ?? []].flat(), (name) => inField(name, {}, types))
    if (path === "$near") return inField(String(Object(operand).field), {}, types)
    if (!path.startsWith("$")) return inField(path, operand, types)
    return first([operand].flat(), (each) => inFilter(each, types))
  })

const inField = (path: string, condition: unknown, parent: Types) => {
  const types = parent.at(path)
  return types.isEmpty
    ? `a filter on "${path}"; the documents have ${parent.fields.join(", ")}`
    : inCondition(path, condition, types)
}

const isOperators = (value: unknown): value is object =>
  isObject(value) && Object.keys(value).every((name) => name.startsWith("$"))

const inCondition = (path: string, condition: unknown, types: Types): string | undefined => {
  if (!isOperators(condition)) return inValue(path, condition, types)
  return first(Object.entries(condition), ([operator, operand]) => {
    if (operator === "$not") return inCondition(path, operand, types)
    if (operator === "$elemMatch")
      return isOperators(operand) && !/^\$(and|or|nor)$/.test(Object.keys(operand)[0] ?? "")
        ? inCondition(path, operand, types)
        : inFilter(operand, types)
    if (/^\$(exists|size|type)$/.test(operator)) return undefined
    const values = /^\$(in|nin|all)$/.test(operator) ? operand : [operand]
    // These are written for a null on purpose, or exclude the documents that lack the field.
    const takesNull = /^\$(eq|ne|nin)$/.test(operator)
    return first(values as ReadonlyArray<unknown>, (value) =>
      value === null && takesNull ? undefined : inValue(path, value, types)
    )
  })
}

const inValue = (path: string, value: unknown, types: Types) => {
  if (value === null)
    return `null for "${path}", which matches every document that lacks the field; leave it out of a list, return false for no documents, or write { $eq: null } for those`
  return types.admits(value)
    ? undefined
    : `${describe(value)} for "${path}", which has another type, so the condition holds for all documents or for none`
}

const describe = (value: unknown) => {
  if (typeof value === "string") return "a text"
  if (Predicate.isDate(value)) return "a date"
  return typeof value === "object" ? "an object or a list" : `a ${typeof value}`
}

/** The result takes a filter that the store has parsed, and completes "it returned ..." if that has a mistake. */
export const mistakeFinder = ({ document, upgrades = [] }: Any) => {
  // A filter sees the documents as they are stored, also under an earlier schema.
  const earlier = upgrades.flatMap((upgrade) => stepOf(upgrade)?.from ?? [])
  const types = new Types([document, ...earlier].map(({ ast }) => SchemaAST.toEncoded(ast)))
  return (filter: unknown) => inFilter(filter, types)
}

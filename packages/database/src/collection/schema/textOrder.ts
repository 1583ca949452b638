/**
 * Refuses to sort, compare or sum by a number that is stored as text, where "10" comes before "9" (DB64). The store
 * has no schemas, and sees only a string. Text of a fixed length is in order, so it may be sorted and compared.
 */
import { memoize } from "effect/Function"
import * as Record from "effect/Record"
import * as SchemaAST from "effect/SchemaAST"
import { builtInName, isNumberText, representationOf } from "@distri/rpc/base/effectInternals"
import type { Definition, DocumentSchema } from "./Definition.ts"

type AST = SchemaAST.AST
type Described = Pick<Definition<DocumentSchema>, "collection" | "document">

/** Every schema that a value of `asts` passes through. As in filters, a list stands for its elements. */
const formsOf = (asts: ReadonlyArray<AST>, entersObjects = false): ReadonlyArray<AST> => {
  const forms = new Set(asts)
  for (const ast of forms) {
    const inner = (ast.encoding ?? []).map(({ to }) => to)
    if (ast._tag === "Union") inner.push(...ast.types)
    if (ast._tag === "Arrays") inner.push(...ast.elements, ...ast.rest)
    if (ast._tag === "Suspend") inner.push(ast.thunk())
    if (ast._tag === "Objects" && entersObjects)
      inner.push(...[...ast.propertySignatures, ...ast.indexSignatures].map(({ type }) => type))
    for (const each of inner) if (forms.size < formsMax) forms.add(each)
  }
  return [...forms]
}

/** A recursive schema may build a new schema at each level. */
const formsMax = 10_000

const childrenOf = (ast: AST, name: string): ReadonlyArray<AST> => {
  if (ast._tag === "Arrays" && /^\d+$/.test(name))
    return ast.elements[+name] ? [ast.elements[+name]!] : ast.rest
  if (ast._tag !== "Objects") return []
  const declared = ast.propertySignatures.filter((each) => each.name === name)
  return (declared.length > 0 ? declared : ast.indexSignatures).map(({ type }) => type)
}

const formsAt = (ast: AST, path: string) =>
  path
    .split(".")
    .reduce((forms, name) => formsOf(forms.flatMap((it) => childrenOf(it, name))), formsOf([ast]))

const isEncodedNumber = (ast: AST) =>
  isNumberText(ast) ||
  (ast.encoding !== undefined &&
    /^(Number|BigInt|BigDecimal|Duration)$/.test(builtInName(ast) || ast._tag))

const hasFixedLength = ({ checks }: AST) =>
  checks?.some((check) => {
    const { maximum, minimum } = Object(representationOf(check).payload)
    return builtInName(check) === "isBetweenLength" && minimum === maximum
  })

/** Whether the number at `path` is stored as text that is out of order, or with `isAdded` as any text. */
export const isNumberAsText = (document: AST, path: string, isAdded = false): boolean =>
  formsAt(document, path).some(isEncodedNumber) &&
  formsAt(SchemaAST.toEncoded(document), path).some(
    (ast) => ast._tag === "String" && (isAdded || !hasFixedLength(ast))
  )

const hasEncodedNumber = memoize((ast: AST) => formsOf([ast], true).some(isEncodedNumber))

type Use = readonly [path: string, isAdded?: boolean]

const entriesOf = (value: unknown): Array<[string, any]> =>
  typeof value === "object" && value !== null && !ArrayBuffer.isView(value)
    ? Object.entries(value)
    : []

const below = (path: string, name: unknown) => (path === "" ? `${name}` : `${path}.${name}`)

/** The parser of filters refuses a deeper one. */
const inFilter = (filter: unknown, path = "", depth = 0): Array<Use> =>
  entriesOf(depth < 256 && filter).flatMap(([name, operand]): Array<Use> => {
    if (/^\$[gl]te?$/.test(name)) return [[path]]
    const isPath = !name.startsWith("$") && !Array.isArray(filter)
    return inFilter(operand, isPath ? below(path, name) : path, depth + 1)
  })

/** Takes a list of paths with directions, an object of them, or only a direction. */
const inSort = (sort: unknown, path = ""): Array<Use> =>
  typeof sort === "number"
    ? [[path]]
    : entriesOf(sort).map(([name, key]) => [below(path, Array.isArray(sort) ? key?.[0] : name)])

/** Of a query, an aggregation, or the changes or options of a write. */
const usesIn = (request: unknown): Array<Use> => {
  const { fields, filter, groupBy, if: condition, max, min, pull, push, sort } = Object(request)
  const isGrouped = fields !== undefined || groupBy !== undefined
  return [
    ...inFilter([filter, condition, pull]),
    // Groups are sorted by a computed field, or by the values that they are grouped by.
    ...inSort(sort).flatMap(([key]): Array<Use> => {
      if (!isGrouped) return [[key]]
      const [name, at] = key.split(".")
      const paths = name === "_id" ? [groupBy ?? []].flat() : []
      if (!Array.isArray(groupBy)) return paths.map((path) => [path + key.slice(name!.length)])
      return paths.filter((_, index) => at === undefined || +at === index).map((path) => [path])
    }),
    ...entriesOf(fields)
      .flatMap(([, accumulator]) => entriesOf(accumulator))
      .map(([operator, path]): Use => [path, operator === "$sum" || operator === "$avg"]),
    ...[min, max].flatMap((values) => inSort(values)),
    ...entriesOf(push).flatMap(([path, operand]) => inSort(operand?.$sort, path))
  ]
}

/** Returns the first field that `request` would order or add up as text. */
export const findTextOrder = ({ collection, document }: Described, request: unknown) => {
  if (!hasEncodedNumber(document.ast)) return undefined
  const [path] =
    usesIn(request).find(
      ([at, isAdded]) => typeof at === "string" && isNumberAsText(document.ast, at, isAdded)
    ) ?? []
  if (path === undefined) return undefined
  const issue = `"${path}" of "${collection}" is a number that is stored as text, where "10" comes before "9" and a sum is 0. Store it as Schema.Int or Schema.Finite. Padded text can be sorted and compared if its schema has the check Schema.isBetweenLength(n, n)`
  return { path, issue }
}

const requestsOf = (method: string, [first, ...rest]: ReadonlyArray<unknown>) => {
  if (method === "distinct") return [{ filter: rest[0] }]
  if (/^count|One|All/.test(method)) return [{ filter: first }, ...rest]
  return /^(update|replace|delete)$/.test(method) ? rest : [first]
}

/** Returns `methods` itself unless the schema encodes a number. */
export const refusingTextOrder = <Methods extends object>(
  definition: Described,
  methods: Methods
): Methods =>
  hasEncodedNumber(definition.document.ast)
    ? (Record.map(methods as Record<string, unknown>, (method, name) => {
        if (name === "operations") return refusingTextOrder(definition, method as object)
        if (typeof method !== "function" || /^(add|get)/.test(name)) return method
        return (...args: Array<unknown>) => {
          for (const request of requestsOf(name, args)) {
            const found = findTextOrder(definition, request)
            if (found !== undefined) throw new TypeError(found.issue)
          }
          return method(...args)
        }
      }) as Methods)
    : methods

/** Checks the option `keep` of a collection, and gives it an index (KP1). */
import * as SchemaAST from "effect/SchemaAST"
import { date, equals } from "@distri/store/value/Compare"
import type { Value } from "@distri/store/value/Value"
import * as Options from "../../../Options.ts"
import { declarationName } from "../../../rpc/codec/Shape.ts"
import type { Any } from "../Collection.ts"
import { schemaAt } from "./schemaFields.ts"
import { numbersAsTextIn } from "./textOrder.ts"

export interface Bound {
  readonly newest: number
  readonly by: string
  readonly per?: string
}

const findIssue = Options.issueFinder<Bound>(
  "it",
  { newest: true, by: Options.text, per: Options.text },
  // If a misspelled `per` were ignored, all groups would share one bound.
  { strict: true, synonyms: { last: "newest", max: "newest", sort: "by", groupBy: "per" } }
)

/** Throws a `TypeError` for a bound that cannot work. */
export const withBound = (
  definition: Pick<Any, "collection" | "document" | "documentsMax" | "indexes">,
  keep: Bound
) => {
  const { collection, document, documentsMax, indexes } = definition
  const reject = (issue: string) =>
    new TypeError(`the option keep of "${collection}" is wrong: ${issue}`)
  const { by, newest, per } = keep
  if (typeof keep !== "object") throw reject(usage)
  const issue = findIssue(keep)
  if (issue !== undefined) throw reject(issue)
  if (!Number.isSafeInteger(newest) || newest < 1)
    throw reject(`newest must be a whole number from 1; ${usage}`)
  if (!by) throw reject(`by must name the field that orders the documents; ${usage}`)
  const bound: Bound = { newest, by, ...(typeof per === "string" && { per }) }
  if (per === by || per === "_id")
    throw reject(`per must name a field that groups the documents, other than by and _id; ${usage}`)
  for (const path of pathsOf(bound))
    if (lowestAt(document.ast, path) === undefined)
      throw reject(
        `"${path}" must be a field that every document has, outside a list, and stored as a number, a date or a string. Give an optional field a default`
      )
  if (numbersAsTextIn(document.ast, "").includes(by))
    throw reject(`"${by}" is stored as text, so "10" would be older than "9"; use Schema.Int`)
  if (newest >= (documentsMax ?? Infinity))
    throw reject(`documentsMax would refuse writes before it deletes; raise or remove documentsMax`)
  const keys = pathsOf(bound).filter((path) => path !== "_id")
  const name = `keep-${keys.join("-").replaceAll(/\W/g, "-")}`.slice(0, 64)
  return {
    declaredBound: bound,
    indexes: isIndexed(bound, indexes) ? indexes : [...indexes, { name, keys }]
  }
}

const usage = `write keep: { newest: 100, by: "at" }, and add per: "userId" to keep 100 for each user`

export const pathsOf = ({ by, per }: Bound) => (per === undefined ? [by] : [per, by])

/** Whether one of the indexes has the order of the bound. Every index ends with the id. */
export const isIndexed = (
  bound: Bound,
  indexes: ReadonlyArray<{ readonly keys: ReadonlyArray<string> }>
): boolean => {
  const paths = pathsOf(bound).filter((path) => path !== "_id")
  return paths.length === 0 || indexes.some(({ keys }) => equals(keys, paths))
}

/** The lowest value of the field's stored type. Undefined unless the field is required and has one scalar type. */
export const lowestAt = (document: SchemaAST.AST, path: string): Value | undefined =>
  lowestIn(SchemaAST.toEncoded(document), path.split("."), document)

const lowestIn = (
  stored: SchemaAST.AST,
  segments: ReadonlyArray<string>,
  decoded: SchemaAST.AST | undefined
): Value | undefined => {
  const isOptional = (ast = stored) => SchemaAST.isOptional(ast)
  // A default makes a field optional only in its stored form.
  if (isOptional() && isOptional(decoded && SchemaAST.toType(decoded))) return undefined
  const [name, ...rest] = segments
  if (stored._tag === "Union") {
    const types = stored.types.filter(({ _tag }) => !isOptional() || _tag !== "Undefined")
    const [first, ...others] = types.map((type) => lowestIn(type, segments, decoded))
    return others.every((other) => other === first) ? first : undefined
  }
  if (name !== undefined) {
    const field =
      stored._tag === "Objects" && stored.propertySignatures.find((it) => it.name === name)
    return field ? lowestIn(field.type, rest, decoded && schemaAt(decoded, name)?.ast) : undefined
  }
  if (stored._tag === "Declaration")
    return declarationName(stored) === "Date" ? earliest : undefined
  const type = stored._tag === "Literal" ? typeof stored.literal : stored._tag.toLowerCase()
  if (type === "number") return -Number.MAX_VALUE
  return type === "string" || type === "templateliteral" ? "" : undefined
}

const earliest = date(-8.64e15)

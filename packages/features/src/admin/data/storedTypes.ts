/** Reduces the schemas of a collection to what an import needs: the names and stored types of its fields. */
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import type * as Collection from "@distri/database/collection/Collection"
import { chainOf, stepOf } from "@distri/database/collection/schema/Step"
import { dimensionsIn } from "@distri/database/collection/schema/vectorFields"
import { declarationName } from "@distri/rpc/codec/Shape"
import { DescribeDocuments, type StoredType, type StoredTypes } from "../services/StoredTypes.ts"

export const layer = (collections: ReadonlyArray<Collection.Any>) =>
  DescribeDocuments.toLayer(({ collection }) =>
    Effect.sync(() => {
      const definition = collections.findLast((each) => each.collection === collection)
      return definition ? describe(definition) : null
    })
  )

export const describe = memoize((definition: Collection.Any): StoredTypes => {
  const { document, upgrades = [] } = definition
  const current = storedTypeOf(document)
  const earlier = upgrades.flatMap((each) => storedTypeOf(stepOf(each)?.from ?? Schema.Unknown))
  const names = new Set(current.flatMap(({ fields = [] }) => fields.map(({ name }) => name)))
  const converted = [...names].filter(chainOf(definition).mayChange(definition))
  return { current, earlier, converted }
})

/** A recursive schema has no end. Beyond these limits, a value may be anything. */
const [depthMax, suspensionsMax] = [10, 200]

const storedTypeOf = (schema: Schema.Top): StoredType => {
  let suspensions = 0
  const visit = (ast: SchemaAST.AST, depth: number): StoredType => {
    const inner = (type: SchemaAST.AST) => visit(type, depth + 1)
    const field = (type: SchemaAST.AST, name: PropertyKey) => ({
      name: String(name),
      // An import also gets the defaults of the constructor.
      isOptional:
        SchemaAST.isOptional(SchemaAST.toEncoded(type)) ||
        type.context?.constructorDefault !== undefined,
      type: inner(type)
    })
    if (depth > depthMax) return [{ kind: "any" }]
    if (ast.encoding) return asEncoded(ast, visit(ast.encoding.at(-1)!.to, depth))
    switch (ast._tag) {
      case "Suspend":
        return suspensions++ < suspensionsMax ? visit(ast.thunk(), depth) : [{ kind: "any" }]
      case "Union":
        return ast.types.flatMap((type) => visit(type, depth))
      case "Arrays":
        return [{ kind: "list", fields: ast.elements.map(field), rest: ast.rest.flatMap(inner) }]
      case "Objects": {
        const fields = ast.propertySignatures.map(({ name, type }) => field(type, name))
        const rest = ast.indexSignatures.flatMap(({ type }) => inner(type))
        return [{ kind: "object", fields, rest }]
      }
      default:
        return scalarOf(ast)
    }
  }
  return visit(schema.ast, 0)
}

const scalarOf = (ast: SchemaAST.AST): StoredType => {
  switch (ast._tag) {
    case "Undefined":
    case "Void":
    case "Never":
      return []
    case "Literal":
      return typeof ast.literal === "bigint"
        ? []
        : [{ kind: typeof ast.literal, literal: ast.literal }]
    case "Enum":
      return ast.enums.map(([, literal]) => ({ kind: typeof literal, literal }))
    case "String":
    case "TemplateLiteral":
      return [{ kind: kindOfText(ast) }]
    case "Number":
    case "Boolean":
    case "Null":
      return [{ kind: ast._tag.toLowerCase() }]
    case "Declaration": {
      const [dimensions] = dimensionsIn(ast)
      return [{ kind: declared[declarationName(ast)] ?? "any", ...(dimensions && { dimensions }) }]
    }
    default:
      return [{ kind: "any" }]
  }
}

const declared: Readonly<Record<string, string>> = { Date: "date", Uint8Array: "bytes" }

/** Effect's codecs describe their string. Unlike the transformation, that is kept below a default. */
const kindOfText = ({ annotations }: SchemaAST.AST) => {
  const expected = annotations?.["expected"]
  const isOf = ({ ast }: Schema.Top) =>
    SchemaAST.toEncoded(ast).annotations?.["expected"] === expected
  if (expected === undefined) return "string"
  if ([Schema.DateFromString, Schema.DateTimeUtcFromString].some(isOf)) return "dateAsText"
  return [Schema.NumberFromString, Schema.FiniteFromString].some(isOf) ? "numberAsText" : "string"
}

const asEncoded = ({ _tag, encoding }: SchemaAST.AST, stored: StoredType): StoredType => {
  const isMillis = [Schema.DateFromMillis, Schema.DateTimeUtcFromMillis].some(
    ({ ast }) => ast.encoding![0].transformation === encoding![0].transformation
  )
  const mayBeText = _tag === "String" || _tag === "Union" || stored.length > 1
  return stored.map((form) => {
    if (form.kind === "number" && isMillis) return { kind: "dateAsMillis" }
    const isOther = form.kind === "string" && form.literal === undefined && !mayBeText
    return isOther ? { kind: "otherAsText" } : form
  })
}

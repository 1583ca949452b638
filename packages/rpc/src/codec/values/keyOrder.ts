/**
 * Keeps the order of a record's keys in Effect's `SchemaBinary`, which sorts them (WI6).
 *
 * A record whose keys are not sorted gets one more field: the position of each key among the sorted ones. Earlier
 * releases skip that field, as they skip any field that they do not know. This is a wire format.
 */
import { identity, memoize } from "effect/Function"
import * as Predicate from "effect/Predicate"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import * as SchemaGetter from "effect/SchemaGetter"
import * as SchemaTransformation from "effect/SchemaTransformation"
import { builtInName, mapChildren, withEncoding } from "../../base/effectInternals.ts"
import { partsIn } from "./ValueLimits.ts"
import { declaredLinkOf } from "./Parts.ts"

type AST = SchemaAST.AST
type Fields = Record<string, unknown>

/** It has half of a character, so no key that arrives can equal it. */
const orderField = "\ud800order"

const isRecord = (ast: AST): ast is SchemaAST.Objects =>
  ast._tag === "Objects" && ast.indexSignatures.length > 0

export const hasRecord = (ast: AST): boolean => {
  const roots = new Set([ast])
  for (const root of roots)
    for (const part of partsIn(SchemaAST.toEncoded(root))) {
      if (isRecord(part)) return true
      // The parameters of a class are its fields, and are among the parts already.
      if (part._tag === "Declaration" && part.typeParameters.length === 0)
        roots.add(serializationOf(part)?.to ?? ast)
    }
  return false
}

/** Converts between the encoded side of `schema`, and the same values with the order of each record. */
export const withKeyOrder = ({ ast }: Schema.Top): Schema.Codec<unknown, unknown> =>
  Schema.make(visit(SchemaAST.toEncoded(ast)))

const visit: (encoded: AST) => AST = memoize((ast: AST): AST => {
  const link = ast._tag === "Declaration" ? serializationOf(ast) : null
  if (link !== null && hasRecord(link.to)) {
    const to = Schema.make<Schema.Codec<unknown, unknown>>(link.to)
    const ordered = withKeyOrder(to).pipe(Schema.decodeTo(to)).ast
    return withEncoding(ast, [new SchemaAST.Link(asFieldLike(ast, ordered), link.transformation)])
  }
  const rebuilt = mapChildren(ast, visit, identity)
  if (!isRecord(rebuilt)) return rebuilt
  // With `Any` as its type, a record is parsed once, and not again for each record around it.
  const wire = new SchemaAST.Link(asFieldLike(ast, withOrderField(rebuilt)), ordering)
  return withEncoding(asFieldLike(ast, Schema.Any.ast), [wire])
})

/** `SchemaBinary` writes the application's own types in the form that their annotations give. */
const serializationOf = memoize((ast: SchemaAST.Declaration): SchemaAST.Link | null =>
  builtInName(ast) === "" ? (declaredLinkOf(ast) ?? null) : null
)

/** Gives `ast` the optionality and the field id of `original`. */
const asFieldLike = (original: AST, ast: AST): AST =>
  Object.assign(withEncoding(ast, ast.encoding), { context: original.context })

const Order = Schema.optionalKey(Schema.Array(Schema.Int))

const isKey = Schema.makeFilter((key: unknown) => key !== orderField)

const withoutOrderField = (key: AST): AST =>
  key._tag === "Union"
    ? mapChildren(key, withoutOrderField)
    : Schema.make<Schema.Top>(key).check(isKey).ast

/** It has none of the record's checks, which have run already and would count the field. */
const withOrderField = ({ indexSignatures, propertySignatures }: SchemaAST.Objects) =>
  new SchemaAST.Objects(
    [...propertySignatures, new SchemaAST.PropertySignature(orderField, Order.ast)],
    indexSignatures.map(
      ({ parameter, type }) => new SchemaAST.IndexSignature(withoutOrderField(parameter), type)
    )
  )

/** Only beyond these characters does the order of UTF-16 differ from that of UTF-8. */
const beyondBmp = /[\ud800-\udfff]/

const addOrder = (record: unknown): unknown => {
  if (!Predicate.isObject(record)) return record
  const keys = Object.keys(record)
  const isSorted = keys.every((key, at) => at === 0 || keys[at - 1]! < key)
  if (isSorted && !keys.some((key) => beyondBmp.test(key))) return record
  const positions = new Map(keys.toSorted().map((key, at) => [key, at]))
  return { ...record, [orderField]: keys.map((key) => positions.get(key)) }
}

/** The order is untrusted, and the reader's schema may have dropped keys. Neither may lose or add a key. */
const applyOrder = (received: Fields): Fields => {
  if (!(orderField in received)) return received
  const { [orderField]: order, ...record } = received
  const sorted = Object.keys(record).toSorted()
  if ((order as Array<number>).length !== sorted.length) return record
  const keys = new Set([...(order as Array<number>).flatMap((at) => sorted[at] ?? []), ...sorted])
  return Object.fromEntries(Array.from(keys, (key) => [key, record[key]]))
}

const ordering = new SchemaTransformation.Transformation(
  SchemaGetter.transform(applyOrder),
  SchemaGetter.transform(addOrder as (record: Fields) => Fields)
)

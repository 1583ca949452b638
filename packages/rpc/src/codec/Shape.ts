/**
 * Describes the schemas of a service as plain data, which a node sends to a caller whose schemas differ.
 * `Compatibility.ts` compares two such descriptions. The schemas in this file are a wire format.
 */
import { memoize } from "effect/Function"
import type * as Rpc from "effect/rpc/Rpc"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import * as Parts from "./values/Parts.ts"
import { builtInName, representationOf } from "../base/effectInternals.ts"

/** An index into `Shape.types`. The indirection allows recursive types. */
const Index = Schema.Natural

/**
 * A schema check. `id`: its name and its settings other than bounds. `text`: its description. `bounds`: its
 * limits by name, such as `minimum` and `maxLength`.
 */
const Check = Schema.Struct({
  id: Schema.String,
  text: Schema.String,
  bounds: Schema.Record(Schema.String, Schema.Number)
})
export type Check = typeof Check.Type

const Field = Schema.Struct({ name: Schema.String, type: Index, isOptional: Schema.Boolean })
export type Field = typeof Field.Type

/**
 * - `kind`: `string`, `object`, `array`, `union`, `unknown`, ..., or a declaration's name, such as `Date`.
 * - `literal`: the only value of a literal type, as written in code.
 * - `fields`: the properties of an object, the elements of a tuple, the parameters of a declaration.
 * - `rest`: the values of a record, the items of an array. `keys`: the keys of a record.
 * - `members`: the members of a union.
 * - `decoded`: the decoded type, if the value is encoded as a string.
 */
const Type = Schema.Struct({
  kind: Schema.String,
  literal: Schema.optionalKey(Schema.String),
  fields: Schema.optionalKey(Schema.Array(Field)),
  rest: Schema.optionalKey(Index),
  keys: Schema.optionalKey(Index),
  decoded: Schema.optionalKey(Index),
  members: Schema.optionalKey(Schema.Array(Index)),
  checks: Schema.optionalKey(Schema.Array(Check))
})
export type Type = typeof Type.Type

/**
 * `result` is the service's success value, or an item of its output stream. `input` is an item of its input
 * stream, or an empty union if it has none. `flow` states which of these streams exist, in words such as
 * "no stream" or "a stream in".
 */
export const Shape = Schema.Struct({
  flow: Schema.String,
  payload: Index,
  input: Index,
  result: Index,
  error: Index,
  /** The keys of the middleware whose errors `error` includes. */
  middleware: Schema.optionalKey(Schema.Array(Schema.String)),
  types: Schema.Array(Type)
})
export type Shape = typeof Shape.Type

export const of = memoize((service: Rpc.AnyWithProps): Shape => {
  const { error, streamKind, input = Schema.Never, output, payload, success } = Parts.of(service)
  const types: Array<Type> = []
  const indexes = new Map<SchemaAST.AST, number>()
  const indexOf = (ast: SchemaAST.AST): number => {
    if (indexes.has(ast)) return indexes.get(ast)!
    const index = indexes.size
    indexes.set(ast, index)
    types[index] = typeOf(ast, indexOf)
    return index
  }
  const middleware = Parts.fallibleMiddleware(service).map(({ key }) => key)
  return {
    ...(middleware.length > 0 && { middleware }),
    flow: Parts.describeStreamKind(streamKind),
    payload: indexOf(payload.ast),
    input: indexOf(input.ast),
    result: indexOf((output ?? success).ast),
    error: indexOf(error.ast),
    types
  }
})

const Json = Schema.fromJsonString(Schema.toCodecJson(Shape))

export const encode = memoize((shape: Shape): Uint8Array =>
  new TextEncoder().encode(Schema.encodeSync(Json)(shape))
)

export const decode = (bytes: Uint8Array) =>
  Schema.decodeOption(Json)(new TextDecoder().decode(bytes))

type IndexOf = (ast: SchemaAST.AST) => number

/** Describes the encoded type of `ast`, with the checks of both its encoded and its decoded type. */
const typeOf = (ast: SchemaAST.AST, indexOf: IndexOf): Type => {
  const encoded = ast.encoding?.at(-1)?.to
  const type = encoded === undefined ? typeWithoutChecks(ast, indexOf) : typeOf(encoded, indexOf)
  const checks = [...(type.checks ?? []), ...(ast.checks ?? []).flatMap(checksOf)]
  const isEncodedAsString = encoded?._tag === "String" && ast._tag !== "String"
  return {
    ...type,
    ...(checks.length > 0 && { checks }),
    ...(isEncodedAsString && { decoded: indexOf(SchemaAST.toType(ast)) })
  }
}

const typeWithoutChecks = (ast: SchemaAST.AST, indexOf: IndexOf): Type => {
  const field = (type: SchemaAST.AST, name: PropertyKey): Field => ({
    name: String(name),
    type: indexOf(type),
    isOptional: SchemaAST.isOptional(SchemaAST.toEncoded(type))
  })
  /** `{ [key]: <the union of types> }` to spread into a `Type`, or false if `types` is empty. */
  const unionAt = (key: "keys" | "rest", types: ReadonlyArray<SchemaAST.AST>) =>
    types.length > 0 && { [key]: indexOf(Schema.Union(types.map((ast) => Schema.make(ast))).ast) }
  switch (ast._tag) {
    case "Suspend":
      return typeOf(ast.thunk(), indexOf)
    case "Literal":
      return { kind: typeof ast.literal, literal: literalOf(ast.literal) }
    case "Enum":
      return typeOf(Schema.Literals(ast.enums.map(([, value]) => value)).ast, indexOf)
    case "Union":
      return { kind: "union", members: ast.types.map(indexOf) }
    case "Never":
      return { kind: "union", members: [] }
    case "Arrays":
      return { kind: "array", fields: ast.elements.map(field), ...unionAt("rest", ast.rest) }
    case "Objects": {
      const fields = ast.propertySignatures.map(({ name, type }) => field(type, name))
      const keys = ast.indexSignatures.map(({ parameter }) => parameter)
      const values = ast.indexSignatures.map(({ type }) => type)
      return { kind: "object", fields, ...unionAt("keys", keys), ...unionAt("rest", values) }
    }
    case "Declaration": {
      const name = declarationName(ast)
      return {
        // A JSON value, such as `Schema.Json`, may have any type.
        kind: name.endsWith("Json") ? "unknown" : name,
        fields: ast.typeParameters.map(field)
      }
    }
    case "TemplateLiteral": {
      const parts = ast.parts.map((part) => (part._tag === "Literal" ? part.literal : "*"))
      const text = `like ${parts.join("")}`
      return { kind: "string", checks: [{ id: text, text, bounds: {} }] }
    }
    case "Any":
    case "ObjectKeyword":
      return { kind: "unknown" }
    default:
      return { kind: ast._tag.toLowerCase() }
  }
}

const literalOf = (value: SchemaAST.LiteralValue) =>
  typeof value === "bigint" ? `${value}n` : JSON.stringify(value)

/** The name of a declaration, such as `Date`. */
export const declarationName = (ast: SchemaAST.Declaration): string =>
  builtInName(ast) || (representationOf(ast).id ?? "declaration")

const checksOf = (check: SchemaAST.Check<unknown>): ReadonlyArray<Check> => {
  if (check._tag !== "Filter") return check.checks.flatMap(checksOf)
  const text = check.annotations?.expected ?? "checked"
  const { id = text, payload: settingsByName } = representationOf(check)
  const settings = Object.entries(settingsByName ?? {})
  const bounds = settings.filter(
    ([key, value]) => /min|max/i.test(key) && typeof value === "number"
  )
  const otherSettings = settings.filter((setting) => !bounds.includes(setting))
  return [{ id: [id, ...otherSettings].join(), text, bounds: Object.fromEntries(bounds) }]
}

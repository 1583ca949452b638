/** Reads a vector in JSON from a list of numbers, as embedding models return it, besides base64 (VE11). */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import * as SchemaGetter from "effect/SchemaGetter"
import * as SchemaIssue from "effect/SchemaIssue"
import * as SchemaTransformation from "effect/SchemaTransformation"
import { quantize } from "@distri/store/vector/Vector"
import { rewriteSchema } from "../values/rewriteSchema.ts"
import { withEncoding } from "../../base/effectInternals.ts"

type AST = SchemaAST.AST

/** The annotation of `Vector.schema`. */
export const dimensionsKey = "distri/dimensions"

/** Changes a JSON codec. It converts a list as `Vector.from` does. */
export const withVectorLists = rewriteSchema((ast) => {
  if (ast._tag === "Union") return withListsFirst(ast)
  const [base64, other] = ast.encoding ?? []
  if (ast.annotations?.[dimensionsKey] === undefined || base64 === undefined || other) return ast
  const { transformation } = base64
  if (transformation._tag !== "Transformation" || base64.to._tag !== "String") return ast
  const decode = SchemaGetter.transformOptionalEffect((json: Option.Option<unknown>, options) => {
    if (Option.isNone(json) || !Array.isArray(json.value))
      return SchemaGetter.run(transformation.decode, json, options)
    const vector = quantize(json.value)
    return typeof vector === "string"
      ? Effect.fail(new SchemaIssue.InvalidValue({ message: vector }))
      : Effect.succeedSome(vector)
  })
  const json = Schema.Union([Schema.make<Schema.Top>(base64.to), Numbers]).annotate({ expected })
  const { ast: to } = SchemaAST.isOptional(base64.to) ? Schema.optionalKey(json) : json
  const lenient = new SchemaTransformation.Transformation(decode, transformation.encode)
  return withEncoding(ast, [new SchemaAST.Link(to, lenient)])
})

const Numbers = Schema.Array(Schema.Number)

const expected = "a vector, as a list of numbers or as base64 of one int8 per dimension"

const isList = (ast: AST) => SchemaAST.toEncoded(ast)._tag === "Arrays"

const takesVector = (ast: AST): boolean =>
  ast._tag === "Union" ? ast.types.some(takesVector) : dimensionsKey in (ast.annotations ?? {})

/** A member that is a list itself keeps its values. */
const withListsFirst = (union: SchemaAST.Union): AST => {
  if (!union.types.some(isList) || !takesVector(union)) return union
  const types = union.types.toSorted((one, other) => Number(isList(other)) - Number(isList(one)))
  return Object.assign(withEncoding(union, union.encoding), { types })
}

/** Describes documents and updates for OpenAPI, as the routes accept them (GW11). */
import { rewriteSchema } from "@distri/rpc/codec/values/rewriteSchema"
import { operatorNames } from "@distri/store/command/Command"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"

/** In a payload, JSON has `null` for `undefined`, and `"NaN"` for a number. A document has neither. */
export const describeStored = rewriteSchema((ast) => {
  if (ast._tag === "Number" && ast.encoding === undefined)
    return Schema.make<Schema.Codec<number>>(ast).check(Schema.isFinite()).ast
  if (ast._tag !== "Union" || !ast.types.some(SchemaAST.isUndefined)) return ast
  const types = ast.types.filter((type) => !SchemaAST.isUndefined(type))
  return Object.assign(Object.create(Object.getPrototypeOf(ast)), ast, { types })
})

const byPath = Schema.optionalKey(Schema.Record(Schema.String, Schema.Json))

const Update = Schema.Struct({
  ...Object.fromEntries(operatorNames.map((name) => [name, byPath])),
  unset: Schema.optionalKey(Schema.Array(Schema.String)),
  if: byPath,
  upsert: Schema.optionalKey(Schema.Boolean),
  returning: Schema.optionalKey(Schema.Literals(["before", "after"]))
})

/** Its example sets the first field for which one of a few plain values is valid. */
export const describeUpdate = (document: Schema.Top): Schema.Top => {
  const stored = SchemaAST.toEncoded(document.ast)
  const fields = document.ast._tag === "Objects" ? document.ast : stored
  const examples = (fields._tag === "Objects" ? fields.propertySignatures : [])
    .filter(({ name }) => name !== "_id")
    .flatMap(({ name, type }) => {
      const decode = Schema.decodeUnknownExit(Schema.make<Schema.Codec<unknown>>(type))
      return ["text", true, 1]
        .filter((value) => decode(value)._tag === "Success")
        .map((value) => ({ set: { [name]: value } }))
    })
  return Update.annotate({
    description: "At least one operator. Each path has to be a field of the document.",
    examples: examples.slice(0, 1) as never
  })
}

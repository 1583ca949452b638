/** Reduces the schemas of a program to what a form needs. */
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import type * as Collection from "@distri/database/collection/Collection"
import { storedDefinition } from "@distri/database/collection/createCollection"
import { isStoredFile } from "@distri/database/protocol/StoredFile"
import * as Parts from "@distri/rpc/codec/values/Parts"
import { defaultBytesCodec } from "@distri/rpc/service/serviceOptions"
import * as Service from "@distri/rpc/service/Service"
import type { FieldShape, ProgramShapes, ValueShape } from "../services/EditServices.ts"
import { builtInName, isDateText } from "@distri/rpc/base/effectInternals"

export const describeProgram = (
  collections: Iterable<Collection.Any>,
  services: Iterable<Service.Any>
): ProgramShapes => ({
  collections: Array.from(collections, (each) => {
    const { collection: name, ...definition } = storedDefinition(each)
    return { name, document: shapeOf(SchemaAST.toEncoded(each.document.ast)), definition }
  }),
  services: Array.from(services).flatMap(describeService)
})

const describeService = (service: Service.Any) => {
  const { bytes, user } = Service.optionsOf(service)
  const { payload, streamKind } = Parts.of(service)
  const hasOwnCodec = bytes.decode !== defaultBytesCodec(service).decode
  const takesBytes = hasOwnCodec || builtInName(payload.ast) === "Uint8Array"
  if (takesBytes || streamKind !== undefined) return []
  return [
    { name: service._tag, payload: asJson(payload), ...(user && { user: asJson(user.schema) }) }
  ]
}

const asJson = (schema: Schema.Top) => shapeOf(SchemaAST.toEncoded(Schema.toCodecJson(schema).ast))

const shapeOf = (ast: SchemaAST.AST): ValueShape => {
  const value = valueOf(ast)
  const [only] = membersOf(ast).filter((member) => !isEmpty(member))
  const fields = value.kind === "object" ? (only as SchemaAST.Objects).propertySignatures : []
  return {
    ...value,
    fields: fields.map(({ name, type }): FieldShape => ({
      ...valueOf(type),
      name: String(name),
      isOptional: SchemaAST.isOptional(type)
    }))
  }
}

const valueOf = (ast: SchemaAST.AST): Omit<ValueShape, "fields"> => {
  const members = membersOf(ast)
  const isNullable = members.some(({ _tag }) => _tag === "Null")
  const present = members.filter((member) => !isEmpty(member))
  const choices = present.flatMap(choicesOf)
  const kinds = new Set(present.map(kindOf))
  // In JSON, a number may also be one of the texts for NaN and infinity.
  if (kinds.has("number") && choices.join() === "Infinity,-Infinity,NaN") kinds.delete("choice")
  const [kind = "none"] = kinds
  const isMixed = kinds.size > 1 || (kind === "object" && present.length > 1)
  return isMixed
    ? { kind: "json", isNullable, choices: [] }
    : { kind, isNullable, choices: kind === "choice" ? choices : [] }
}

const membersOf = (ast: SchemaAST.AST): ReadonlyArray<SchemaAST.AST> =>
  ast._tag === "Union" ? ast.types.flatMap(membersOf) : [ast]

const isEmpty = ({ _tag }: SchemaAST.AST) => ["Null", "Undefined", "Void"].includes(_tag)

const choicesOf = (ast: SchemaAST.AST): ValueShape["choices"] => {
  if (ast._tag === "Enum") return ast.enums.map(([, value]) => value)
  return ast._tag === "Literal" && typeof ast.literal !== "bigint" ? [ast.literal] : []
}

const kindOf = (ast: SchemaAST.AST): string => {
  switch (ast._tag) {
    case "String":
      return isDateText(ast) ? "isoDate" : "text"
    case "TemplateLiteral":
      return "text"
    case "Number":
      return "number"
    case "Boolean":
      return "boolean"
    case "Literal":
    case "Enum":
      return "choice"
    case "Declaration":
      return builtInName(ast) === "Date" ? "date" : "json"
    case "Objects":
      if (isStoredFile(ast)) return "file"
      return ast.indexSignatures.length === 0 ? "object" : "json"
    default:
      return "json"
  }
}

/** Adds optional fields to a generated value. Effect leaves them out of a small sample of a struct with many fields. */
import * as Option from "effect/Option"
import type * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import type { Random } from "../random/Random.ts"
import * as Json from "./json.ts"

/** `ratio`: the chance that a missing field is added. */
export const withOptionals = (
  schema: Schema.Top,
  drawn: unknown,
  random: Random,
  ratio: number
): unknown => {
  const visit = (ast: SchemaAST.AST, json: unknown): unknown => {
    if (json === null || typeof json !== "object") return json
    if (Json.formOf(ast) !== ast) return visit(Json.formOf(ast), json)
    if (ast._tag === "Union") {
      const member = ast.types.find((each) => Json.countIssues(Json.schemaOf(each), json) === 0)
      return member ? visit(member, json) : json
    }
    if (ast._tag === "Arrays" && Array.isArray(json))
      return json.map((each, at) => {
        const item = ast.elements[at] ?? ast.rest[0]
        return item ? visit(item, each) : each
      })
    if (ast._tag !== "Objects") return json
    const fields: Record<PropertyKey, unknown> = { ...json }
    for (const { name, type } of ast.propertySignatures) {
      if (name in fields) fields[name] = visit(type, fields[name])
      else if (random.chance(ratio)) {
        const sample = Json.sample(Json.schemaOf(type), 4, random.uint32())
        if (Option.isSome(sample) && sample.value !== null) fields[name] = sample.value
      }
    }
    return fields
  }
  const filled = visit(schema.ast, drawn)
  // A check of the whole may refuse two fields together.
  return Json.countIssues(schema, filled) > Json.countIssues(schema, drawn) ? drawn : filled
}

/** Chooses which fields a generated payload has, before `Caller` chooses their values. */
import * as Option from "effect/Option"
import type * as Schema from "effect/Schema"
import * as Struct from "effect/Struct"
import type * as SchemaAST from "effect/SchemaAST"
import type { Random } from "../random/Random.ts"
import { withActiveFlags } from "./flags.ts"
import * as Json from "./json.ts"
import { nameOf } from "./Memory.ts"
import { leavesOf } from "./script/Script.ts"

/** Of a few, that with the most fields, so that a document gets its optional ones too, such as a file. */
export const fullSample = (schema: Schema.Top, random: Random): Option.Option<unknown> => {
  const samples = Array.from({ length: 4 }, () => Json.sample(schema, 4, random.uint32()))
  return samples.reduce((a, b) => (sizeOf(b) > sizeOf(a) ? b : a))
}

export const steered = (
  schema: Schema.Top,
  drawn: unknown,
  random: Random,
  isPlain: boolean
): unknown => {
  const filled = withOptionals(schema, drawn, random, isPlain ? 0.8 : 0.4)
  // Private documents are needed too, to show a missing filter.
  return withActiveFlags(schema, filled, random, isPlain ? 0.6 : 0.2)
}

/** Without its cursor, if it may be left out. */
export const firstPage = (schema: Schema.Top, shape: unknown): unknown => {
  if (Object(shape).cursor === undefined) return shape
  const rest = Struct.omit(Object(shape), ["cursor"])
  return Json.countIssues(schema, rest) <= Json.countIssues(schema, shape) ? rest : shape
}

const sizeOf = (sample: Option.Option<unknown>) =>
  new Set(
    Option.toArray(sample)
      .flatMap(leavesOf)
      .map(([, path]) => nameOf(path))
  ).size

/**
 * Adds optional fields to a generated value. Effect leaves them out of a small sample of a struct with many fields.
 *
 * `ratio`: the chance that a missing field is added.
 */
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

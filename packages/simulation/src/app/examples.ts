/** Puts the `examples` of a schema into a drawn value: those of a field, of a list or of a whole struct (SIM60). */
import { memoize } from "effect/Function"
import * as Option from "effect/Option"
import type * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import { mapChildren } from "@distri/rpc/base/effectInternals"
import type { Random } from "../random/Random.ts"
import * as Json from "./json.ts"
import type { Path } from "./script/Script.ts"

interface Shaped {
  readonly shape: unknown
  /** Whether the leaf at `path` is an example, or a part of one. */
  readonly exampleAt: (path: Path) => "whole" | "part" | undefined
}

/** As JSON, without those that do not fit. An annotation lands on the last check, which another may follow. */
const examplesOf = memoize((ast: SchemaAST.AST): ReadonlyArray<unknown> =>
  [ast, ...(ast.checks ?? [])]
    .flatMap(({ annotations }) => annotations?.["examples"] ?? [])
    .flatMap((example) => Option.toArray(Json.encode(Json.schemaOf(ast), example)))
)

const hasExamples = memoize((root: SchemaAST.AST): boolean => {
  const seen = new Set<SchemaAST.AST>()
  const visit = (ast: SchemaAST.AST): SchemaAST.AST => {
    // A recursive schema may make new nodes for ever.
    if (seen.has(ast) || seen.size > 1000) return ast
    seen.add(ast)
    if (Json.formOf(ast) === ast) mapChildren(ast, visit)
    else visit(Json.formOf(ast))
    return ast
  }
  visit(root)
  return [...seen].some((ast) => examplesOf(ast).length > 0)
})

/** `ratio`: the chance that a place with examples gets one. */
export const withExamples = (
  schema: Schema.Top,
  drawn: unknown,
  random: Random,
  ratio: number
): Shaped => {
  const places: Array<Path> = []
  const visit = (ast: SchemaAST.AST | undefined, json: unknown, path: Path): unknown => {
    if (ast === undefined || !hasExamples(ast)) return json
    if (examplesOf(ast).length > 0 && random.chance(ratio)) {
      places.push(path)
      return random.pick(examplesOf(ast))
    }
    if (Json.formOf(ast) !== ast) return visit(Json.formOf(ast), json, path)
    if (ast._tag === "Union") {
      const member = ast.types.find((each) => Json.countIssues(Json.schemaOf(each), json) === 0)
      return visit(member, json, path)
    }
    if (ast._tag === "Arrays" && Array.isArray(json)) {
      const [item] = ast.rest
      // An empty list would leave the examples of its items unused.
      const isBare =
        json.length === 0 && item && examplesOf(item).length > 0 && random.chance(ratio)
      const items = isBare ? [examplesOf(item)[0]] : json
      return items.map((each, at) => visit(ast.elements[at] ?? item, each, [...path, at]))
    }
    if (ast._tag !== "Objects" || json === null || typeof json !== "object") return json
    const typeOf = (key: string) =>
      (ast.propertySignatures.find(({ name }) => name === key) ?? ast.indexSignatures[0])?.type
    return Object.fromEntries(
      Object.entries(json).map(([key, each]) => [key, visit(typeOf(key), each, [...path, key])])
    )
  }
  const shape = visit(schema.ast, drawn, [])
  // A check of the whole may refuse what its parts allow.
  if (places.length === 0 || Json.countIssues(schema, shape) > Json.countIssues(schema, drawn))
    return { shape: drawn, exampleAt: () => undefined }
  const exampleAt = (path: Path) => {
    const place = places.find((each) => each.every((key, at) => key === path[at]))
    return place && (place.length === path.length ? "whole" : "part")
  }
  return { shape, exampleAt }
}

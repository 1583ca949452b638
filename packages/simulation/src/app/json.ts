/** Converts between the values of a schema and the JSON of a script, and draws such JSON. */
import * as Arbitrary from "effect/Arbitrary"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { memoize } from "effect/Function"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import * as SchemaIssue from "effect/SchemaIssue"
import { jsonText } from "@distri/rpc/codec/json/jsonText"
import { mapChildren } from "@distri/rpc/base/effectInternals"

/** None if `value` does not fit. */
export const encode = (schema: Schema.Top, value: unknown): Option.Option<unknown> =>
  Option.map(Result.getSuccess(jsonText(schema).encode(value)), (text) => JSON.parse(text))

export const decode = (schema: Schema.Top, json: unknown): Option.Option<unknown> =>
  Result.getSuccess(jsonText(schema).decode(JSON.stringify(json ?? null)))

export const schemaOf = memoize((ast: SchemaAST.AST): Schema.Top => Schema.make(ast))

/** The JSON of a class or a transformation has the form of what it is encoded to. */
export const formOf = (ast: SchemaAST.AST): SchemaAST.AST =>
  ast._tag === "Suspend" ? ast.thunk() : (ast.encoding?.at(-1)?.to ?? ast)

const codecOf = memoize(
  (schema: Schema.Top) => Schema.toCodecJson(schema) as unknown as Schema.Codec<unknown, unknown>
)
const formatIssue = SchemaIssue.makeFormatterStandardSchemaV1()

/** In how many places `json` does not fit. */
export const countIssues = (schema: Schema.Top, json: unknown): number => {
  const decoded = Schema.decodeUnknownResult(codecOf(schema))(json ?? null, { errors: "all" })
  return Result.isSuccess(decoded) ? 0 : formatIssue(decoded.failure.issue).issues.length
}

const stripChecks = (ast: SchemaAST.AST): SchemaAST.AST =>
  ast._tag === "String"
    ? Object.assign(Object.create(Object.getPrototypeOf(ast)), ast, { checks: undefined })
    : mapChildren(ast, stripChecks)

const withAnyTexts = memoize((schema: Schema.Top): Schema.Top =>
  Schema.make(stripChecks(schema.ast))
)

/** The values among which a schema has a choice, such as those of a status. */
export const literalsOf = memoize((schema: Schema.Top): ReadonlySet<unknown> => {
  const found = new Set<unknown>()
  const visit = (ast: SchemaAST.AST): SchemaAST.AST => {
    if (ast._tag === "Literal") found.add(ast.literal)
    return mapChildren(ast, visit)
  }
  visit(schema.ast)
  return found
})

const arbitraryOf = memoize((schema: Schema.Top) => Arbitrary.schema(schema))

/** If Effect cannot generate a text, such as one for a pattern with a lookahead, the result has any texts. */
export const sample = (schema: Schema.Top, size: number, seed: number): Option.Option<unknown> => {
  const from = (source: Schema.Top) => {
    const exit = Effect.runSyncExit(
      Effect.suspend(() => Arbitrary.sampleEffect(arbitraryOf(source), { count: 1, size, seed }))
    )
    return Exit.isSuccess(exit) ? encode(source, exit.value[0]) : Option.none()
  }
  return Option.orElse(from(schema), () => from(withAnyTexts(schema)))
}

/**
 * Compares two schemas of a value that is stored with `Schema.toCodecJson`.
 *
 * The rules for services apply, once each type is replaced by its JSON form. For example, `void` is `null` and so
 * accepts no other value, a date is a string, and `unknown` accepts objects.
 */
import { compare } from "@distri/rpc/codec/Compatibility"
import { builtInName, mapChildren } from "@distri/rpc/base/effectInternals"
import * as Shape from "@distri/rpc/codec/Shape"
import { memoize } from "effect/Function"
import * as Predicate from "effect/Predicate"
import * as Rpc from "effect/rpc/Rpc"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"

/** `written` and `read` describe each side's type at `path`, such as `.items[].price`. */
export interface Mismatch {
  readonly path: string
  readonly written: string
  readonly read: string
  /** The reader does not declare this field. Otherwise it rejects some or all values. */
  readonly isDropped: boolean
}

export const compareStored = (writer: Schema.Top, reader: Schema.Top): ReadonlyArray<Mismatch> =>
  compare(shapeOf(writer), shapeOf(reader)).map(({ caller, node, path, severity }) => ({
    path: path.replace(/^payload/, ""),
    written: caller,
    read: node,
    isDropped: severity === "ignored"
  }))

const shapeOf = ({ ast }: Schema.Top) =>
  Shape.of(Rpc.make("", { payload: Schema.make<Schema.Top>(jsonForm(ast)) }))

/**
 * The result is for describing only, and cannot decode. `toCodecJson` itself would hide how the members of an
 * `Option` or a set are parsed, and describe each number as a union with `"NaN"`.
 */
const jsonForm: (ast: SchemaAST.AST) => SchemaAST.AST = memoize((ast) => {
  const link = ast.encoding?.at(-1)
  if (link !== undefined)
    return copy(ast, { encoding: [new SchemaAST.Link(jsonForm(link.to), link.transformation)] })
  switch (ast._tag) {
    case "Any":
    case "Unknown":
      return replace(ast, AnyJson.ast)
    case "Declaration":
      return jsonFormOfDeclaration(ast)
    case "Number":
      // Implies a check that a reader may have.
      return ast.checks?.some(isIntegerCheck)
        ? copy(ast, { checks: [...ast.checks, Schema.isFinite()] })
        : ast
    case "Arrays":
    case "Objects":
    case "Suspend":
    case "Union":
      return mapChildren(ast, jsonForm)
    default:
      return jsonFormOfLeaf(ast, ast)
  }
})

const jsonFormOfDeclaration = (ast: SchemaAST.Declaration): SchemaAST.AST => {
  if (ast.typeParameters.length === 0) return jsonFormOfLeaf(ast, replace(ast, AnyJson.ast))
  const linkOf = ast.annotations?.["toCodecJson"] ?? ast.annotations?.["toCodec"]
  const link: SchemaAST.Link | undefined = Predicate.isFunction(linkOf)
    ? linkOf(ast.typeParameters.map((parameter) => Schema.make(parameter)))
    : undefined
  return replace(ast, link === undefined ? AnyJson.ast : jsonForm(link.to))
}

/** `ifUnchanged` is the result if the value is stored as it is. */
const jsonFormOfLeaf = (ast: SchemaAST.AST, ifUnchanged: SchemaAST.AST): SchemaAST.AST => {
  const json = Schema.toCodecJson(Schema.make<Schema.Top>(ast)).ast
  return json.encoding === undefined ? ifUnchanged : jsonForm(json)
}

const AnyJson: Schema.Top = Schema.Union([
  Schema.String,
  Schema.Number,
  Schema.Boolean,
  Schema.Null,
  Schema.Array(Schema.suspend(() => AnyJson)),
  Schema.Record(
    Schema.String,
    Schema.suspend(() => AnyJson)
  )
])

const isIntegerCheck = (check: SchemaAST.Check<unknown>) => builtInName(check) === "isInt"

/** The union of one member keeps the checks of `ast`, and whether it is optional. */
const replace = ({ checks, context }: SchemaAST.AST, type: SchemaAST.AST) =>
  copy(Schema.Union([Schema.make<Schema.Top>(type)]).ast, { checks, context })

const copy = (ast: SchemaAST.AST, changes: Partial<SchemaAST.AST>): SchemaAST.AST =>
  Object.assign(Object.create(Object.getPrototypeOf(ast)), ast, changes)

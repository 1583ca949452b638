/**
 * Derives a schema's `Layout`: its writer and reader for the binary encoding of `CompactCodec.ts`. Values
 * follow each other without names or types: caller and node both know the schema. This is a wire format.
 *
 * Invariant: the byte format depends only on the encoded side of the schema, without its checks and
 * annotations. That is what `Fingerprint.ts` hashes, so processes with the same fingerprint use one format.
 */
import * as SchemaAST from "effect/SchemaAST"
import * as Layouts from "./layouts.ts"
import type { Layout } from "./layouts.ts"
import type { StructLayoutFactory } from "./structLayout.ts"
import * as UnionSelector from "../values/unionSelector.ts"
import { builtInName } from "../../base/effectInternals.ts"
import { filtersOf } from "../values/Parts.ts"

export interface Options {
  /** Builds the layout of a struct. */
  readonly structLayout: StructLayoutFactory
  /**
   * - `ignored`: the layout skips checks. For encoded values that were already validated.
   * - `included`: the layout also runs the schema's checks. Not supported if the schema transforms values.
   */
  readonly checks: "ignored" | "included"
}

/** Returns `undefined` if a part of the schema is not supported. */
export const make = (ast: SchemaAST.AST, options: Options): Layout | undefined => {
  if (options.checks === "ignored") return makeWithoutOwnChecks(ast, options)
  if (ast.encoding !== undefined || checksOfEncoded(ast) !== undefined) return undefined
  const layout = makeWithoutOwnChecks(ast, options)
  if (layout === undefined || ast.checks === undefined) return layout
  return Layouts.withFilters(layout, ast, ast.checks.flatMap(filtersOf))
}

const checksOfEncoded = (ast: SchemaAST.AST) =>
  "encodingChecks" in ast ? ast.encodingChecks : undefined

const makeWithoutOwnChecks = (ast: SchemaAST.AST, options: Options): Layout | undefined => {
  switch (ast._tag) {
    case "Number":
      return Layouts.number
    case "String":
      return Layouts.text
    case "Boolean":
      return Layouts.boolean
    case "Void":
      return Layouts.voidLayout
    case "Null":
      return Layouts.constant(null)
    case "Undefined":
      return Layouts.constant(undefined)
    case "Literal":
      return Layouts.constant(ast.literal)
    case "Declaration":
      if (builtInName(ast) !== "Uint8Array") return undefined
      return ast.annotations?.["zeroCopy"] === true ? Layouts.binaryView : Layouts.binary
    case "Arrays":
      return makeArray(ast, options)
    case "Objects":
      return ast.indexSignatures.length === 0 ? makeStruct(ast, options) : makeRecord(ast, options)
    case "Union":
      return makeUnion(ast, options)
    // Includes `Suspend`: a recursive schema would need a limit on the depth of values.
    default:
      return undefined
  }
}

const makeAll = (types: ReadonlyArray<SchemaAST.AST>, options: Options) => {
  const layouts: Array<Layout> = []
  for (const type of types) {
    const layout = make(type, options)
    if (layout === undefined) return undefined
    layouts.push(layout)
  }
  return layouts
}

/** `elements` are the fixed leading elements, `rest[0]` repeats, and any others in `rest` follow it. */
const makeArray = ({ elements, rest }: SchemaAST.Arrays, options: Options): Layout | undefined => {
  const layouts = makeAll(elements, options)
  if (layouts === undefined || elements.some(SchemaAST.isOptional) || rest.length > 1)
    return undefined
  if (rest.length === 0) return Layouts.tuple(layouts)
  const item = make(rest[0]!, options)
  return item && Layouts.array(layouts, item)
}

const makeStruct = ({ propertySignatures }: SchemaAST.Objects, options: Options) => {
  const layouts = makeAll(
    propertySignatures.map(({ type }) => type),
    options
  )
  // `Struct({})` accepts every value except `null` and `undefined`, so it has no layout.
  if (layouts === undefined || layouts.length === 0) return undefined
  const properties = []
  for (const [i, { name, type }] of propertySignatures.entries()) {
    if (typeof name === "symbol" || name === "__proto__") return undefined
    properties.push({
      name: String(name),
      isOptional: SchemaAST.isOptional(type),
      canBeUndefined: acceptsUndefined(type),
      layout: layouts[i]!
    })
  }
  return options.structLayout(properties)
}

const acceptsUndefined = (ast: SchemaAST.AST): boolean =>
  ast._tag === "Undefined" ||
  ast._tag === "Void" ||
  (ast._tag === "Union" && ast.types.some(acceptsUndefined))

const makeRecord = (ast: SchemaAST.Objects, options: Options): Layout | undefined => {
  const [signature, ...others] = ast.indexSignatures
  if (signature === undefined || others.length + ast.propertySignatures.length > 0) return undefined
  // A key with included checks gets another layout than `Layouts.text`, and is not supported: a schema drops
  // the keys that fail a check, and `Layouts.record` does not.
  const isPlainStringKey = make(signature.parameter, options) === Layouts.text
  const value = make(signature.type, options)
  return isPlainStringKey && value !== undefined ? Layouts.record(value) : undefined
}

const makeUnion = (ast: SchemaAST.Union, options: Options): Layout | undefined => {
  // Flattening would lose the checks and transformations of a nested union.
  if (options.checks === "included" && ast.types.some(isRefinedUnion)) return undefined
  const members = UnionSelector.membersOf(ast)
  if (members === undefined) return undefined
  const nonClasses = members.filter((member) => !isClass(member))
  const nonClassLayouts = makeAll(nonClasses, options)
  const select = UnionSelector.make(
    members.map((member) => (isClass(member) ? SchemaAST.toEncoded(member) : member))
  )
  if (nonClasses.length === 0 || nonClassLayouts === undefined || select === undefined)
    return undefined
  // A class gets `Layouts.fallback`, which leaves the conversion of such a value to Effect's Schema codec.
  const nonClassIterator = nonClassLayouts.values()
  return Layouts.union(
    members.map((member) => (isClass(member) ? Layouts.fallback : nonClassIterator.next().value!)),
    select
  )
}

/**
 * Whether `ast` is a class, or a union of classes that all encode to one struct. An enclosing union
 * discriminates it by the literals of that struct.
 */
const isClass = (ast: SchemaAST.AST): boolean =>
  (ast._tag === "Union" ? ast.types : [ast]).every(SchemaAST.isDeclaration) &&
  ast.encoding !== undefined &&
  SchemaAST.toEncoded(ast)._tag === "Objects"

/** Whether `ast` is a union that has checks or a transformation, or contains such a union. */
const isRefinedUnion = (ast: SchemaAST.AST): boolean =>
  ast._tag === "Union" &&
  !isClass(ast) &&
  (ast.checks !== undefined || ast.encoding !== undefined || ast.types.some(isRefinedUnion))

/**
 * Derives from a schema where Effect's `SchemaBinary` puts its values, as far as `binaryScan.ts` needs to know.
 * Effect keeps its own layout private. The bytes are part of our protocol, so they cannot change.
 */
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import { declaredLinkOf, isUntyped } from "../values/Parts.ts"
import { isJson } from "../values/ValueLimits.ts"
import { builtInName, fieldIdOf, isFixedWidth } from "../../base/effectInternals.ts"

type AST = SchemaAST.AST

export type Layout = Leaf | Struct | List | Union | Choice | Reasons

/** `kind` selects a member of a union. In an array, a value with a `width` has no length before it. */
interface Leaf {
  readonly _tag: "Plain" | "Text" | "Bytes" | "Json" | "Int" | "Number" | "Big"
  readonly kind: number
  readonly width?: number
}

export interface Struct {
  readonly _tag: "Struct"
  readonly kind: number
  readonly fields: Map<number, Layout>
  /** The index signatures. */
  readonly others: Array<{ readonly hasKey: (key: string) => boolean; readonly layout: Layout }>
}

export interface List {
  readonly _tag: "List"
  readonly kind: number
  readonly hasCount: boolean
  readonly hasOptional: boolean
  /** `rest[0]` repeats after `elements`, and the others of `rest` follow it. */
  readonly elements: Array<Layout>
  readonly rest: Array<Layout>
}

/** A member with literal fields is a variant, and is selected by their hash. */
interface Union {
  readonly _tag: "Union"
  readonly kind: number
  readonly byKind: Map<number, Layout>
  readonly variants: Map<number, Layout>
}

/** One byte selects a member, as in an `Option`. */
interface Choice {
  readonly _tag: "Choice"
  readonly kind: number
  readonly members: Array<Layout>
}

/** A `Cause`. */
interface Reasons {
  readonly _tag: "Reasons"
  readonly kind: number
  readonly reason: Layout
}

export const variantKind = 10
export const bigDecimalKind = 15
export const durationKind = 14

const plain = (kind: number, width?: number): Leaf =>
  width === undefined ? { _tag: "Plain", kind } : { _tag: "Plain", kind, width }

export const unknownField = plain(0)
const json: Leaf = { _tag: "Json", kind: 17 }
const bigint: Leaf = { _tag: "Big", kind: 7 }

/** By the tag of the AST, the type of a literal, or the name of a declaration. */
const leaves: Readonly<Record<string, Leaf>> = {
  Never: unknownField,
  Boolean: plain(1, 1),
  boolean: plain(1, 1),
  Null: plain(2, 0),
  Undefined: plain(3, 0),
  Void: plain(3, 0),
  number: plain(4),
  String: { _tag: "Text", kind: 5 },
  TemplateLiteral: { _tag: "Text", kind: 5 },
  string: plain(5),
  Symbol: plain(5),
  UniqueSymbol: plain(5),
  Uint8Array: { _tag: "Bytes", kind: 6 },
  bigint,
  Date: plain(8, 8),
  DateTimeUtc: plain(8, 8),
  Duration: { _tag: "Big", kind: durationKind },
  BigDecimal: { _tag: "Big", kind: bigDecimalKind },
  DateTimeZoned: plain(16)
}

const choiceKinds: Readonly<Record<string, number>> = {
  Option: 12,
  Result: 13,
  Exit: 18,
  Cause: 19,
  CauseReason: 20
}

export const make = (root: AST): Layout => new Compiler().layoutOf(SchemaAST.toEncoded(root))

class Compiler {
  /** A container is entered before its members are compiled, so that recursion ends. */
  readonly #layouts = new Map<AST, Layout>()
  readonly #serialized = new Map<AST, AST>()

  readonly layoutOf = (unresolved: AST): Layout => {
    const ast = this.#resolve(unresolved)
    return this.#layouts.get(ast) ?? this.#compile(ast)
  }

  #enter<L extends Layout>(ast: AST, layout: L): L {
    this.#layouts.set(ast, layout)
    return layout
  }

  /** Follows a `Suspend`, and the serialization of a declaration for which the format has no form of its own. */
  #resolve(ast: AST): AST {
    if (ast._tag === "Suspend") return this.#resolve(ast.thunk())
    const name = builtInName(ast)
    if (ast._tag !== "Declaration" || name in leaves || name in choiceKinds || isJson(ast))
      return ast
    if (!this.#serialized.has(ast)) this.#serialized.set(ast, serializedAs(ast))
    const serialized = this.#serialized.get(ast)!
    return serialized === ast ? ast : this.#resolve(serialized)
  }

  #compile(ast: AST): Layout {
    if (isUntyped(ast)) return json
    switch (ast._tag) {
      case "Number":
        if (isFixedWidth(ast)) return plain(4, 4)
        return { _tag: ast.checks?.some(isIntCheck) ? "Int" : "Number", kind: 4 }
      case "BigInt":
        return isFixedWidth(ast) ? plain(7, 8) : bigint
      case "Literal":
        return leaves[typeof ast.literal]!
      case "Objects":
        return this.#struct(ast)
      case "Arrays":
        return this.#list(ast)
      case "Enum":
      case "Union":
        return this.#union(ast)
      case "Declaration":
        return leaves[builtInName(ast)] ?? this.#choice(ast)
      default:
        return leaves[ast._tag]!
    }
  }

  #struct(ast: SchemaAST.Objects): Struct {
    const struct = this.#enter<Struct>(ast, {
      _tag: "Struct",
      kind: 9,
      fields: new Map(),
      others: []
    })
    for (const { name, type } of ast.propertySignatures) {
      const id = fieldIdOf(type)
      struct.fields.set(typeof id === "number" ? id : fnv32(utf8(name)), this.layoutOf(type))
    }
    for (const { parameter, type } of ast.indexSignatures)
      struct.others.push({ hasKey: Schema.is(Schema.make(parameter)), layout: this.layoutOf(type) })
    return struct
  }

  #list(ast: SchemaAST.Arrays): List {
    const hasOptional = ast.elements.some(SchemaAST.isOptional)
    const list = this.#enter<List>(ast, {
      _tag: "List",
      kind: 11,
      hasCount: hasOptional || ast.rest.length > 0,
      hasOptional,
      elements: [],
      rest: []
    })
    list.elements.push(...ast.elements.map(this.layoutOf))
    list.rest.push(...ast.rest.map(this.layoutOf))
    return list
  }

  #union(ast: AST): Layout {
    const members = this.#membersOf(ast, new Set())
    // A union of one member, or of literals of one type, is written without a selector.
    const forms = new Set(members.map(formOf))
    if (forms.size === 1 && variantOf(members[0]!) === undefined) return this.layoutOf(members[0]!)
    const union = this.#enter<Union>(ast, {
      _tag: "Union",
      kind: 0,
      byKind: new Map(),
      variants: new Map()
    })
    for (const member of members) {
      const [variant, layout] = [variantOf(member), this.layoutOf(member)]
      if (variant === undefined) union.byKind.set(layout.kind, layout)
      else union.variants.set(variant, layout)
    }
    return union
  }

  #membersOf(unresolved: AST, seen: Set<AST>): ReadonlyArray<AST> {
    const ast = this.#resolve(unresolved)
    if (seen.has(ast) || ast._tag === "Never") return []
    seen.add(ast)
    if (ast._tag === "Enum") return ast.enums.map(([, value]) => new SchemaAST.Literal(value))
    return ast._tag === "Union" ? ast.types.flatMap((type) => this.#membersOf(type, seen)) : [ast]
  }

  #choice(ast: SchemaAST.Declaration): Layout {
    const name = builtInName(ast)
    const kind = choiceKinds[name]
    if (kind === undefined) return json
    const choice: Choice = { _tag: "Choice", kind, members: [] }
    const layout = this.#enter<Layout>(ast, name === "Cause" ? reasonsOf(choice) : choice)
    const [first, ...others] = ast.typeParameters.map(this.layoutOf) as [Layout, ...Array<Layout>]
    if (name === "Option") choice.members.push(unknownField, first)
    else if (name === "Exit") choice.members.push(first, reasonsOf({ ...choice, members: others }))
    else choice.members.push(first, ...others)
    return layout
  }
}

const reasonsOf = (reason: Choice): Reasons => ({ _tag: "Reasons", kind: 19, reason })

const formOf = (member: AST) => {
  if (member._tag === "Literal") return typeof member.literal
  return member._tag === "UniqueSymbol" ? "symbol" : member
}

const serializedAs = (ast: SchemaAST.Declaration): AST => {
  const link = declaredLinkOf(ast)
  return link === undefined ? ast : SchemaAST.toEncoded(link.to)
}

const isIntCheck = (check: SchemaAST.Check<unknown>): boolean =>
  builtInName(check) === "isInt" || (check._tag === "FilterGroup" && check.checks.some(isIntCheck))

const literalTypes = ["string", "number", "boolean", "bigint", "symbol"]

/** The hash of the required literal fields of a struct or tuple, if it has any. */
const variantOf = (ast: AST): number | undefined => {
  const fields =
    ast._tag === "Objects"
      ? ast.propertySignatures.toSorted((one, other) => compareUtf8(one.name, other.name))
      : (ast._tag === "Arrays" ? ast.elements : []).map((type, name) => ({ name, type }))
  const bytes = fields.flatMap(({ name, type }) => {
    if (SchemaAST.isOptional(type) || (type._tag !== "Literal" && type._tag !== "UniqueSymbol"))
      return []
    const literal = type._tag === "Literal" ? type.literal : type.symbol
    return [
      typeof name === "number" ? 0 : 1,
      ...withLength(utf8(name)),
      literalTypes.indexOf(typeof literal) + 1,
      ...withLength(utf8(typeof literal === "symbol" ? literal.description : literal))
    ]
  })
  return bytes.length === 0 ? undefined : fnv32(bytes)
}

const utf8 = (value: unknown) => Array.from(new TextEncoder().encode(String(value)))

const compareUtf8 = (one: unknown, other: unknown) =>
  String.fromCharCode(...utf8(one)) < String.fromCharCode(...utf8(other)) ? -1 : 1

const withLength = (bytes: ReadonlyArray<number>) =>
  [0, 8, 16, 24].map((shift) => (bytes.length >>> shift) & 255).concat(bytes)

const fnv32 = (bytes: ReadonlyArray<number>) =>
  bytes.reduce((hash, byte) => Math.imul(hash ^ byte, 0x01000193), 0x811c9dc5) >>> 0

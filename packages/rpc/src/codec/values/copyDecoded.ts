/**
 * Copies what a default or a transformation has returned, for `unshared.ts`.
 *
 * Two kinds of objects are kept, because a program may compare them by identity: deeply frozen data, and values of the
 * application's own types (`Schema.declare`, `Schema.instanceOf`). Those may also have private state.
 */
import * as Exit from "effect/Exit"
import { memoize } from "effect/Function"
import * as Option from "effect/Option"
import * as Redacted from "effect/Redacted"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import * as SchemaParser from "effect/SchemaParser"
import { date, isDate, isPlain } from "@distri/store/value/Compare"
import { builtInName } from "../../base/effectInternals.ts"
import { directPartsOf, isUntyped } from "./Parts.ts"

type AST = SchemaAST.AST
type Copy = (value: unknown) => unknown

const codecOf = (ast: AST) => Schema.make<Schema.Codec<unknown, unknown>>(ast)

/** Effect's own mutable types that have no type parameters. */
const mutableTypes = /^(Date|Json|MutableJson|RegExp|Uint8Array|URL|URLSearchParams)$/

/** Whether Effect's parser may pass a mutable part of its input on, instead of rebuilding it. */
export const isPassedThrough = (target: AST): boolean => {
  const passes = (ast: AST): boolean => {
    if (isUntyped(ast) || ast._tag === "Suspend") return true
    if (ast._tag === "Objects" && directPartsOf(ast).length === 0) return true
    const isMutable = builtInName(ast) === "" || mutableTypes.test(builtInName(ast))
    return (ast._tag === "Declaration" && isMutable) || directPartsOf(ast).some(passes)
  }
  return passes(SchemaAST.toEncoded(target))
}

/** A recursive schema may create new parts without end. */
const partsMax = 10_000

/** The declared types in `target` that are not plain data, each with its guard. */
const typesIn = memoize((target: AST) => {
  const parts = new Set([SchemaAST.toEncoded(target)])
  for (const part of parts)
    if (parts.size < partsMax)
      for (const child of part._tag === "Suspend" ? [part.thunk()] : directPartsOf(part))
        parts.add(child)
  return [...parts].filter(SchemaAST.isDeclaration).flatMap((ast) => {
    const isOwn = builtInName(ast) === ""
    if (!isOwn && (ast.typeParameters.length === 0 || builtInName(ast) === "Option")) return []
    return [{ ast, isOwn, is: Schema.is(codecOf(ast)) }]
  })
})

export const hasOwnType = (target: AST): boolean => typesIn(target).some(({ isOwn }) => isOwn)

/** The copier of the values that a transformation passes to `target`. */
export const copierOf =
  (target: AST): Copy =>
  (value) =>
    typeof value === "object" && value !== null ? new Copier(typesIn(target)).copy(value) : value

const parsersOf = memoize((ast: AST) => ({
  encode: SchemaParser.encodeUnknownEffect(codecOf(ast)),
  decode: SchemaParser.decodeUnknownEffect(codecOf(ast))
}))

/** Encodes `value`, copies the result, and decodes the copy. Returns `value` itself if `ast` cannot do that at once. */
export const copyThrough = (
  ast: AST,
  value: unknown,
  copy: Copy = new Copier([]).copy
): unknown => {
  const { decode, encode } = parsersOf(ast)
  const encoded = encode(value)
  if (!Exit.isExit(encoded) || Exit.isFailure(encoded)) return value
  const decoded = decode(copy(encoded.value))
  return Exit.isExit(decoded) && Exit.isSuccess(decoded) ? decoded.value : value
}

/** Converts between a class or a collection and plain data. */
const isoOf = memoize((ast: AST) => Schema.toCodecIso(codecOf(ast)).ast)

class Copier {
  readonly #types: ReturnType<typeof typesIn>
  /** By original. It ends cycles, and keeps two references to one object together. */
  readonly #copies = new Map<object, unknown>()

  constructor(types: ReturnType<typeof typesIn>) {
    this.#types = types
  }

  readonly copy: Copy = (value) => {
    if (typeof value !== "object" || value === null) return value
    if (this.#copies.has(value)) return this.#copies.get(value)
    this.#copies.set(value, value)
    const copied = this.#copyObject(value)
    this.#copies.set(value, copied)
    return copied
  }

  #copyObject(value: object): unknown {
    const type: unknown = Object.getPrototypeOf(value)?.constructor
    if (Schema.isSchema(type)) return copyThrough(isoOf(type.ast), value, this.copy)
    const declared = this.#types.find(({ is }) => is(value))
    if (declared?.isOwn) return value
    if (Redacted.isRedacted(value))
      return Redacted.make(this.copy(Redacted.value(value)), { label: value.label })
    // A type that has no plain form encodes to itself, so its copy would never end.
    if (declared && isoOf(declared.ast).encoding !== undefined)
      return copyThrough(isoOf(declared.ast), value, this.copy)
    if (Array.isArray(value) || isPlain(value)) return this.#copyMembers(value)
    if (isDate(value)) return date(value.getTime())
    // The method of a `Buffer` would share its memory.
    if (value instanceof Uint8Array) return Uint8Array.prototype.slice.call(value)
    if (type === ArrayBuffer || (ArrayBuffer.isView(value) && type !== DataView))
      return (value as ArrayBuffer).slice(0)
    if (type === RegExp) return new RegExp(value as RegExp)
    if (Option.isOption(value)) return Option.map(value, this.copy)
    if (type === Map) return new Map(this.copy([...(value as Map<unknown, unknown>)]) as [])
    if (type === Set) return new Set(this.copy([...(value as Set<unknown>)]) as [])
    const isUrl = /^URL(SearchParams)?$/.test(Object(value)[Symbol.toStringTag])
    return isUrl ? Reflect.construct(type as never, [value]) : value
  }

  #copyMembers(value: object): object {
    const copied = (Array.isArray(value) ? [...value] : { ...value }) as Record<string, unknown>
    if (Object.getPrototypeOf(value) === null) Object.setPrototypeOf(copied, null)
    this.#copies.set(value, copied)
    let isConstant = Object.isFrozen(value)
    for (const [name, member] of Object.entries(copied)) {
      if (typeof member !== "object") continue
      copied[name] = this.copy(member)
      isConstant &&= copied[name] === member
    }
    return isConstant ? value : copied
  }
}

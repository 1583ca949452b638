/**
 * The limits on a value that travels between processes, in every encoding (LI30): its depth, and the digits of
 * its numbers. Also estimates the heap that a message takes once decoded, which `DecodeBudget.ts` limits.
 *
 * A limit on bytes is not enough: 30 kB can nest deeper than the stack, a `bigint` converts in quadratic time,
 * and one byte can stand for an object. So a receiver measures a message before it builds the value: JSON here,
 * `SchemaBinary` in `binaryScan.ts`, and the compact encoding in its `Reader`. A sender checks the value.
 */
import * as BigDecimal from "effect/BigDecimal"
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import * as SchemaAST from "effect/SchemaAST"
import { directPartsOf, isSuccessExit, isUntyped } from "./Parts.ts"
import { builtInName } from "../../base/effectInternals.ts"

/** Levels of objects and arrays. */
export const depthMax = 500
/** Decimal digits of a `bigint` or `BigDecimal`: enough for 16,384 bits. */
export const digitsMax = 5000
/** Places by which the exponent of a `BigDecimal` may move its point. */
export const scaleMax = 10_000

/** Names the limit that a value exceeds, and the cure. */
export type Excess = string

export const tooDeep: Excess = `it is nested more than ${depthMax} levels deep; send a flat list whose items name their parents`
export const tooManyDigits: Excess = `a number has more than ${digitsMax} digits, or an exponent beyond ${scaleMax}; send it as bytes`

/** The estimated heap of a decoded object or array without its members, of a member, and of a `Uint8Array`. */
export const containerBytes = 64
export const memberBytes = 16
export const byteArrayBytes = 192

/** Which limits the values of a schema can reach, so that the others cost nothing. */
export interface Profile {
  /** The schema is recursive, or has a part without a type. */
  readonly canBeDeep: boolean
  /** Also true if a transformation hides the depth in a text, as `fromJsonString` does. */
  readonly canOverflow: boolean
  readonly hasBigNumbers: boolean
  /** The schema itself converts something to a big number, as `BigIntFromString` does. */
  readonly parsesNumbers: boolean
  /** The heap of an array's item: more if a number or a text can become an object, such as a `Date`. */
  readonly itemBytes: number
}

/** The profile of JSON that no schema converts. */
export const plainJson: Profile = {
  canBeDeep: true,
  canOverflow: true,
  hasBigNumbers: false,
  parsesNumbers: false,
  itemBytes: memberBytes
}

export const profileOf = memoize((ast: SchemaAST.AST): Profile => {
  const parts = partsIn(ast)
  const items = partsOf(
    parts.flatMap((part) => (part._tag === "Arrays" ? part.rest : [])),
    (part) => (part._tag === "Arrays" || part._tag === "Objects" ? [] : childrenOf(part))
  )
  return {
    canBeDeep: partsIn(SchemaAST.toEncoded(ast)).some(isOpenEnded),
    canOverflow: parts.some(isOpenEnded),
    hasBigNumbers: parts.some(isBigNumber),
    parsesNumbers: parts.some(
      (part) =>
        isBigNumber(part) && (part.encoding !== undefined || builtInName(part) === "Rational")
    ),
    itemBytes: items.some(isOpaque) ? 2 * containerBytes : memberBytes
  }
})

export const isJson = (ast: SchemaAST.AST) => /^(Mutable)?Json$/.test(builtInName(ast))

const isOpenEnded = (ast: SchemaAST.AST) => ast._tag === "Suspend" || isUntyped(ast) || isJson(ast)

const isBigNumber = (ast: SchemaAST.AST) =>
  ast._tag === "BigInt" || /^(BigDecimal|Duration|Rational)$/.test(builtInName(ast))

const isOpaque = (ast: SchemaAST.AST) =>
  ast._tag === "Declaration" && ast.typeParameters.length === 0 && !isJson(ast)

/** A schema and all its parts, on both sides of its transformations. */
export const partsIn = (ast: SchemaAST.AST) => partsOf([ast], childrenOf)

/** The roots and all that `next` reaches from them. */
const partsOf = (roots: ReadonlyArray<SchemaAST.AST>, next: typeof childrenOf) => {
  const parts = new Set(roots)
  for (const part of parts) for (const child of next(part)) parts.add(child)
  return Array.from(parts)
}

const childrenOf = (ast: SchemaAST.AST): ReadonlyArray<SchemaAST.AST> => [
  ...(ast._tag === "Suspend" ? [ast.thunk()] : directPartsOf(ast)),
  ...(ast.encoding?.map(({ to }) => to) ?? [])
]

/**
 * The estimated heap of the value of a JSON text, which stands at `depth` levels. Builds nothing, and leaves
 * errors of syntax to the parser.
 */
export const measureJson = (text: string, { itemBytes }: Profile, depth = 0): number | Excess => {
  let size = text.length
  for (let at = 0; at < text.length; at++) {
    switch (text[at]) {
      case '"':
        at = closingQuote(text, at)
        break
      case "[":
      case "{":
        if (++depth > depthMax) return tooDeep
        size += containerBytes + itemBytes
        break
      case "]":
      case "}":
        if (--depth < 0) return size
        break
      case ",":
        size += itemBytes
        break
      case ":":
        // The bracket or comma before the name has counted this member as an item.
        size += memberBytes - itemBytes
    }
  }
  return size
}

const closingQuote = (text: string, opening: number): number => {
  for (let at = text.indexOf('"', opening + 1); at >= 0; at = text.indexOf('"', at + 1)) {
    let backslashes = 0
    while (text[at - backslashes - 1] === "\\") backslashes++
    if (backslashes % 2 === 0) return at
  }
  return text.length
}

/** Leaves room for a point or a slash. The decoded number is checked exactly. */
const longNumber = new RegExp(`^[\\s+-]*[\\d./]{${2 * digitsMax + 2}}`)

/** Whether a schema with big numbers must not be given this text, since it might parse it. */
export const isLongNumber = (text: string) => text.length > digitsMax && longNumber.test(text)

/** Checks a value that is about to be encoded, or has been decoded. */
export const excessOf = (value: unknown): Excess | undefined =>
  search(value, 1, undefined, false) || undefined

/** Like `excessOf`, for the encoded side of a schema with big numbers, where a text may be a number. */
export const excessOfEncoded = (encoded: unknown): Excess | undefined =>
  search(encoded, 1, undefined, true) || undefined

const smallestTooLarge = 10n ** BigInt(digitsMax)
const largestTooSmall = -smallestTooLarge

/** Ends the search without an excess: the encoder refuses a cycle, unless the schema leaves that field out. */
const cycle = ""

/** Finds a cycle as Brent's algorithm does: `anchor` is the ancestor at the last depth that is a power of two. */
const search = (
  value: unknown,
  depth: number,
  anchor: unknown,
  checksTexts: boolean
): Excess | undefined => {
  if (typeof value === "bigint")
    return value >= smallestTooLarge || value <= largestTooSmall ? tooManyDigits : undefined
  if (checksTexts && typeof value === "string" && isLongNumber(value)) return tooManyDigits
  if (typeof value !== "object" || value === null) return undefined
  if (ArrayBuffer.isView(value)) return undefined
  if (BigDecimal.isBigDecimal(value))
    return Math.abs(value.scale) > scaleMax ? tooManyDigits : excessOf(value.value)
  if (value === anchor) return cycle
  if (depth > depthMax) return tooDeep
  const nextAnchor = (depth & (depth - 1)) === 0 ? value : anchor
  const isCollection = Array.isArray(value) || value instanceof Map || value instanceof Set
  for (const member of isCollection ? value : Object.values(value)) {
    const found = search(member, depth + 1, nextAnchor, checksTexts)
    if (found !== undefined) return found
  }
  return undefined
}

type Convert<A, B, E> = (input: A) => Effect.Effect<B, E>

/** Makes the encoder of `ast` refuse a value past the limits. */
export const checkingInput = <B, E>(
  ast: SchemaAST.AST,
  encode: Convert<unknown, B, E>,
  toError: (excess: Excess) => E
): Convert<unknown, B, E> => {
  const { canBeDeep, hasBigNumbers } = profileOf(ast)
  const guarded = refusingOverflow(ast, encode, toError)
  if (!canBeDeep && !hasBigNumbers) return guarded
  return (value) => {
    const excess = excessOf(value)
    return excess === undefined ? guarded(value) : Effect.fail(toError(excess))
  }
}

/** Makes the decoder of `ast` refuse numbers that are short as text, such as `1e999999`. */
export const checkingOutput = <A, E>(
  ast: SchemaAST.AST,
  decode: Convert<A, unknown, E>,
  toError: (excess: Excess) => E
): Convert<A, unknown, E> => {
  const guarded = refusingOverflow(ast, decode, toError)
  if (!profileOf(ast).hasBigNumbers) return guarded
  const check = (value: unknown) =>
    excessOf(value) === tooManyDigits ? Effect.fail(toError(tooManyDigits)) : Effect.succeed(value)
  return (input) => Effect.flatMapEager(guarded(input), check)
}

/** The depth inside a schema's own transformation cannot be measured before. It shows as an overflow of the stack. */
const refusingOverflow = <A, B, E>(
  ast: SchemaAST.AST,
  convert: Convert<A, B, E>,
  toError: (excess: Excess) => E
): Convert<A, B, E> => {
  if (!profileOf(ast).canOverflow) return convert
  const onDefect = (defect: unknown) =>
    defect instanceof RangeError && defect.message.includes("call stack")
      ? Effect.fail(toError(tooDeep))
      : Effect.die(defect)
  return (input) => {
    try {
      const result = convert(input)
      return isSuccessExit(result) ? result : Effect.catchDefect(result, onDefect)
    } catch (defect) {
      return onDefect(defect)
    }
  }
}

/**
 * Finds what a value would lose on its way. What a schema leaves open, as `Schema.Unknown` does, travels as
 * JSON, which keeps nothing of a `Map`, and does not say so.
 *
 * What JSON only writes in another way is not lost: a `Date` arrives as its text, an instance as its fields.
 */
import { isDate } from "@distri/store/value/Compare"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Predicate from "effect/Predicate"
import * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import { compact } from "./CompactCodec.ts"
import { isDone } from "./bodies.ts"
import { isOpen, mapParts } from "./Parts.ts"

/** Fails with the path of what would be lost, and says what to send in its place. */
export type Check = (value: unknown) => Effect.Effect<unknown, Schema.SchemaError>

/** The check of a schema that leaves nothing open. */
export const nothingLost: Check = () => Exit.void

export const checkOf = (schema: Schema.Top): Check => {
  const encoded = Schema.toEncoded(schema)
  if (compact(schema) !== undefined || !hasOpenPart(encoded)) return nothingLost
  const encode = Schema.encodeUnknownEffect(schema as unknown as Schema.Codec<unknown>)
  const check = Schema.decodeUnknownEffect(
    Schema.make<Schema.Codec<unknown>>(withChecks(encoded.ast))
  )
  return (value) => {
    const parts = encode(value)
    return isDone(parts)
      ? check(parts.value)
      : // What the schema does not allow is told where it is sent.
        Effect.matchEffect(parts, { onSuccess: check, onFailure: () => Exit.void })
  }
}

const hasOpenPart = (schema: Schema.Top): boolean => {
  let found = false
  JSON.stringify(Schema.toRepresentation(schema), (key, value: unknown) => {
    found ||= key === "_tag" && isOpen({ _tag: value })
    return typeof value === "bigint" ? undefined : value
  })
  return found
}

const withChecks = (ast: SchemaAST.AST): SchemaAST.AST =>
  isOpen(ast)
    ? Schema.make<typeof Schema.Unknown>(ast as never).check(keptByJson).ast
    : mapParts(ast, withChecks)

type Path = ReadonlyArray<string | number>

const keptByJson = Schema.makeFilter((value: unknown) => lossIn(value, [], []))

/** `above`: the objects that hold `value`. A cycle has no JSON at all, and is refused as such. */
const lossIn = (
  value: unknown,
  path: Path,
  above: ReadonlyArray<unknown>
): { readonly path: Path; readonly issue: string } | undefined => {
  if (above.includes(value)) return undefined
  const within = [...above, value]
  if (isDate(value) && Number.isNaN(value.getTime()))
    return { path, issue: "JSON would lose a date that is not valid; send null" }
  if (Predicate.hasProperty(value, "toJSON") && typeof value.toJSON === "function")
    return lossIn(value.toJSON(), path, within)
  const cure = cureOf(value)
  if (cure !== undefined) return { path, issue: `JSON would lose ${cure}` }
  if (typeof value !== "object" || value === null) return undefined
  // A hole of an array is `undefined` too. In an object that is as good as absent.
  const members = Array.isArray(value)
    ? Array.from(value).entries()
    : Object.entries(value).filter(([, member]) => member !== undefined)
  for (const [key, member] of members) {
    const loss = lossIn(member, [...path, key], within)
    if (loss !== undefined) return loss
  }
  return undefined
}

/** What is lost of `value` itself, and what to do about it. */
const cureOf = (value: unknown): string | undefined => {
  switch (typeof value) {
    case "undefined":
      return "undefined; send null"
    case "number":
      return Number.isFinite(value) ? undefined : `${value}; send null or a text`
    case "bigint":
      return "a bigint; send String(value)"
    case "symbol":
    case "function":
      return `a ${typeof value}; leave it out`
    case "object":
      return value === null || Array.isArray(value) || isOfNoClass(value)
        ? undefined
        : cureOfInstance(value)
    default:
      return undefined
  }
}

/** As a literal or JSON gives it, also in another realm, as a test runner has them. */
const isOfNoClass = (value: object): boolean => {
  const prototype: unknown = Object.getPrototypeOf(value)
  return prototype === null || Object.getPrototypeOf(prototype) === null
}

const cureOfInstance = (value: object): string | undefined => {
  if (value instanceof Map) return "a Map; send Object.fromEntries(map)"
  if (value instanceof Set) return "a Set; send Array.from(set)"
  if (value instanceof Error) return "an Error; send its message"
  if (ArrayBuffer.isView(value) || value instanceof ArrayBuffer)
    return "bytes; describe them in the schema, as Schema.Uint8Array"
  return Object.keys(value).length > 0
    ? undefined
    : `${value.constructor.name}, an object without fields of its own; send a plain one`
}

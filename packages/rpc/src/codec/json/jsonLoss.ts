/**
 * Detects data that JSON encoding would drop silently. Untyped parts of a schema, such as `Schema.Unknown`,
 * are sent as JSON, where a `Map` becomes `{}`.
 *
 * A change of representation is not a loss: a `Date` arrives as a string, and an instance as its fields.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Predicate from "effect/Predicate"
import * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import { isDate } from "@distri/store/value/Compare"
import { compact } from "../binary/CompactCodec.ts"
import { isSuccessExit, isUntyped } from "../values/Parts.ts"
import { mapChildren } from "../../base/effectInternals.ts"
import { excessOf } from "../values/ValueLimits.ts"

/** Fails with the path of the data that would be lost, and suggests what to send instead. */
export type LossCheck = (value: unknown) => Effect.Effect<unknown, Schema.SchemaError>

/** The check for a schema without untyped parts. */
export const noLossCheck: LossCheck = () => Exit.void

export const lossCheckOf = (schema: Schema.Top): LossCheck => {
  const encodedSchema = Schema.toEncoded(schema)
  // A shortcut: `CompactCodec` supports only schemas without untyped parts.
  if (compact(schema) !== undefined || !hasUntypedPart(encodedSchema)) return noLossCheck
  const encode = Schema.encodeUnknownEffect(schema as unknown as Schema.Codec<unknown>)
  const check = Schema.decodeUnknownEffect(
    Schema.make<Schema.Codec<unknown>>(withLossChecks(encodedSchema.ast))
  )
  return (value) => {
    // Encoding the value for sending reports an excess. This check would overflow the stack on a deep one.
    if (excessOf(value) !== undefined) return Exit.void
    const encodeResult = encode(value)
    // Fast path: the encoding has succeeded synchronously.
    if (isSuccessExit(encodeResult)) return check(encodeResult.value)
    // A schema violation passes here, because encoding the value for sending reports it.
    return Effect.matchEffect(encodeResult, { onSuccess: check, onFailure: () => Exit.void })
  }
}

const hasUntypedPart = (schema: Schema.Top): boolean => {
  let found = false
  // `JSON.stringify` serves only to visit every node of the representation. It would throw on a bigint.
  JSON.stringify(Schema.toRepresentation(schema), (key, value: unknown) => {
    found ||= key === "_tag" && isUntyped({ _tag: value })
    return typeof value === "bigint" ? undefined : value
  })
  return found
}

const withLossChecks = (ast: SchemaAST.AST): SchemaAST.AST =>
  isUntyped(ast)
    ? Schema.make<typeof Schema.Unknown>(ast as never).check(survivesJson).ast
    : mapChildren(ast, withLossChecks)

interface Loss {
  readonly path: Array<string | number>
  readonly issue: string
}

const survivesJson = Schema.makeFilter((value: unknown) => findLoss(value, new Set()))

/**
 * `ancestors` are the objects that contain `value`. Cycles are skipped here, because encoding the value for
 * sending fails on them.
 */
const findLoss = (value: unknown, ancestors: Set<unknown>): Loss | undefined => {
  if (ancestors.has(value)) return undefined
  if (isDate(value) && Number.isNaN(value.getTime()))
    return { path: [], issue: "JSON would lose a date that is not valid; send null" }
  const toJson = Predicate.hasProperty(value, "toJSON") ? value.toJSON : undefined
  if (typeof toJson !== "function") {
    const description = describeLoss(value)
    if (description !== undefined) return { path: [], issue: `JSON would lose ${description}` }
    if (typeof value !== "object" || value === null) return undefined
  }
  ancestors.add(value)
  const loss =
    typeof toJson === "function"
      ? findLoss(toJson.call(value), ancestors)
      : findLossInMembers(value as Record<string | number, unknown>, ancestors)
  ancestors.delete(value)
  return loss
}

const findLossInMembers = (value: Record<string | number, unknown>, ancestors: Set<unknown>) => {
  const isArray = Array.isArray(value)
  for (const key of isArray ? value.keys() : Object.keys(value)) {
    // In an array, `undefined` or a hole is a loss: JSON makes it `null`. In an object, it counts as absent.
    const loss = isArray || value[key] !== undefined ? findLoss(value[key], ancestors) : undefined
    if (loss === undefined) continue
    loss.path.unshift(key)
    return loss
  }
  return undefined
}

/** If JSON cannot represent `value` itself, describes the value and an alternative. */
const describeLoss = (value: unknown): string | undefined => {
  switch (typeof value) {
    case "undefined":
      return "undefined; send null"
    case "number":
      return Number.isFinite(value) ? undefined : `${value}; send null or a string`
    case "bigint":
      return "a bigint; send String(value)"
    case "symbol":
    case "function":
      return `a ${typeof value}; leave it out`
    case "object":
      return value === null || Array.isArray(value) || isPlainObject(value)
        ? undefined
        : describeInstanceLoss(value)
    default:
      return undefined
  }
}

/** Also recognizes plain objects from another realm, such as a test runner's VM context. */
const isPlainObject = (value: object): boolean => {
  const prototype: unknown = Object.getPrototypeOf(value)
  return prototype === null || Object.getPrototypeOf(prototype) === null
}

const describeInstanceLoss = (value: object): string | undefined => {
  if (value instanceof Map) return "a Map; send Object.fromEntries(map)"
  if (value instanceof Set) return "a Set; send Array.from(set)"
  if (value instanceof Error) return "an Error; send its message"
  if (ArrayBuffer.isView(value) || value instanceof ArrayBuffer)
    return "bytes; describe them in the schema, as Schema.Uint8Array"
  return Object.keys(value).length > 0
    ? undefined
    : `${value.constructor.name}, an object without fields of its own; send a plain one`
}

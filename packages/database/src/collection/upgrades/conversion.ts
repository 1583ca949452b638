/** Runs one upgrade on one document, and finds out whether the document was newer than that upgrade. */
import * as Effect from "effect/Effect"
import { constVoid, memoize } from "effect/Function"
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"
import * as Record from "effect/Record"
import * as Schema from "effect/Schema"
import * as Result from "effect/Result"
import * as SchemaAST from "effect/SchemaAST"
import { own } from "@distri/store/filter/Path"
import { equals, isObject, isPlain } from "@distri/store/value/Compare"
import { normalize } from "@distri/store/value/Normal"
import type { Fields, Value } from "@distri/store/value/Value"
import type { DocumentSchema } from "../schema/Definition.ts"
import { decodeCopy } from "../schema/decodeCopy.ts"
import { type Step, withMissing } from "../schema/Step.ts"
import { schemaAt } from "../schema/schemaFields.ts"

const stripperOf = memoize((schema: DocumentSchema) =>
  Schema.decodeUnknownOption(Schema.toEncoded(schema))
)

/** The part of a document that `schema` declares, or undefined if the document does not fit. */
export const see = (schema: DocumentSchema, stored: Fields): Effect.Effect<Fields | undefined> =>
  Effect.match(decodeCopy(schema, stored), {
    onFailure: () => undefined,
    onSuccess: () => Option.getOrElse(stripperOf(schema)(stored), () => stored) as Fields
  })

export const hasAllFieldsOf = (whole: Fields | undefined, part: Fields): boolean =>
  whole !== undefined && withMissing(whole, part) === whole

export interface Conversion {
  /** The part of the input that the upgrade's schema declares. */
  readonly seen: Fields
  /** What the application's function has returned, in its stored form. */
  readonly written: Fields
  readonly document: Fields
}

/** Undefined if the document does not fit the upgrade's schema. Dies if the application's function throws. */
export const convert = Effect.fnUntraced(function* (
  step: Step,
  stored: Fields
): Effect.fn.Return<Conversion | undefined> {
  const seen = yield* see(step.from, stored)
  if (seen === undefined) return undefined
  // A copy, because the function may change its input, and `stored` is compared with the result.
  const decoded = yield* Effect.orDie(decodeCopy(step.from, normalize(stored)))
  markOrigins(decoded, [stored, seen])
  const written = toStoredForm(step, fieldsOf(step.convert(decoded as never)), decoded, () =>
    Effect.runSync(decodeCopy(step.from, normalize(stored)))
  )
  const fields = without(withUndeclared(written, [stored, seen]) as Fields, step.superseded ?? [])
  return { seen, written, document: normalize({ ...fields, _id: stored["_id"]! }) }
})

export const without = (document: Fields, names: ReadonlyArray<string>): Fields =>
  Record.filter(document, (_, name) => !names.includes(name))

const fieldsOf = (result: unknown): Fields => {
  // Nobody awaits it, and an unhandled rejection would end the process.
  if (Predicate.isPromiseLike(result)) result.then(undefined, constVoid)
  else if (Predicate.isObject(result) && !Effect.isEffect(result)) return { ...result } as Fields
  throw new TypeError("return the document's fields, and not a promise, an Effect or nothing")
}

/**
 * Whether the upgrade writes over a field of `stored` that is not in `seen`, and so comes from a later schema.
 * A document that still has a field which the upgrade removes, and lacks one that it adds, is older anyway.
 */
export const isNewer = (stored: Fields, { document, seen, written }: Conversion): boolean => {
  // A superseded field proves nothing: earlier releases of Distri stored it beside the new one.
  const returned = { ...document, ...Record.filter(written, Predicate.isNotUndefined) }
  const isRenamed = hasOtherNames(stored, returned) && hasOtherNames(returned, stored)
  return !isRenamed && overwritesUnseen(written, stored, seen)
}

const hasOtherNames = (a: Fields, b: Fields) =>
  Object.keys(a).some((name) => !Object.hasOwn(b, name))

const overwritesUnseen = (written: unknown, stored: unknown, seen: unknown): boolean => {
  if (Array.isArray(written) && Array.isArray(stored) && Array.isArray(seen))
    return written.some((item, at) => overwritesUnseen(item, stored[at], seen[at]))
  if (!isObject(written) || !isObject(stored) || !isObject(seen)) return false
  return Object.entries(written).some(([name, value]) => {
    const [storedValue, seenValue] = [own(stored, name), own(seen, name)]
    if (value === undefined || storedValue === undefined) return false
    return seenValue === undefined || overwritesUnseen(value, storedValue, seenValue)
  })
}

// Carries the fields that an upgrade's schema does not declare past its function, at any depth (DB67).

/** A stored value, and the part of it that the schema declares. */
type Origin = readonly [stored: Value | undefined, seen: Value | undefined]

/** A symbol, so that it follows an object through a spread or a sort, and the function does not meet it. */
const originKey = Symbol("origin")

const originOf = (value: unknown) => (value as { [originKey]?: Origin } | undefined)?.[originKey]

const childOf = (origin: Origin, name: string | number) =>
  origin.map((value) =>
    Predicate.isObjectKeyword(value) ? own(value as Fields, String(name)) : undefined
  ) as never as Origin

/** Notes in the objects of a decoded document which stored ones they come from. */
const markOrigins = (decoded: unknown, origin: Origin): void => {
  if (!Predicate.isObjectKeyword(decoded) || equals(...origin)) return
  for (const [name, value] of Object.entries(decoded)) {
    const child = childOf(origin, name)
    const isNoted = Array.isArray(decoded) || !equals(...child)
    if (isNoted && isObject(value) && isObject(child[0])) Reflect.set(value, originKey, child)
    markOrigins(value, child)
  }
}

/** `written` with the undeclared fields of the stored value at its place, or of the one that was moved there. */
const withUndeclared = (written: unknown, place: Origin): unknown => {
  if (Array.isArray(written)) {
    const positions = positionsOf(written, place)
    return written.map((item, at) =>
      withUndeclared(item, originOf(item) ?? childOf(place, positions[at] ?? -1))
    )
  }
  if (!isObject(written) || !isPlain(written)) return written
  const origin = isObject(place[0]) ? place : (originOf(written) ?? place)
  const [stored, seen] = origin
  const undeclared =
    isObject(stored) && isObject(seen)
      ? Object.entries(stored).filter(([name]) => !Object.hasOwn(seen, name))
      : []
  return Object.fromEntries([
    ...undeclared,
    ...Object.entries(written).map(([name, value]) => [
      name,
      withUndeclared(value, childOf(origin, name))
    ])
  ])
}

/**
 * Where the items of a list come from, for those that were built anew: by a field whose values identify them,
 * preferably a text, or else by position if the list has kept its length.
 */
const positionsOf = (written: ReadonlyArray<unknown>, [stored, seen]: Origin) => {
  if (!Array.isArray(seen) || equals(stored, seen)) return []
  for (const values of keysOf(written))
    for (const earlier of keysOf(seen)) {
      const positions = new Map(earlier.map((value, at) => [value, at]))
      if (values.every((value) => positions.has(value)))
        return values.map((value) => positions.get(value)!)
    }
  return written.length === seen.length ? [...written.keys()] : []
}

/** The values of each field in which all items differ. */
const keysOf = (items: ReadonlyArray<unknown>): ReadonlyArray<ReadonlyArray<unknown>> => {
  if (!items.every(isObject)) return []
  const keys = Object.keys(items[0] ?? {})
    .map((name) => items.map((item) => item[name]))
    .filter((values) => new Set(values).size === items.length)
  return [Predicate.isString, Predicate.isNumber].flatMap((is) =>
    keys.filter((values) => values.every(is))
  )
}

type Field = Schema.Codec<unknown, unknown>

/**
 * Encodes the decoded values in the result of an upgrade (DB75).
 *
 * An upgrade gets decoded values and returns stored ones, but a spread or a rename passes a decoded value on. A date in
 * place of a string shows that by its type. A string does not, and may equal an input by chance. So the upgrade runs
 * again with another value in that input, and the string counts as passed on if the result has that value too.
 *
 * `decoded` is the input of the upgrade, and `decodeAgain` returns a copy that the upgrade has not touched.
 */
const toStoredForm = (
  step: Step,
  written: Fields,
  decoded: unknown,
  decodeAgain: () => unknown
): Fields => {
  const later = step.later ?? []
  if (!later.some(transforms)) return written
  let inputs: Map<unknown, Array<string>> | undefined
  const probes = new Map<string, ReturnType<typeof pathsByValue>>()
  const follows = (source: string, value: unknown, path: string) => {
    const pattern = patternOf(source)
    if (!probes.has(pattern)) probes.set(pattern, probe(step, decodeAgain(), pattern))
    const paths = probes.get(pattern)!
    // The upgrade refuses the varied value, so only the name can tell.
    if (paths.size === 0) return pattern === patternOf(path)
    return paths.get(varied(value))?.some((each) => patternOf(each) === patternOf(path))
  }
  // Under another encoding, the decoded value of one schema is the stored value of the next.
  const isPassedOn = (value: unknown, encoded: Value, path: string) =>
    (inputs ??= pathsByValue(decoded))
      .get(value)
      ?.some(
        (source) =>
          equals(encode(schemaAt(step.from.ast, source), value), encoded) &&
          (varied(value) === value || follows(source, value, path))
      )
  const visit = (value: unknown, path: string): unknown => {
    const field = later.map(({ ast }) => schemaAt(ast, path)).find(Boolean)
    if (value === undefined || field === undefined || !transforms(field)) return value
    const inside = mapChildren(value, (child, name) => visit(child, `${path}.${name}`))
    const hasStoredType = partsOf(field).isStored(inside)
    if (hasStoredType && (inside !== value || isOnlyContainer(field))) return inside
    const encoded = encode(field, value)
    if (encoded === undefined) return inside
    if (!hasStoredType) return encoded
    return !equals(encoded, value as Value) && isPassedOn(value, encoded, path) ? encoded : value
  }
  return mapChildren(written, visit) as Fields
}

const transforms = ({ ast }: Field) => SchemaAST.toType(ast) !== ast

const isOnlyContainer = ({ ast }: Field) =>
  ast.encoding === undefined && (ast._tag === "Objects" || ast._tag === "Arrays")

const partsOf = memoize((field: Field) => ({
  encode: Schema.encodeUnknownExit(field),
  isStored: Schema.is(Schema.toEncoded(field)) as (value: unknown) => boolean
}))

const encode = (field: Field | undefined, value: unknown) => {
  const exit = field && partsOf(field).encode(value)
  return exit?._tag === "Success" ? (exit.value as Value) : undefined
}

/** Returns `value` itself if no child changes. A copy keeps the symbols of `conversion.ts`. */
const mapChildren = (value: unknown, map: (child: unknown, name: string) => unknown): unknown => {
  if (!Array.isArray(value) && !(isObject(value) && isPlain(value))) return value
  let result: object = value
  for (const [name, child] of Object.entries(value)) {
    const mapped = map(child, name)
    if (mapped === child) continue
    if (result === value) result = Array.isArray(value) ? [...value] : { ...value }
    Reflect.set(result, name, mapped)
  }
  return result
}

type Visit = (child: unknown, path: string, replace: (other: unknown) => void) => void

const walk = (value: unknown, visit: Visit, prefix = "", seen = new Set<unknown>()): void => {
  if ((!Array.isArray(value) && !isObject(value)) || seen.has(value)) return
  seen.add(value)
  for (const [name, child] of Object.entries(value)) {
    visit(child, prefix + name, (other) => Reflect.set(value, name, other))
    walk(child, visit, `${prefix}${name}.`, seen)
  }
}

const pathsByValue = (root: unknown) => {
  const paths = new Map<unknown, Array<string>>()
  walk(root, (value, path) => paths.get(value)?.push(path) ?? paths.set(value, [path]))
  return paths
}

/** Without the positions in lists, which an upgrade may reorder. */
const patternOf = (path: string) => path.replaceAll(/\.\d+(?=\.|$)/g, ".")

/** An object stays as it is, since its identity shows where it comes from. */
const varied = (value: unknown): unknown => {
  if (Predicate.isString(value)) return `${value}a`
  if (Predicate.isNumber(value)) return value + 1
  return Predicate.isBoolean(value) ? !value : value
}

/** What the upgrade returns if the values at `pattern` are varied. */
const probe = ({ convert }: Step, decoded: unknown, pattern: string) => {
  walk(decoded, (value, path, replace) => patternOf(path) === pattern && replace(varied(value)))
  return pathsByValue(Result.getOrUndefined(Result.try(() => convert(decoded as never))))
}

/**
 * Encodes the decoded values in the result of an upgrade (DB75).
 *
 * An upgrade gets decoded values and returns stored ones, but a spread or a rename passes a decoded value on. A date in
 * place of a string shows that by its type. A string does not, and may equal an input by chance. So the upgrade runs
 * again with another value in that input, and the string counts as passed on if the result has that value too.
 */
import { memoize } from "effect/Function"
import * as Predicate from "effect/Predicate"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import { equals, isObject, isPlain } from "@distri/store/value/Compare"
import type { Fields, Value } from "@distri/store/value/Value"
import { schemaAt } from "../schema/schemaFields.ts"
import type { Step } from "../schema/Step.ts"

type Field = Schema.Codec<unknown, unknown>

/** `decoded` is the input of the upgrade, and `decodeAgain` returns a copy that the upgrade has not touched. */
export const toStoredForm = (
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

/** Returns `value` itself if no child changes. A copy keeps the symbols of `undeclared.ts`. */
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

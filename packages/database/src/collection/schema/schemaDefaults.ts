/**
 * Finds the defaults of a schema, and adds them to values in their stored form.
 *
 * A decoding default applies to every value. A constructor default applies only to a new value, and wins there.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { memoize } from "effect/Function"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import * as SchemaGetter from "effect/SchemaGetter"
import { isObject } from "@distri/store/value/Compare"
import { normalize } from "@distri/store/value/Normal"
import type { Fields, Value } from "@distri/store/value/Value"
import { unshared } from "@distri/rpc/codec/values/unshared"

type AST = SchemaAST.AST
type Container = SchemaAST.Objects | SchemaAST.Arrays
export type Path = ReadonlyArray<string>

/** Effect represents a default as a step from an optional stored value, which encoding passes through. */
export const isDecodingDefault = ({ to, transformation }: SchemaAST.Link): boolean =>
  SchemaAST.isOptional(to) && transformation.encode === SchemaGetter.passthrough()

export const hasDecodingDefault = (field: AST): boolean =>
  field.encoding?.some((link) => isDecodingDefault(link) || hasDecodingDefault(link.to)) ?? false

const hasConstructorDefault = (field: AST) => field.context?.constructorDefault !== undefined

export const hasDefault = (field: AST): boolean =>
  hasConstructorDefault(field) || hasDecodingDefault(field)

/** The objects and arrays that a stored value can be. Unlike those of the encoded schema, they keep their defaults. */
export const containersOf: (ast: AST) => ReadonlyArray<Container> = memoize((ast: AST) => {
  const stored = ast.encoding?.findLast(
    (link) => !isDecodingDefault(link) || link.transformation.decode === SchemaGetter.passthrough()
  )?.to
  if (stored !== undefined) return withStoredNames(ast, stored) ?? containersOf(stored)
  if (ast._tag === "Suspend") return containersOf(ast.thunk())
  if (ast._tag === "Union") return ast.types.flatMap(containersOf)
  return ast._tag === "Objects" || ast._tag === "Arrays" ? [ast] : []
})

/** Recognizes `Schema.encodeKeys`, which only renames fields. */
const withStoredNames = (ast: AST, stored: AST): ReadonlyArray<Container> | undefined => {
  if (ast._tag !== "Objects" || stored._tag !== "Objects" || stored.encoding) return undefined
  const fields = stored.propertySignatures.flatMap(({ name, type }, at) => {
    const field = ast.propertySignatures[at]?.type
    return field && SchemaAST.toEncoded(field) === type
      ? new SchemaAST.PropertySignature(name, field)
      : []
  })
  return fields.length === stored.propertySignatures.length
    ? [new SchemaAST.Objects(fields, stored.indexSignatures)]
    : undefined
}

export const fieldsOf = (container: Container | undefined) =>
  container?._tag === "Objects" ? container.propertySignatures : []

export const childOf = (container: Container, name: string): AST | undefined =>
  container._tag === "Arrays"
    ? (container.elements[Number(name)] ?? container.rest[0])
    : (fieldsOf(container).find((field) => field.name === name) ?? container.indexSignatures[0])
        ?.type

/** A recursive schema may make new parts without end. */
const partsMax = 10_000

/** Returns whether a field at any depth of a schema passes `test`. */
export const hasInside = (test: (field: AST) => boolean) =>
  memoize((ast: AST): boolean => {
    const parts = new Set([ast])
    for (const part of parts)
      for (const container of parts.size < partsMax ? containersOf(part) : []) {
        if (fieldsOf(container).some(({ type }) => test(type))) return true
        const children =
          container._tag === "Arrays"
            ? [...container.elements, ...container.rest]
            : [...container.propertySignatures, ...container.indexSignatures].map((it) => it.type)
        for (const child of children) parts.add(child)
      }
    return false
  })

export const hasDecodingDefaultInside = hasInside(hasDecodingDefault)

/** Ignores tags, which the types of an update require anyway. */
export const hasDefaultInside = hasInside(
  (field) =>
    hasDecodingDefault(field) ||
    (hasConstructorDefault(field) && (field._tag !== "Literal" || SchemaAST.isOptional(field)))
)

const storedGuardOf = memoize((ast: AST): ((value: unknown) => boolean) =>
  Schema.is(Schema.make<Schema.Codec<unknown>>(SchemaAST.toEncoded(ast)))
)

/** Of a union, the first member that `value` matches, or else the first that its defaults could make it match. */
export const containerFor = (ast: AST, value: Value | undefined): Container | undefined => {
  const members = containersOf(ast)
  if (members.length < 2) return members[0]
  const mayMatch = ({ name, type }: SchemaAST.PropertySignature) => {
    const field = valueAt(value, [String(name)])
    if (field === undefined)
      return hasConstructorDefault(type) || SchemaAST.isOptional(SchemaAST.toEncoded(type))
    const mayChange = containersOf(type).length > 0 || type._tag === "Number"
    return mayChange || storedGuardOf(type)(field)
  }
  return (
    members.find((member) => storedGuardOf(member)(value)) ??
    members.find(
      (member) =>
        (member._tag === "Arrays") === Array.isArray(value) && fieldsOf(member).every(mayMatch)
    )
  )
}

/** The schemas that the value at `path` can have. With a `document`, that chooses among the members of unions. */
export const schemasAt = (ast: AST, path: Path, document?: Fields): ReadonlyArray<AST> =>
  path.reduce<ReadonlyArray<AST>>(
    (parents, name, depth) => {
      const containers = parents.flatMap((parent) =>
        document
          ? (containerFor(parent, valueAt(document, path.slice(0, depth))) ?? [])
          : containersOf(parent)
      )
      return [...new Set(containers.flatMap((each) => childOf(each, name) ?? []))]
    },
    [ast]
  )

const isContainer = (value: unknown): boolean => isObject(value) || Array.isArray(value)

export const valueAt = (root: Value | undefined, path: Path): Value | undefined =>
  path.reduce(
    (value: any, name) =>
      isContainer(value) && Object.hasOwn(value, name) ? value[name] : undefined,
    root
  )

/** Leaves no gap in an array. */
export const withValueAt = <V extends Value>(root: V, [name, ...rest]: Path, value: Value): V => {
  if (name === undefined) return value as V
  if (Array.isArray(root) && !(Number(name) <= root.length)) return root
  const changed = { [name]: withValueAt(valueAt(root, [name]) ?? {}, rest, value) }
  return (
    Array.isArray(root) ? Object.assign([...root], changed) : { ...(root as Fields), ...changed }
  ) as V
}

const aloneOf = memoize((field: AST) =>
  Schema.Struct({ field: Schema.make<Schema.Codec<unknown, Value>>(field) })
)

/** Undefined if the field has none, or if it fails. Validation then reports the field. */
export const defaultOf = (field: AST, isNew: boolean): Effect.Effect<Value | undefined> => {
  const isConstructed = isNew && hasConstructorDefault(field)
  if (!isConstructed && !hasDecodingDefault(field)) return Effect.undefined
  const alone = aloneOf(field)
  return Effect.suspend((): Effect.Effect<unknown, unknown> =>
    isConstructed ? alone.makeEffect({} as never) : Schema.decodeUnknownEffect(unshared(alone))({})
  ).pipe(
    Effect.flatMap((made) => Schema.encodeUnknownEffect(alone)(made)),
    Effect.flatMap((encoded) => complete(field, normalize(encoded)["field"], false)),
    Effect.orElseSucceed(() => undefined)
  )
}

/** Only `Effect.succeed` is known to give each new value the same default. Decoding evaluates it eagerly. */
export const isComputed = memoize(
  (field: AST): boolean =>
    !Exit.isExit(
      field.context?.constructorDefault ?? Schema.decodeUnknownEffect(unshared(aloneOf(field)))({})
    )
)

/** Deeper than any document. It ends the search in a value with a cycle. */
const depthMax = 128

/** The fields with a default that `value` lacks. */
export const gapsOf = (ast: AST, value: Value | undefined, isNew: boolean) => {
  const gaps: Array<readonly [Path, AST]> = []
  const visit = (schema: AST | undefined, part: Value | undefined, path: Path) => {
    if (!schema || path.length > depthMax || !(isNew || hasDecodingDefaultInside(schema))) return
    const container = containerFor(schema, part)
    if (container === undefined) return
    for (const { name, type } of isObject(part) ? fieldsOf(container) : [])
      if (hasDecodingDefault(type) || (isNew && hasConstructorDefault(type)))
        if (valueAt(part, [String(name)]) === undefined) gaps.push([[...path, String(name)], type])
    for (const [name, child] of Object.entries(part as Fields))
      if (isContainer(child)) visit(childOf(container, name), child, [...path, name])
  }
  if (isContainer(value)) visit(ast, value, [])
  return gaps
}

/** Adds the missing defaults at every depth. Returns `value` itself if it has them all. */
export const complete = <V extends Value | undefined>(
  ast: AST,
  value: V,
  isNew: boolean
): Effect.Effect<V> => {
  const gaps = gapsOf(ast, value, isNew)
  if (gaps.length === 0) return Effect.succeed(value)
  return Effect.map(
    Effect.forEach(gaps, ([, field]) => defaultOf(field, isNew)),
    (defaults) =>
      defaults.reduce<V>(
        (filled, each, at) =>
          each === undefined ? filled : withValueAt(filled!, gaps[at]![0], each),
        value
      )
  )
}

/**
 * Makes JSON carry a value as a call does (FN30). Every path but the call and plain HTTP encodes with it.
 *
 * Effect's JSON gives different values one form: `undefined` and `null`, a date and its text, `NaN` and `"NaN"`. A
 * union then reads the form with its first member that fits. Where that is not the member that wrote it, the value
 * gets a mark (`jsonMarks.ts`). Without marks, the JSON is written and read by Effect's codec alone (FN31).
 *
 * A mark names the JavaScript type of the value, and not the position of its member, so a schema may change
 * between writer and reader. A reader that has no use for the marks reads the JSON without them.
 */
import * as Effect from "effect/Effect"
import * as SchemaBinary from "effect/encoding/SchemaBinary"
import { identity, memoize } from "effect/Function"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import * as SchemaGetter from "effect/SchemaGetter"
import * as SchemaIssue from "effect/SchemaIssue"
import * as SchemaParser from "effect/SchemaParser"
import { hasMarks, isMarked, marksOf, some, withMarks, withoutMarks } from "./jsonMarks.ts"
import { withKeyOrder } from "../values/keyOrder.ts"
import { mapChildren, withEncoding } from "../../base/effectInternals.ts"
import { rewriteSchema } from "../values/rewriteSchema.ts"
import { throughJson } from "./TolerantCodec.ts"
import { alreadyUnshared, unshared } from "../values/unshared.ts"

type AST = SchemaAST.AST
type Codec = Schema.Codec<unknown, unknown>
type Convert = (value: unknown) => Effect.Effect<unknown, SchemaIssue.Issue>

const codecOf = (ast: AST) => Schema.make<Codec>(ast)

/** `Schema.toCodecJson` leaves the result as it is, so it can be given to Effect in the place of a schema. */
export const fromFunctions = (decode: Convert, encode: Convert): Codec =>
  Schema.Any.pipe(
    Schema.decodeTo(Schema.Any.annotate(alreadyUnshared), {
      decode: SchemaGetter.transformEffect(decode),
      encode: SchemaGetter.transformEffect(encode)
    })
  )

/** A codec between the values of `schema` and JSON with marks. */
export const exactJson = (schema: { readonly ast: AST }): Codec => exactOfAst(schema.ast)

const exactOfAst = memoize((ast: AST) => exactJsonWith(codecOf(ast), identity))

/** Like `exactJson`. `adapt` changes Effect's codec for the JSON without marks. */
export const exactJsonWith = (given: Schema.Top, adapt: (plain: Schema.Top) => Schema.Top) => {
  const schema = strictAsCall(unshared(given)) as Codec
  const plain = adapt(Schema.toCodecJson(schema)) as Codec
  const decodePlain = SchemaParser.decodeUnknownEffect(plain)
  const encodePlain = SchemaParser.encodeUnknownEffect(plain)
  // As in a call, the schema's own transformations come first, and only their result is carried.
  const fromEncoded = SchemaParser.decodeUnknownEffect(schema)
  const toEncoded = SchemaParser.encodeUnknownEffect(schema)
  const encoded = SchemaAST.toEncoded(schema.ast)
  const isAmbiguous = hasAmbiguity(schema)
  return fromFunctions(
    (json) => {
      if (!hasMarks(json)) return decodePlain(json)
      const read = markingOf(encoded).decode(json)
      return Option.isSome(read) ? fromEncoded(read.value) : decodePlain(withoutMarks(json))
    },
    (value) =>
      Effect.flatMapEager(encodePlain(value), (json) => {
        const isOdd = some(json, (leaf) => hasLoneSurrogate(leaf) || Object.is(leaf, -0))
        if (!isOdd && !isAmbiguous) return Effect.succeed(json)
        return Effect.mapEager(toEncoded(value), (own) => {
          const isBroken = isOdd && some(json, hasLoneSurrogate)
          const marked = markingOf(encoded).encode(isBroken ? asInCall(encoded, own) : own)
          return Option.isSome(marked) && (isOdd || hasMarks(marked.value)) ? marked.value : json
        })
      })
  )
}

/**
 * Where Effect's JSON takes more than a call, it loses the value. `Void` takes anything, and so hides the members
 * after it in a union. A field of `Any` takes `undefined`, and is then missing for its reader.
 */
export const strictAsCall = rewriteSchema((ast) => {
  const isStruct = ast._tag === "Objects" && ast.indexSignatures.length === 0
  if (ast._tag !== "Union" && !isStruct) return ast
  const strict = mapChildren(ast, (child) => {
    if (child.encoding !== undefined || SchemaAST.isOptional(child)) return child
    if (isStruct) return child._tag === "Any" ? codecOf(child).check(isDefined).ast : child
    return child._tag === "Void" ? Schema.Undefined.ast : child
  })
  return strict === ast ? ast : withEncoding(strict, ast.encoding)
})

const isDefined = Schema.makeFilter(
  (value: unknown) => value !== undefined || "JSON would lose undefined; send null"
)

/** A call replaces half of a character with U+FFFD, except in an untyped part. */
const hasLoneSurrogate = (leaf: unknown) => typeof leaf === "string" && !leaf.isWellFormed()

const binaryOf = memoize(
  (ast: AST) => SchemaBinary.toCodec(withKeyOrder(codecOf(ast))) as unknown as Codec
)

/** A value that no call can carry stays as it is. */
const asInCall = (ast: AST, value: unknown): unknown =>
  Option.liftThrowable(() =>
    Schema.decodeSync(binaryOf(ast))(Schema.encodeSync(binaryOf(ast))(value))
  )().pipe(Option.getOrElse(() => value))

const parsersOf = (ast: AST) => ({
  decode: Schema.decodeUnknownOption(codecOf(ast)),
  encode: Schema.encodeUnknownOption(codecOf(ast))
})

const markingOf = memoize((encoded: AST) =>
  parsersOf(marking(Schema.toCodecJson(codecOf(encoded)).ast))
)

/** Rewrites a JSON codec, so that its ambiguous unions set and follow marks. */
const marking: (ast: AST) => AST = memoize((ast: AST): AST => {
  if (ast.encoding !== undefined) {
    const { to, transformation } = ast.encoding.at(-1)!
    const last = new SchemaAST.Link(marking(to), transformation)
    return withEncoding(ast, [...ast.encoding.slice(0, -1), last])
  }
  // Of the declarations, only `Schema.Json` has no encoding.
  if (ast._tag === "Any" || ast._tag === "Declaration")
    return codecOf(ast).check(isUnmarked).pipe(Schema.encode(throughJson)).ast
  if (!isAmbiguousUnion(ast)) return mapChildren(ast, marking, identity)
  const union = markingUnion(ast)
  return (SchemaAST.isOptional(ast) ? Schema.optionalKey(union) : union).ast
})

const isUnmarked = Schema.makeFilter((json: unknown) => !hasMarks(json))

/** The order is a stored format. */
const types = ["undefined", "null", "string", "number", "bigint", "boolean", "symbol", "object"]
const typeOf = (value: unknown) => types.indexOf(value === null ? "null" : typeof value)

/** The type of `value`, and how many earlier members gave one of that type. */
const nextMark = (taken: ReadonlyMap<number, unknown>, value: unknown) => {
  let mark = 1 + typeOf(value)
  while (taken.has(mark)) mark += types.length
  return mark
}

/** What a value without a mark selects. */
const first = 0

const markingUnion = (union: SchemaAST.Union): Codec => {
  // As a union, a member refuses another's tag before it reads any field.
  const members = membersOf(union).map((member) =>
    parsersOf(Schema.Union([codecOf(marking(member))]).ast)
  )
  const noMember = Effect.fail(new SchemaIssue.InvalidValue())
  /** What the first `count` members make of `json`, each with the mark that selects it, up to `wanted`. */
  const readings = (json: unknown, count: number, wanted?: number) => {
    const byMark = new Map<number, unknown>()
    for (const { decode } of members.slice(0, count)) {
      const read = decode(json)
      if (Option.isNone(read)) continue
      byMark.set(nextMark(byMark, read.value), read.value)
      if (wanted === first || byMark.has(wanted!)) break
    }
    return byMark
  }
  return fromFunctions(
    (json) => {
      const [mark = first, ...inner] = marksOf(json)
      const byMark = readings(withMarks(json, inner), members.length, mark)
      if (byMark.size === 0) return noMember
      return Effect.succeed(byMark.has(mark) ? byMark.get(mark) : byMark.values().next().value)
    },
    (value) => {
      for (const [at, { encode }] of members.entries()) {
        const written = encode(value)
        if (Option.isNone(written)) continue
        const json = written.value
        // `Any` writes `undefined` as nothing, which only an optional field may be.
        if (json === undefined && !SchemaAST.isOptional(union)) continue
        const earlier = readings(json, at)
        // Effect's codec refuses a form that fits two members of a `oneOf`.
        const isPlain = earlier.size === 0 && !isMarked(json) && union.options?.mode !== "oneOf"
        return Effect.succeed(
          isPlain ? json : withMarks(json, [nextMark(earlier, value), ...marksOf(json)])
        )
      }
      return noMember
    }
  )
}

const membersOf = (ast: AST): ReadonlyArray<AST> =>
  ast._tag === "Union" && ast.encoding === undefined ? ast.types.flatMap(membersOf) : [ast]

/** Whether a union of `schema` may need marks. A recursive schema is not searched, and may always. */
export const hasAmbiguity = memoize((schema: Schema.Top): boolean => {
  let found = false
  const visit = (ast: AST): AST => {
    if (ast.encoding !== undefined) return visit(ast.encoding.at(-1)!.to)
    found ||= ast._tag === "Suspend" || isAmbiguousUnion(ast)
    return found ? ast : mapChildren(ast, visit, identity)
  }
  visit(Schema.toCodecJson(schema).ast)
  return found
})

const isAmbiguousUnion = (ast: AST): ast is SchemaAST.Union => {
  const forms = membersOf(ast).map(SchemaAST.toEncoded)
  return forms.some((form, at) => forms.slice(0, at).some((other) => mayOverlap(form, other)))
}

/** False only if no JSON fits both. */
const mayOverlap = (a: AST, b: AST): boolean => {
  if (a._tag === "Union") return a.types.some((member) => mayOverlap(member, b))
  if (b._tag === "Union") return mayOverlap(b, a)
  if (a._tag === "Literal" && b._tag === "Literal") return a.literal === b.literal
  if (a._tag === "Objects" && b._tag === "Objects")
    return a.propertySignatures.every(({ name, type }) => {
      const other = b.propertySignatures.find((each) => each.name === name)?.type
      return other === undefined || SchemaAST.isOptional(type) || mayOverlap(type, other)
    })
  const [ofA, ofB] = [jsonTypeOf(a), jsonTypeOf(b)]
  return ofA === undefined || ofB === undefined || ofA === ofB
}

/** Undefined if it may have several. The struct without fields takes all but `null`. */
const jsonTypeOf = (ast: AST): string | undefined => {
  if (ast._tag === "Literal") return typeof ast.literal
  if (ast._tag === "Objects" && ast.propertySignatures.length + ast.indexSignatures.length === 0)
    return undefined
  return /^(String|Number|Boolean|Null|Arrays|Objects|Never)$/.test(ast._tag)
    ? ast._tag.toLowerCase()
    : undefined
}

/**
 * Makes a schema decode values that share nothing with each other (FN65).
 *
 * Effect's parser rebuilds structs, records, arrays and collections. It passes JSON, dates, bytes and class instances
 * through as they are. If a default or a transformation returns the same object twice, two callers would get that
 * object. So each such step copies its result, before a later step or a constructor can see it.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import * as SchemaGetter from "effect/SchemaGetter"
import * as SchemaTransformation from "effect/SchemaTransformation"
import { copierOf, copyThrough, hasOwnType, isPassedThrough } from "./copyDecoded.ts"
import { rewriteSchema } from "./rewriteSchema.ts"
import { withEncoding } from "../../base/effectInternals.ts"

type AST = SchemaAST.AST
type Link = SchemaAST.Link

/** Annotates the target of one of Distri's own transformations, whose results need no copy. */
export const alreadyUnshared = { "distri/unshared": true }

/** Returns `schema` itself if it needs no copies. */
export const unshared = <S extends Schema.Top>(schema: S): Schema.Codec<S["Type"], unknown> => {
  const rewritten = withCopies(schema)
  return (rewritten.ast === schema.ast ? schema : rewritten) as never
}

const withCopies = rewriteSchema((ast) => {
  const { encoding } = ast
  const links = encoding?.map((link, at) => {
    const target = at === 0 ? withEncoding(ast, undefined) : encoding[at - 1]!.to
    return mayShare(link, target) ? withCopy(link, target, encoding[at + 1]) : link
  })
  return links?.some((link, at) => link !== encoding![at]) ? withEncoding(ast, links) : ast
})

const isPassthrough = (link: Link) => link.transformation.decode === SchemaGetter.passthrough()

const mayShare = (link: Link, target: AST) =>
  !isPassthrough(link) &&
  target.annotations?.["distri/unshared"] !== true &&
  !constructs(link, target) &&
  isPassedThrough(target)

/** Whether a type is declared with this link's transformation, such as a class with its constructor. */
const constructs = ({ transformation }: Link, target: AST) =>
  target._tag === "Declaration" &&
  ["toCodec", "toCodecJson"].some((name) => {
    const linkOf = target.annotations?.[name]
    const parameters = target.typeParameters.map((each) => Schema.make(each))
    return typeof linkOf === "function" && linkOf(parameters)?.transformation === transformation
  })

/** `earlier` is the link that decodes before this one. */
const withCopy = (link: Link, target: AST, earlier: Link | undefined): Link => {
  const { to, transformation } = link
  const copy = copierOf(target)
  if (transformation._tag === "Middleware") {
    const decode: typeof transformation.decode = (input, options) =>
      Effect.mapEager(transformation.decode(input, options), Option.map(copy))
    return new SchemaAST.Link(
      to,
      new SchemaTransformation.Middleware(decode, transformation.encode)
    )
  }
  // A default stands for a sent or stored value, so it can be decoded as one. That copies a value of any type.
  const sent = earlier !== undefined && isPassthrough(earlier) ? earlier.to : to
  const copyDefault = (value: unknown) => {
    const decoded = hasOwnType(target) ? copyThrough(sent, value) : value
    return decoded === value ? copy(value) : decoded
  }
  const decode = SchemaGetter.transformOptionalEffect((input: Option.Option<unknown>, options) => {
    const given = Option.getOrUndefined(input)
    return Effect.mapEager(
      SchemaGetter.run(transformation.decode, input, options),
      Option.map((value) => {
        if (value === given) return value
        return given === undefined ? copyDefault(value) : copy(value)
      })
    )
  })
  return new SchemaAST.Link(
    to,
    new SchemaTransformation.Transformation(decode, transformation.encode)
  )
}

/**
 * Refuses stored work with a field that this release does not declare (WF135). A node that dropped a new `discount`
 * would store a wrong total for good. Its work waits instead, like all that the node cannot decode.
 */
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { type AST, toEncoded } from "effect/SchemaAST"
import * as SchemaIssue from "effect/SchemaIssue"
import * as SchemaParser from "effect/SchemaParser"
import { exactJson, fromFunctions } from "../codec/json/exactJson.ts"
import { withoutMarks } from "../codec/json/jsonMarks.ts"
import { findDropped, nameOfField } from "./unknownFields.ts"

const formDecoderOf = memoize((ast: AST) =>
  Schema.decodeUnknownOption(
    Schema.toEncoded(Schema.toCodecJson(Schema.make<Schema.Codec<unknown>>(ast)))
  )
)

/** Says why `decoded` does not stand for `json`, if `ast` has dropped a field of that. */
export const unknownFieldIssue = (ast: AST, json: unknown, decoded: unknown) => {
  const given = withoutMarks(json)
  if (findDropped(given, decoded) === undefined) return undefined
  // A transformation may have renamed the field, and a later member of a union may have it.
  const decodeForm = formDecoderOf(ast)
  if (Option.isSome(decodeForm(given, { onExcessProperty: "error" }))) return undefined
  const kept = Option.getOrElse(decodeForm(given), () => given)
  return issueAt(findDropped(given, kept))
}

const issueAt = (path: ReturnType<typeof findDropped>) =>
  path &&
  `the field "${nameOfField(path)}" is unknown. Finish the deploy that adds it, or, if you have removed it, declare it again as optional`

const isEmptyStruct = memoize((ast: AST) => {
  const form = toEncoded(ast)
  return (
    form._tag === "Objects" && form.propertySignatures.length + form.indexSignatures.length === 0
  )
})

/** A struct without fields passes its input through, so it drops no field, although its handler knows none. */
export const emptyPayloadIssue = (ast: AST, json: unknown) =>
  isEmptyStruct(ast) ? issueAt(findDropped(withoutMarks(json), {})) : undefined

const orIssue = (message: string | undefined, value: unknown) =>
  message ? Effect.fail(new SchemaIssue.InvalidValue({ message })) : Effect.succeed(value)

/** Like `exactJson`, but decoding fails at an unknown field. */
export const strictJson = (schema: { readonly ast: AST }) => strictOfAst(schema.ast)

const strictOfAst = memoize((ast: AST) => {
  const exact = exactJson({ ast })
  const decode = SchemaParser.decodeUnknownEffect(exact)
  return fromFunctions(
    (json) =>
      Effect.flatMapEager(decode(json), (value) =>
        orIssue(unknownFieldIssue(ast, json, value), value)
      ),
    SchemaParser.encodeUnknownEffect(exact)
  )
})

/** Like `strictJson`, for the input of work. A struct without fields refuses any field, also from its sender. */
export const strictPayload = ({ ast }: { readonly ast: AST }) =>
  isEmptyStruct(ast) ? emptyOfAst(ast) : strictOfAst(ast)

const emptyOfAst = memoize((ast: AST) => {
  const exact = exactJson({ ast })
  const check = (json: unknown) => orIssue(emptyPayloadIssue(ast, json), json)
  return fromFunctions(
    (json) => Effect.flatMapEager(check(json), SchemaParser.decodeUnknownEffect(exact)),
    (value) => Effect.flatMapEager(SchemaParser.encodeUnknownEffect(exact)(value), check)
  )
})

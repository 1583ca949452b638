/** Gives a new document the default of its `_id`, in place of a ULID (DB85). */
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import * as Predicate from "effect/Predicate"
import type { AST } from "effect/SchemaAST"
import { childOf, containersOf, defaultOf, fieldsOf, hasDefault } from "../schema/schemaDefaults.ts"

export const hasDefaultId = memoize((ast: AST): boolean =>
  containersOf(ast).some((member) =>
    fieldsOf(member).some(({ name, type }) => name === "_id" && hasDefault(type))
  )
)

/**
 * The `newId` of a write that may add a document. The literals in `fields` choose among the members of a union.
 * Undefined if the write gets a ULID. An empty default is no id, and only stands in for one.
 */
export const defaultIdOf = (ast: AST, fields: object): Effect.Effect<string | undefined> => {
  const member = containersOf(ast).find((each) =>
    fieldsOf(each).every(
      ({ name, type }) =>
        type._tag !== "Literal" ||
        !Predicate.hasProperty(fields, name) ||
        fields[name] === type.literal
    )
  )
  const field = member && childOf(member, "_id")
  return field === undefined
    ? Effect.undefined
    : Effect.map(defaultOf(field, true), (id) => (Predicate.isString(id) && id) || undefined)
}

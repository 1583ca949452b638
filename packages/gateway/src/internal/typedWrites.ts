/**
 * Checks the writes of users against a collection's schema, for HTTP and WebSocket alike (GW3). The typed API
 * leaves part of that to the compiler.
 */
import type * as Collection from "@distri/core/database/Collection"
import { InvalidDocument } from "@distri/store/command/Refusal"
import { isFields } from "@distri/store/value/Compare"
import type { Fields } from "@distri/store/value/Value"
import * as Effect from "effect/Effect"
import * as Record from "effect/Record"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import { typesAt, typesOf } from "./storedTypes.ts"

/** The schema of a document to add: `_id`, and the fields that have a constructor default, are optional. */
export const newDocumentSchema = (schema: Schema.Top): Schema.Top => {
  const { fields, members } = schema as {
    readonly fields?: Record<string, Schema.Top>
    readonly members?: ReadonlyArray<Schema.Top>
  }
  if (members !== undefined) return Schema.Union(members.map(newDocumentSchema))
  if (fields === undefined) return schema
  return Schema.Struct(
    Record.map(fields, (field, name) =>
      name === "_id" || field.ast.context?.constructorDefault ? Schema.optionalKey(field) : field
    )
  )
}

/** A field that the schema does not declare is an error, since dropping it would lose data. */
export const strictDecoder = <A>(schema: Schema.Top) => {
  const decode = Schema.decodeUnknownEffect(schema as Schema.Codec<A, unknown>, {
    onExcessProperty: "error"
  })
  return (stored: unknown) =>
    Effect.mapError(
      decode(stored),
      ({ message }) => new InvalidDocument({ path: "", issue: message })
    )
}

/** Returns a check that an update touches only declared fields, and removes only optional ones. */
export const pathChecker = ({ document }: Collection.Any) => {
  const types = typesOf(document)
  const isRequired = (path: string) => {
    const dot = path.lastIndexOf(".")
    const parents = (dot < 0 ? types : typesAt(types, path.slice(0, dot))).filter(
      SchemaAST.isObjects
    )
    const requires = ({ propertySignatures }: SchemaAST.Objects) =>
      propertySignatures.some(
        ({ name, type }) => name === path.slice(dot + 1) && !SchemaAST.isOptional(type)
      )
    return parents.length > 0 && parents.every(requires)
  }
  return (update: Fields): Effect.Effect<void, InvalidDocument> => {
    const { if: _, unset = [], ...operators } = update
    const removed = unset as ReadonlyArray<string>
    const paths = Object.values(operators).filter(isFields).flatMap(Object.keys)
    const unknown = [...paths, ...removed].find((path) => typesAt(types, path).length === 0)
    const path = unknown ?? removed.find(isRequired)
    const issue =
      unknown === undefined ? "the schema requires this field" : "the schema has no such field"
    return path === undefined ? Effect.void : Effect.fail(new InvalidDocument({ path, issue }))
  }
}

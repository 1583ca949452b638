/**
 * Checks the writes of users against a collection's schema, for HTTP and WebSocket alike (GW3). The typed API
 * leaves some of these checks to the compiler, so input from the network needs them at run time.
 */
import type * as Collection from "@distri/core/database/Collection"
import { operatorNames, type Operators } from "@distri/store/command/Command"
import { InvalidDocument } from "@distri/store/command/Refusal"
import { isObject } from "@distri/store/value/Compare"
import type { Value } from "@distri/store/value/Value"
import * as Effect from "effect/Effect"
import * as Record from "effect/Record"
import * as Schema from "effect/Schema"
import { type Types, typesAt, typesOf } from "./storedTypes.ts"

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

/** Returns a decoder that rejects undeclared fields, since dropping them would lose data. */
export const strictDecoder = <A>(schema: Schema.Top) => {
  const decode = Schema.decodeUnknownEffect(schema as Schema.Codec<A, unknown>, {
    onExcessProperty: "error"
  })
  return (input: unknown) =>
    Effect.mapError(
      decode(input),
      ({ message }) => new InvalidDocument({ path: "", issue: message })
    )
}

/** Returns a check that an update writes only fields that the schema declares. It ignores `unset`. */
export const fieldChecker = ({ document }: Collection.Any) => {
  const types = typesOf(document)
  return (update: Operators): Effect.Effect<void, InvalidDocument> => {
    const operands = operatorNames.flatMap((name): ReadonlyArray<Value> => {
      // `rename` and `currentDate` hold no field values, so `null` stands in at each path that they write.
      if (name === "rename")
        return Object.values(update.rename ?? {}).map((to) => ({ [String(to)]: null }))
      if (name === "currentDate") return [Record.map(update.currentDate ?? {}, () => null)]
      return [update[name] ?? null]
    })
    const [path] = undeclaredPaths(operands, types)
    return path === undefined
      ? Effect.void
      : Effect.fail(new InvalidDocument({ path, issue: "the schema has no such field" }))
  }
}

/**
 * The paths in a filter, or in the operand of an update, that the schema does not declare: at most one for
 * each top-level key. `types` are the types that the schema allows for `value`.
 */
export const undeclaredPaths = (value: Value, types: Types): ReadonlyArray<string> => {
  if (Array.isArray(value)) return value.flatMap((item: Value) => undeclaredPaths(item, types))
  if (!isObject(value)) return []
  return Object.entries(value).flatMap(([name, member]) => {
    // An operator, such as `$in`, applies to the same value.
    const memberTypes = name.startsWith("$") ? types : typesAt(types, name)
    return memberTypes.length === 0
      ? [name]
      : undeclaredPaths(member, memberTypes)
          .slice(0, 1)
          .map((path) => `${name}.${path}`)
  })
}

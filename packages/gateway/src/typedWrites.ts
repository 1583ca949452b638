/** Decodes the documents of users. The typed API leaves some of these checks to the compiler. */
import { withIsoDates } from "@distri/rpc/codec/json/isoDates"
import { InvalidDocument } from "@distri/store/command/Refusal"
import { unshared } from "@distri/rpc/codec/values/unshared"
import * as Effect from "effect/Effect"
import * as Record from "effect/Record"
import * as Schema from "effect/Schema"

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
  const decode = Schema.decodeUnknownEffect(
    withIsoDates(unshared(schema)) as Schema.Codec<A, unknown>,
    {
      onExcessProperty: "error"
    }
  )
  return (input: unknown) =>
    Effect.mapError(
      decode(input),
      ({ message }) => new InvalidDocument({ path: "", issue: message })
    )
}

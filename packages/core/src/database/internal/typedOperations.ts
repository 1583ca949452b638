/**
 * Builds the operations of `@distri/store` for a typed collection's writes, validated and encoded with its
 * schema.
 */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type { UpdateDocument } from "@distri/store/command/Command"
import type { InvalidDocument } from "@distri/store/command/Refusal"
import { update as applyUpdate } from "@distri/store/update/Update"
import type { Fields } from "@distri/store/value/Value"
import type { DocumentSchema } from "../Collection.ts"
import type { Operations, UpdateOptions } from "../CollectionClient.ts"
import { toInvalidDocument, type DocumentCodec } from "./documentCodec.ts"
import * as ReplaceDocument from "./replaceDocument.ts"
import { difference, type DeclaredFields, schemaAt } from "./schemaFields.ts"

export const make = <S extends DocumentSchema>(
  collection: string,
  schema: S,
  codec: DocumentCodec<S["Type"]>,
  declaredFields: DeclaredFields | undefined
): Operations<S> => {
  const add: Operations<S>["add"] = (document) =>
    Effect.map(codec.encodeNew(document), (fields) => ({
      _tag: "AddDocument",
      collection,
      document: fields
    }))

  const update = Effect.fnUntraced(function* (
    id: string,
    changes: Parameters<Operations<S>["update"]>[1],
    options?: UpdateOptions
  ) {
    const { inc, set, unset } = changes as unknown as UntypedChanges
    for (const path in set) yield* checkField(schema, path, set[path])
    const operation: typeof UpdateDocument.Type = {
      _tag: "UpdateDocument",
      collection,
      id,
      ...(set === undefined ? {} : { set }),
      ...(unset === undefined ? {} : { unset }),
      ...(inc === undefined ? {} : { inc }),
      ...omitUndefinedOptions(options)
    }
    if (options?.upsert === true) {
      // An upsert may add a document, so validate the document that it would add.
      const upserted = applyUpdate({ _id: id }, operation)
      // If the update fails here, leave it to the store to reject it with the full error.
      if (upserted._tag === "Updated") yield* codec.check(upserted.document)
    }
    return operation
  })

  const replace: Operations<S>["replace"] = (document, options) =>
    Effect.map(codec.encode(document), (encoded) => {
      const changes = declaredFields === undefined ? undefined : difference(declaredFields, encoded)
      return ReplaceDocument.operation(collection, encoded, changes, options)
    })

  return {
    add,
    update,
    replace,
    delete: (id, options) =>
      Effect.succeed({ _tag: "DeleteDocument", collection, id, ...omitUndefinedOptions(options) }),
    deleteAll: (filter, options) =>
      Effect.succeed({
        _tag: "DeleteDocuments",
        collection,
        filter: asFields(filter),
        ...(options?.limit === undefined ? {} : { limit: options.limit })
      })
  }
}

// TypeScript cannot compare the path types of a generic schema, so the cast goes through `unknown`.
const asFields = (filter: unknown) => filter as Fields

interface UntypedChanges {
  readonly set?: Fields
  readonly unset?: ReadonlyArray<string>
  readonly inc?: Fields
}

const omitUndefinedOptions = ({ ifRev, upsert }: UpdateOptions = {}) => ({
  ...(ifRev === undefined ? {} : { ifRev }),
  ...(upsert === undefined ? {} : { upsert })
})

const checkField = (
  schema: DocumentSchema,
  path: string,
  value: unknown
): Effect.Effect<unknown, InvalidDocument> => {
  const field = schemaAt(schema.ast, path)
  return field === undefined
    ? Effect.void
    : Effect.mapError(Schema.decodeUnknownEffect(field)(value), ({ issue }) =>
        toInvalidDocument(issue, path)
      )
}

/**
 * Implements a typed collection's updates, replacements and deletes. Each builds its operation with the
 * schema, executes it on the untyped `Documents`, and decodes the documents that it returns.
 */
import * as Effect from "effect/Effect"
import type { UserOperation } from "@distri/store/command/Command"
import type { InvalidDocument } from "@distri/store/command/Refusal"
import type { Written } from "@distri/store/command/Result"
import type { Definition, DocumentSchema } from "../Collection.ts"
import type { CollectionWrites } from "../CollectionWrites.ts"
import type { Documents, WriteOptions } from "../../protocol/Documents.ts"
import type { DocumentCodec } from "./documentCodec.ts"
import * as ReplaceDocument from "./replaceDocument.ts"
import { declaredFieldsOf } from "./schemaFields.ts"
import * as TypedOperations from "./typedOperations.ts"
import { dieWith, failWith, guard, ofAdd, ofCollection, ofOperations } from "./writeOptions.ts"

const guardWrites = guard("", ofCollection, failWith)
const guardOperations = guard("operations.", { ...ofOperations, ...ofAdd }, dieWith)

export const make = <S extends DocumentSchema, E>(
  documents: Documents<E>,
  definition: Definition<S>,
  codec: DocumentCodec<S["Type"]>
): CollectionWrites<S, E> => {
  const { collection, document: schema } = definition
  const operations = TypedOperations.make(definition, codec)
  const replace = ReplaceDocument.make(documents, collection, declaredFieldsOf(schema.ast))

  const execute = (
    operation: Effect.Effect<UserOperation, InvalidDocument>,
    { idempotencyKey, timeout }: WriteOptions = {}
  ) =>
    Effect.flatMap(operation, (encoded) => documents.execute(encoded, { idempotencyKey, timeout }))

  // A result has `found` only if the write had the option `returning`.
  const withDecodedDocuments = (written: Written) =>
    written.found === undefined
      ? Effect.succeed<unknown>(written)
      : Effect.map(Effect.forEach(written.found, codec.decode), (found) => ({
          ...written,
          found,
          document: found[0]?.document
        }))
  // TypeScript cannot resolve the result type, which depends on that option.
  const decodeResult = <E2>(result: Effect.Effect<Written, E2>) =>
    Effect.flatMap(result, withDecodedDocuments) as never
  const write = (...args: Parameters<typeof execute>) => decodeResult(execute(...args))
  /** Like `write`, but returns only the affected document, as an `Option`. */
  const findAndModify = (...args: Parameters<typeof execute>) =>
    Effect.flatMap(execute(...args), ({ found }) =>
      found?.[0] === undefined ? Effect.succeedNone : codec.decodeSome(found[0])
    )

  return guardWrites<CollectionWrites<S, E>>({
    update: (id, changes, options) => write(operations.update(id, changes, options), options),
    updateOne: (filter, changes, options) =>
      write(operations.updateOne(filter, changes, options), options),
    updateAll: (filter, changes, options) =>
      write(operations.updateAll(filter, changes, options), options),
    findOneAndUpdate: (filter, changes, { returning = "before", ...options } = {}) =>
      findAndModify(operations.updateOne(filter, changes, { ...options, returning }), options),
    replace: (document, options) =>
      decodeResult(Effect.flatMap(codec.encode(document), (encoded) => replace(encoded, options))),
    delete: (id, options) => write(operations.delete(id, options), options),
    deleteOne: (filter, options) => write(operations.deleteOne(filter, options), options),
    deleteAll: (filter, options) => write(operations.deleteAll(filter, options), options),
    findOneAndDelete: (filter, options) =>
      findAndModify(operations.deleteOne(filter, { ...options, returning: "before" }), options),
    operations: guardOperations(operations)
  })
}

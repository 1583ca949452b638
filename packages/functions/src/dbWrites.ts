/** Implements the writes of `db`. Apart from `DbWrite.ts`, which a page loads with a topic. */
import * as Effect from "effect/Effect"
import * as SchemaAST from "effect/SchemaAST"
import { date } from "@distri/store/value/Compare"
import { copy } from "@distri/store/value/Copy"
import type { Fields } from "@distri/store/value/Value"
import type { Any, DocumentSchema } from "@distri/database/collection/schema/Definition"
import { hasDefaultInside } from "@distri/database/collection/schema/schemaDefaults"
import { type DocumentCodec, placeholderId } from "@distri/database/collection/schema/documentCodec"
import * as TypedOperations from "@distri/database/collection/typedOperations"
import {
  dieWith,
  guard,
  ofAdd,
  ofMutation,
  ofOperations,
  type Tables
} from "@distri/database/collection/writeOptions"
import type { Found } from "@distri/database/protocol/Documents"
import { type Copier, isPlain, plainCopier } from "@distri/rpc/codec/values/plainCopier"
import { decodeOrDie } from "./DbRead.ts"
import {
  type DbError,
  type DbOperation,
  DbWrite,
  type DbWrites,
  type DbWritten
} from "./DbWrite.ts"

/** A write with `returning` has `found`. */
export type Returned = Partial<DbWritten> & { readonly found?: ReadonlyArray<Found> }

const guardWrites = guard(
  "a mutation's ",
  {
    ...({
      ...ofMutation,
      findOneAndUpdate: ofOperations.updateOne,
      findOneAndDelete: ofMutation.deleteOne
    } satisfies Tables<Omit<DbWrites<DocumentSchema>, "add" | "addAll">>),
    ...ofAdd,
    addAll: {}
  },
  dieWith
)

/** Converts the strings that `operation` stores to the spelling in which the collection's owner looks them up (AC46). */
const respelled = (definition: Any, operation: DbOperation): DbOperation => {
  const { lookupSpellings } = definition
  if (lookupSpellings === undefined) return operation
  const result: Record<string, any> = { ...operation }
  if (operation._tag === "Batch")
    result["operations"] = operation.operations.map((each) => respelled(definition, each))
  const parts = ["document", "replace", "set", "setOnInsert"]
  for (const part of result["upsert"] ? [...parts, "filter"] : parts)
    for (const [name, spell] of Object.entries(lookupSpellings)) {
      const given = result[part]?.[name]
      const text = typeof given === "string" && spell(given)
      if (typeof text === "string") result[part] = { ...result[part], [name]: text }
    }
  return result as DbOperation
}

const copierOf = (ast: SchemaAST.AST) => plainCopier(ast, (it) => date(it.getTime()))

/** For a plain schema, one generated function does the work of its constructor and its encoder, and makes a copy. */
const copierOfNew = ({ ast }: DocumentSchema): Copier => {
  if (hasDefaultInside(ast) || !isPlain(ast)) return () => undefined
  const fields = ast._tag === "Objects" ? ast.propertySignatures : []
  const id = fields.find(({ name }) => name === "_id")
  const withId = copierOf(ast)
  if (!id || copierOf(id.type)(placeholderId) === undefined) return withId
  const withoutId = copierOf(
    new SchemaAST.Objects(
      fields.filter((each) => each !== id),
      []
    )
  )
  return (document) => (Object(document)._id === undefined ? withoutId : withId)(document)
}

export const makeWrites = (
  definition: Any,
  codec: DocumentCodec<DocumentSchema["Type"]>
): DbWrites<DocumentSchema> => {
  const operations = TypedOperations.make(definition, codec)
  // The casts to `never` narrow the result and the errors to those that the operation can have.
  const execute = (operation: DbOperation) =>
    DbWrite.use((write) => write(definition, respelled(definition, operation)))
  const write = (build: Effect.Effect<DbOperation, unknown>) =>
    Effect.flatMapEager(Effect.catchEager(build, Effect.die), execute)
  const update =
    (method: "update" | "updateOne" | "updateAll") =>
    (target: unknown, changes: object, options?: object) =>
      write(operations[method](target as never, changes, options))
  const other =
    (method: "replace" | "delete" | "deleteOne" | "deleteAll") =>
    (target: unknown, options?: object) =>
      write(operations[method](target as never, options))
  const [updateById, replace, deleteById] = [update("update"), other("replace"), other("delete")]
  const first = (writing: Effect.Effect<Returned, DbError, DbWrite>) =>
    Effect.flatMap(writing, ({ found }) =>
      found?.[0] === undefined ? Effect.succeedNone : Effect.asSome(decodeOrDie(codec, found[0]))
    ) as never

  const copyPlain = copierOfNew(definition.document)
  const add = (document: object) =>
    DbWrite.use((inTransaction) => {
      const plain = copyPlain(document) as Fields | undefined
      if (plain === undefined) return write(operations.add(document as never))
      const operation = {
        _tag: "AddDocument",
        collection: definition.collection,
        document: plain
      } as const
      return inTransaction(definition, respelled(definition, operation), /* isCopy */ true)
    })

  return guardWrites<DbWrites<DocumentSchema>>({
    add: (document) => Effect.map(add(document), ({ id }) => id) as never,
    addAll: (documents) => {
      // An iterator may go on to change what it has yielded.
      const all = Array.from(documents, copy)
      const batch = Effect.map(Effect.forEach(all, operations.add), (adds): DbOperation => ({
        _tag: "Batch",
        operations: adds
      }))
      return Effect.as(write(batch), all.length) as never
    },
    update: (...args) => Effect.asVoid(updateById(...args)),
    updateOne: update("updateOne") as never,
    updateAll: update("updateAll") as never,
    findOneAndUpdate: (filter, changes, options) =>
      first(
        update("updateOne")(filter, changes, {
          ...options,
          returning: options?.returning ?? "before"
        })
      ),
    findOneAndDelete: (filter, options) =>
      first(other("deleteOne")(filter, { ...options, returning: "before" })),
    replace: (...args) => Effect.asVoid(replace(...args)),
    delete: (...args) => Effect.asVoid(deleteById(...args)) as never,
    deleteOne: other("deleteOne") as never,
    deleteAll: other("deleteAll") as never
  })
}

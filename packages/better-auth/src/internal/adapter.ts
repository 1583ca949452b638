/** better-auth's database adapter. Each of its methods is one step on the `Store`, and so atomic (AC20). */
import { DbRead } from "@distri/core/functions/DbRead"
import { type DbError, type DbOperation, DbWrite } from "@distri/core/functions/DbWrite"
import type { Fields } from "@distri/store/value/Value"
import type { BetterAuthOptions } from "better-auth"
import {
  type CleanedWhere,
  createAdapterFactory,
  type CustomAdapter,
  type DBAdapter,
  type ModelTarget
} from "better-auth/adapters"
import * as Effect from "effect/Effect"
import * as Record from "effect/Record"
import { filterOf, find } from "./filters.ts"
import { keyOf, type Model, type Models, toDocument, toRow } from "./models.ts"
import type { Store } from "./store.ts"

export const make = (store: Store, models: Models, options: BetterAuthOptions): DBAdapter =>
  createAdapterFactory({
    config: {
      adapterId: "distri",
      supportsArrays: true,
      // It stays text, because the keys of a document cannot have a dot.
      supportsJSON: false,
      supportsNumericIds: false,
      transaction: (body) => store.transaction((inner) => body(make(inner, models, options)))
    },
    adapter: () => methodsOf(store, models)
  })(options)

type Target = ModelTarget & { readonly where?: Array<CleanedWhere> | undefined }
type Body<T> = (
  model: Model,
  filter: Fields,
  input: T
) => Effect.Effect<unknown, unknown, DbRead | DbWrite>

const methodsOf = ({ read, write }: Store, models: Models): CustomAdapter => {
  const step =
    <T extends Target>(run: Store["write"], body: Body<T>) =>
    (input: T) => {
      const model = models[input.modelKey ?? input.model]!
      const effect = Effect.flatMap(filterOf(model, input.where), (filter) =>
        body(model, filter, input)
      )
      return run(effect) as Promise<never>
    }
  const deleteAll: Body<Target> = (model, filter) =>
    Effect.flatMap(find(model, { filter }), (found) => remove(models, model, found))
  const deleteOne: Body<Target> = Effect.fnUntraced(function* (model, filter) {
    const found = yield* find(model, { filter, limit: 1 })
    yield* remove(models, model, found)
    return firstRow(model, found)
  })
  return {
    findOne: step(read, findOne),
    findMany: step(read, findMany),
    count: step(read, ({ definition }, filter) =>
      DbRead.use(({ count }) =>
        count(definition, { collection: definition.collection, filter, count: true })
      )
    ),
    create: step(write, (model, _, { data }) => {
      const document = toDocument(model, data)
      const adding = execute(model, { _tag: "AddDocument", document })
      return Effect.map(adding, ({ id }) => toRow(model, { ...document, _id: id! }))
    }),
    update: step(write, (model, filter, { update }) => updateOne(model, filter, update)),
    incrementOne: step(write, (model, filter, { increment, set }) =>
      updateOne(model, filter, set ?? {}, increment)
    ),
    updateMany: step(write, (model, filter, { update }) =>
      updateAll(model, filter, toDocument(model, update))
    ),
    consumeOne: step(write, deleteOne),
    // Without a condition, it must not delete just any.
    delete: async (input) => void (input.where.length > 0 && (await step(write, deleteAll)(input))),
    deleteMany: step(write, deleteAll)
  }
}

const firstRow = (model: Model, [first]: ReadonlyArray<Fields>) =>
  first ? toRow(model, first) : null

const findOne = (model: Model, filter: Fields) =>
  Effect.map(find(model, { filter, limit: 1 }), (found) => firstRow(model, found))

const findMany: Body<Parameters<CustomAdapter["findMany"]>[0]> = Effect.fnUntraced(function* (
  model,
  filter,
  { limit, offset = 0, select = [], sortBy }
) {
  if (limit === 0) return []
  const order = sortBy && {
    sort: [[keyOf(model, sortBy.field), sortBy.direction === "desc" ? -1 : 1] as const]
  }
  const found = yield* find(model, { filter, limit, skip: offset, ...order })
  const keys = select.map((column) => keyOf(model, column))
  const isSelected = (_: unknown, column: string) =>
    keys.length === 0 || keys.includes(keyOf(model, column))
  return found.map((document) => Record.filter(toRow(model, document), isSelected))
})

const execute = ({ definition }: Model, operation: Pick<DbOperation, "_tag"> & Fields) =>
  DbWrite.use((write) =>
    write(definition, { ...operation, collection: definition.collection } as DbOperation)
  )

const updateOne = Effect.fnUntraced(function* (
  model: Model,
  filter: Fields,
  changes: unknown,
  increments: Record<string, number> = {}
) {
  const [before] = yield* find(model, { filter, limit: 1 })
  if (before === undefined) return null
  const row = toRow(model, before)
  const sums = Record.map(increments, (amount, column) => Number(row[column]) + amount)
  const { _id, ...set } = { ...toDocument(model, changes), ...toDocument(model, sums) }
  if (!Record.isEmptyRecord(set))
    yield* execute(model, { _tag: "UpdateDocument", id: before["_id"]!, set })
  return toRow(model, { ...before, ...set })
})

const updateAll = (model: Model, filter: Fields, set: Fields) =>
  Effect.map(execute(model, { _tag: "UpdateDocuments", filter, set }), ({ matched }) => matched)

/** better-auth leaves it to foreign keys that a user's memberships and second factors go with the user. */
const remove = Effect.fnUntraced(function* (
  models: Models,
  model: Model,
  documents: ReadonlyArray<Fields>
): Effect.fn.Return<number, DbError | Error, DbRead | DbWrite> {
  if (documents.length === 0) return 0
  const among = (column: string) => ({
    $in: documents.flatMap((document) => document[keyOf(model, column)] ?? [])
  })
  yield* execute(model, { _tag: "DeleteDocuments", filter: { _id: among("id") } })
  for (const other of Object.values(models))
    for (const [key, { references }] of Object.entries(other.fields)) {
      if (references?.model !== model.name) continue
      const { field, onDelete = "cascade" } = references
      const filter = { [key]: among(field) }
      const found = yield* find(other, { filter })
      if (found.length === 0) continue
      if (onDelete === "cascade") yield* remove(models, other, found)
      else if (onDelete === "set null") yield* updateAll(other, filter, { [key]: null })
      else
        return yield* Effect.fail(
          new Error(`${other.name}.${key} refers to this ${model.name}; delete that first`)
        )
    }
  return documents.length
})

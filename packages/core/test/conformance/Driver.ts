/**
 * Translates the operations of a MongoDB driver for `crud.ts`. Each becomes exactly one call of a client:
 * nothing is found first and changed afterwards.
 */
import type { UserOperation } from "@distri/store/command/Command"
import type { Fields, Value } from "@distri/store/value/Value"
import * as Effect from "effect/Effect"
import type { Client } from "../../src/Client.ts"

/** The database refused an operation. */
export class Refusal extends Error {
  /** The counts of the operations that succeeded. */
  readonly done: Counts
  constructor(message: string, done = noCounts()) {
    super(message)
    this.done = done
  }
}

export const noCounts = () => ({
  insertedCount: 0,
  matchedCount: 0,
  modifiedCount: 0,
  deletedCount: 0,
  upsertedCount: 0,
  insertedIds: {} as Record<string, Value>,
  upsertedIds: {} as Record<string, Value>
})
export type Counts = ReturnType<typeof noCounts>

/** The arguments of an operation in a test file. */
export type Arguments = Record<string, any>

const run = <A>(call: Effect.Effect<A, Error>) =>
  Effect.runPromise(Effect.mapError(call, (error) => new Refusal(String(error))))

export const makeDriver = ({ documents }: Client["Service"], collection: string) => {
  const execute = (_tag: UserOperation["_tag"], fields: object = {}) =>
    run(documents.execute({ _tag, collection, ...fields } as never))

  /** `updateOne`, `replaceOne`, `deleteMany`, `findOneAndUpdate` and the like. */
  const writeByFilter = (name: string, args: Arguments, returning?: string) => {
    const selection = { ...queryOf(args), limit: name.endsWith("Many") ? undefined : 1, returning }
    return /delete/i.test(name)
      ? execute("DeleteDocuments", selection)
      : execute("UpdateDocuments", { ...selection, ...changesOf(args), upsert: args["upsert"] })
  }

  /** MongoDB's bulk writes are not atomic, so each request is a call of its own. */
  const bulkWrite = async (requests: ReadonlyArray<Arguments>, ordered = true) => {
    const counts = noCounts()
    let refusal: Refusal | undefined
    for (const [at, request] of requests.entries()) {
      const [name, args] = Object.entries(request)[0]!
      try {
        const { id, matched, modified } = await (name === "insertOne"
          ? execute("AddDocument", { document: args.document })
          : writeByFilter(name, args))
        if (name.startsWith("delete")) counts.deletedCount += modified
        else if (modified > matched) {
          const kind = name === "insertOne" ? "inserted" : "upserted"
          counts[`${kind}Count`] += 1
          counts[`${kind}Ids`][at] = id!
        } else {
          counts.matchedCount += matched
          counts.modifiedCount += modified
        }
      } catch (error) {
        if (!(error instanceof Refusal)) throw error
        refusal = new Refusal(error.message, counts)
        if (ordered) break
      }
    }
    if (refusal !== undefined) throw refusal
    return counts
  }

  const find = async (args: Arguments) => {
    const window = { limit: Math.abs(args["limit"] || 1000), skip: args["skip"] }
    const { found } = await run(documents.read({ collection, ...queryOf(args) }, window))
    return found.map(({ document }) => project(document, args))
  }

  const perform = async (name: string, args: Arguments): Promise<unknown> => {
    switch (name) {
      case "find":
        return find(args)
      case "findOne":
        return (await find({ ...args, limit: 1 }))[0] ?? null
      case "count":
      case "countDocuments":
      case "estimatedDocumentCount":
        return run(documents.count(collection, args["filter"]))
      case "distinct":
        return run(documents.distinct(collection, args["fieldName"], args["filter"]))
      case "insertMany":
        return bulkWrite(
          args["documents"].map((document: Fields) => ({ insertOne: { document } })),
          args["ordered"]
        )
      case "bulkWrite":
        return bulkWrite(args["requests"], args["ordered"])
      case "findOneAndDelete":
      case "findOneAndReplace":
      case "findOneAndUpdate": {
        const { found } = await writeByFilter(
          name,
          args,
          args["returnDocument"]?.toLowerCase() ?? "before"
        )
        return found!.map(({ document }) => project(document, args))[0] ?? null
      }
      default: {
        const counts = await bulkWrite([{ [name]: args }])
        return { ...counts, insertedId: counts.insertedIds[0], upsertedId: counts.upsertedIds[0] }
      }
    }
  }
  return { create: () => execute("CreateCollection"), perform }
}

const queryOf = ({ filter = {}, sort = {} }: Arguments) => ({
  filter,
  sort: Object.entries<1 | -1>(sort)
})

/** `{ $inc: ... }` becomes `{ inc: ... }`. The database refuses what is no operator. */
const changesOf = ({ replacement, update }: Arguments) =>
  update === undefined
    ? { replace: replacement }
    : Object.fromEntries(
        Object.entries<Fields>(update).map(([name, operands]) => [
          name.replace("$", ""),
          name === "$unset" ? Object.keys(operands) : operands
        ])
      )

/** A write returns whole documents, and the tests' projections leave out `_id`, which Distri's never do. */
const project = (document: Fields, { projection }: Arguments): Fields =>
  projection === undefined
    ? document
    : Object.fromEntries(
        Object.entries(document).filter(([field]) => projection[field] ?? field === "_id")
      )

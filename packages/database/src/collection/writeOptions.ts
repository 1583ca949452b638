/**
 * Checks the arguments of writes. Every unknown name is refused: it may be a guard or a change that the caller
 * relies on (OP1).
 */
import * as Effect from "effect/Effect"
import * as Command from "@distri/store/command/Command"
import { BatchRefused, InvalidCommand } from "@distri/store/command/Refusal"
import * as Options from "@distri/rpc/base/Options"
import type { DocumentSchema } from "./schema/Definition.ts"
import type { CollectionWrites, Operations } from "./CollectionClient.ts"
import type { WriteOptions } from "../protocol/Documents.ts"
import type { TransactionCollection } from "./Transaction.ts"
import type { Changes } from "./TypedUpdate.ts"

type Method = (...args: any) => unknown
/** For each method, the table of its options, which are its last argument. */
export type Tables<Methods> = {
  readonly [Name in keyof Methods]: Methods[Name] extends Method
    ? Options.Table<NonNullable<Last<Required<Parameters<Methods[Name]>>>>>
    : never
}
type Last<Arguments> = Arguments extends readonly [...unknown[], infer A] ? A : never

const synonyms = {
  where: "if",
  condition: "if",
  rev: "ifRev",
  revision: "ifRev",
  ifMatch: "ifRev",
  orderBy: "sort",
  returnDocument: "returning",
  key: "idempotencyKey"
}

const settingsFor = (table: object): Options.Settings => ({
  synonyms: Object.fromEntries(Object.entries(synonyms).filter(([, meant]) => meant in table))
})

const operators: Options.Table<Changes<{}>> = {
  set: true,
  setOnInsert: true,
  unset: true,
  inc: true,
  mul: true,
  min: true,
  max: true,
  rename: true,
  currentDate: true,
  push: true,
  addToSet: true,
  pull: true,
  pop: true
} satisfies Options.FlatTable<Command.Operators>

const ifRev = Options.nonNegative
const upsert = Options.boolean
const returning = Options.oneOf("before", "after")
const returningBefore = Options.oneOf("before")
const selection = { sort: true, due: Options.text } as const
const limit = Options.nonNegative
const sending: Options.Table<WriteOptions> = { idempotencyKey: true, timeout: Options.duration }

/** A collection's `add` has options, but not that of `db`, `tx` or `operations`. */
export const ofAdd = { add: {} }

/** The options of the writes in a mutation, which return no documents. */
export const ofMutation = {
  update: { if: true, upsert },
  updateOne: { ...selection, upsert },
  updateAll: { ...selection, limit, upsert },
  replace: { if: true, upsert },
  delete: { if: true },
  deleteOne: selection,
  deleteAll: { ...selection, limit }
} as const

export const ofOperations: Tables<Omit<Operations<DocumentSchema>, "add">> = {
  update: { ...ofMutation.update, ifRev, returning },
  updateOne: { ...ofMutation.updateOne, returning },
  updateAll: { ...ofMutation.updateAll, cursor: Options.text, returning },
  replace: { ...ofMutation.replace, ifRev, returning },
  delete: { ...ofMutation.delete, ifRev, returning: returningBefore },
  deleteOne: { ...ofMutation.deleteOne, returning: returningBefore },
  deleteAll: { ...ofMutation.deleteAll, returning: returningBefore }
}

/** Not in the types of a transaction, which reads no revisions, but enforced there too. */
const byRevision = { ifRev }

export const ofTransaction: Tables<
  Pick<TransactionCollection<DocumentSchema>, "update" | "replace" | "delete">
> = {
  update: { ...ofMutation.update, ...byRevision },
  replace: { ...ofMutation.replace, ...byRevision },
  delete: { ...ofMutation.delete, ...byRevision }
}

/** A program may build one precondition for all its writes by id. */
const mustExist = { upsert: (value: unknown) => value === false || "false in a delete" }
const updateOne = { ...ofOperations.updateOne, ...sending }
const deleteOne = { ...ofOperations.deleteOne, ...sending }

export const ofCollection: Tables<Omit<CollectionWrites<DocumentSchema, never>, "operations">> = {
  update: { ...ofOperations.update, ...sending },
  updateOne,
  updateAll: { ...ofOperations.updateAll, ...sending },
  findOneAndUpdate: updateOne,
  replace: { ...ofOperations.replace, ...sending },
  delete: { ...ofOperations.delete, ...sending, ...mustExist },
  deleteOne,
  deleteAll: { ...ofOperations.deleteAll, ...sending },
  findOneAndDelete: deleteOne
}

/** An update takes its target, changes and options. Any other write takes its target and options. */
const finderOf = (place: string, table: Options.Table<{}>) => {
  const settings = settingsFor(table)
  if (!/update/i.test(place)) {
    const findIssue = Options.issueFinder(place, table, settings)
    return (options: unknown) => findIssue(options)
  }
  const findInChanges = Options.issueFinder(place, operators, {
    noun: "operator",
    synonyms: { increment: "inc", multiply: "mul" },
    sibling: { table, position: "the options, the third argument" }
  })
  const findInOptions = Options.issueFinder(place, table, {
    ...settings,
    sibling: { table: operators, position: "the changes, the second argument" }
  })
  // As a third argument, a number is not the index of a `forEach`. It may be a revision.
  return (changes: unknown, options: unknown) =>
    typeof options === "number"
      ? `${place} takes its options as an object, and not as ${options}`
      : (findInChanges(changes, options) ?? findInOptions(options, changes))
}

/**
 * Returns a function that puts the check of `tables` before each of those methods. `refuse` makes the result of
 * a refused call.
 */
export const guard = (
  prefix: string,
  tables: Readonly<Record<string, object>>,
  refuse: (issue: string) => Effect.Effect<never, unknown>
) => {
  const finders = Object.entries(tables).map(
    ([name, table]) => [name, finderOf(`${prefix}${name}`, table)] as const
  )
  return <Methods extends object>(methods: Methods): Methods => {
    const guarded = { ...methods } as Record<string, Method>
    for (const [name, findIssue] of finders) {
      const write = guarded[name]!
      guarded[name] = (target: unknown, second: unknown, third: unknown) => {
        const issue = findIssue(second, third)
        return issue === undefined ? write(target, second, third) : refuse(issue)
      }
    }
    return guarded as Methods
  }
}

const invalidCommand = (issue: string) => new InvalidCommand({ path: "", issue })

export const failWith = (issue: string) => Effect.fail(invalidCommand(issue))

/** For a method whose errors do not include `InvalidCommand`. */
export const dieWith = (issue: string) => Effect.die(new TypeError(issue))

const findInSending = Options.issueFinder("a write", sending, settingsFor(sending))

export const indexFields: Options.FlatTable<typeof Command.IndexSchema.Type> = {
  name: Options.text,
  keys: Options.list,
  unique: Options.boolean
}
const findInIndex = Options.issueFinder<{}>("an index", indexFields)

const fieldFinders = new Map(
  [...Command.SingleOperation.members, Command.Batch].map(({ fields }) => {
    const tag: string = fields._tag.schema.literal
    const table = { ...Options.each(fields, true), ...("upsert" in fields && { upsert }) }
    return [tag, Options.issueFinder<{}>(tag, table, { ...settingsFor(table), noun: "field" })]
  })
)

const findInOperation = (operation: Command.UserOperation): string | undefined => {
  const issue = fieldFinders.get(operation._tag)?.(operation)
  if (issue !== undefined) return issue
  if (operation._tag === "CreateIndex") return findInIndex(operation.index)
  return "indexes" in operation && Array.isArray(operation.indexes)
    ? operation.indexes.map((index) => findInIndex(index)).find((found) => found !== undefined)
    : undefined
}

/** The refusal of `Documents.execute` with these arguments, if any. */
export const refusalOf = (operation: Command.UserOperation, options?: WriteOptions) => {
  const issue = findInSending(options) ?? findInOperation(operation)
  if (issue !== undefined) return invalidCommand(issue)
  if (operation._tag !== "Batch" || !Array.isArray(operation.operations)) return undefined
  for (const [position, member] of operation.operations.entries()) {
    const reason = findInOperation(member)
    if (reason !== undefined) return new BatchRefused({ position, reason: invalidCommand(reason) })
  }
  return undefined
}

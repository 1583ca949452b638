/** Sends a write of the model through each entry point. */
import { asSystem, db } from "@distri/core"
import { Effect, Option, Record, Schema } from "effect"
import { writeFileSync } from "node:fs"
import { editDocument } from "../../../core/src/operator/editing.ts"
import { CascadedMax } from "../../../functions/src/references/cascade.ts"
import { type Action, type Cloud, Me } from "./cloud.ts"
import type { Doc, Fields, Query } from "./documents.ts"
import { deletes, type Edit, type History } from "./history.ts"
import { type Data, type Shape, type Side, sides, type Write } from "./model.ts"
import { fromStored, tagOf, toStored, translate } from "./release.ts"

/** What an entry point has shown. */
export interface Reply {
  /** One for each write. */
  readonly results?: ReadonlyArray<unknown>
  /** All documents, as a mutation that deletes saw them at its end. */
  readonly inside?: Data
}

const open = (cloud: Cloud, side: Side) => {
  const { collections, release } = cloud.program()
  const [shape, { document: schema }] = [release[side], collections[side]]
  return {
    shape,
    it: db(collections[side]) as any,
    toValue: (document: Doc) => Schema.decodeSync(schema)(toStored(shape, document)),
    toModel: (value: unknown) => fromStored(shape, Schema.encodeSync(schema)(value) as Fields)
  }
}

export const readAll = Effect.fnUntraced(function* (cloud: Cloud) {
  const all: Array<Doc> = []
  for (const { it, toModel } of sides.map((side) => open(cloud, side)))
    all.push(...(yield* asSystem(it.find() as Action)).map(toModel))
  return all
})

export const read = Effect.fnUntraced(function* (cloud: Cloud, side: Side, given: Query) {
  const { it, shape, toModel } = open(cloud, side)
  const [query, org, $sum] = translate(shape, [given, "org", "price"])
  const { filter } = query
  return {
    found: (yield* it.find(query) as Action).map(toModel),
    count: yield* it.count(filter) as Action,
    orgs: yield* it.distinct(org, filter) as Action,
    sum: (yield* it.aggregate({ filter, fields: { sum: { $sum } } }) as Action)[0]?.sum ?? 0
  }
})

/** `collection` takes the place of `db`. */
const throughDb = Effect.fnUntraced(function* (cloud: Cloud, write: Write, collection?: any) {
  const { it: ofDb, shape, toModel, toValue } = open(cloud, write.side)
  const it = collection ?? ofDb
  const { changes, filter, method, options, sort } = translate(shape, write)
  const values = write.documents?.map(toValue)
  const target =
    { addAll: values, update: filter._id, delete: filter._id }[method as "update"] ??
    values?.[0] ??
    filter
  const rest = [changes, options && { ...options, ...(sort && { sort }) }].filter(Boolean)
  const result = yield* it[method](target, ...rest) as Action
  if (Option.isOption(result)) return Option.getOrUndefined(Option.map(result, toModel))
  return /^(update|delete)./.test(method) ? result.matched : undefined
})

/** An untyped write has the stored form. */
const untyped = (shape: Shape, write: Write) => {
  const { changes, filter, options = {} } = translate(shape, write)
  if (changes?.setOnInsert) Object.assign(changes.setOnInsert, tagOf(shape))
  return {
    changes,
    filter,
    options,
    document: write.documents && toStored(shape, write.documents[0]!)
  }
}

const toOperation = (shape: Shape, write: Write) => {
  const { changes, document, filter, options } = untyped(shape, write)
  if (write.method === "add") return { _tag: "AddDocument", collection: write.side, document }
  const _tag = write.method === "delete" ? "DeleteDocument" : "UpdateDocument"
  return {
    _tag,
    collection: write.side,
    id: filter._id,
    ...options,
    ...changes,
    ...(document && { replace: document })
  }
}

const json = (value: unknown) =>
  JSON.stringify(value).replaceAll(/"[\d-]+T[\d:.]+Z"/g, '{"$date":$&}')

const toLine = (shape: Shape, write: Write) => {
  const { changes, document, filter, options } = untyped(shape, write)
  const { method, side } = write
  if (method === "add") return `db add ${side} ${json(document)}`
  return [
    `db ${method.startsWith("delete") ? "delete" : "update"} ${side}`,
    method.endsWith("All") ? `--filter ${json(filter)}` : filter._id,
    changes && json(Record.mapKeys(changes, (name) => `$${name}`)),
    document && `${json(document)} --replace`,
    options.upsert && "--upsert",
    options.if && `--if ${json(options.if)}`
  ]
    .filter(Boolean)
    .join(" ")
}

const toCell = (value: unknown) => {
  if (value instanceof Date) return value.toISOString()
  return value instanceof Object ? `"${json(value).replaceAll('"', '""')}"` : (value ?? "")
}

const toCsv = (documents: Data) => {
  const columns = [...new Set(documents.flatMap(Object.keys))]
  return [columns, ...documents.map((each) => columns.map((key) => toCell(each[key])))].join("\n")
}

const rowsOf = (stdout: string): Array<Fields> =>
  stdout
    .split("\n")
    .filter(Boolean)
    .map((line) => JSON.parse(line))

export const succeed = (cloud: Cloud, line: string) =>
  Effect.flatMap(cloud.command(line), ({ ok, stderr, stdout }) =>
    ok ? Effect.succeed(rowsOf(stdout)) : Effect.fail(`${stderr}\n${stdout}`)
  )

/** The command of a step that has a preview, without `--yes`. */
export const previewOf = (cloud: Cloud, step: Edit, folder: string) => {
  const { release } = cloud.program()
  if (step.kind === "db by filter") return toLine(release[step.writes[0].side], step.writes[0])
  if (step.kind !== "restore") return undefined
  const flags = `${step.keep ? " --on-conflict keep" : ""}${step.drop ? " --drop" : ""}`
  return `restore ${folder}/backup --collection ${step.side} --filter ${json(translate(release[step.side], step.filter))}${flags}`
}

export const perform = (
  cloud: Cloud,
  { releases }: History,
  step: Edit,
  folder: string
): Action<Reply> => {
  const { release } = cloud.program()
  const run = (line: string) => Effect.as(succeed(cloud, line), {})
  switch (step.kind) {
    case "console": {
      const [write] = step.writes
      return Effect.as(editDocument(cloud.operator, toOperation(release[write.side], write)), {})
    }
    case "direct":
    case "transaction": {
      const [write] = step.writes
      const through = (owner: any) =>
        throughDb(cloud, write, owner.collection(cloud.program().collections[write.side]))
      const writing: Action =
        step.kind === "direct" ? through(cloud.operator) : cloud.operator.transaction(through)
      return Effect.map(writing, (result) => ({ results: [result] }))
    }
    case "db by id":
      return run(toLine(release[step.writes[0].side], step.writes[0]))
    case "db by filter":
    case "restore":
      return run(`${previewOf(cloud, step, folder)} --yes`)
    case "import": {
      const documents = step.documents.map((each) =>
        toStored(releases[step.release]![step.side], each)
      )
      const file = `${folder}/import.${step.format}`
      writeFileSync(file, step.format === "csv" ? toCsv(documents) : documents.map(json).join("\n"))
      return run(`db import ${step.side} ${file} --on-conflict ${step.onConflict}`)
    }
    default: {
      const { user } = step.writes[0]!
      const body = Effect.gen(function* () {
        const results = yield* Effect.forEach(step.writes, (write) => throughDb(cloud, write))
        return deletes(step) ? { results, inside: yield* readAll(cloud) } : { results }
      }).pipe(Effect.provideService(CascadedMax, step.cascadedMax))
      if (step.kind === "user") return cloud.mutate(body, user)
      const acting = user === undefined ? asSystem(body) : Me.tryAs({ id: user })(body)
      return step.kind === "job" ? cloud.job(acting) : cloud.mutate(acting)
    }
  }
}

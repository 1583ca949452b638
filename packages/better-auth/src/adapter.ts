/** better-auth's database adapter. Each of its methods is one step on the `Store`, and so atomic (AC20). */
import { BetterAuthError, type BetterAuthOptions } from "better-auth"
import {
  type CleanedWhere,
  createAdapterFactory,
  type CustomAdapter,
  type DBAdapter,
  type ModelTarget
} from "better-auth/adapters"
import { APIError, isAPIError } from "better-auth/api"
import * as Effect from "effect/Effect"
import * as Record from "effect/Record"
import type { DBFieldAttribute } from "better-auth/db"
import * as Result from "effect/Result"
import * as Arrays from "effect/Array"
import * as DateTime from "effect/DateTime"
import * as Option from "effect/Option"
import type { DbRead } from "@distri/functions/DbRead"
import { type DbOperation, DbWrite } from "@distri/functions/DbWrite"
import type { Fields } from "@distri/store/value/Value"
import { expectedDate, parseDate } from "@distri/rpc/codec/json/isoDates"
import { isRounded } from "@distri/rpc/codec/json/jsonDiagnostics"
import { longListMax } from "@distri/store/command/Limits"
import { compile } from "@distri/store/filter/compile"
import * as Filter from "@distri/store/filter/Filter"
import { compare } from "@distri/store/value/Compare"
import type { Codes } from "./codes.ts"
import { fallbackOf, keyOf, type Model, type Models, toDocument, toRow } from "./models.ts"
import { isFromProvider, noteFailedRead } from "./promises.ts"
import { forBetterAuth, refusal } from "./refusals.ts"
import { count, find, pageSize, type Search } from "./search.ts"
import type { Store } from "./store.ts"
import type { CheckUser } from "./usable.ts"
import { isLent } from "./users.ts"

export interface Guards {
  readonly checkUser: CheckUser
  readonly codes: Codes
}

export const make = (
  store: Store,
  models: Models,
  options: BetterAuthOptions,
  guards: Guards
): DBAdapter => {
  const { checkUser, codes } = guards
  const { value: code } = models["verification"]!.fields
  const table = options.verification?.modelName ?? "verification"
  const onCode =
    (change: (value: string) => string) =>
    ({ data, field, model }: { data: unknown; field: string; model: string }) =>
      model === table &&
      (field === "value" || field === code!.fieldName) &&
      typeof data === "string"
        ? change(data)
        : data
  const adapter = createAdapterFactory({
    config: {
      adapterId: "distri",
      supportsArrays: true,
      // It stays text, because the keys of a document cannot have a dot.
      supportsJSON: false,
      supportsNumericIds: false,
      customTransformInput: onCode(codes.hide),
      customTransformOutput: onCode(codes.show),
      transaction: (body) =>
        store.transaction((inner) => body(make(inner, models, options, guards)))
    },
    adapter: ({ transformOutput }) =>
      methodsOf(store, models, (model, written, stored) => {
        if (model.name !== "user") return Effect.succeed(written)
        const documents = stored ? [{ ...stored, ...written }, stored] : [written]
        const rows = documents.map((document) => transformOutput(toRow(model, document), "user"))
        const keys = Object.keys(written).filter((key) => stored || written[key] !== null)
        return Effect.promise(() =>
          Promise.all(rows).then(([after, before]) => {
            checkUser(after!, keys, before)
            return written
          })
        )
      })
  })(options)
  return withWholeLists(withStrictDates(adapter, models), options)
}

const withStrictDates = (adapter: DBAdapter, models: Models): DBAdapter => {
  const reading =
    (key: "data" | "update" | "set", method: (input: any) => Promise<any>) => (input: any) =>
      method({ ...input, [key]: withDates(models[input.model], input[key]) })
  return Object.assign(adapter, {
    create: reading("data", adapter.create),
    update: reading("update", adapter.update),
    updateMany: reading("update", adapter.updateMany),
    incrementOne: reading("set", adapter.incrementOne)
  })
}

/** better-auth cuts a list at 100 in silence, also that of the sessions to end. Only users are read in pages (AC34). */
const withWholeLists = (adapter: DBAdapter, { advanced }: BetterAuthOptions): DBAdapter => {
  const limitOf = (model: string) =>
    advanced?.database?.defaultFindManyLimit ?? (model === "user" ? 100 : Infinity)
  return Object.assign(adapter, {
    findMany: noting(adapter.findMany, (input) => ({
      ...input,
      limit: input.limit ?? limitOf(input.model)
    })),
    count: noting(adapter.count, (input) => input)
  })
}

/** A visitor names the field and the operator of a list, which better-auth then refuses as a bug of its own. */
const noting =
  <Input, A>(method: (input: Input) => Promise<A>, complete: (input: Input) => Input) =>
  (input: Input) =>
    method(complete(input)).catch((cause) => {
      const error =
        cause instanceof BetterAuthError
          ? new APIError("BAD_REQUEST", { code: "VALIDATION_ERROR", message: cause.message })
          : cause
      noteFailedRead(error)
      throw error
    })

type Target = ModelTarget & { readonly where?: Array<CleanedWhere> | undefined }
type Step<A> = Effect.Effect<A, unknown, DbRead | DbWrite>
type Body<T> = (model: Model, search: Search, input: T, check: Check) => Step<unknown>
/** Gets the fields that a write sets, and the document before it. Returns the fields to store. */
type Check = (model: Model, written: Fields, stored?: Fields) => Step<Fields>

/** A visitor cannot change the picture that a provider sends, so it must not prevent the sign-in (AC48). */
const orWithoutImage =
  (check: Check): Check =>
  (model, written, stored) =>
    Effect.catchDefect(check(model, written, stored), (error) => {
      const { image, ...rest } = written
      if (!image || !isAPIError(error)) return Effect.die(error)
      const notice = `better-auth: a provider's profile picture is not stored: ${error.message}`
      return Effect.tap(check(model, rest, stored), Effect.logInfo(notice))
    })

const methodsOf = ({ read, write }: Store, models: Models, strict: Check): CustomAdapter => {
  const step =
    <T extends Target>(run: Store["write"], body: Body<T>) =>
    (input: T) => {
      const model = models[input.modelKey ?? input.model]!
      const check = isFromProvider() ? orWithoutImage(strict) : strict
      return run(
        Effect.suspend(() => body(model, searchOf(model, input.where), input, check))
      ) as Promise<never>
    }
  const deleteOne: Body<Target> = Effect.fnUntraced(function* (model, search) {
    const found = yield* find(model, search, { limit: 1 })
    yield* remove(model, found)
    return firstRow(model, found)
  })
  return {
    findOne: step(read, findOne),
    findMany: step(read, findMany),
    count: step(read, count),
    create: step(write, (model, _, { data }, check) =>
      model.name === "session"
        ? Effect.andThen(refuseBanned(models, toDocument(model, data)), create(check, model, data))
        : create(check, model, data)
    ),
    update: step(write, (model, search, { update }, check) =>
      updateOne(check, model, search, update)
    ),
    incrementOne: step(write, (model, search, { increment, set }, check) =>
      updateOne(check, model, search, set ?? {}, increment)
    ),
    updateMany: step(write, (model, search, { update }) =>
      updateAll(model, search, fitChanges(model, toDocument(model, update)))
    ),
    consumeOne: step(write, deleteOne),
    // Without a condition, it must not delete just any.
    delete: async (input) =>
      void (input.where.length > 0 && (await step<Target>(write, removeAll)(input))),
    deleteMany: step<Target>(write, removeAll)
  }
}

const firstRow = (model: Model, [first]: ReadonlyArray<Fields>) =>
  first ? toRow(model, first) : null

const findOne = (model: Model, search: Search) =>
  Effect.map(find(model, search, { limit: 1 }), (found) => firstRow(model, found))

const findMany: Body<Parameters<CustomAdapter["findMany"]>[0]> = Effect.fnUntraced(function* (
  model,
  search,
  { limit, offset = 0, select = [], sortBy }
) {
  if (limit === 0) return []
  if (limit !== Infinity && !isNatural(limit)) throw refusal("limit", wholeNumber)
  if (!isNatural(offset)) throw refusal("offset", wholeNumber)
  const key = sortBy && keyOf(model, sortBy.field)
  if (key !== undefined && key !== "_id" && !Object.hasOwn(model.fields, key))
    throw refusal("sortBy", `must be a field of the ${model.name}`)
  const order = key ? ([key, sortBy.direction === "desc" ? -1 : 1] as const) : undefined
  const found = yield* find(model, search, { limit, skip: offset, order })
  const keys = select.map((column) => keyOf(model, column))
  const isSelected = (_: unknown, column: string) =>
    keys.length === 0 || keys.includes(keyOf(model, column))
  return found
    .filter((document) => model.name !== "session" || !isLent(document))
    .map((document) => Record.filter(toRow(model, document), isSelected))
})

const isNatural = (value: number) => Number.isSafeInteger(value) && value >= 0
const wholeNumber = "must be a whole number from 0"

const execute = ({ definition }: Model, operation: Pick<DbOperation, "_tag"> & Fields) =>
  DbWrite.use((write) =>
    write(definition, { ...operation, collection: definition.collection } as DbOperation)
  )

/** As the plugin `admin` words it. In the write of the session, so that no login slips past a ban (DA39). */
const refuseBanned = Effect.fnUntraced(function* (models: Models, { userId = null }: Fields) {
  const [user] = yield* find(models["user"]!, { filter: { _id: userId } }, { limit: 1 })
  if (user?.["banned"] === true)
    throw new APIError("FORBIDDEN", {
      code: "BANNED_USER",
      message: "You have been banned from this application"
    })
})

const create = Effect.fnUntraced(function* (check: Check, model: Model, row: unknown) {
  const document = yield* check(model, fitDocument(model, toDocument(model, row)))
  const { id } = yield* execute(model, { _tag: "AddDocument", document })
  return toRow(model, { ...document, _id: id! })
})

const updateOne = Effect.fnUntraced(function* (
  check: Check,
  model: Model,
  search: Search,
  changes: unknown,
  increments: Record<string, number> = {}
) {
  const [before] = yield* find(model, search, { limit: 1 })
  if (before === undefined) return null
  const row = toRow(model, before)
  const sums = Record.map(increments, (amount, column) => Number(row[column]) + amount)
  const { _id, ...given } = { ...toDocument(model, changes), ...toDocument(model, sums) }
  const set = yield* check(model, fitChanges(model, given), before)
  if (!Record.isEmptyRecord(set))
    yield* execute(model, { _tag: "UpdateDocument", id: before["_id"]!, set })
  return toRow(model, { ...before, ...set })
})

const among = (documents: ReadonlyArray<Fields>) => ({ $in: documents.map(({ _id }) => _id!) })

const updateAll = Effect.fnUntraced(function* (model: Model, search: Search, set: Fields) {
  const filter = search.test ? { _id: among(yield* find(model, search)) } : search.filter
  return (yield* execute(model, { _tag: "UpdateDocuments", filter, set })).matched
})

/** Well within what one read or write of a mutation may match. */
const deletesAtOnce = 2000

const removeAll = Effect.fnUntraced(function* (model: Model, search: Search) {
  for (let total = 0; ;) {
    const found = yield* find(model, search, { limit: deletesAtOnce })
    // The ids of many would not fit into an entry of the log. Read and write take the same: those with the lowest.
    const isFull = found.length === deletesAtOnce
    yield* remove(model, found, isFull && !search.test ? search.filter : undefined)
    total += found.length
    if (!isFull) return total
  }
})

/** The references of the models take a user's memberships and second factors with the user. */
const remove = (
  model: Model,
  documents: ReadonlyArray<Fields>,
  filter: Fields = { _id: among(documents) }
) =>
  documents.length === 0
    ? Effect.void
    : Effect.catchTag(
        execute(model, { _tag: "DeleteDocuments", filter, limit: documents.length }),
        "ConditionFailed",
        () =>
          Effect.die(refusal(model.name, "cannot be deleted while other data needs it", "IN_USE"))
      )

// Makes what better-auth writes fit the schema of its collection, or refuses it. better-auth checks few types (AC32).

/** For the fields that a write sets. It looks at no other, so a document that does not fit can still be changed. */
const fitChanges = ({ accepts, fields }: Model, changes: Fields): Fields =>
  Record.map(changes, (given, key) => {
    const field = fields[key]
    if (field === undefined) return given
    const value = converted(field, given)
    const { type } = field
    // The schema takes any text, since documents may be older than the list.
    const isUnlisted = Array.isArray(type) && typeof value === "string" && !type.includes(value)
    if (accepts[key]!(value) && !isUnlisted) return value
    if (value === undefined || value === null) throw refusal(key, "is required")
    if (Array.isArray(type)) throw refusal(key, `must be one of ${type.join(", ")}`)
    if (type === "number" && isInexact(value))
      throw refusal(key, "would be rounded, since whole numbers are exact only up to 2^53")
    throw refusal(key, `must be ${type === "date" ? expectedDate : `of the type ${type}`}`)
  }) as Fields

const fitDocument = (model: Model, document: Fields): Fields => {
  const missing = Record.filter(model.fields, (_, key) => !(key in document))
  fitChanges(model, Record.map(missing, () => undefined) as never)
  return fitChanges(model, document)
}

/** Comes before better-auth, which would guess with `new Date`. `fitChanges` refuses the invalid date. */
const withDates = <Row extends object | undefined>(model: Model | undefined, row: Row) =>
  (row &&
    Record.map(row as Fields, (value, key) => {
      const field = model?.fields[key]
      if (field?.type !== "date" || typeof value !== "string") return value
      return isBlank(field, value) ? null : (parseDate(value) ?? new Date(NaN))
    })) as Row

/** As SQL does, since a form has only text, and some providers send `"true"` or a numeric id. */
const converted = (field: DBFieldAttribute, value: unknown) => {
  const { type } = field
  if (typeof value === "string") return fromText(field, value)
  if (type === "string" && typeof value === "number") return String(value)
  const isScalar = typeof value === "number" || typeof value === "boolean"
  return type === "json" && isScalar ? JSON.stringify(value) : value
}

/** As in the gateway's forms. What fits nothing stays text. */
const fromText = (field: DBFieldAttribute, text: string) => {
  const { type } = field
  if (Array.isArray(type)) return !type.includes(text) && isBlank(field, text) ? null : text
  switch (type) {
    case "number":
      if (isBlank(field, text)) return null
      return numeral.test(text.trim()) && !isInexact(text) ? Number(text) : text
    case "boolean":
      return isBlank(field, text) ? null : (booleans.get(text.toLowerCase()) ?? text)
    case "json":
      // An object has become JSON already.
      return Result.isSuccess(Result.try(() => JSON.parse(text))) ? text : JSON.stringify(text)
    default:
      return text
  }
}

const isBlank = ({ required }: DBFieldAttribute, text: string) => text === "" && !required

const numeral = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i

const isInexact = (text: unknown) =>
  typeof text === "string" &&
  Math.abs(Number(text)) > Number.MAX_SAFE_INTEGER &&
  isRounded(text.trim().replace(/^\+/, ""))

/** A checkbox sends `on`. */
const booleans = new Map([
  ...["true", "1", "on"].map((text) => [text, true] as const),
  ...["false", "0", "off"].map((text) => [text, false] as const)
])

/**
 * Turns better-auth's conditions into a search. `contains` ignores case and accents, as it does on MySQL.
 *
 * As in better-auth's adapters for SQL: all conditions with `AND` hold, and one of those with `OR`.
 */
const searchOf = (model: Model, where: ReadonlyArray<CleanedWhere> = []): Search => {
  const [all, some]: [Array<Search>, Array<Search>] = [[], []]
  for (const condition of where) {
    const group = condition.connector === "OR" ? some : all
    group.push(clauseOf(model, condition))
  }
  if (some.length > 0) all.push(joined("$or", some))
  return all.length > 1 ? joined("$and", all) : (all[0] ?? { filter: {} })
}

const joined = (operator: "$and" | "$or", parts: ReadonlyArray<Search>): Search => {
  const filter = { [operator]: parts.map((part) => part.filter) }
  if (parts.every(({ test }) => test === undefined)) return { filter }
  const tests = parts.map(testOf)
  const method = operator === "$and" ? "every" : "some"
  return { filter, test: (document) => tests[method]((test) => test(document)) }
}

const testOf = ({ filter, test }: Search): ((document: Fields) => boolean) => {
  if (test) return test
  const parsed = Filter.parse(filter)
  if (parsed._tag !== "Filter") throw forBetterAuth(parsed)
  return compile(parsed.node) as never
}

const renamed: Readonly<Record<string, string>> = { not_in: "$nin", starts_with: "$prefix" }

/** As in SQL, a date may be given as text, and a document that is older than a field has its default. */
const comparison = ({ fields }: Model, key: string, operator: string, value: unknown): Fields => {
  const field = fields[key]
  const time =
    field?.type === "date" && typeof value === "string" ? DateTime.make(value) : Option.none()
  const operand = Option.isSome(time) ? DateTime.toDateUtc(time.value) : value
  const clause = { [key]: { [operator]: operand } } as Fields
  const fallback = field ? fallbackOf(field) : null
  const parsed = fallback === null ? undefined : Filter.parse(clause)
  if (parsed?._tag !== "Filter") return clause
  return compile(parsed.node)({ [key]: fallback } as never)
    ? { $or: [clause, { [key]: { $exists: false } }] }
    : { $and: [clause, { [key]: { $exists: true } }] }
}

/** For a list that no filter can hold, such as the users of a large organisation. */
const amongMany = (key: string, texts: ReadonlyArray<string>): Search => {
  const wanted = new Set<unknown>(texts)
  const search: Search = { filter: {}, test: (document) => wanted.has(document[key]) }
  if (key !== "_id") return search
  const lists = Arrays.chunksOf([...new Set(texts)].toSorted(compare), pageSize)
  return { ...search, pieces: lists.map(($in) => ({ _id: { $in } })) }
}

const clauseOf = (model: Model, condition: CleanedWhere): Search => {
  const { field, mode, operator = "eq", value } = condition
  const key = keyOf(model, field)
  const texts = [value].flat().filter((each) => typeof each === "string")
  const ignoresCase = mode === "insensitive" && texts.length > 0
  // Half, since a filter is limited in bytes too.
  if (operator === "in" && !ignoresCase && texts.length > longListMax / 2)
    return amongMany(key, texts)
  if (ignoresCase && operator === "starts_with")
    return { filter: { [key]: { $startsWith: value } } as Fields }
  if (operator !== "ends_with" && !(ignoresCase && ["eq", "ne", "in", "not_in"].includes(operator)))
    return { filter: comparison(model, key, renamed[operator] ?? `$${operator}`, value) }

  // No filter says these exactly, and `é` must not pass for `e` in a login.
  const normal = (text: string) => (ignoresCase ? text.toLowerCase() : text)
  const isSuffix = operator === "ends_with"
  const wanted = texts.map(normal)
  const matches = ({ [key]: stored }: Fields) =>
    typeof stored === "string" &&
    wanted.some((text) => (isSuffix ? normal(stored).endsWith(text) : normal(stored) === text))
  if (operator === "ne" || operator === "not_in")
    return { filter: {}, test: (document) => !matches(document) }
  const search = isSuffix ? "$contains" : "$startsWith"
  return { filter: { $or: texts.map((text) => ({ [key]: { [search]: text } })) }, test: matches }
}

/**
 * Builds the operations of `@distri/store` for a typed collection's writes. Its schema encodes whole
 * documents. Filters and update operands arrive in encoded form, and the schema only validates the operands.
 * Callers first check the names of operators and options, with `writeOptions.ts`.
 */
import * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Record from "effect/Record"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import { operatorNames, type Operators, type Update } from "@distri/store/command/Command"
import * as Language from "@distri/store/command/Language"
import type { InvalidDocument } from "@distri/store/command/Refusal"
import { checkFields } from "@distri/store/command/validate"
import { elementsOf } from "@distri/store/update/arrayOperators"
import { update as applyUpdate } from "@distri/store/update/Update"
import { isObject } from "@distri/store/value/Compare"
import type { Value } from "@distri/store/value/Value"
import { parseDuration } from "../../../millisOf.ts"
import type { Definition, DocumentSchema } from "../Collection.ts"
import type { Operations } from "../CollectionClient.ts"
import { constraintsOf } from "./constraints.ts"
import { toInvalidDocument, type DocumentCodec } from "./documentCodec.ts"
import { pickDefined } from "../../protocol/internal/pickDefined.ts"
import * as ReplaceDocument from "./replaceDocument.ts"
import { toFieldUpdate, schemaAt } from "./schemaFields.ts"
import type { markDefaults } from "./transaction/defaults.ts"
import { testedFieldsOf, withValidator } from "./transaction/validators.ts"
import { withDefaults } from "./upgrades/currentForm.ts"
import { hasDefault } from "./upgrades/supplied.ts"

/** A client passes `markDefaults` as `mark`. `db` stores the defaults itself. */
export const make = <S extends DocumentSchema>(
  definition: Definition<S>,
  codec: DocumentCodec<S["Type"]>,
  mark: typeof markDefaults = (_, operation) => operation
): Operations<S> => {
  const { collection, document: schema } = definition
  const declaredFields = ReplaceDocument.fieldsOf(definition)
  // The casts are needed because TypeScript cannot compare a generic schema's paths with untyped ones.
  const build = (_tag: string, fields: object, options: object | undefined) =>
    mark(
      definition,
      Object.assign(
        { _tag, collection },
        fields,
        options && pickDefined(options, operationOptions)
      ) as never
    )
  const withSchemaEnforced = (update: Update) => enforceSchema(update, schema, codec) as never

  /** Its conditions must see what a read shows, so it upgrades documents first, as an update does (DB68). */
  const deleting = (operation: never) =>
    Effect.succeed(
      codec.hasUpgrades && testedFieldsOf(operation).length > 0
        ? withValidator(operation, codec)
        : operation
    )

  const updateAll: Operations<S>["updateAll"] = (filter, changes, options) =>
    withSchemaEnforced(build("UpdateDocuments", { filter, ...operatorsOf(changes) }, options))
  const deleteAll: Operations<S>["deleteAll"] = (filter, options) =>
    deleting(build("DeleteDocuments", { filter }, options))

  return {
    add: (document) =>
      Effect.map(codec.encodeNew(document), (fields) => ({
        _tag: "AddDocument",
        collection,
        document: fields
      })),
    update: (id, changes, options) =>
      withSchemaEnforced(build("UpdateDocument", { id, ...operatorsOf(changes) }, options)),
    updateOne: (filter, changes, options) => updateAll(filter, changes, { ...options, limit: 1 }),
    updateAll,
    replace: (document, options) =>
      Effect.map(codec.encode(document), (encoded) => {
        // If the schema lists its fields, change only those, so that the stored document keeps its others.
        const changes =
          declaredFields === undefined ? undefined : toFieldUpdate(declaredFields, encoded)
        const update = ReplaceDocument.buildOperation(collection, encoded, changes, options)
        return update.if ? mark(definition, update) : update
      }),
    delete: (id, options) =>
      deleting(build("DeleteDocument", { id }, pickDefined(options, ["if", "ifRev", "returning"]))),
    // In language 1, a batch may have only one `DeleteDocuments`. In language 2, it may have any number with
    // a limit of 1. An empty `sort` keeps the default order, and marks the command as language 2.
    deleteOne: (filter, options) =>
      deleteAll(filter, { ...options, sort: options?.sort ?? [], limit: 1 }),
    deleteAll
  }
}

/** The options that become fields of an operation. */
const operationOptions = ["if", "ifRev", "upsert", "returning", "sort", "due", "limit", "cursor"]

const operatorsOf = (changes: object): Operators => {
  const operators: Operators = pickDefined(changes, operatorNames)
  const { currentDate } = operators
  return !isObject(currentDate)
    ? operators
    : { ...operators, currentDate: Record.map(currentDate, toMillis) }
}

/** Converts an offset of `currentDate` to milliseconds if it is a duration. The store checks the rest. */
const toMillis = (offset: Value): Value => {
  const duration = parseDuration(offset)
  if (duration === undefined) return offset
  // Effect reads an object without amounts as zero.
  return Duration.isZero(duration) && !isExplicitZero(offset) ? offset : Duration.toMillis(duration)
}

const isExplicitZero = (offset: unknown): boolean => {
  if (typeof offset !== "object" || Duration.isDuration(offset)) return true
  const amounts = Object.values(offset!)
  return amounts.length > 0 && amounts.every((amount) => amount === 0)
}

/**
 * Ensures that the updated documents fit the schema (WR5). This function checks the operands. For what
 * depends on the stored document, it attaches constraints: filters that the store tests. If filters cannot
 * express the check, it attaches a validator, which checks a dry run (`transaction/validators.ts`).
 */
const enforceSchema = Effect.fnUntraced(function* (
  given: Update,
  schema: DocumentSchema,
  codec: DocumentCodec<unknown>
): Effect.fn.Return<Update, InvalidDocument> {
  // Pass a malformed update on: `Documents.execute` rejects it.
  if (checkFields(given) !== undefined) return given
  let update = given.upsert === true ? withTags(given, schema) : given
  for (const path of given.unset ?? []) {
    const field = fieldWithDefault(schema.ast, path)
    const value = field && (yield* withDefaults(Schema.Struct({ field }) as never, {}))["field"]
    if (value === undefined || update.set?.[path] !== undefined) continue
    // Stores the default, since the operators of a write by filter cannot require the field (DB77).
    const unset = update.unset!.filter((each) => each !== path)
    update = { ...update, unset, set: { ...update.set, [path]: value } }
  }
  for (const [path, value] of Object.entries(update.set ?? {}))
    yield* checkValue(schema, path, value)
  if (update._tag === "UpdateDocument" && update.upsert === true) {
    const nowMs = yield* Clock.currentTimeMillis
    const inserted = applyUpdate({ _id: update.id }, update, {
      nowMs,
      isInsert: true,
      language: Language.latest
    })
    // If the update fails here, leave it to the store to reject it with the full error.
    if (inserted._tag === "Updated") yield* codec.check(inserted.document)
  }
  const isUpsertByFilter = update._tag === "UpdateDocuments" && update.upsert === true
  // Constraints assume that the stored document fits the current schema. One that still needs an upgrade (a
  // migration on read) does not, and neither does the new document of an upsert by filter.
  const constraints =
    codec.hasUpgrades || isUpsertByFilter ? undefined : constraintsOf(schema.ast, update)
  if (constraints === undefined) return withValidator(update, codec)
  for (const [path, operand] of Object.entries({ ...update.push, ...update.addToSet })) {
    const elements = operand === undefined ? [] : elementsOf(operand)
    // The path of position 0 selects the schema of the array's elements.
    if (Array.isArray(elements))
      for (const element of elements) yield* checkValue(schema, `${path}.0`, element, `${path}[]`)
  }
  return constraints.length === 0 ? update : { ...update, constraints }
})

/** Only inside objects that every document has, because `set` would create a missing one. */
const fieldWithDefault = (ast: SchemaAST.AST, path: string) => {
  let field: ReturnType<typeof schemaAt>
  for (const name of path.split(".")) {
    const parent = field?.ast ?? ast
    field = schemaAt(parent, name)
    if (!field || SchemaAST.isOptional(parent) || SchemaAST.toEncoded(parent)._tag !== "Objects")
      return undefined
  }
  return hasDefault(field!.ast) ? field : undefined
}

/** Gives the document that an upsert adds the fields that can have only one value, as `version` (DB69). */
export const withTags = (update: Update, { ast }: DocumentSchema): Update => {
  const encoded = SchemaAST.toEncoded(ast)
  if (encoded._tag !== "Objects") return update
  const named = [
    ...operatorNames.flatMap((name) =>
      name === "unset" ? update[name] : Object.keys(update[name] ?? {})
    ),
    ...Object.keys("filter" in update ? update.filter : {}),
    "_id"
  ]
  const tags = encoded.propertySignatures.flatMap(({ name, type }) =>
    type._tag === "Literal" && !SchemaAST.isOptional(type) && !named.includes(name as string)
      ? [[name, type.literal]]
      : []
  )
  return tags.length === 0
    ? update
    : { ...update, setOnInsert: { ...Object.fromEntries(tags), ...update.setOnInsert } }
}

const checkValue = (
  schema: DocumentSchema,
  path: string,
  value: unknown,
  pathInError = path
): Effect.Effect<unknown, InvalidDocument> => {
  const field = schemaAt(schema.ast, path)
  return field === undefined
    ? Effect.void
    : Effect.mapErrorEager(Schema.decodeUnknownEffect(field)(value), ({ issue }) =>
        toInvalidDocument(issue, pathInError)
      )
}

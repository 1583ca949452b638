/**
 * Builds the operations of `@distri/store` for a typed collection's writes. Its schema encodes whole
 * documents. Filters and update operands arrive in encoded form, and the schema completes and validates the operands.
 * Callers first check the names of operators and options, with `writeOptions.ts`.
 */
import * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Record from "effect/Record"
import type { AST } from "effect/SchemaAST"
import { operatorNames, type Update, type UpdateDocuments } from "@distri/store/command/Command"
import type { InvalidDocument } from "@distri/store/command/Refusal"
import { checkFields } from "@distri/store/command/validate"
import { elementsOf } from "@distri/store/update/arrayOperators"
import { isObject } from "@distri/store/value/Compare"
import type { Value } from "@distri/store/value/Value"
import { parseDuration } from "@distri/rpc/base/millisOf"
import type { Definition, DocumentSchema } from "./schema/Definition.ts"
import type { Operations } from "./CollectionClient.ts"
import { constraintsOf } from "./schema/constraints.ts"
import { decodeCopy } from "./schema/decodeCopy.ts"
import { completeUpdate, completionOf } from "./defaults/completeUpdate.ts"
import { defaultIdOf, hasDefaultId } from "./defaults/defaultId.ts"
import { resolve } from "./defaults/resolve.ts"
import { hasDefaultInside } from "./schema/schemaDefaults.ts"
import { type DocumentCodec, toInvalidDocument } from "./schema/documentCodec.ts"
import { pickDefined } from "../protocol/pickDefined.ts"
import * as ReplaceDocument from "./replaceDocument.ts"
import { schemaAt, toFieldUpdate } from "./schema/schemaFields.ts"
import type { markDefaults } from "./defaults.ts"
import * as WriteChecks from "./writeChecks.ts"
import { testedFieldsOf, withValidator } from "./validators.ts"
import { tryUpdate } from "./upgrades/oldValues.ts"

/** A client passes `markDefaults` as `mark`. `db` stores the defaults itself. */
export const make = <S extends DocumentSchema>(
  definition: Definition<S>,
  codec: DocumentCodec<S["Type"]>,
  mark: typeof markDefaults = (_, operation) => operation
): Operations<S> => {
  const { collection, document: schema } = definition
  const declaredFields = ReplaceDocument.fieldsOf(definition)
  // The casts are needed because TypeScript cannot compare a generic schema's paths with untyped ones.
  const build = (operation: object, changes?: object, options?: object) => {
    if (changes) addOperators(operation, changes)
    if (options) Object.assign(operation, pickDefined(options, operationOptions))
    return mark(definition, WriteChecks.mark(definition, operation as never))
  }
  const withSchemaEnforced = (update: Update) =>
    (update.upsert === true && "filter" in update && hasDefaultId(schema.ast)
      ? Effect.flatMap(withDefaultId(schema.ast, update), (identified) =>
          enforceSchema(identified, schema, codec)
        )
      : enforceSchema(update, schema, codec)) as never

  /** As `newId`, the default may differ in a retry with the same idempotency key. */
  const add = (document: object, newId?: string) =>
    Effect.map(codec.encodeNew(document, newId), (fields) => ({
      _tag: "AddDocument" as const,
      collection,
      document: fields,
      ...(newId !== undefined && { newId })
    }))

  /** Its conditions must see what a read shows, so it upgrades documents first, as an update does (DB68). */
  const deleting = (operation: never) =>
    Effect.succeed(
      codec.hasUpgrades && testedFieldsOf(operation).length > 0
        ? withValidator(operation, codec)
        : operation
    )

  const updateAll: Operations<S>["updateAll"] = (filter, changes, options) =>
    withSchemaEnforced(build({ _tag: "UpdateDocuments", collection, filter }, changes, options))
  const deleteAll: Operations<S>["deleteAll"] = (filter, options) =>
    deleting(build({ _tag: "DeleteDocuments", collection, filter }, undefined, options))

  return {
    add: (document) =>
      hasDefaultId(schema.ast) && document._id === undefined
        ? Effect.flatMap(defaultIdOf(schema.ast, document), (newId) => add(document, newId))
        : add(document),
    update: (id, changes, options) =>
      withSchemaEnforced(build({ _tag: "UpdateDocument", collection, id }, changes, options)),
    updateOne: (filter, changes, options) => updateAll(filter, changes, { ...options, limit: 1 }),
    updateAll,
    replace: (document, options) =>
      Effect.map(codec.encode(document), (encoded) => {
        // If the schema lists its fields, change only those, so that the stored document keeps its others.
        const changes =
          declaredFields === undefined ? undefined : toFieldUpdate(declaredFields, encoded)
        const update = ReplaceDocument.buildOperation(collection, encoded, changes, options)
        return WriteChecks.mark(definition, update.if ? mark(definition, update) : update)
      }),
    delete: (id, options) =>
      deleting(
        build({
          _tag: "DeleteDocument",
          collection,
          id,
          ...pickDefined(options, ["if", "ifRev", "returning"])
        })
      ),
    // In language 1, a batch may have only one `DeleteDocuments`. In language 2, it may have any number with
    // a limit of 1. An empty `sort` keeps the default order, and marks the command as language 2.
    deleteOne: (filter, options) =>
      deleteAll(filter, { ...options, sort: options?.sort ?? [], limit: 1 }),
    deleteAll
  }
}

const withDefaultId = (ast: AST, upsert: typeof UpdateDocuments.Type): Effect.Effect<Update> =>
  Effect.map(
    defaultIdOf(ast, { ...upsert.filter, ...upsert.setOnInsert, ...upsert.set }),
    (newId) => (newId === undefined ? upsert : { ...upsert, newId })
  )

/** The options that become fields of an operation. */
const operationOptions = ["if", "ifRev", "upsert", "returning", "sort", "due", "limit", "cursor"]

const isOperatorName = new Set<string>(operatorNames)

const addOperators = (operation: object, changes: object): void => {
  const fields = operation as Record<string, unknown>
  for (const name in changes) {
    const operands = (changes as typeof fields)[name]
    if (operands === undefined || !isOperatorName.has(name)) continue
    fields[name] =
      name === "currentDate" && isObject(operands) ? Record.map(operands, toMillis) : operands
  }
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
 * express the check, it attaches a validator, which checks a dry run (`validators.ts`).
 */
const enforceSchema = Effect.fnUntraced(function* (
  given: Update,
  schema: DocumentSchema,
  codec: DocumentCodec<unknown>
): Effect.fn.Return<Update, InvalidDocument> {
  // Pass a malformed update on: `Documents.execute` rejects it.
  if (checkFields(given) !== undefined) return given
  const update =
    given.upsert === true || hasDefaultInside(schema.ast)
      ? yield* completeUpdate(schema.ast, given)
      : given
  const { guard, isDependent = false } = completionOf(update) ?? {}
  // Under a union, only the document tells which defaults an operand gets.
  let needsValidator = codec.hasUpgrades || (isDependent && guard === undefined)
  for (const path of Object.keys(update.set ?? {})) {
    const value = update.set![path]
    if (!isDependent || guard || typeof value !== "object") yield* checkValue(schema, path, value)
  }
  if (update._tag === "UpdateDocument" && update.upsert === true) {
    const nowMs = yield* Clock.currentTimeMillis
    const inserted = isDependent
      ? (yield* resolve(schema.ast, update, undefined)).result
      : tryUpdate({ _id: update.id }, update, { nowMs, isInsert: true })
    // If the update fails here, leave it to the store to reject it with the full error.
    const checking = inserted === undefined ? Effect.void : codec.check(inserted)
    // An increment that a default cannot take may still suit the stored value.
    if (isDependent) needsValidator ||= yield* Effect.isFailure(checking)
    else yield* checking
  }
  const isUpsertByFilter = update._tag === "UpdateDocuments" && update.upsert === true
  // Constraints assume that the stored document fits the current schema. One that still needs an upgrade (a
  // migration on read) does not, and neither does the new document of an upsert by filter.
  const constraints =
    needsValidator || isUpsertByFilter ? undefined : constraintsOf(schema.ast, update)
  if (constraints === undefined) return withValidator(update, codec)
  const appended = (update.push ?? update.addToSet) && { ...update.push, ...update.addToSet }
  for (const [path, operand] of appended ? Object.entries(appended) : []) {
    const elements = operand === undefined ? [] : elementsOf(operand)
    // The path of position 0 selects the schema of the array's elements.
    if (Array.isArray(elements))
      for (const element of elements) yield* checkValue(schema, `${path}.0`, element, `${path}[]`)
  }
  return constraints.length === 0 ? update : { ...update, constraints }
})

const checkValue = (
  schema: DocumentSchema,
  path: string,
  value: unknown,
  pathInError = path
): Effect.Effect<unknown, InvalidDocument> => {
  const field = schemaAt(schema.ast, path)
  return field === undefined
    ? Effect.void
    : Effect.mapErrorEager(decodeCopy(field, value), ({ issue }) =>
        toInvalidDocument(issue, pathInError)
      )
}

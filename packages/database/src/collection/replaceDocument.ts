/**
 * Implements the typed `replace`: overwrites the fields that the schema declares, and keeps all others.
 *
 * Usually this is one update that does not depend on the stored document. There are two exceptions:
 *
 * - If a nested object becomes empty, the document is read first, to preserve undeclared fields in that
 *   object.
 * - If the schema has an object where another type is stored, setting its fields is rejected. The update
 *   is then sent again, and replaces that value as a whole. This repeats for each such value.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import type { UpdateDocument } from "@distri/store/command/Command"
import { InvalidDocument } from "@distri/store/command/Refusal"
import type { Written } from "@distri/store/command/Result"
import * as Canonical from "@distri/store/value/Canonical"
import type { Document } from "@distri/store/value/Value"
import type { Definition, DocumentSchema } from "./schema/Definition.ts"
import type { UpdateOptions } from "./CollectionClient.ts"
import type { WriteError } from "../protocol/DatabaseError.ts"
import type { Documents, WriteOptions } from "../protocol/Documents.ts"
import { pickDefined } from "../protocol/pickDefined.ts"
import {
  type DeclaredFields,
  declaredFieldsOf,
  type FieldUpdate,
  type FieldUpdateOptions,
  toFieldUpdate
} from "./schema/schemaFields.ts"
import { markDefaults } from "./defaults.ts"
import { mark } from "./writeChecks.ts"
import { chainOf } from "./schema/Step.ts"

type Update = typeof UpdateDocument.Type
type Options = UpdateOptions & WriteOptions

/** The fields that `replace` sets or removes: those of the schema, and those that its upgrades remove. */
export const fieldsOf = (definition: Definition<DocumentSchema>): DeclaredFields | undefined => {
  const declared = declaredFieldsOf(definition.document.ast)
  const retired = chainOf(definition).retiredFields(definition)
  return declared && new Map([...declared, ...retired.map((name) => [name, undefined] as const)])
}

/** Builds the update that applies `changes`, or replaces the whole document if `changes` is undefined. */
export const buildOperation = (
  collection: string,
  { _id: id, ...fields }: Document,
  changes: Pick<FieldUpdate, "set" | "unset"> | undefined,
  options?: UpdateOptions
): Update => ({
  _tag: "UpdateDocument",
  collection,
  id,
  ...(changes === undefined ? { replace: fields } : { set: changes.set, unset: changes.unset }),
  ...pickDefined(options, ["ifRev", "if", "upsert", "returning"])
})

/**
 * Builds `replace`. `declaredFields` is undefined if the schema's fields cannot be listed, as for a record.
 * `replace` then overwrites the whole document.
 */
export const make = <E>(
  { execute, get }: Pick<Documents<E>, "execute" | "get">,
  definition: Definition<DocumentSchema>
) => {
  const [{ collection }, declaredFields] = [definition, fieldsOf(definition)]
  /** Sends one update. If it is rejected at a non-object value, sends another that replaces that value. */
  const write = Effect.fnUntraced(function* (
    document: Document,
    changes: FieldUpdate | undefined,
    { idempotencyKey, timeout, ...options }: Options,
    hints: FieldUpdateOptions = {}
  ): Effect.fn.Return<Written, WriteError | E> {
    const update = mark(definition, buildOperation(collection, document, changes, options))
    const result = yield* Effect.result(
      execute(update.if ? markDefaults(definition, update) : update, { idempotencyKey, timeout })
    )
    if (Result.isSuccess(result)) return result.success
    const { failure } = result
    const path = failure instanceof InvalidDocument ? nonObjectPath(failure) : undefined
    // Another update helps only if this one set the fields at `path` one by one.
    if (path === undefined || !changes?.mergedPaths.includes(path))
      return yield* Effect.fail(failure)
    // The database stores the rejection under `idempotencyKey`, so the next update needs its own key. A
    // retry gets the stored rejection, and derives the same `nextKey`.
    const nextKey = idempotencyKey === undefined ? undefined : `${idempotencyKey}/whole`
    // The suffix can make the key too long.
    if (nextKey !== undefined && !Canonical.isId(nextKey)) return yield* Effect.fail(failure)
    const nextHints: FieldUpdateOptions = {
      ...hints,
      replacedPaths: [...(hints.replacedPaths ?? []), path]
    }
    const nextChanges = toFieldUpdate(declaredFields!, document, nextHints)
    return yield* write(
      document,
      nextChanges,
      { ...options, idempotencyKey: nextKey, timeout },
      nextHints
    )
  })

  return (document: Document, options: Options = {}): Effect.Effect<Written, WriteError | E> => {
    const changes =
      declaredFields === undefined ? undefined : toFieldUpdate(declaredFields, document)
    if (changes === undefined || !changes.hasEmptiedObject) return write(document, changes, options)
    const readStored = get(collection, document._id, { timeout: options.timeout })
    return Effect.flatMap(
      // A `get` cannot fail with the query and cursor errors of `ReadError`.
      readStored as Effect.Effect<Effect.Success<typeof readStored>, WriteError | E>,
      (found) => {
        const hints = { stored: Option.getOrUndefined(found)?.document }
        return write(document, toFieldUpdate(declaredFields!, document, hints), options, hints)
      }
    )
  }
}

/**
 * If the update was rejected because it met a non-object value, returns that value's path. The texts come
 * from the store's `update/Update.ts`. They are stored with results, so they do not change.
 */
const nonObjectPath = ({ issue, path }: InvalidDocument): string | undefined => {
  if (issue === "a value that has no fields") return path
  if (issue !== "a name, where an array has numbers") return undefined
  // Here `path` ends with the field's name, so the array is its parent.
  return path.slice(0, path.lastIndexOf("."))
}

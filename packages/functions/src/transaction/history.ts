/** The trigger of a history: adds the entry for one change (TG11). */
import * as Effect from "effect/Effect"
import { documentMaxBytes } from "@distri/store/command/Limits"
import * as Base64 from "@distri/store/value/Base64"
import { equals, isDate } from "@distri/store/value/Compare"
import type { Fields, Value } from "@distri/store/value/Value"
import type { Any, TriggerAction } from "@distri/database/collection/schema/Definition"
import type { Author } from "@distri/database/collection/Collection"
import { Acting, system } from "@distri/rpc/request/Actor"
import type { DbError } from "../DbWrite.ts"
import { isTimeUnread } from "./batch.ts"
import type { Transaction } from "./Transaction.ts"

/** The documents are in their current stored form. */
export interface Changed {
  readonly id: string
  readonly before: Fields | undefined
  readonly after: Fields | undefined
  readonly isCascade: boolean
  /** At least the size of both. */
  readonly bytes: number
}

export const actionOf = (before: unknown, after: unknown): TriggerAction =>
  before === undefined ? "add" : after === undefined ? "delete" : "update"

export const addEntry = (tx: Transaction, history: Any, changed: Changed, by: Author) => {
  const { tenant } = history.declaredHistory!
  const { after, before } = changed
  if (tenant === undefined || !before || !after || before[tenant] === after[tenant])
    return addOne(tx, history, changed, by)
  // Neither tenant may see what the document is in the other.
  return Effect.andThen(addOne(tx, history, { ...changed, after: undefined }, by), () =>
    addOne(tx, history, { ...changed, before: undefined }, by)
  )
}

const addOne = (
  tx: Transaction,
  history: Any,
  changed: Changed,
  by: Author
): Effect.Effect<unknown, DbError> => {
  const { fields, retentionMs, tenant: path } = history.declaredHistory!
  const { after, before, id: documentId, isCascade } = changed
  const action = actionOf(before, after)
  const changes = changesOf(fields, changed)
  if (changes.length === 0 && action === "update") return Effect.void
  const set: Fields = { documentId, action, changes, ...(by as {}) }
  const tenant = path && (after ?? before)![path]
  const { collection } = history
  const currentDate = { at: true, until: retentionMs } as const
  return Effect.flatMapEager(newId(tx), (id) => {
    const write = (set: Fields) => {
      const entry = { collection, id, set, currentDate, [isTimeUnread]: true }
      return tx.writeInTrigger(history, { _tag: "UpdateDocument", ...entry, upsert: true })
    }
    if (typeof tenant !== "string") return write(set)
    // Either the tenant is being deleted with its entries, or the document names one that does not exist.
    return Effect.catchTag(write({ ...set, tenant }), "DocumentNotFound", () =>
      isCascade || path === "_id" ? Effect.void : write(set)
    ) as Effect.Effect<unknown, DbError>
  }).pipe(Effect.provideService(Acting, system))
}

const sequences = new WeakMap<object, { readonly prefix: string; count: number }>()

/**
 * Orders the entries that have the same log time. Of two changes to a document, the later one has read the earlier:
 * either at a higher `index`, or on the same node. The time comes first, so that ids also serve to find the newest.
 */
const newId = (tx: Transaction): Effect.Effect<string> => {
  const sequence = sequences.get(tx.host.triggers)
  if (sequence === undefined)
    return Effect.flatMap(tx.options.random.ulid, (ulid) => {
      if (!sequences.has(tx.host.triggers))
        sequences.set(tx.host.triggers, { prefix: ulid.slice(-12), count: 0 })
      return newId(tx)
    })
  const { index, time } = tx.draft.state
  return Effect.succeed(
    `${sortable(time)}${sortable(index)}-${sequence.prefix}-${sortable(++sequence.count)}`
  )
}

const sortable = (count: number) => count.toString(36).padStart(9, "0")

const changesOf = (fields: ReadonlyArray<string>, { after = {}, before = {}, bytes }: Changed) => {
  // Only a large document is worth measuring.
  let room = 4 * bytes < documentMaxBytes ? Infinity : documentMaxBytes * 0.75
  return fields.flatMap((field): Array<Fields> => {
    // `equals` takes a missing field for null.
    if (field in before === field in after && equals(before[field], after[field])) return []
    const change: Record<string, Value> = { field }
    if (before[field] !== undefined) change["before"] = toJson(before[field])
    if (after[field] !== undefined) change["after"] = toJson(after[field])
    const size = room === Infinity ? 0 : new TextEncoder().encode(JSON.stringify(change)).length
    if (size > room) return [{ field, isOmitted: true }]
    room -= size
    return [change]
  })
}

const toJson = (value: Value): Value => {
  if (typeof value !== "object" || value === null) return value
  if (isDate(value)) return value.toISOString()
  if (value instanceof Uint8Array) return Base64.encode(value)
  return Array.isArray(value)
    ? value.map(toJson)
    : Object.fromEntries(Object.entries(value).map(([key, each]) => [key, toJson(each as Value)]))
}

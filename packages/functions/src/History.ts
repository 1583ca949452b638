/**
 * A collection that records who changed which fields of another collection, when, and from what.
 *
 * ```ts
 * class TicketHistory extends History.make("ticket-history", {
 *   of: Tickets,
 *   fields: ["title", "status"],
 *   tenant: "organizationId",
 *   retention: "90 days"
 * }) {}
 * ```
 *
 * A trigger adds the entries, in the transaction of each write. Otherwise it is an ordinary collection: list it in
 * `collections`, give it rules, and read it with `db`.
 */
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Collection from "@distri/database/collection/Collection"
import * as Checked from "@distri/rpc/base/Options"
import { asSystem } from "./System.ts"
import { DbWrite } from "./DbWrite.ts"

/** The values have their stored form as JSON: a date is an ISO string, and bytes are Base64. */
const Change = /* @__PURE__ */ Schema.Struct({
  field: Schema.String,
  /** Absent if the document lacked the field. */
  before: Schema.optionalKey(Schema.Json),
  after: Schema.optionalKey(Schema.Json),
  /** Set in place of the values if they are too large for an entry. */
  isOmitted: Schema.optionalKey(Schema.Boolean)
})

const entryFields = {
  _id: Schema.String,
  documentId: Schema.String,
  action: Schema.Literals(["add", "update", "delete"]),
  /** The log time of the commit. Sorted by it, the entries of a document are in the order of its changes. */
  at: Schema.Date,
  until: Schema.Date,
  user: Schema.optionalKey(Schema.String),
  operator: Schema.optionalKey(Schema.String),
  /** Absent if the history had no tenant then, or the document named none that exists. */
  tenant: Schema.optionalKey(Schema.String),
  service: Schema.String,
  changes: Schema.Array(Change),
  isErased: Schema.optionalKey(Schema.Boolean)
}

/** The schema of an entry. `user`, `operator` and `service` are those of `Collection.Author`. @category models */
export type Entry = Schema.Struct<typeof entryFields>

/** @category models */
export interface Options<Of extends Collection.Any> {
  readonly of: Of
  /** The top-level fields to record. An update that changes none of them has no entry. */
  readonly fields: ReadonlyArray<keyof Collection.Encoded<Of> & string>
  /** How long an entry is kept. A new value applies to later entries. */
  readonly retention: Duration.Input
  /**
   * A string field that each entry copies as `tenant`, so that rules can test it. If the field is a reference or `_id`,
   * the entries are deleted with the document that it names.
   */
  readonly tenant?: keyof Collection.Encoded<Of> & string
  /** Default: all three. */
  readonly on?: ReadonlyArray<Collection.TriggerAction>
  /** As in `Collection.make`. */
  readonly open?: boolean
}

const { boolean, duration, list, text } = Checked

const checkOptions = /* @__PURE__ */ Checked.checker<Options<Collection.Any>>("History.make", {
  of: true,
  fields: list,
  retention: duration,
  tenant: text,
  on: list,
  open: boolean
})

/** A century. */
const retentionMaxMs = 36_500 * 86_400_000

/**
 * Defines the history of a collection. It has an index on `documentId` and `at`, and one on `tenant` and `at`.
 *
 * @category constructors
 */
export const make = <const Name extends string, Of extends Collection.Any>(
  name: Name,
  options: Options<Of>
): Collection.Collection<Name, Entry & Collection.DocumentSchema> &
  Collection.WithRules<Entry & Collection.DocumentSchema> => {
  checkOptions(options as never)
  const { fields, of, on, open, retention = 0, tenant } = { ...options }
  const retentionMs = Duration.toMillis(Duration.fromInputUnsafe(retention))
  if (!of?.collection || !fields?.length || !(retentionMs >= 1000 && retentionMs <= retentionMaxMs))
    throw new TypeError(
      `the history "${name}" needs a collection, its fields, and a retention from 1 second to 100 years: { of: Tickets, fields: ["title"], retention: "90 days" }`
    )
  const reference = of.declaredReferences?.find(({ path }) => path === tenant)
  const to = reference?.to ?? (tenant === "_id" ? of.collection : undefined)
  const history = Collection.make(name, {
    document: Schema.Struct(entryFields),
    indexes: [
      { name: "document", keys: ["documentId", "at"] },
      tenant ? { name: "tenant", keys: ["tenant", "at"] } : { name: "time", keys: ["at"] }
    ],
    expires: "until",
    open,
    references: to && { tenant: { to, onDelete: "cascade" } }
  } as never)
  // So a node that has only one of the two collections notices it.
  Object.assign(of, { recordedIn: [...(of.recordedIn ?? []), name] })
  const declaredHistory = { of, fields: [...fields], retentionMs, tenant, on }
  return Object.assign(history, { declaredHistory }) as never
}

/**
 * Removes the values from all entries of a document, and keeps who changed it and when. Returns the number of those
 * entries. One mutation erases up to 50,000. The history's rules apply, so this usually runs in `asSystem`. If you also delete the document, do that first, because its delete is recorded too.
 *
 * @category combinators
 */
export const erase = (
  history: Collection.Any,
  documentId: string
): Effect.Effect<number, never, DbWrite> =>
  Effect.gen(function* () {
    const { collection } = history
    if (history.declaredHistory === undefined || typeof documentId !== "string")
      throw new TypeError("History.erase takes a collection of History.make, and a document's id")
    const [write, limit] = [yield* DbWrite, 1000]
    // This write always fails. But it first makes the changes of an unfinished cascade, which would add entries later.
    const { of } = history.declaredHistory
    const never = { collection: of.collection, id: documentId, if: { _id: { $exists: false } } }
    yield* Effect.ignore(asSystem(write(of, { _tag: "DeleteDocument", ...never })))
    const filter = { documentId, isErased: { $exists: false } }
    const set = { changes: [], isErased: true }
    const erasure = { _tag: "UpdateDocuments", collection, filter, limit, set } as const
    for (let total = 0; ;) {
      const { matched = 0 } = yield* Effect.orDie(write(history, erasure))
      total += matched
      if (matched < limit) return total
    }
  })

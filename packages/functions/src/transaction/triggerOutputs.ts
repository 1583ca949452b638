/**
 * Records which fields the triggers of a collection have ever written, so that a restore need not guess (BK42).
 *
 * A trigger that numbers invoices skips those that have a number, so no dry run reaches its counter. An *output* is
 * stored in the commit of the first write of its kind, and later writes cost only a lookup. This is a stored format.
 */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { getCollection } from "@distri/store/apply/Draft"
import * as Fingerprint from "@distri/store/value/Fingerprint"
import { equals } from "@distri/store/value/Compare"
import type { Fields } from "@distri/store/value/Value"
import type { Change } from "@distri/store/watch/Change"
import * as Collection from "@distri/database/collection/Collection"
import { idsAt } from "@distri/database/collection/checkedReferences"
import {
  isSystemCollection,
  outputsCollection
} from "@distri/database/node/replica/systemCollections"
import { allIn } from "../stored/records.ts"
import type { Changed } from "./history.ts"
import type { Transaction } from "./Transaction.ts"

export const Output = Schema.Struct({
  /** The collection whose trigger has written. */
  source: Schema.String,
  collection: Schema.String,
  /** Without it, any. */
  kind: Schema.optionalKey(Schema.Literals(["added", "updated", "deleted"])),
  /** The top-level field of an update. */
  field: Schema.optionalKey(Schema.String),
  /** A path of the source document, and one of the written document that had the same id. Without it, any document. */
  link: Schema.optionalKey(Schema.Tuple([Schema.String, Schema.String]))
})
export type Output = typeof Output.Type

class Outputs extends Collection.make(outputsCollection, {
  document: Schema.Struct({ _id: Schema.String, ...Output.fields })
}) {}

/** The names of fields may be data. Beyond this many outputs, a new one covers its whole collection. */
const outputsMax = 500

export const changedFields = (before: Fields, after: Fields): Array<string> =>
  Object.keys({ ...before, ...after }).filter((name) => !equals(before[name], after[name]))

/** `written` is what a trigger of `source` has changed for `changed`. It may be empty. */
export const record = (
  tx: Transaction,
  source: string,
  changed: Changed,
  written: ReadonlyArray<Change>
): Effect.Effect<void> =>
  Effect.flatMapEager(allIn<Output>(tx.source(), outputsCollection), (stored) => {
    const known = stored.filter((each) => each.source === source)
    const count = known.length
    const add = (output: Output) => {
      if (!known.some((each) => covers(each, output))) known.push(output)
    }
    for (const change of written) {
      const { after, before, collection, id, kind } = change
      const isOwn = collection === source && id === changed.id
      if (isOwn || kind === "expired" || isSystemCollection(collection)) continue
      const link = linkOf(tx, source, changed, change)
      const output = { source, collection, kind, ...(link && { link }) }
      if (stored.length + known.length - count >= outputsMax) add({ source, collection })
      else if (kind !== "updated") add(output)
      else
        for (const field of changedFields(before!.document, after!.document))
          add({ ...output, field })
    }
    // A document that has moved no longer tells where its earlier writes went.
    for (const { link, ...output } of known.slice())
      if (link && hasMoved(changed, link[0])) add(withoutId(output))
    // A backup that lacks the collection says that its outputs are unknown.
    if (known.length === count || !getCollection(tx.draft, outputsCollection)) return Effect.void
    return Effect.forEach(known.slice(count), (output) => store(tx, output), { discard: true })
  })

const withoutId = ({ _id, ...output }: Output & { readonly _id?: string }): Output => output

const covers = (known: Output, { collection, field, kind, link }: Output) =>
  known.collection === collection &&
  (known.kind === undefined || (known.kind === kind && known.field === field)) &&
  (known.link === undefined || (known.link[0] === link?.[0] && known.link[1] === link[1]))

const hasMoved = ({ after, before }: Changed, path: string) =>
  before !== undefined && after !== undefined && !equals(idsAt(before, path), idsAt(after, path))

const linkOf = ({ host }: Transaction, source: string, changed: Changed, change: Change) => {
  const pathsIn = (collection: string) => [
    "_id",
    ...host.references.from(collection).map(({ path }) => path)
  ]
  const [origin, target] = [
    (changed.after ?? changed.before)!,
    (change.after ?? change.before)!.document
  ]
  for (const to of pathsIn(change.collection))
    for (const id of idsAt(target, to)) {
      const from =
        pathsIn(source).find((path) => idsAt(origin, path).includes(id)) ??
        Object.keys(origin).find((name) => origin[name] === id && !name.includes("."))
      if (from !== undefined) return [from, to] as const
    }
  return undefined
}

const store = (tx: Transaction, output: Output) => {
  const id = Fingerprint.of(JSON.stringify(output)).toString(36)
  const upsert = {
    _tag: "UpdateDocument",
    collection: outputsCollection,
    id,
    upsert: true
  } as const
  return tx
    .storeUnchecked(Outputs, { ...upsert, replace: output as Fields })
    .pipe(Effect.catch(tx.abort))
}

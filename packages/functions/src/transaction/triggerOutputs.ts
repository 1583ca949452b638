/**
 * Records which fields the triggers of a collection have ever written, so that a restore need not guess (BK42).
 *
 * A trigger that numbers invoices skips those that have a number, so no dry run reaches its counter. A transaction
 * cannot commit the first write of a kind until that *output* is stored, as if it lacked a collection. Later writes
 * cost only a lookup. This is a stored format.
 */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { equals } from "@distri/store/value/Compare"
import * as Fingerprint from "@distri/store/value/Fingerprint"
import type { Fields } from "@distri/store/value/Value"
import type { Change } from "@distri/store/watch/Change"
import { idsAt } from "@distri/database/collection/checkedReferences"
import {
  isSystemCollection,
  outputsCollection
} from "@distri/database/node/replica/systemCollections"
import type { Documents } from "@distri/database/protocol/Documents"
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

/** The names of fields may be data. Beyond this many outputs between two collections, one covers all their writes. */
const outputsMax = 32

export const changedFields = (before: Fields, after: Fields): Array<string> =>
  Object.keys({ ...before, ...after }).filter((name) => !equals(before[name], after[name]))

/** Notes the outputs that are not stored yet. `written` is what a trigger of `source` has changed for `changed`. */
export const note = (
  tx: Transaction,
  source: string,
  changed: Changed,
  written: ReadonlyArray<Change>
): Effect.Effect<void> =>
  Effect.mapEager(allIn<Output>(tx.source(), outputsCollection), (stored) => {
    const known = [...stored, ...(tx.missingOutputs ?? [])].filter((it) => it.source === source)
    const add = (given: Output) => {
      if (known.some((each) => covers(each, given))) return
      const { collection } = given
      const isFull = known.filter((it) => it.collection === collection).length >= outputsMax
      known.push(isFull ? { source, collection } : given)
      ;(tx.missingOutputs ??= []).push(known.at(-1)!)
    }
    for (const change of written) {
      const { after, before, collection, id, kind } = change
      const isOwn = collection === source && id === changed.id
      if (isOwn || kind === "expired" || isSystemCollection(collection)) continue
      const link = linkOf(tx, source, changed, change)
      const output = { source, collection, kind, ...(link && { link }) }
      if (kind !== "updated") add(output)
      else
        for (const field of changedFields(before!.document, after!.document))
          add({ ...output, field })
    }
    // A document that has moved no longer tells where its earlier writes went.
    for (const { link: _, ...output } of known.filter(
      (it) => it.link && hasMoved(changed, it.link[0])
    ))
      add(output)
  })

export const covers = (known: Output, { collection, field, kind, link, source }: Output): boolean =>
  known.source === source &&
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
  const origin = (changed.after ?? changed.before)!
  for (const to of pathsIn(change.collection))
    for (const id of idsAt((change.after ?? change.before)!.document, to)) {
      const from =
        pathsIn(source).find((path) => idsAt(origin, path).includes(id)) ??
        Object.keys(origin).find((name) => origin[name] === id && !name.includes("."))
      if (from !== undefined) return [from, to] as const
    }
  return undefined
}

/** Also in a full database, like every write of a system collection. */
export const store = Effect.fnUntraced(function* (
  documents: Documents,
  outputs: ReadonlyArray<Output>
) {
  if (outputs.length === 0) return
  const collection = outputsCollection
  yield* Effect.catchTag(
    documents.execute({ _tag: "CreateCollection", collection }),
    "CollectionExists",
    () => Effect.void
  )
  const upsert = (output: Output) => {
    const { _id, ...replace } = output as Fields
    const id = Fingerprint.of(JSON.stringify(replace)).toString(36)
    return documents.execute({ _tag: "UpdateDocument", collection, id, replace, upsert: true })
  }
  yield* Effect.forEach(outputs, upsert, { concurrency: 8, discard: true })
})

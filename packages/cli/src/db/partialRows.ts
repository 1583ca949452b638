/** Imports rows that have only some fields of the stored documents: `update` keeps the others, and `replace` warns (CM30). */
import { equals, isObject } from "@distri/store/value/Compare"
import type { Document, Fields } from "@distri/store/value/Value"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { toStdout } from "../Files.ts"
import { type LocatedDocument, toLines } from "../formats/jsonRecords.ts"
import { note, plural } from "../Output.ts"
import type { UserError } from "../Program.ts"
import * as Progress from "../Progress.ts"
import { changesAt, leavesOf, type Path, startsWith, toUpdate, valueAt } from "./fieldChanges.ts"
import * as Patching from "./patching.ts"

type Records = Stream.Stream<LocatedDocument, UserError>

export const prepareUpdate = Effect.fnUntraced(function* (
  target: Patching.Target,
  records: Records,
  ignoresBlanks: boolean
) {
  const { collection } = target
  const changesOf = (record: LocatedDocument, current: Fields) =>
    changesAt(
      current,
      record.document,
      // The field that identifies a stored document is not updated.
      pathsOf(record, current).filter(
        (path) => path[0] !== record.idField && !(ignoresBlanks && isBlank(record, path))
      )
    )
  const prepared = yield* Patching.prepare(target, {
    items: records,
    resets: true,
    toEdit: (record, current) => {
      if (current === undefined)
        return { _tag: "AddDocument", collection, document: record.document }
      const changes = changesOf(record, current)
      return changes.length === 0 ? undefined : toUpdate(collection, current._id, changes)
    }
  })
  const withBlanks = Stream.filter(
    records,
    (record) => !ignoresBlanks && blanksOf(record).length > 0
  )
  const cleared = yield* summarize(target, withBlanks, (record, current) =>
    changesOf(record, current)
      .map(({ path }) => path)
      .filter((path) => blanksOf(record).some((blank) => startsWith(blank, path)))
  )
  if (cleared !== undefined)
    yield* note(`empty values clear or reset ${cleared}; --ignore-blanks keeps the stored values`)
  return prepared
})

/** Prints each new document, and the changes of the others. Returns the counts that the import would have. */
export const preview = Effect.fnUntraced(function* ({
  edits,
  unchanged
}: Effect.Success<ReturnType<typeof prepareUpdate>>) {
  const counts = { added: 0, updated: 0 - unchanged }
  const shown = Stream.map(edits, ({ document, operation }): Fields => {
    counts[operation._tag === "UpdateDocument" ? "updated" : "added"] += 1
    if (operation._tag !== "UpdateDocument") return document
    const { id, set, unset } = operation
    return { _id: id, ...(set && { $set: set }), ...(unset && { $reset: unset }) }
  })
  yield* Stream.runForEach(toLines(shown), toStdout)
  return counts
})

export const noteResets = Effect.fnUntraced(function* (target: Patching.Target, records: Records) {
  // An upgrade or a default may give a field the value that it already has.
  const rows = Stream.flatMap(Stream.grouped(records, 500), (batch) =>
    target
      .upgrade(
        target.collection,
        Stream.fromArray(batch.map(({ document }) => document as Document))
      )
      .pipe(Stream.map((upgraded, at) => ({ ...batch[at]!, upgraded })))
  )
  const lost = yield* summarize(target, rows, (record, current) => {
    const missing = leavesOf(current).filter(
      (path) =>
        valueAt(record.document, path) === undefined &&
        !equals(valueAt(record.upgraded, path), valueAt(current, path))
    )
    const given = missing.length === 0 ? [] : pathsOf(record, current)
    return missing.filter((path) => !given.some((prefix) => startsWith(path, prefix)))
  })
  if (lost !== undefined)
    yield* note(
      `--on-conflict replace resets or removes the fields that the file lacks: ${lost}; --on-conflict update keeps such fields`
    )
})

const blanksOf = ({ emptyCells, nulls = [] }: LocatedDocument) => [
  ...(emptyCells?.paths ?? []),
  ...nulls
]

/** The schema may have given an empty cell, or the object around it, a value such as `[]`. */
const isBlank = (record: LocatedDocument, path: Path) =>
  (valueAt(record.document, path) ?? "") === "" ||
  blanksOf(record).some((blank) => startsWith(blank, path))

/** The fields that a row sets or clears. Objects are merged, so a row never clears a nested field that it does not name. */
const pathsOf = (record: LocatedDocument, current: Fields): ReadonlyArray<Path> => {
  const blanks = blanksOf(record)
  const isParent = (path: Path) =>
    blanks.some((blank) => blank.length > path.length && startsWith(blank, path))
  return [...leavesOf(record.document), ...blanks].filter((path) => {
    const value = valueAt(record.document, path)
    if (!isObject(valueAt(current, path))) return true
    return !isObject(value) && !((value ?? null) === null && isParent(path))
  })
}

const namesMax = 10

/** Names the fields that `select` finds in the stored documents. Undefined if it finds none. */
const summarize = Effect.fnUntraced(function* <A extends LocatedDocument>(
  { withCurrent }: Patching.Target,
  records: Stream.Stream<A, UserError>,
  select: (record: A, current: Fields) => ReadonlyArray<Path>
) {
  const names = new Set<string>()
  const rows = { count: 0, first: 0 }
  yield* Stream.runForEach(Progress.ofItems(withCurrent(records), "comparing"), (pair) =>
    Effect.sync(() => {
      const paths = pair.current === undefined ? [] : select(pair.item, pair.current)
      if (paths.length > 0 && rows.count++ === 0) rows.first = pair.item.line
      for (const path of paths) if (names.size <= namesMax) names.add(path.join("."))
    })
  )
  const list = [...names]
    .toSorted()
    .map((name, at) => (at < namesMax ? name : "..."))
    .join(", ")
  return rows.count === 0
    ? undefined
    : `${list} in ${plural(rows.count, "document")}, first in line ${rows.first}`
})

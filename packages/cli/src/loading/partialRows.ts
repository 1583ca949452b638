/** Imports rows that have only some fields of the stored documents: `update` keeps the others, and `replace` warns (CM30). */
import type { StoredTypes } from "@distri/features/admin/services/StoredTypes"
import { equals } from "@distri/store/value/Compare"
import type { Document, Fields } from "@distri/store/value/Value"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { toStdout } from "../terminal/Files.ts"
import { type LocatedDocument, toLines } from "../formats/jsonRecords.ts"
import { note, plural } from "../terminal/Output.ts"
import type { UserError } from "../terminal/Program.ts"
import * as Progress from "../terminal/Progress.ts"
import { cellsOf, merge } from "../db/cells.ts"
import * as EarlierRows from "./earlierRows.ts"
import { leavesOf, type Path, startsWith, toUpdate, valueAt } from "../db/fieldChanges.ts"
import * as Patching from "./patching.ts"
import type { Row } from "../db/schema/conform.ts"
import { isRequired, namesOf, tagsOf } from "../db/schema/fields.ts"
import { requireSameUpgrades } from "../db/schema/records.ts"

type Records = Stream.Stream<Row, UserError>

export const prepareUpdate = Effect.fnUntraced(function* (
  target: Patching.Target,
  records: Records,
  options: EarlierRows.Options
) {
  const { collection } = target
  const { assumeCurrent, ignoreBlanks: ignoresBlanks, types } = options
  const isChecked = target.checked.has(collection)
  if (isChecked && types) yield* requireSameUpgrades(collection, types)
  const toCurrent = yield* EarlierRows.survey(target, records, options)
  const cellsFor = (row: Row, current: Fields) =>
    toCurrent(row, cellsOf(row, current, ignoresBlanks))
  const changesOf = (row: Row, current: Fields) =>
    merge(current, cellsFor(row, current), { type: types?.current ?? [], isChecked })
  const prepared = yield* Patching.prepare(target, {
    items: records,
    resets: true,
    earlier: types?.earlier,
    toEdit: (row, current) => {
      if (current === undefined) {
        const document =
          assumeCurrent && isChecked && types ? asCurrent(row.document, types) : row.document
        return typeof document === "string"
          ? document
          : { _tag: "AddDocument", collection, document }
      }
      const changes = changesOf(row, current)
      if (typeof changes === "string") return changes
      return changes.length === 0 ? undefined : toUpdate(collection, current._id, changes)
    }
  })
  const withBlanks = Stream.filter(
    records,
    ({ emptyCells, nulls }) => !ignoresBlanks && Boolean(emptyCells?.paths.length || nulls?.length)
  )
  const cleared = yield* summarize(target, withBlanks, (row, current) => {
    const blanks = cellsFor(row, current).filter(({ value }) => value === undefined)
    const changes = changesOf(row, current)
    return (typeof changes === "string" ? [] : changes)
      .map(({ path }) => path)
      .filter((path) => blanks.some((blank) => startsWith(blank.path, path)))
  })
  if (cleared !== undefined)
    yield* note(`empty values clear or reset ${cleared}; --ignore-blanks keeps the stored values`)
  return prepared
})

/** A node upgrades a new document that matches only an earlier schema. A string is the reason to refuse it. */
const asCurrent = (given: Fields, { current, earlier }: StoredTypes) => {
  if (earlier.length === 0) return given
  const tags = tagsOf(current).map(({ name, value }) => [name, value])
  const document: Fields = { ...Object.fromEntries(tags), ...given }
  const missing = namesOf(current).find((name) => isRequired(current, name) && !(name in document))
  return missing === undefined ? document : `the new document lacks "${missing}"`
}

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
        valueAt(record.values ?? record.document, path) === undefined &&
        !equals(valueAt(record.upgraded, path), valueAt(current, path))
    )
    const given = missing.length === 0 ? [] : cellsOf(record, current, false)
    return missing.filter((path) => !given.some((cell) => startsWith(path, cell.path)))
  })
  if (lost !== undefined)
    yield* note(
      `--on-conflict replace resets or removes the fields that the file lacks: ${lost}; --on-conflict update keeps such fields`
    )
})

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

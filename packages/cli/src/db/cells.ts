/**
 * Defines what a row of `import --on-conflict update` means for a stored document (CM30).
 *
 * A row is a list of cells in every format. A cell sets or clears one field, and no other. Objects are merged, so
 * their fields are cells. A list is the value of one cell, whatever it contains.
 */
import type { StoredType } from "@distri/features/admin/services/StoredTypes"
import { isObject } from "@distri/store/value/Compare"
import type { Fields } from "@distri/store/value/Value"
import {
  applied,
  type Change,
  changesAt,
  leavesOf,
  type Path,
  startsWith,
  valueAt
} from "./fieldChanges.ts"
import { fill, insideList, requiresValue, type Row } from "./schema/conform.ts"

/** A cell without a value is empty. */
export interface Cell extends Change {
  /** Whether it is a column of a CSV file that has none for a field around it. */
  readonly isLoneColumn?: boolean
}

const isInside = (path: Path, parent: Path) =>
  path.length > parent.length && startsWith(path, parent)

export const cellsOf = (row: Row, current: Fields, ignoresBlanks: boolean): ReadonlyArray<Cell> => {
  const { dottedColumns = [], emptyCells, idField, nulls = [], values = row.document } = row
  const blanks = [...(emptyCells?.paths ?? []), ...nulls]
  const isLone = (path: Path) =>
    dottedColumns.some((column) => startsWith(path, column)) &&
    !blanks.some((blank) => isInside(path, blank))
  const filled = leavesOf(values)
    .filter((path) => !nulls.some((other) => isInside(other, path)))
    .map((path) => ({ path, value: valueAt(values, path), isLoneColumn: isLone(path) }))
  const hasObject = (path: Path) => isObject(valueAt(current, path))
  // An export has a column for an object beside those for its fields, if a document has another value there.
  const empty = blanks.filter(
    (path) =>
      valueAt(values, path) === undefined &&
      !filled.some((cell) => isInside(path, cell.path) && !isObject(cell.value)) &&
      !(hasObject(path) && blanks.some((other) => isInside(other, path)))
  )
  return [...filled, ...empty.map((path) => ({ path, value: undefined }))].filter(
    ({ path, value }) =>
      // The field that identifies a stored document is not updated.
      !["_id", idField].includes(path[0]) &&
      !(isObject(value) && hasObject(path)) &&
      !(ignoresBlanks && (value ?? "") === "")
  )
}

/** Returns the changes of `current`, or the reason to refuse the row. Only `isChecked` requires values. */
export const merge = (
  current: Fields,
  cells: ReadonlyArray<Cell>,
  { isChecked, type }: { readonly type: StoredType; readonly isChecked: boolean }
): ReadonlyArray<Change> | string => {
  const misplaced = cells.map((cell) => findListIssue(current, cell)).find(Boolean)
  if (misplaced !== undefined) return misplaced
  const blanks = cells.filter(({ value }) => value === undefined).map(({ path }) => path)
  const filled = cells.filter(({ value }) => value !== undefined)
  let result = applied(blanks.reduce(removed, current), filled)
  for (const path of blanks) {
    const completed = fill(result, type, path)
    if (completed === undefined && isChecked) return requiresValue(path)
    result = completed ?? result
  }
  return changesAt(
    current,
    result,
    cells.map(({ path }) => path)
  )
}

/** An object is removed with its last field. */
const removed = (fields: Fields, path: Path): Fields => {
  if (valueAt(fields, path) === undefined) return fields
  const result = applied(fields, [{ path, value: undefined }])
  const parent = path.slice(0, -1)
  const isEmpty = parent.length > 0 && Object.keys(valueAt(result, parent)!).length === 0
  return isEmpty ? removed(result, parent) : result
}

/** The items of a list may have moved, so no cell may change one by its position. Nor is `lines.note` a new `lines`. */
const findListIssue = (current: Fields, { isLoneColumn, path, value }: Cell) => {
  const depth = path.findIndex((_, at) => Array.isArray(valueAt(current, path.slice(0, at))))
  if (depth < 0 || !(isLoneColumn || /^\d+$/.test(path[depth]!))) return undefined
  const list = path.slice(0, depth)
  const items = { ...(valueAt(current, list) as object) }
  const changes = value !== undefined || (valueAt(items, path.slice(depth)) ?? "") !== ""
  return changes ? insideList(path, list.join(".")) : undefined
}

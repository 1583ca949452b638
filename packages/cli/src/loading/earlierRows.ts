/**
 * Converts the rows of an update that are written in an earlier schema, such as an export from before a migration,
 * or refuses the file (CM32). A node classifies each row. The other rows may show that an ambiguous row is old,
 * but never that it is current: an export from before a migration can have documents of both schemas.
 */
import { Client } from "@distri/core"
import {
  type Classification,
  ClassifyRows,
  type RowForm
} from "@distri/features/admin/services/BulkEditServices"
import type { StoredTypes } from "@distri/features/admin/services/StoredTypes"
import { isObject } from "@distri/store/value/Compare"
import type { Decoded } from "@distri/store/value/Json"
import * as Packed from "@distri/store/value/Packed"
import type { Document, Fields } from "@distri/store/value/Value"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { note, plural } from "../terminal/Output.ts"
import { failCommand, type UserError } from "../terminal/Program.ts"
import * as Progress from "../terminal/Progress.ts"
import { inRequests } from "./upgrading.ts"
import { listUpgraded } from "../db/Cascades.ts"
import { type Cell, cellsOf } from "../db/cells.ts"
import { applied, changesAt, leavesOf, type Path, startsWith, valueAt } from "../db/fieldChanges.ts"
import * as Patching from "./patching.ts"
import type { Row } from "../db/schema/conform.ts"
import { tagsOf } from "../db/schema/fields.ts"

interface Question {
  readonly row: Row
  readonly stored: Document
  readonly cells: ReadonlyArray<Cell>
}

/** How a row becomes current: it loses the cells at `converted`, and gains `cells`. */
interface Conversion {
  readonly converted: RowForm["converted"]
  readonly cells: ReadonlyArray<Cell>
}

/** The first row of its kind. */
type Example = RowForm & { readonly line: number }

export interface Options {
  readonly types: StoredTypes | undefined
  readonly ignoreBlanks: boolean
  readonly assumeCurrent: boolean
}

/** Reads `rows` once. Returns the function that converts the cells of a row. */
export const survey = Effect.fnUntraced(function* (
  target: Patching.Target,
  rows: Stream.Stream<Row, UserError>,
  options: Options
) {
  const { assumeCurrent, types } = options
  const conversions = new Map<string, Conversion>()
  const toCurrent = ({ document }: Row, cells: ReadonlyArray<Cell>) => {
    const conversion = conversions.get(document["_id"] as string)
    if (conversion === undefined) return cells
    const kept = cells.filter(
      ({ path }) => !conversion.converted.some((each) => startsWith(path, each))
    )
    return [...conversion.cells, ...kept]
  }
  const { checked, collection } = target
  if (!types || !checked.has(collection) || !(yield* listUpgraded).includes(collection))
    return toCurrent

  const examples = new Map<string, Example>()
  const examine = Effect.fnUntraced(function* (batch: ReadonlyArray<Row>) {
    const questions = (yield* target.lookUp(batch, { asStored: true })).flatMap(
      ({ current: stored, item: row }) =>
        stored === undefined ? [] : [{ row, stored, cells: cellsFor(row, stored, types, options) }]
    )
    const answers = yield* askNode(target, questions)
    const hasEdits = answers.some(({ found }) => found?.upgraded !== undefined)
    const currents = hasEdits ? yield* upgradeStored(target, questions) : []
    for (const [at, { found, regenerated }] of answers.entries()) {
      const { row, stored } = questions[at]!
      if (regenerated.length > 0 && !assumeCurrent) yield* refuse(row, regenerates(regenerated))
      if (found === undefined) continue
      const { converted, upgraded, ...flags } = found
      const kind = JSON.stringify([flags, upgraded === undefined])
      if (!examples.has(kind)) examples.set(kind, { ...found, line: row.line })
      if (found.form === "current" || assumeCurrent) continue
      const cells = upgraded ? differences(currents[at]!, upgraded) : []
      conversions.set(stored._id, { converted, cells })
    }
  })
  const doubtful = types.earlier.length > 0 ? rows : Stream.filter(rows, mayLackDefault)
  yield* Stream.runForEach(Patching.inBatches(Progress.ofItems(doubtful, "comparing")), examine)
  for (const example of examples.values()) {
    const issue = (assumeCurrent ? findContradiction : findIssue)(example, [...examples.values()])
    if (issue !== undefined) yield* refuse(example, issue)
  }
  if (conversions.size > 0)
    yield* note(
      `reading ${plural(conversions.size, "row")} in an earlier schema, and applying the upgrade; ${ifCurrent}`
    )
  return toCurrent
})

/** An empty tag marks an old row, even if blanks are ignored. */
const cellsFor = (row: Row, stored: Fields, types: StoredTypes, { ignoreBlanks }: Options) => [
  ...cellsOf(row, stored, ignoreBlanks),
  ...(ignoreBlanks ? (row.emptyCells?.paths ?? []) : [])
    .filter((path) => tagsOf(types.current).some(({ name }) => name === path.join(".")))
    .map((path) => ({ path, value: undefined }))
]

const mayLackDefault = ({ document, emptyCells, nulls }: Row) =>
  Boolean(emptyCells?.paths.length || nulls?.length) ||
  leavesOf(document).some((path) => isContainer(valueAt(document, path)))

const isContainer = (value: unknown) => Array.isArray(value) || isObject(value)

const refuse = ({ line }: { readonly line: number }, issue: string) =>
  failCommand(`line ${line}: ${issue}\nnothing was written`)

const namesOf = (paths: ReadonlyArray<Path>) =>
  paths.map((path) => `"${path.join(".")}"`).join(", ")

const ifCurrent = "if the file has current values, add --assume-current"

const regenerates = (paths: ReadonlyArray<Path>) =>
  `the row has no value for ${namesOf(paths.slice(0, 3))}, whose default differs each time, and it may be from before a migration stored one; to generate a new value, add --assume-current; otherwise leave out "${paths[0]![0]}", or edit a new export`

const findContradiction = ({ converted, form }: RowForm) =>
  form === "earlier"
    ? `despite --assume-current, the row has an earlier schema, or the stored value of a document that is not migrated; check ${namesOf(converted)}, or run distri migrate first`
    : undefined

/** The reason to refuse a row, given the other rows of its file. */
const findIssue = (row: RowForm, others: ReadonlyArray<RowForm>) => {
  const { converted, form, isEdited, isOutdated, isWhole, upgraded } = row
  if (form === "current") return undefined
  const has = (wanted: RowForm["form"]) => others.some((each) => each.form === wanted)
  const ifEarlier = `leave out ${namesOf(converted)}, or edit a new export after distri migrate`
  const isEarlier = {
    earlier: true,
    likelyEarlier: (isWhole || has("earlier")) && !has("current"),
    mixed: false,
    unknown: isOutdated && (has("earlier") || has("likelyEarlier")) && !has("current")
  }[form]
  if (!isEarlier)
    return `an upgrade converts ${namesOf(converted)}, and the row may be from before or after it; ${ifCurrent}; otherwise ${ifEarlier}`
  return isEdited && upgraded === undefined
    ? `the row has an earlier schema, and its upgrade differs from the document, so the import cannot tell what to change; ${ifEarlier}`
    : undefined
}

const differences = (current: Fields, wanted: Fields) =>
  changesAt(current, wanted, [...leavesOf(current), ...leavesOf(wanted)])

const upgradeStored = ({ collection, upgrade }: Patching.Target, all: ReadonlyArray<Question>) =>
  Stream.runCollect(upgrade(collection, Stream.fromArray(all.map(({ stored }) => stored))))

const askNode = Effect.fnUntraced(function* (
  { collection }: Patching.Target,
  questions: ReadonlyArray<Question>
) {
  const { call } = yield* Client
  const rows = questions.map(({ cells, row, stored }) => ({
    names: [...Object.keys(row.document), ...(row.emptyCells?.paths ?? []).map(([name]) => name!)],
    paths: cells.map(({ path }) => path),
    values: applied(
      { _id: stored._id },
      cells.filter(({ value }) => value !== undefined)
    ),
    stored
  }))
  const replies = yield* Effect.forEach(
    inRequests(rows, (row) => row),
    (some) => call(ClassifyRows, { collection, rows: Packed.encode(some) }, { timeout: "1 minute" })
  ).pipe(Effect.catch(({ message }) => failCommand(`the nodes cannot check the rows: ${message}`)))
  return replies.flatMap(
    (bytes) => (Packed.decode(bytes) as Decoded).value as ReadonlyArray<Classification>
  )
})

/**
 * Converts the rows of an update that are written in an earlier schema, such as an export from before a migration,
 * or refuses the file (CM32). A node classifies each row. The other rows decide about one that is ambiguous.
 */
import { Client } from "@distri/core"
import { isOffered } from "@distri/core/client/editing"
import { ClassifyRows, type RowForm } from "@distri/core/unstable/cloud/BulkEditServices"
import type { StoredTypes } from "@distri/core/unstable/cloud/StoredTypes"
import { equals } from "@distri/store/value/Compare"
import type { Decoded } from "@distri/store/value/Json"
import * as Packed from "@distri/store/value/Packed"
import type { Document, Fields } from "@distri/store/value/Value"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { note, plural } from "../Output.ts"
import { failCommand, type UserError } from "../Program.ts"
import * as Progress from "../Progress.ts"
import { inRequests } from "../restore/upgrading.ts"
import { type Cell, cellsOf } from "./cells.ts"
import { applied, changesAt, leavesOf, startsWith, valueAt } from "./fieldChanges.ts"
import * as Patching from "./patching.ts"
import type { Row } from "./schema/conform.ts"
import { markersOf, tagsOf } from "./schema/fields.ts"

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

/** Reads `rows` once. Returns the function that converts the cells of a row. */
export const survey = Effect.fnUntraced(function* (
  target: Patching.Target,
  rows: Stream.Stream<Row, UserError>,
  types: StoredTypes | undefined,
  ignoresBlanks: boolean
) {
  const conversions = new Map<string, Conversion>()
  const toCurrent = ({ document }: Row, cells: ReadonlyArray<Cell>) => {
    const conversion = conversions.get(document["_id"] as string)
    if (conversion === undefined) return cells
    const kept = cells.filter(
      ({ path }) => !conversion.converted.some((each) => startsWith(path, each))
    )
    return [...conversion.cells, ...kept]
  }
  if (!types?.earlier.length || !target.checked.has(target.collection)) return toCurrent

  const tags = tagsOf(types.current)
  // An empty tag marks an old row, even if blanks are ignored.
  const cellsFor = (row: Row, stored: Fields) => [
    ...cellsOf(row, stored, ignoresBlanks),
    ...(ignoresBlanks ? (row.emptyCells?.paths ?? []) : [])
      .filter((path) => tags.some(({ name }) => name === path.join(".")))
      .map((path) => ({ path, value: undefined }))
  ]
  const canAsk = yield* isOffered(yield* Client, ClassifyRows)
  const classify = canAsk ? askNode : compareWithStored
  if (!canAsk)
    yield* note("the nodes run an earlier release, so the file must not be from before a migration")
  const examples = new Map<string, Example>()
  const marker = markersOf(types).at(-1)
  let hasMarker = false
  const examine = Effect.fnUntraced(function* (batch: ReadonlyArray<Row>) {
    hasMarker ||= marker !== undefined && batch.some(({ document }) => marker.name in document)
    const questions = (yield* target.lookUp(batch, { asStored: true })).flatMap(
      ({ current: stored, item: row }) =>
        stored === undefined ? [] : [{ row, stored, cells: cellsFor(row, stored) }]
    )
    const forms = yield* classify(target, questions)
    const hasEdits = forms.some((form) => form?.upgraded !== undefined)
    const currents = hasEdits ? yield* upgradeStored(target, questions) : []
    for (const [at, form] of forms.entries()) {
      if (form === null) continue
      const { row, stored } = questions[at]!
      const { converted, upgraded, ...flags } = form
      const kind = JSON.stringify([flags, upgraded === undefined])
      if (!examples.has(kind)) examples.set(kind, { ...form, line: row.line })
      if (form.form === "current" || (form.form === "unknown" && !form.isOutdated)) continue
      const cells = upgraded ? differences(currents[at]!, upgraded) : []
      conversions.set(stored._id, { converted, cells })
    }
  })
  yield* Stream.runForEach(Patching.inBatches(Progress.ofItems(rows, "comparing")), examine)
  yield* decide({ examples: [...examples.values()], hasMarker, marker }, conversions.size)
  return toCurrent
})

interface Findings {
  readonly examples: ReadonlyArray<Example>
  /** The tag that marks a row as current, and whether some row has it. */
  readonly marker: { readonly name: string; readonly value: unknown } | undefined
  readonly hasMarker: boolean
}

/** Refuses the file, or says how it is read. */
const decide = Effect.fnUntraced(function* (findings: Findings, convertedCount: number) {
  const { examples, marker } = findings
  const field = marker
    ? `the field "${marker.name}" with the value ${JSON.stringify(marker.value)}`
    : "a field that only the current schema has"
  const ifCurrent = `if the file has current values, add ${field} to its rows`
  for (const example of examples) {
    const issue = findIssue(example, findings, ifCurrent)
    if (issue !== undefined)
      yield* failCommand(`line ${example.line}: ${issue}\nnothing was written`)
  }
  if (convertedCount > 0)
    yield* note(
      `reading ${plural(convertedCount, "row")} in an earlier schema, and applying the upgrade; ${ifCurrent}`
    )
  const assumed = examples.find(({ form, isOutdated }) => form === "unknown" && !isOutdated)
  if (assumed !== undefined)
    yield* note(
      `an upgrade converts ${namesOf(assumed)}; the import takes the values as current, as in line ${assumed.line}, so they must not come from before the migration`
    )
})

const namesOf = ({ converted }: RowForm) =>
  converted.map((path) => `"${path.join(".")}"`).join(", ")

/** The reason to refuse a row, given the other rows of its file. */
const findIssue = (row: RowForm, { examples, hasMarker }: Findings, ifCurrent: string) => {
  const { form, isEdited, isOutdated, isWhole, upgraded } = row
  if (form === "current") return undefined
  const hasCurrent = examples.some((each) => each.form === "current")
  const hasEarlier = examples.some(
    (each) => each.form === "earlier" || each.form === "likelyEarlier"
  )
  const ifEarlier = `leave out ${namesOf(row)}, or edit a new export after distri migrate`
  const isClear = {
    earlier: true,
    likelyEarlier: isWhole && !hasCurrent,
    mixed: false,
    unknown: isOutdated
      ? hasEarlier && !hasCurrent
      : !hasEarlier && !hasMarker && (hasCurrent || !isWhole)
  }[form]
  if (!isClear)
    return `an upgrade converts ${namesOf(row)}, and the row may be from before or after it; ${ifCurrent}; otherwise ${ifEarlier}`
  const isEarlier = form !== "unknown" || isOutdated
  return isEarlier && isEdited && upgraded === undefined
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
    (bytes) => (Packed.decode(bytes) as Decoded).value as ReadonlyArray<RowForm | null>
  )
})

/** Nodes of an earlier release only show which stored values an upgrade changes. */
const compareWithStored = Effect.fnUntraced(function* (
  target: Patching.Target,
  questions: ReadonlyArray<Question>
) {
  const currents = yield* upgradeStored(target, questions)
  for (const [at, { cells, row, stored }] of questions.entries())
    for (const { path, value } of cells) {
      const [before, after] = [valueAt(stored, path), valueAt(currents[at]!, path)]
      const isConverted = before !== undefined && !equals(before, after)
      if (isConverted && !equals(value, after))
        return yield* failCommand(
          `line ${row.line}: "${path.join(".")}" may have a value from before an upgrade, which nodes of an earlier release cannot tell; upgrade one node, or edit a new export after distri migrate\nnothing was written`
        )
    }
  return [] as Array<RowForm | null>
})

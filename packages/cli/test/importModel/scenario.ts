/** Generates one round of the import model, and says what it must do. It shares no code with the import. */
import type { Random } from "../../../simulation/src/random/Random.ts"
import { common, type Doc, type Field, type Release } from "./releases.ts"

/** An undefined `value` empties the cell. In JSON, that is `null`. */
export interface Edit {
  readonly id: string
  readonly path: string
  readonly value: unknown
}

export interface Round {
  readonly stored: ReadonlyArray<Doc>
  readonly migration: "before the export" | "after the export" | "never"
  readonly format: "csv" | "json" | "jsonl"
  /** The top-level fields of the export. Undefined for all. */
  readonly fields: ReadonlyArray<string> | undefined
  /** Whether the file keeps the tag that a partial export adds. A sheet that is made by hand has none. */
  readonly keepsTag: boolean
  /** Whether the import gets `--assume-current`, which only a file without old rows may get. */
  readonly assumesCurrent: boolean
  readonly edits: ReadonlyArray<Edit>
  /** The column `lines.0.note` of a CSV file, with this text in its first row. */
  readonly indexedCell: string | undefined
  /** The documents that are deleted after the export. */
  readonly deleted: ReadonlyArray<string>
  readonly mode: "fail" | "keep" | "replace" | "update"
  readonly ignoresBlanks: boolean
}

const topOf = (path: string) => path.split(".")[0]!
const valueAt = (document: Doc, path: string) =>
  path.split(".").reduce((value, name) => value?.[name], document as any)

/** An object goes with its last field. */
export const withValue = (document: Doc, path: string, value: unknown): Doc => {
  const [name, inner] = path.split(".") as [string, string?]
  const { [name]: present, ...others } = document
  const next = inner === undefined ? value : withValue(present ?? {}, inner, value)
  const isGone = next === undefined || (inner !== undefined && Object.keys(next!).length === 0)
  return isGone ? others : { ...others, [name]: next }
}

/** As the program reads it. */
export const read = (release: Release, stored: Doc): Doc => ({
  stock: 0,
  ...(release.isEarlier(stored) ? release.upgrade(stored) : stored)
})

const fieldsOf = (release: Release, document: Doc): Record<string, Field> => ({
  ...common,
  ...(release.isEarlier(document) ? release.earlier : release.current)
})

/** The fields that the upgrade reads or writes. */
const changingOf = ({ converted, current, earlier }: Release) => [
  ...converted,
  ...Object.keys({ ...earlier, ...current })
]

const fill = (random: Random, fields: Record<string, Field>, document: Doc) =>
  Object.entries(fields).reduce(
    (result, [path, { generate, isOptional }]) =>
      isOptional && random.chance(0.5) ? result : withValue(result, path, generate(random)),
    document
  )

const exportedOf = (release: Release, { migration, stored }: Pick<Round, "migration" | "stored">) =>
  migration === "before the export" ? stored.map((each) => read(release, each)) : stored

/** SQL and pandas write null for a missing value. */
const withNullNotes = (lines: ReadonlyArray<Doc>) => lines.map((line) => ({ note: null, ...line }))

/** `flags` is a stream of its own, so that a pinned seed keeps its documents and edits. */
export const generate = (random: Random, flags: Random, release: Release): Round => {
  const earlierShare = random.pick([1, 1, 0.5, 0])
  const stored = Array.from({ length: random.integer(1, 5) }, (_, at) => {
    const earlier = fill(random, { ...common, ...release.earlier }, { _id: `d${at}` })
    return random.chance(earlierShare)
      ? earlier
      : fill(random, release.current, release.upgrade(earlier))
  })
  const migration = random.pick(["before the export", "after the export", "never"] as const)
  const mode = random.pick(["fail", "keep", "replace", "update", "update", "update"] as const)
  const format = random.pick(["csv", "csv", "json", "jsonl"] as const)
  const exported = exportedOf(release, { migration, stored })
  const names = [...new Set(exported.flatMap((each) => Object.keys(each)))]
  // A whole document can lack only its optional fields.
  const mayLack = (name: string) => mode === "update" || /^(note|seen|size|stock)$/.test(name)
  const fields = random.chance(0.5)
    ? undefined
    : names.filter((name) => name === "_id" || !mayLack(name) || random.chance(0.5))
  const edits = exported.flatMap((document) => {
    const cells = Object.entries(fieldsOf(release, document)).filter(
      ([path]) => fields?.includes(topOf(path)) ?? true
    )
    const favored = cells.filter(([path]) => changingOf(release).includes(path))
    return random
      .sample(random.chance(0.25) ? favored : cells, random.pick([0, 0, 1, 2, 4]))
      .flatMap(([path, field]): Array<Edit> => {
        const id = document._id
        // In JSON, null is a value, so it empties only an optional field.
        const mayBeEmpty = field.isOptional || (format === "csv" && "empty" in field)
        if (mayBeEmpty && random.chance(0.3)) return [{ id, path, value: undefined }]
        const value = field.generate(random)
        const hasNulls = path === "lines" && random.chance(0.5)
        return [{ id, path, value: hasNulls ? withNullNotes(value as Array<Doc>) : value }]
      })
  })
  const deletedShare = mode === "fail" ? 0.9 : mode === "update" && fields ? 0 : 0.2
  const hasIndexedColumn = format === "csv" && mode === "update" && random.chance(0.25)
  return {
    stored,
    migration,
    format,
    fields,
    edits,
    indexedCell: hasIndexedColumn ? random.pick(["", "", "", "fragile"]) : undefined,
    deleted: stored.filter(() => random.chance(deletedShare)).map(({ _id }) => _id),
    mode,
    ignoresBlanks: mode === "update" && random.chance(0.4),
    keepsTag: fields === undefined || fields.includes("version") || flags.chance(0.4),
    assumesCurrent: mode === "update" && !exported.some(release.isEarlier) && flags.chance(0.4)
  }
}

const applyEdit = (release: Release, row: Doc, document: Doc, { path, value }: Edit) => {
  if (value === undefined) return withValue(document, path, fieldsOf(release, row)[path]!.empty)
  if (path !== "lines") return withValue(document, path, value)
  const lines = (value as Array<Doc>).map((line) => withValue(line, "note", line.note ?? undefined))
  return { ...document, lines }
}

/** What the program must read after an import that succeeds. */
export const expectedOf = (release: Release, round: Round): ReadonlyArray<Doc> => {
  const { deleted, edits, fields, ignoresBlanks, mode } = round
  return exportedOf(release, round).map((row) => {
    const exists = !deleted.includes(row._id)
    if (exists && mode === "keep") return read(release, row)
    const isMerged = exists && mode === "update"
    const kept = Object.entries(row).filter(
      ([name]) => isMerged || (fields?.includes(name) ?? true)
    )
    const edited = edits
      .filter(({ id, value }) => id === row._id && !(isMerged && ignoresBlanks && value == null))
      .reduce((it, edit) => applyEdit(release, row, it, edit), Object.fromEntries(kept) as Doc)
    // In a whole JSON document, an object stays although all its fields are null.
    const hasSize = edits.some(({ id, path }) => id === row._id && topOf(path) === "size")
    if (hasSize && !isMerged && round.format !== "csv") edited.size ??= {}
    return { stock: 0, ...(release.isEarlier(row) ? release.upgrade(edited) : edited) }
  })
}

/** `either`: the file may be of two schemas, or the import may be unable to convert it. */
export type Duty = "accept" | "refuse" | "either"

export const dutyOf = (release: Release, round: Round): Duty => {
  const { deleted, edits, fields, indexedCell, migration, mode, stored } = round
  if (indexedCell || (mode === "fail" && deleted.length < stored.length)) return "refuse"
  const rows = exportedOf(release, round)
  const hasNote = rows.some((row) => valueAt(row, "lines.0.note") !== undefined)
  const clearsNote = indexedCell === "" && hasNote && !round.ignoresBlanks
  const earlier = rows.filter(release.isEarlier)
  const has = (name: string) => fields?.includes(name) ?? true
  const own = [...Object.keys(release.earlier), ...Object.keys(release.current)]
  const changing = changingOf(release).filter(has)
  const isEdited = (row: Doc, paths = changing) =>
    edits.some(({ id, path }) => id === row._id && paths.includes(path))
  // An empty list is the same in both schemas.
  const isSign = (row: Doc) =>
    release.converted.some((name) => has(name) && !isEdited(row, [name]) && row[name].length !== 0)
  const isUnmarked = !round.keepsTag && !own.some(has) && changing.length > 0
  // Without its plan, a row is what the earlier release would have exported.
  const lacksPlan = edits.some(({ path, value }) => path === "plan" && value === undefined)
  // Without the schema of its upgrade, the import cannot know what null means, or the type of a column of nulls.
  const hasBlank = edits.some(
    ({ path, value }) => path === "rank" || /null/.test(JSON.stringify(value ?? null))
  )
  if (clearsNote || lacksPlan || (hasBlank && release.lacksSchema)) return "either"
  const isAdded = mode !== "update" || deleted.length > 0
  if (isAdded && earlier.length > 0 && release.isAmbiguous) return "either"
  if (mode !== "update" || changing.length === 0) return "accept"
  if (earlier.length === 0)
    return isUnmarked && !round.assumesCurrent && rows.some((row) => isEdited(row))
      ? "either"
      : "accept"
  const isConvertible =
    migration === "never" || (!rows.some((row) => isEdited(row)) && !own.includes("plan"))
  const hasSign = rows.length > earlier.length || own.length > 0 || earlier.some(isSign)
  return fields === undefined && isConvertible && hasSign ? "accept" : "either"
}

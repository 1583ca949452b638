/**
 * `distri db import`: loads a file into a collection.
 *
 * The file is streamed once to check it and once to write it, so a mistake in its last line leaves the
 * collection untouched (CM5). A pipe is copied to a temporary file first.
 */
import { bulkLoad, type LoadOptions } from "@distri/core"
import type { StoredTypes } from "@distri/features/admin/services/StoredTypes"
import { Refusal } from "@distri/store/command/Refusal"
import * as Validate from "@distri/store/command/validate"
import { isObject } from "@distri/store/value/Compare"
import { isName } from "@distri/store/value/Text"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import type { Document } from "@distri/store/value/Value"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { clientLayer } from "./terminal/Connection.ts"
import * as Files from "./terminal/Files.ts"
import { booleanFlag, optionalArgument, optionalFlag, textFlag } from "./terminal/Flags.ts"
import { type ColumnSchema, csvFlags, type CsvOptions, fromCsv } from "./formats/csvReader.ts"
import { fromJson, type LocatedDocument, toLines } from "./formats/jsonRecords.ts"
import { idFieldAmong } from "./formats/names.ts"
import { decode, notText, type Text } from "./formats/text.ts"
import { describe, note, formatNumber, plural, report } from "./terminal/Output.ts"
import { StandardStreams, type UserError, failCommand } from "./terminal/Program.ts"
import * as Progress from "./terminal/Progress.ts"
import { refuseSwaps } from "./restore/schedules.ts"
import { collection, createIfMissing } from "./db/Arguments.ts"
import { announce, skipTriggers, unchecked } from "./db/checks.ts"
import { columnTypeOf, pathOf } from "./db/schema/fields.ts"
import { applySchema, canPreview, fetchTypes } from "./db/schema/records.ts"
import { listChecked } from "./db/dataPath.ts"
import type * as EarlierRows from "./loading/earlierRows.ts"
import { noteBound } from "./db/Keep.ts"
import * as Loading from "./loading/loading.ts"
import * as PartialRows from "./loading/partialRows.ts"
import * as Patching from "./loading/patching.ts"

/** The documents of the file, each with its line number. Every run of the stream reads the file again. */
type Records = Stream.Stream<LocatedDocument, UserError>

interface ReadOptions {
  readonly csv: CsvOptions
  readonly encoding: string
  readonly format: string | undefined
  readonly idField: string | undefined
  readonly isUpdate: boolean
  readonly unchecked: boolean
}

export const importCommand = Command.make(
  "import",
  {
    collection,
    file: optionalArgument("FILE", "The file. Default: standard input"),
    onConflict: optionalFlag(
      Flag.Literals("on-conflict", ["fail", "keep", "replace", "update"]),
      "What to do if a document with the same id exists. replace overwrites the whole document, and update only the fields that the file has. Default: fail"
    ),
    idField: textFlag(
      "id",
      "FIELD",
      "Copies this field to _id. A document without an _id gets a new one"
    ),
    ignoreBlanks: booleanFlag(
      "ignore-blanks",
      "With --on-conflict update, an empty cell, an empty string or null keeps the stored value"
    ),
    assumeCurrent: booleanFlag(
      "assume-current",
      "With --on-conflict update, states that the file is not from before a migration"
    ),
    dryRun: booleanFlag(
      "dry-run",
      "Prints the documents, or the changes of an update, instead of writing them. Works without a cloud, but uses the cloud's schema if --address or DISTRI_NODES is set"
    ),
    format: optionalFlag(
      Flag.Literals("format", ["jsonl", "json", "csv"]),
      "The input format. Default: detected"
    ),
    encoding: Flag.String("encoding").pipe(
      Flag.withMetavar("NAME"),
      Flag.mapTryCatch(
        (name) => new TextDecoder(name).encoding,
        () => "an encoding such as windows-1252, utf-16le, macintosh or shift_jis"
      ),
      Flag.withDefault("utf-8"),
      Flag.withDescription("The text encoding, such as windows-1252 or utf-16le. Default: UTF-8")
    ),
    csv: csvFlags,
    unchecked
  },
  Effect.fnUntraced(function* ({
    assumeCurrent,
    collection,
    csv,
    dryRun,
    encoding,
    file = "-",
    format,
    idField,
    ignoreBlanks,
    onConflict = "fail",
    unchecked
  }) {
    if (!isName(collection))
      return yield* failCommand(
        `"${collection}" is not a valid collection name; write: distri db import COLLECTION FILE`
      )
    if (file === "-" && (yield* StandardStreams).stdin.isTTY)
      return yield* failCommand("name a file, or pipe the documents in")
    const isUpdate = onConflict === "update"
    if ((ignoreBlanks || assumeCurrent) && !isUpdate)
      return yield* failCommand(
        `${ignoreBlanks ? "--ignore-blanks" : "--assume-current"} needs --on-conflict update`
      )
    const hasCloud = !dryRun || (yield* canPreview)
    const types = hasCloud ? yield* fetchTypes(collection) : undefined
    const options = { csv, encoding, format, idField, isUpdate, unchecked }
    const { isCsv, records } = yield* readRecords(file, types, options)
    const inputCounts = yield* validateAndCount(records, onConflict)
    const mayBeWrapper = inputCounts.total === 1 && !isCsv && format !== "jsonl"
    if (mayBeWrapper) yield* rejectWrapper(records)
    const allLackIds = inputCounts.total > 0 && inputCounts.withoutId === inputCounts.total
    if (onConflict !== "fail" && allLackIds)
      return yield* failCommand(
        `no document has an _id, so --on-conflict ${onConflict} would add all of them as new; name the field that identifies them with --id FIELD`
      )
    if (hasCloud && isUpdate)
      return yield* update(collection, records, inputCounts.total, {
        assumeCurrent,
        dryRun,
        ignoreBlanks,
        types,
        unchecked
      })
    const how = { onConflict, unchecked } as WriteOptions
    if (dryRun && hasCloud)
      yield* Effect.provide(checkOnNode(collection, records, how), clientLayer)
    if (dryRun && types && !unchecked)
      yield* note("the import also applies the schema's defaults and upgrades to these documents")
    if (dryRun) return yield* Stream.runForEach(toLines(documentsOf(records)), Files.toStdout)
    const counts = yield* load(collection, records, inputCounts, how)
    yield* report({ collection, ...counts }, summaryOf(collection, counts))
  }, Effect.scoped)
).pipe(
  describe(
    "Loads JSON Lines, JSON, CSV or the output of mongoexport. The whole file is checked before anything is written. A missing collection is created",
    "distri db import users users.jsonl",
    "distri db import products prices.csv --dry-run | head",
    "distri db import products prices.csv --id sku --type zip=string --on-conflict update",
    "gunzip < users.jsonl.gz | distri db import users",
    "mongoexport --db shop --collection orders | distri db import orders"
  )
)

const summaryOf = (collection: string, counts: object) => {
  const parts = Object.entries(counts).map(([what, count]) => `${formatNumber(count)} ${what}`)
  return `${collection}: ${parts.join(", ")}`
}

/** The documents as they will be written. */
const readRecords = Effect.fnUntraced(function* (
  file: string,
  types: StoredTypes | undefined,
  options: ReadOptions
) {
  const { idField, unchecked } = options
  const schema: ColumnSchema | undefined = types && {
    pathOf: (path) => pathOf(types, path),
    typeOf: (path, isExport) => columnTypeOf(types, path, isExport),
    isLenient: unchecked
  }
  const { isCsv, parsed } = yield* openRecords(file, schema, options)
  const identified: Records = Stream.mapArrayEffect(parsed, (batch) =>
    Effect.forEach(batch, (record) =>
      withId(record, idField && idFieldAmong(Object.keys(record.document), idField))
    )
  )
  return { isCsv, records: types ? yield* applySchema(identified, types, options) : identified }
})

const encodingAdvice =
  "name its encoding, as in --encoding windows-1252, utf-16le, utf-16be or utf-8. Unpack a compressed file first, as with gunzip, and save a spreadsheet as CSV"

/**
 * Neither CSV nor JSON has these in its first line, or directly after a line feed that ends it. UTF-16 in another
 * encoding does, though its bytes may be valid there. So does UTF-8 with a byte order mark, if read as Windows-1252.
 */
const misreadStart = /^(ï»¿|[^\r\n]*[\r\n]?[\0\ufffe])/

/** Detects the format, and says on stderr what it found (CM13). */
const openRecords = Effect.fnUntraced(function* (
  file: string,
  schema: ColumnSchema | undefined,
  { csv, encoding, format, idField }: ReadOptions
) {
  const isRegularFile = (yield* Files.sizeOf(file)) !== undefined
  const bytes = isRegularFile ? Files.read(file) : yield* Files.spool(Files.read(file))
  const text = decode(bytes, encoding, encodingAdvice)
  const start = yield* Stream.mkString(Stream.take(text, 1))
  if (misreadStart.test(start)) return yield* notText(encoding, encodingAdvice)
  // An export of no documents is empty. So is the output of a command that failed, hence the note.
  if (yield* isBlank(text)) {
    yield* note(`${Files.inputNameOf(file)} is empty`)
    return { isCsv: false, parsed: Stream.empty as Records }
  }
  if (start.trimStart().startsWith("```"))
    return yield* failCommand("the input is a Markdown code block; remove the lines with ```")
  const isCsv = format ? format === "csv" : looksLikeCsv(file, start)
  const hasCsvFlags = Object.values(csv)
    .flat()
    .some((flag) => flag !== undefined && flag !== false)
  if (!isCsv && hasCsvFlags)
    return yield* failCommand(
      "the input is JSON, so flags for CSV, such as --type, would have no effect; leave them out, or add --format csv"
    )
  yield* note(`reading ${isCsv ? "CSV" : "JSON"} in ${encoding.toUpperCase()}`)
  return {
    isCsv,
    parsed: isCsv ? yield* fromCsv(text, start, csv, idField, schema) : fromJson(text)
  }
})

const isBlank = (text: Text) =>
  Effect.map(Stream.runHead(Stream.filter(text, (chunk) => chunk.trim() !== "")), Option.isNone)

/** The extension decides. Without a known one, input that begins with `[`, `{` or a comment is JSON. */
const looksLikeCsv = (file: string, firstChunk: string) =>
  /\.[ct]sv$/i.test(file) || !(/\.(nd)?jsonl?$/i.test(file) || /^\s*([[{]|\/[/*])/.test(firstChunk))

const documentsOf = (records: Records) => Stream.map(records, ({ document }) => document)

/** Copies `field` to `_id`. Ids are strings, so a numeric id is converted, also in `_id` itself. */
const withId = (
  record: LocatedDocument,
  field: string | undefined
): Effect.Effect<LocatedDocument, UserError> => {
  const { document, line } = record
  const id = document[field ?? "_id"]
  if (typeof id === "string" || typeof id === "number")
    return Effect.succeed({
      ...record,
      ...(field && { idField: field }),
      document: { ...document, _id: String(id) }
    })
  return id === undefined && field === undefined
    ? Effect.succeed(record)
    : failCommand(
        `line ${line}: "${field ?? "_id"}" must be a string or a number to serve as the id; --id FIELD chooses one of ${Object.keys(document).join(", ")}`
      )
}

/** Validates every document as a node would, with placeholders for collection and new id, and counts them. */
const validateAndCount = Effect.fnUntraced(function* (
  records: Records,
  onConflict: LoadOptions["onConflict"] | "update"
) {
  const isUpdate = onConflict === "update"
  const needsUniqueIds = isUpdate || onConflict === "fail"
  const lineOfId = new Map<unknown, number>()
  const counts = { total: 0, withoutId: 0 }
  const asText = { count: 0, first: "" }
  yield* Stream.runForEach(Progress.ofItems(records, "checking"), (record) => {
    const { document, line, numberAsText } = record
    if (numberAsText !== undefined && asText.count++ === 0)
      asText.first = `"${numberAsText}" in line ${line}`
    const refused = Validate.check({
      _tag: "AddDocument",
      collection: "any",
      document,
      newId: "any"
    })
    if (refused !== undefined)
      return failCommand(`line ${line}: ${Schema.decodeSync(Refusal)(refused).message}`)
    const { _id } = document
    if (lineOfId.has(_id))
      return failCommand(
        `line ${line}: the id "${_id}" is also in line ${lineOfId.get(_id)}; ${isUpdate ? "merge the two rows" : "--on-conflict keep takes the first, and replace the last"}`
      )
    if (isUpdate && _id === undefined)
      return failCommand(
        `line ${line} has no _id, which --on-conflict update needs; add it, or name the field that identifies a document with --id FIELD`
      )
    counts.total += 1
    if (_id === undefined) counts.withoutId += 1
    // Copy the id: in V8, a substring keeps its whole parent string in memory.
    else if (needsUniqueIds) lineOfId.set(Buffer.from(String(_id)).toString(), line)
    return Effect.void
  })
  if (asText.count > 0)
    yield* note(
      `numbers that would lose digits stay text in ${plural(asText.count, "document")}, first ${asText.first}`
    )
  return counts
})

/** Rejects a file such as `{"items": [...]}`: it could be one document, or a wrapper around many. */
const rejectWrapper = (records: Records) =>
  Stream.runForEach(documentsOf(records), (document) => {
    const [listField] =
      Object.entries(document).find(([, value]) => Array.isArray(value) && isObject(value[0])) ?? []
    return listField === undefined || "_id" in document
      ? Effect.void
      : failCommand(
          `the input is one object with a list "${listField}"; to import the list, extract it first, for example with jq; to import the object, add --format jsonl`
        )
  })

type WriteOptions = Pick<LoadOptions, "onConflict"> & { readonly unchecked: boolean }

/** Writes nothing, so `--dry-run` makes the same check (CM20). */
const checkOnNode = Effect.fnUntraced(function* (
  collection: string,
  records: Records,
  { onConflict = "fail", unchecked }: WriteOptions
) {
  yield* noteBound(collection)
  const checked = yield* listChecked(unchecked)
  const inputs = [{ name: collection, items: records }]
  const { documents } = yield* Loading.prepare(checked, inputs, { origin: "import", onConflict })
  if (onConflict === "replace") {
    const identified = Stream.filter(
      documentsOf(records),
      (it): it is Document => typeof it["_id"] === "string"
    )
    yield* refuseSwaps(collection, identified)
  }
  // A client's key may be allowed to write documents that it cannot read.
  if (onConflict === "replace")
    yield* Effect.ignore(
      Effect.flatMap(Patching.open(checked, collection), (it) =>
        PartialRows.noteResets(it, records)
      )
    )
  return { documents, isOnDataPath: checked.has(collection) }
})

const update = Effect.fnUntraced(
  function* (
    collection: string,
    records: Records,
    total: number,
    options: EarlierRows.Options & { readonly dryRun: boolean; readonly unchecked: boolean }
  ) {
    const { dryRun, unchecked } = options
    yield* noteBound(collection)
    const checked = yield* listChecked(unchecked)
    const target = yield* Patching.open(checked, collection)
    const prepared = yield* PartialRows.prepareUpdate(target, records, options)
    if (!dryRun) {
      if (!checked.has(collection)) yield* createIfMissing(collection)
      yield* announce(`imports fields of ${plural(total, "document")} into "${collection}"`)
    }
    const { added, updated } = yield* dryRun ? PartialRows.preview(prepared) : prepared.write(total)
    const counts = { added, updated, unchanged: total - added - updated }
    const summary = summaryOf(collection, counts)
    yield* dryRun ? note(`dry run for ${summary}`) : report({ collection, ...counts }, summary)
  },
  (command, ...[, , , options]) => skipTriggers(command, options),
  Effect.provide(clientLayer)
)

const load = Effect.fnUntraced(
  function* (
    collection: string,
    records: Records,
    { total, withoutId }: Effect.Success<ReturnType<typeof validateAndCount>>,
    { onConflict, unchecked }: WriteOptions
  ) {
    const { documents, isOnDataPath } = yield* checkOnNode(collection, records, {
      onConflict,
      unchecked
    })
    if (!isOnDataPath) yield* createIfMissing(collection)
    yield* announce(`imports ${plural(total, "document")} into "${collection}"`)
    if (withoutId > 0)
      yield* note(
        `new ids are generated for ${plural(withoutId, "document")}; --id FIELD would make the import repeatable`
      )
    const onProgress = yield* Progress.counter("importing", total)
    const lineAt = (position: number) =>
      Effect.map(
        Stream.runHead(Stream.drop(records, position)),
        (record) => Option.getOrUndefined(record)?.line
      )
    return yield* bulkLoad(documents, collection, documentsOf(records), {
      onConflict,
      onProgress
    }).pipe(
      Effect.catchTag(
        "AddAllFailed",
        Effect.fnUntraced(function* ({ added: processed, position, reason }) {
          // `position` names a refused document. Without it, the failed batch may have been written.
          const where = position === undefined ? "" : `line ${yield* lineAt(position)}: `
          const progress = `imported ${formatNumber(processed)} of ${plural(total, "document")}${position === undefined ? ", and perhaps up to 100 more" : ""}`
          const advice =
            withoutId > 0
              ? `the rest begins in line ${yield* lineAt(processed)}`
              : `to continue, repeat the import with --on-conflict ${onConflict === "fail" ? "keep or replace" : onConflict}`
          return yield* failCommand(`${where}${reason.message}\n${progress}; ${advice}`)
        })
      )
    )
  },
  Effect.scoped,
  (command, ...[, , , options]) => skipTriggers(command, options),
  Effect.provide(clientLayer)
)

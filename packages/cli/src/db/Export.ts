/** `distri db export`: writes the documents of one version of a collection as JSON Lines, JSON or CSV. */
import { Client } from "@distri/core"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { withClient } from "../terminal/Connection.ts"
import * as Files from "../terminal/Files.ts"
import { force, optionalFlag, textFlag } from "../terminal/Flags.ts"
import { toCsv } from "../formats/csvWriter.ts"
import { toArray, toLines } from "../formats/jsonRecords.ts"
import { describe, note, noteIgnored, plural, report } from "../terminal/Output.ts"
import { print, StandardStreams, failCommand, warn as printToStderr } from "../terminal/Program.ts"
import * as Progress from "../terminal/Progress.ts"
import {
  consistencyOf,
  queryFlags,
  queryOf,
  streamDocuments,
  suggestCollection
} from "./Arguments.ts"
import { warnReader } from "./filterChecks.ts"
import { versionTagsOf } from "./schema/fields.ts"
import { describeDocuments } from "./schema/records.ts"

const formats = ["jsonl", "json", "csv"] as const

/** Matches `users.csv`, but neither a JSON filter nor `@filter.json`. */
const fileNamePattern = /^[^@{].*\.\w+$/
const unsupportedExtensionPattern = /\.(gz|zip|xlsx?|tsv)$/i

/** The tags that show an import which schema the exported `fields` have (CM32). A read must also work without them. */
const tagsFor = Effect.fnUntraced(
  function* (collection: string, fields: ReadonlyArray<string>) {
    const types = fields.length > 0 ? yield* describeDocuments(collection) : undefined
    const converted = fields.find((path) => types?.converted?.includes(path.split(".")[0]!))
    if (types === undefined || converted === undefined) return []
    const tags = versionTagsOf(types).filter((name) => !fields.includes(name))
    if (tags.length > 0)
      yield* note(`also exporting ${tags.join(", ")}, because an upgrade may convert ${converted}`)
    return tags
  },
  Effect.timeout("2 seconds"),
  Effect.orElseSucceed(() => [])
)

export const exportCommand = Command.make(
  "export",
  {
    ...queryFlags,
    out: textFlag("out", "FILE", "The file to write. Default: standard output"),
    format: optionalFlag(
      Flag.Literals("format", formats),
      "The output format. Default: inferred from the extension of --out, else jsonl"
    ),
    force
  },
  Effect.fnUntraced(function* ({ force, limit = Infinity, local, out = "-", ...flags }) {
    if (fileNamePattern.test(flags.filter ?? ""))
      return yield* failCommand(
        `the second argument is a filter; to write a file, use --out ${flags.filter}`
      )
    if (unsupportedExtensionPattern.test(out))
      return yield* failCommand(
        `cannot write the format of ${out}; name a .jsonl, .json or .csv file, or use a pipe`
      )
    const formatOfExtension = formats.find((name) => out.toLowerCase().endsWith(`.${name}`))
    const format = flags.format ?? formatOfExtension ?? "jsonl"
    const fields = [...flags.fields, ...(yield* tagsFor(flags.collection, flags.fields))]
    const query = yield* queryOf({ ...flags, fields })
    yield* warnReader(query)
    const readOptions = consistencyOf(local)
    const expectedTotal = Math.min(
      limit,
      yield* (yield* Client).documents.count(query.collection, query.filter, readOptions)
    )
    let exported = 0
    const counted = streamDocuments(query, limit, { ...readOptions, mode: "snapshot" }).pipe(
      Stream.mapArray((page) => {
        exported += page.length
        return page
      })
    )
    const writesToStdout = out === "-"
    if (writesToStdout) yield* noteIgnored({ force }, "without --out")
    // A progress display would mix with the documents on the terminal.
    const writesToTerminal = writesToStdout && (yield* StandardStreams).stdout.isTTY
    const documents = writesToTerminal
      ? counted
      : Progress.ofItems(counted, "exporting", expectedTotal)
    const text =
      format === "csv"
        ? toCsv(documents, fields)
        : format === "json"
          ? toArray(documents)
          : toLines(documents)
    yield* Files.writeTo(out, force, (write) => Stream.runForEach(text, write))
    yield* report(
      { collection: query.collection, exported },
      `exported ${plural(exported, "document")}`,
      writesToStdout ? printToStderr : print
    )
  }, suggestCollection)
).pipe(
  describe(
    `Writes documents as JSON Lines, JSON or CSV. The export is a consistent snapshot of the collection. Indexes are not exported; "distri backup" includes them`,
    "distri db export users > users.jsonl",
    `distri db export orders '{"status":"open"}' --fields customer,total --out open.csv`,
    "distri db export users | distri db import users --address 10.0.1.1:7400"
  ),
  withClient
)

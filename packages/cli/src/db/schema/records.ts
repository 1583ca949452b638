/** Fetches the schema for an import, applies it to the file's records, and reports what does not match it. */
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import * as Stream from "effect/Stream"
import { Address, Client } from "@distri/core"
import { ifAvailable } from "@distri/core/operator/editing"
import { similarName } from "@distri/rpc/base/similarName"
import {
  DescribeDocuments,
  type StoredType,
  type StoredTypes
} from "@distri/features/admin/services/StoredTypes"
import { offers } from "@distri/rpc/wire/UpdateInfo"
import { AddressFlag, clientLayer, discover, discoverViews } from "../../terminal/Connection.ts"
import type { LocatedDocument } from "../../formats/jsonRecords.ts"
import { note, plural } from "../../terminal/Output.ts"
import { failCommand, type UserError } from "../../terminal/Program.ts"
import * as Progress from "../../terminal/Progress.ts"
import { conform, type Observer } from "./conform.ts"
import { isDeclared, namesOf, typesAt } from "./fields.ts"
import { findUnknownPaths } from "./filterMistakes.ts"

/** A dry run needs no cloud, so it uses only one that is named, and says so if it has none (CM20). */
export const canPreview = Effect.gen(function* () {
  if ((yield* AddressFlag) === undefined && !process.env["DISTRI_NODES"])
    return yield* without("name a node with --address or DISTRI_NODES")
  return yield* discover.pipe(
    Effect.provide(clientLayer),
    Effect.as(true),
    Effect.catch(({ message }) => without(message))
  )
})

const without = (why: string) =>
  Effect.as(note(`the import may differ from this dry run, which lacks the schema: ${why}`), false)

/** Undefined if no node tells. */
export const describeDocuments = Effect.fnUntraced(function* (collection: string) {
  const client = yield* Client
  const asking = client.call(DescribeDocuments, { collection })
  return (yield* ifAvailable(client, DescribeDocuments, asking)) ?? undefined
})

/** Opens its own connection. */
export const fetchTypes = (collection: string) =>
  Effect.provide(describeDocuments(collection), clientLayer)

/** During a deploy, the node that writes a value might take it for another unit than the node that has checked it. */
export const requireSameUpgrades = Effect.fnUntraced(function* (
  collection: string,
  { earlier }: StoredTypes
) {
  const { call } = yield* Client
  const nodes = (yield* discoverViews).filter(
    ({ info, status }) => status === "up" && offers(info, DescribeDocuments)
  )
  const describeAt = ({ info }: (typeof nodes)[number]) =>
    Effect.orElseSucceed(
      call(
        DescribeDocuments,
        { collection },
        { node: Address.Address.make(info.address), timeout: "2 seconds" }
      ),
      () => null
    )
  const all = yield* Effect.forEach(nodes, describeAt, { concurrency: "unbounded" })
  if (all.some((types) => types !== null && !Equal.equals(types.earlier, earlier)))
    yield* failCommand(
      `the nodes have different upgrades of "${collection}", so the file has no single meaning; finish the deploy first\nnothing was written`
    )
})

const notesMax = 10

/** The keys of a record may all differ. */
const pathsMax = 10_000

interface Undeclared {
  readonly prefix: string
  readonly name: string
  readonly parent: StoredType
  readonly record: LocatedDocument
}

/** Reads `records` once for the report. */
export const applySchema = Effect.fnUntraced(function* (
  records: Stream.Stream<LocatedDocument, UserError>,
  types: StoredTypes,
  { isUpdate, unchecked }: { readonly isUpdate: boolean; readonly unchecked: boolean }
) {
  if (types.earlier.some(({ kind }) => kind === "any"))
    yield* note("an upgrade declares no schema, so field names are neither corrected nor checked")
  const [present, renamed] = [new Set<string>(), new Set<string>()]
  const undeclared = new Map<string, Undeclared>()
  const unknownColumns: Array<string> = []
  yield* Stream.runForEach(Progress.ofItems(records, "reading"), (record) => {
    let firstIssue: string | undefined
    const observer: Observer = {
      declared: (prefix, name, spelled) => {
        if (present.size < pathsMax) present.add(prefix + name)
        if (name !== spelled && renamed.size < notesMax)
          renamed.add(`"${spelled}" as ${prefix}${name}`)
      },
      undeclared: (prefix, name, parent) => {
        const path = prefix + name
        if (path !== record.idField && undeclared.size < pathsMax && !undeclared.has(path))
          undeclared.set(path, { prefix, name, parent, record })
      },
      empty: (path) => {
        const name = path.join(".")
        if (present.has(name)) return
        present.add(name)
        if (!isDeclared(path.reduce(typesAt, types))) unknownColumns.push(name)
      },
      invalid: (issue) => void (firstIssue ??= issue),
      // In an update, that depends on the stored document.
      emptyRequired: (issue) => void (firstIssue ??= isUpdate ? undefined : issue)
    }
    conform(types, record, observer)
    return firstIssue === undefined || unchecked
      ? Effect.void
      : failCommand(`line ${record.line}: ${firstIssue}`)
  })
  if (renamed.size > 0) yield* note(`reading ${[...renamed].join(", ")}`)
  for (const [at, { name, parent, prefix, record }] of [...undeclared.values()].entries()) {
    const meant = similarName(
      name,
      namesOf(parent).filter((other) => !present.has(prefix + other))
    )
    const issue = `line ${record.line}: the schema has no field "${prefix}${name}"`
    const hint = meant === undefined ? "" : `; did you mean "${prefix}${meant}"?`
    // An export may have the fields of another release (CM4). With ids, a second import also corrects the first.
    if (meant !== undefined && !unchecked && !("_id" in record.document))
      return yield* failCommand(`${issue}${hint} Rename it, or store it as it is with --unchecked`)
    if (at < notesMax) yield* note(`${issue}, so the program will not see it${hint}`)
  }
  if (undeclared.size > notesMax)
    yield* note(`the same holds for ${plural(undeclared.size - notesMax, "more field")}`)
  const unreported = unknownColumns.filter((path) => !undeclared.has(path))
  for (const { message } of findUnknownPaths(types.current, unreported.slice(0, notesMax)))
    if (isUpdate) yield* note(message)
  return Stream.map(records, (record) => conform(types, record))
})

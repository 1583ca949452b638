/** Follows a reference in both directions, and words what a delete does along it. */
import * as Effect from "effect/Effect"
import type { DeleteDocument, UpdateDocument } from "@distri/store/command/Command"
import type { Stored } from "@distri/store/state/State"
import type { Document, Fields } from "@distri/store/value/Value"
import type { Any } from "@distri/database/collection/schema/Definition"
import { idsAt } from "@distri/database/collection/checkedReferences"
import { fieldOf } from "@distri/database/collection/upgrades/differences"
import { suppliedBy } from "@distri/database/collection/upgrades/supplied"
import { foreignLinks, type Link } from "@distri/database/node/referenceRecords"
import type { Edge, References } from "@distri/database/node/references/references"
import { getStored, noCorrection, scan, type Source, type Visit } from "../stored/scan.ts"
import { upgraded, upgradesFor } from "../stored/upgraded.ts"
import { cleared, clearing } from "./clearing.ts"
import type { Gone } from "./storage.ts"

/** The ids that `stored` has at `path`, which only its upgrade may supply. */
export const idsOf = (
  definition: Any,
  path: string,
  stored: Stored
): Effect.Effect<Array<string>> =>
  suppliedBy(definition)?.differences(fieldOf(path)) === undefined
    ? Effect.succeed(idsAt(stored.document, path))
    : Effect.map(upgraded(definition, stored), ({ document }) => idsAt(document, path))

export const getTarget = (
  source: Source,
  { key, to: { collection } }: Pick<Edge, "key" | "to">,
  value: string
): Effect.Effect<Stored | undefined> => {
  if (key === "_id") return getStored(source, collection, value)
  let found: Stored | undefined
  const read = { collection, filter: { [key]: value }, limit: 1 }
  return Effect.map(
    scan(source, noCorrection, read, (match) => (found = match)),
    () => found
  )
}

/** For the stored documents that have one of `values` at the field of `edge`. */
export const referring = ({ from, path }: Link, values: ReadonlyArray<string>) => ({
  collection: from.collection,
  filter: { [path]: { $in: values } }
})

export const visitReferrers = Effect.fnUntraced(function* (
  source: Source,
  edge: Edge,
  values: ReadonlyArray<string>,
  visit: Visit,
  { limit, where }: { readonly limit?: number; readonly where?: Fields }
) {
  const { collection, filter: own } = referring(edge, values)
  const filter = { ...where, ...own }
  const read = { collection, filter, sort: edge.sort, ...(limit && { limit }) }
  const tested = { filter, paths: [] }
  const upgrades = yield* upgradesFor(source, edge.from, tested)
  warnOfUnfit(source, edge)
  // Any order will do, and that of the index may be affected.
  yield* scan(source, upgrades ?? noCorrection, upgrades ? { ...read, sort: [] } : read, visit)
})

/** Nobody can tell what a document refers to if its upgrade fails. To refuse would let it block every delete. */
const warnOfUnfit = ({ host }: Source, { from, path, to }: Edge) => {
  if (!from.upgrades?.length || !suppliedBy(from)?.differences(fieldOf(path))) return
  const [id] = host.censuses.running(from)?.unfit ?? []
  if (id === undefined) return
  host.warn(
    "unfit referrer",
    `${from.collection}.${path}`,
    () =>
      `a delete in "${to.collection}" may miss documents of "${from.collection}" that refer to it by "${path}", because they cannot be upgraded, such as "${id}"; "distri migrate" lists them: fix the upgrade, or change or delete them`
  )
}

export interface Referrer {
  /** As reads show it. */
  readonly document: Document
  readonly stored: Stored
}

export const findReferrers = (
  source: Source,
  edge: Edge,
  values: ReadonlyArray<string>,
  limit: number
): Effect.Effect<Array<Referrer>> => {
  const found: Array<Referrer> = []
  const keep: Visit = ({ document }, stored) => found.push({ document, stored })
  const finding = visitReferrers(source, edge, values, keep, { limit })
  if (edge.onDelete !== "clear" || !edge.from.upgrades?.length) return Effect.as(finding, found)
  // An earlier schema may not allow the cleared field, and an upgrade may derive others from it.
  const inCurrentForm = ({ stored }: Referrer) =>
    Effect.map(upgraded(edge.from, stored), ({ document }) => ({ document, stored }))
  return Effect.flatMap(finding, () => Effect.forEach(found, inCurrentForm))
}

/** Whether a cascade from at most `valuesMax` values has a document to delete or to clear. */
export const hasDependents = Effect.fnUntraced(function* (source: Source, gone: Gone) {
  for (const edge of gone.values.length > 0 ? edgesTo(source.host.references, gone) : []) {
    if (edge.onDelete === "refuse") continue
    if ((yield* findReferrers(source, edge, gone.values, 1)).length > 0) return true
  }
  let isFound = false
  if (gone.values.length > 0 && gone.key === "_id")
    for (const link of foreignLinks(source.state, source.host.references, gone.collection)) {
      const read = { ...referring(link, gone.values), limit: 1 }
      if (!isFound) yield* scan(source, noCorrection, read, () => (isFound = true))
    }
  return isFound
})

/** The references by which a delete in `collection` cascades or clears, also those that only other releases declare. */
export const linksTo = (
  { host: { references }, state }: Source,
  collection: string
): Array<Link> => [
  ...references
    .to(collection)
    .filter(({ key, onDelete }) => key === "_id" && onDelete !== "refuse"),
  ...foreignLinks(state, references, collection)
]

/** Those of at most `valuesMax` values that no document has. */
export const missingOf = Effect.fnUntraced(function* (source: Source, gone: Gone) {
  const { collection, key, values } = gone
  const missing = new Set(values)
  const read = { collection, filter: { [key]: { $in: values } } }
  if (missing.size > 0)
    yield* scan(source, noCorrection, read, ({ document }) => {
      for (const value of idsAt(document, key)) missing.delete(value)
    })
  return [...missing]
})

/** What others may refer to among the deleted `documents` of `collection`. */
export const goneWith = (
  references: References,
  collection: string,
  documents: ReadonlyArray<Document>
): Array<Gone> =>
  [...new Set(references.to(collection).map(({ key }) => key))]
    .map((key) => ({ collection, key, values: documents.flatMap((each) => idsAt(each, key)) }))
    .filter(({ values }) => values.length > 0)

export const edgesTo = (references: References, { collection, key }: Gone): Array<Edge> =>
  references.to(collection).filter((edge) => edge.key === key)

/** The write that `edge` asks for once `values` are gone. */
export const writeFor = (
  edge: Edge,
  { document, stored }: Referrer,
  values: ReadonlyArray<string>
): typeof DeleteDocument.Type | typeof UpdateDocument.Type => {
  const place = { collection: edge.from.collection, id: document._id }
  if (edge.onDelete === "cascade") return { _tag: "DeleteDocument", ...place }
  const ids = idsAt(document, edge.path).filter((id) => values.includes(id))
  const changes =
    document === stored.document ? clearing(edge, ids) : { replace: cleared(edge, document, ids) }
  return { _tag: "UpdateDocument", ...place, ...changes }
}

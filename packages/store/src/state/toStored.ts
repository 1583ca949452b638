/** Validates a document for a collection, and builds the record in which it is stored. */
import * as Limits from "../command/Limits.ts"
import type { OperationRefused } from "../command/Refusal.ts"
import { parsePath } from "../filter/Path.ts"
import * as Canonical from "../value/Canonical.ts"
import { isDate } from "../value/Compare.ts"
import type { LogIndex } from "../value/LogIndex.ts"
import { shareStrings } from "../value/sharedStrings.ts"
import type { Document, Fields } from "../value/Value.ts"
import * as Work from "../Work.ts"
import * as Footprint from "./Footprint.ts"
import * as IndexKeys from "./IndexKeys.ts"
import { makeStored } from "./makeStored.ts"
import type { Collection, Stored } from "./State.ts"

/**
 * Validates a document and builds its `Stored` record. Unless `normalize` is given, the document must
 * already be normalized (see `value/Normal.ts`). Index keys are validated later, by `deltaOf`.
 *
 * @category constructors
 */
export const toStored = (
  collection: Collection,
  document: Document,
  rev: LogIndex,
  normalize?: (document: Document) => Fields
): { readonly _tag: "Stored"; readonly stored: Stored } | OperationRefused =>
  fromMeasured(collection, document, Canonical.measure(document), rev, normalize)

/** Like `toStored`, but may pause after the validation, since each pass over a large document is slow. */
export const toStoredInSteps = (
  collection: Collection,
  document: Document,
  rev: LogIndex,
  normalize?: (document: Document) => Fields
): Work.Work<ReturnType<typeof toStored>> =>
  Work.andThen(Canonical.measure(document), (measured) =>
    fromMeasured(collection, document, measured, rev, normalize)
  )

/** Like `toStored`, for a document that has been measured. `normalize` may return the document itself. */
export const fromMeasured = (
  collection: Collection,
  document: Document,
  measured: ReturnType<typeof Canonical.measure>,
  rev: LogIndex,
  normalize?: (document: Document) => Fields
): ReturnType<typeof toStored> => {
  if (measured._tag === "Issue") {
    const { issue, path } = measured
    return { _tag: "InvalidDocument", path, issue }
  }
  const { bytes, fingerprint } = measured
  if (bytes > Limits.documentMaxBytes)
    return { _tag: "DocumentTooLarge", bytes, maxBytes: Limits.documentMaxBytes }
  const { expires: expiryPath } = collection.options
  const expiresMs = expiryPath === undefined ? Infinity : expiryOf(expiryPath, document)
  if (expiresMs === undefined)
    return {
      _tag: "InvalidDocument",
      path: expiryPath!,
      issue: "an array does not say when it expires"
    }
  const normalized = (normalize?.(document) ?? document) as Document
  if (normalize !== undefined) shareStrings(normalized)
  const footprint = Footprint.ofDocument(normalized, measured.isAscii, measured.hasOnlyIdentifiers)
  Work.spend(bytes)
  return {
    _tag: "Stored",
    stored: makeStored(normalized, rev, bytes, footprint, fingerprint, expiresMs)
  }
}

/** The expiry time: `Infinity` if the field is not a date, undefined if the path meets an array. @category getters */
export const expiryOf = (expiryPath: string, document: Document): number | undefined => {
  const path = parsePath(expiryPath)
  if (path._tag === "Issue") return Infinity
  const value = IndexKeys.singleValueAt(document, path)
  if (value === IndexKeys.multiValued) return undefined
  return isDate(value) ? value.getTime() : Infinity
}

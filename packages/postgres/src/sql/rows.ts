/** Converts keys, documents and lists to and from what the tables hold. */
import { expiryOf } from "@distri/store/state/Collections"
import * as Footprint from "@distri/store/state/Footprint"
import type { Stored } from "@distri/store/state/State"
import * as Canonical from "@distri/store/value/Canonical"
import * as Json from "@distri/store/value/Json"
import type { LogIndex } from "@distri/store/value/LogIndex"
import type { Document, Value } from "@distri/store/value/Value"
import * as PgTypes from "@effect/sql-pg/PgTypes"
import * as Result from "effect/Result"

const shift = 0x10000 - 0xd800

/**
 * Encodes a key as bytes that sort like its UTF-16 code units. That is UTF-8, once the code units from U+D800
 * on are moved above U+FFFF. So the server's collation plays no part.
 */
export const encodeKey = (key: string): Uint8Array =>
  Buffer.from(
    key.replace(/[\ud800-\uffff]/g, (unit) => String.fromCodePoint(unit.charCodeAt(0) + shift))
  )

export const decodeKey = ({ buffer, byteLength, byteOffset }: Uint8Array): string =>
  Buffer.from(buffer, byteOffset, byteLength)
    .toString()
    .replace(/[\u{10000}-\u{127ff}]/gu, (point) =>
      String.fromCharCode(point.codePointAt(0)! - shift)
    )

/** Above every encoded key. */
export const afterAllKeys = new Uint8Array([0xff])

export const toText = (value: unknown): string => JSON.stringify(Json.toJson(value as Value))

export const fromText = <A>(text: string): A => {
  const json = JSON.parse(text)
  if (!text.includes('"$')) return json
  const decoded = Json.fromJson(json)
  if (decoded._tag !== "Value") throw damaged(decoded.issue)
  return decoded.value as A
}

const damaged = (issue: string) =>
  new Error(`a row in PostgreSQL is damaged (${issue}); only Distri may write to its tables`)

/** `jsonb` cannot hold U+0000. There it becomes U+FFFD, and the column `exact` keeps the true document. */
export const forJsonb = (text: string): readonly [document: string, exact: string | null] =>
  text.includes("\\u0000")
    ? [text.replace(/\\\\|\\u0000/g, (escape) => (escape === "\\\\" ? escape : "\\ufffd")), text]
    : [text, null]

interface Measures {
  readonly bytes: number
  readonly fingerprint: number | null
}

/** `expires` is the option of the collection. Without a `fingerprint`, the document is measured again. */
export const toStored = (
  text: string,
  rev: number,
  expires: string | undefined,
  known?: Measures
): Stored => {
  const document = fromText<Document>(text)
  const { bytes, fingerprint } = typeof known?.fingerprint === "number" ? known : measure(document)
  return {
    document,
    rev: rev as LogIndex,
    bytes,
    footprint: Footprint.ofDocument(document, !/[\u0100-\uffff]/.test(text)),
    fingerprint: fingerprint!,
    expiresMs: (expires === undefined ? undefined : expiryOf(expires, document)) ?? Infinity
  }
}

const measure = (document: Document): Measures => {
  const measured = Canonical.measure(document)
  if (measured._tag === "Issue") throw damaged(measured.issue)
  return measured
}

export const array = (type: "bytea" | "float8" | "int4" | "text", values: ReadonlyArray<unknown>) =>
  Result.getOrThrow(PgTypes.array(values, PgTypes.OID[type]))

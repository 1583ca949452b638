/** Keeps the writes of a transaction within their limits (FN27). */
import { getCollection } from "@distri/store/apply/Draft"
import { depthMax } from "@distri/store/command/Limits"
import { haveSameKeys, keysOf } from "@distri/store/state/IndexKeys"
import { hasWords } from "@distri/store/text/TextIndex"
import type { Change } from "@distri/store/watch/Change"
import type { DbOperation } from "../DbWrite.ts"
import * as Limits from "../limits.ts"
import { isLarge, type RecordedWrite } from "./batch.ts"
import type { Transaction } from "./Transaction.ts"

/** Each method returns an error if a limit is exceeded. */
export class WriteLimits {
  /** A lower bound of the encoded size of the writes. */
  bytes = 0
  /** The size of the current write, which counts only if the write succeeds. */
  #nextBytes = 0

  /** Refuses a write that is far too large before it is validated, applied and encoded. The commit has the exact check. */
  checkSize(tx: Transaction, operation: DbOperation): Error | undefined {
    this.#nextBytes = bytesAtLeast(operation, 0) || 0
    if (this.bytes + this.#nextBytes <= hugeBytes) return undefined
    const isDocument = operation._tag === "AddDocument" && this.#nextBytes > hugeBytes
    return Limits.errorOf(tx.meter.name, isDocument ? Limits.documentBytes : Limits.commitBytes)
  }

  /** Counts the writes that `tx` has just published. */
  add(tx: Transaction, writes: ReadonlyArray<RecordedWrite>): Error | undefined {
    if (writes.length > 0) this.bytes += this.#nextBytes
    this.#nextBytes = 0
    noteLargestDocument(tx)
    return (
      tx.meter.check(Limits.writes, tx.writes.length) ??
      checkIfLarge(tx, Limits.changes, tx.changes.length) ??
      checkIfLarge(tx, Limits.updatedBytes, tx.draft.updatedBytes)
    )
  }
}

/** A plain batch has no such limit. */
const checkIfLarge = (tx: Transaction, limit: Limits.Limit, used: number) =>
  2 * used > limit.max && isLarge(tx) ? tx.meter.check(limit, used) : undefined

/** A document up to this size has less than half of the entries that an index takes. */
const smallBytes = Limits.indexEntries.max / 2

const noteLargestDocument = ({ draft, meter }: Transaction): void => {
  let largest: Change | undefined
  for (const change of draft.changes)
    if ("after" in change && change.after!.bytes > (largest?.after!.bytes ?? smallBytes))
      largest = change
  if (largest === undefined) return
  const { before, collection } = largest
  const { bytes, document } = largest.after!
  meter.note(Limits.documentBytes, bytes, collection)
  for (const index of getCollection(draft, collection)!.indexes) {
    if (!index.multi || hasWords(index.keys)) continue
    if (before && haveSameKeys(index, before.document, document)) continue
    const found = keysOf(index, document)
    if (found._tag === "Keys") meter.note(Limits.indexEntries, found.keys.length, collection)
  }
}

const hugeBytes = 4 * Limits.commitBytes.max

/** Reads only the lengths of strings, and stops beyond `hugeBytes`. NaN for a cycle, which validation then names. */
const bytesAtLeast = (value: unknown, depth: number): number => {
  if (typeof value === "string") return value.length + 1
  if (typeof value !== "object" || value === null) return 1
  if (ArrayBuffer.isView(value)) return value.byteLength + 1
  if (depth > depthMax) return NaN
  let bytes = 1
  if (Array.isArray(value))
    for (let at = 0; at < value.length && bytes <= hugeBytes; at += 1)
      bytes += bytesAtLeast(value[at], depth + 1)
  else
    for (const name in value) {
      bytes += bytesAtLeast((value as Record<string, unknown>)[name], depth + 1)
      if (!(bytes <= hugeBytes)) break
    }
  return bytes
}

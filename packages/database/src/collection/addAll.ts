/** Adds any number of documents, in batches that each fit into one log entry. */
import * as Effect from "effect/Effect"
import type { AddDocument } from "@distri/store/command/Command"
import { batchMax, documentMaxBytes } from "@distri/store/command/Limits"
import { BatchRefused, InvalidCommand, InvalidDocument } from "@distri/store/command/Refusal"
import * as Canonical from "@distri/store/value/Canonical"
import { copy } from "@distri/store/value/Copy"
import { AddAllFailed } from "./schema/CollectionError.ts"
import type { Documents, WriteOptions } from "../protocol/Documents.ts"

type Add = typeof AddDocument.Type

/** A batch holds no more bytes than the largest document, so it also fits into one log entry. */
const batchMaxBytes = documentMaxBytes

/**
 * Returns the number of added documents. Encodes all of them before the first write. Each batch is atomic,
 * but the whole is not.
 */
export const addAll = Effect.fnUntraced(function* <E, D>(
  execute: Documents<E>["execute"],
  toOperation: (document: D) => Effect.Effect<Add, InvalidDocument>,
  documents: Iterable<D>,
  options: WriteOptions = {}
): Effect.fn.Return<number, AddAllFailed<E>> {
  const { idempotencyKey: key } = options
  const batches = yield* toBatches(toOperation, documents)
  // The last batch has the longest idempotency key. Check it before anything is written.
  if (key !== undefined && batches.length > 0 && !Canonical.isId(batchKey(key, batches.length - 1)))
    return yield* new AddAllFailed<E>({ added: 0, reason: keyTooLongError(batches.length) })
  let added = 0
  for (const [index, operations] of batches.entries()) {
    // Batching is deterministic, so a retry sends the same batch under the same key.
    const batchOptions =
      key === undefined ? options : { ...options, idempotencyKey: batchKey(key, index) }
    yield* Effect.mapError(execute({ _tag: "Batch", operations }, batchOptions), (error) =>
      error instanceof BatchRefused
        ? documentError({ added, position: added + error.position, reason: error.reason })
        : new AddAllFailed<E>({ added, reason: error })
    )
    added += operations.length
  }
  return added
})

const batchKey = (key: string, index: number) => `${key}/${index}`

const keyTooLongError = (batchCount: number) =>
  new InvalidCommand({
    path: "idempotencyKey",
    issue: `with "/${batchCount - 1}", for the last of ${batchCount} batches, the key must be a string of at most 128 bytes`
  })

const toBatches = Effect.fnUntraced(function* <D>(
  toOperation: (document: D) => Effect.Effect<Add, InvalidDocument>,
  documents: Iterable<D>
) {
  const batches: Array<Array<Add>> = []
  let batch: Array<Add> = []
  let batchBytes = 0
  let documentCount = 0
  for (const document of documents) {
    const position = documentCount++
    const add = yield* Effect.mapError(toOperation(document), (reason) =>
      documentError({ added: 0, position, reason })
    )
    const canonical = Canonical.of(add.document)
    if (canonical._tag === "Issue") {
      const { issue, path } = canonical
      return yield* documentError({
        added: 0,
        position,
        reason: new InvalidDocument({ path, issue })
      })
    }
    const fitsInBatch = batch.length < batchMax && batchBytes + canonical.bytes <= batchMaxBytes
    if (batches.length === 0 || !fitsInBatch) {
      batch = []
      batches.push(batch)
      batchBytes = 0
    }
    // An iterator may go on to change what it has yielded.
    batch.push(copy(add))
    batchBytes += canonical.bytes
  }
  return batches
})

/** The failure for the document at `position` in the input. */
const documentError = (fields: {
  readonly added: number
  readonly position: number
  readonly reason: AddAllFailed["reason"]
}) => new AddAllFailed<never>(fields)

/** Writes a stream of documents into a collection, one atomic batch at a time and in order. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import type { SingleOperation } from "@distri/store/command/Command"
import { batchMax, documentMaxBytes } from "@distri/store/command/Limits"
import { BatchRefused } from "@distri/store/command/Refusal"
import * as Canonical from "@distri/store/value/Canonical"
import type { Fields } from "@distri/store/value/Value"
import * as Options from "../Options.ts"
import { AddAllFailed } from "./CollectionError.ts"
import type { Documents } from "./Documents.ts"

/** @category models @since 0.1.0 */
export interface LoadOptions {
  /**
   * What to do if a document with the same id exists: fail (default), keep the stored document, or replace
   * it. A conflict in a unique index always fails.
   */
  readonly onConflict?: "fail" | "keep" | "replace" | undefined
  /** Called after each batch, with the number of documents in it. */
  readonly onProgress?: ((documents: number) => Effect.Effect<void>) | undefined
}

/** @internal */
export const loadOptions: Options.Table<LoadOptions> = {
  onConflict: Options.oneOf("fail", "keep", "replace"),
  onProgress: Options.callback
}
const checkOptions = Options.checker("bulkLoad", loadOptions, { strict: true })

/**
 * Loads `documents`, and returns how many were added, replaced and kept. Holds one batch in memory. After a
 * failure, `AddAllFailed.added` is the sum of the three counts: to resume, skip that many documents.
 *
 * @category combinators
 * @since 0.1.0
 */
export const bulkLoad = Effect.fnUntraced(function* <E, E2, R>(
  target: Documents<E>,
  collection: string,
  documents: Stream.Stream<Fields, E2, R>,
  options: LoadOptions = {}
) {
  checkOptions(options)
  const { onConflict = "fail", onProgress } = options
  const counts = { added: 0, replaced: 0, kept: 0 }
  const processed = () => counts.added + counts.replaced + counts.kept
  const toOperation = (document: Fields): SingleOperation =>
    onConflict === "replace" && typeof document["_id"] === "string"
      ? { _tag: "UpdateDocument", collection, id: document["_id"], replace: document, upsert: true }
      : { _tag: "AddDocument", collection, document }
  const isMissing = ({ _id }: Fields) =>
    typeof _id === "string"
      ? Effect.mapBoth(target.get(collection, _id, { timeout }), {
          onSuccess: Option.isNone,
          onFailure: (reason) => new AddAllFailed<E>({ added: processed(), reason: reason as E })
        })
      : Effect.succeed(true)

  const writeBatch = Effect.fnUntraced(function* (batch: ReadonlyArray<Fields>) {
    const shouldWrite =
      onConflict === "keep"
        ? yield* Effect.forEach(batch, isMissing, { concurrency: "unbounded" })
        : batch.map(() => true)
    const toWrite = batch.filter((_, at) => shouldWrite[at])
    while (toWrite.length > 0) {
      const operations = toWrite.map(toOperation)
      const result = yield* Effect.result(
        target.execute({ _tag: "Batch", operations }, { timeout })
      )
      if (result._tag === "Success") {
        // `matched` counts the upserts that found a document.
        counts.replaced += result.success.matched
        counts.added += toWrite.length - result.success.matched
        break
      }
      const batchStart = processed()
      const error = result.failure
      if (!isBatchRefused(error))
        return yield* new AddAllFailed<E>({ added: batchStart, reason: error })
      const { position: refusedIndex, reason } = error
      const position = batchStart + batch.indexOf(toWrite[refusedIndex]!)
      const isDuplicateId = reason._tag === "DuplicateKey" && reason.index === "_id"
      if (onConflict !== "keep" || !isDuplicateId)
        return yield* new AddAllFailed<E>({ added: batchStart, position, reason })
      // The id occurs twice in the batch, or another writer has just added it. Retry without it.
      toWrite.splice(refusedIndex, 1)
    }
    counts.kept += batch.length - toWrite.length
    if (onProgress !== undefined) yield* onProgress(batch.length)
  })

  yield* documents.pipe(
    Stream.grouped(batchMax),
    Stream.runForEach((group) => Effect.forEach(splitBySize(group), writeBatch, { discard: true }))
  )
  return counts
})

/** Long enough to outlast an election, or backpressure from the log. */
const timeout = "1 minute"

const isBatchRefused = Schema.is(BatchRefused)

/** Splits documents into batches of at most `documentMaxBytes`, so that each fits into one log entry. */
const splitBySize = (documents: ReadonlyArray<Fields>) => {
  const batches: Array<Array<Fields>> = []
  let freeBytes = 0
  for (const document of documents) {
    const measured = Canonical.measure(document)
    // An invalid document has no size. The write of its batch will reject it.
    const bytes = measured._tag === "Issue" ? 0 : measured.bytes
    if (batches.length === 0 || bytes > freeBytes) {
      batches.push([])
      freeBytes = documentMaxBytes
    }
    batches.at(-1)!.push(document)
    freeBytes -= bytes
  }
  return batches
}

/** Writes a stream of documents into a collection, one atomic batch at a time. */
import * as Arr from "effect/Array"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Random from "effect/Random"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { batchMax, documentMaxBytes, pageMax } from "@distri/store/command/Limits"
import { BatchRefused, CollectionFull, DuplicateKey } from "@distri/store/command/Refusal"
import * as Canonical from "@distri/store/value/Canonical"
import type { Document, Fields } from "@distri/store/value/Value"
import * as Options from "@distri/rpc/base/Options"
import { AddAllFailed } from "../collection/schema/CollectionError.ts"
import type { Description, Documents } from "../protocol/Documents.ts"
import { firstSwapKeyPrefix, swapKeyPrefix } from "../protocol/swapKey.ts"
import { type Invalid, ReplacePlan, type Step, upsertOf } from "./replacePlan.ts"

/** @category models */
export interface LoadOptions {
  /**
   * What to do if a document with the same id exists: fail (default), keep the stored document, or replace
   * it. A conflict in a unique index fails, unless `replace` also replaces the document that has the key.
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
const checkOptions = Options.checker("bulkLoad", loadOptions)

/**
 * Loads `documents` in order, and returns how many were added, replaced and kept. Holds one batch in memory.
 * To resume after a failure, skip `AddAllFailed.added` documents.
 *
 * With `replace`, only the end state must satisfy the unique indexes and the limits of the collection. If the
 * order of the input does not, the rest of the input is held in memory, checked, and written in an order that
 * does. Of documents that exchange unique values, one is deleted and added again; see `docs/operating/backup.md`.
 *
 * @category combinators
 */
export const bulkLoad = Effect.fnUntraced(function* <E, E2, R>(
  target: Documents<E>,
  collection: string,
  documents: Stream.Stream<Fields, E2, R>,
  options: LoadOptions = {}
) {
  checkOptions(options)
  const { onConflict = "fail", onProgress = () => Effect.void } = options
  const counts = { added: 0, replaced: 0, kept: 0 }
  const load: Load<E> = { target, collection, onConflict, onProgress, counts, swapped: new Set() }
  const rest: Array<Step> = []
  let description: Description | undefined
  const writeOrHold = Effect.fnUntraced(function* (batch: ReadonlyArray<Step>) {
    if (description === undefined) {
      const result = yield* Effect.result(writeInOrder(load, batch))
      if (result._tag === "Success") return
      if (onConflict === "replace" && mayDependOnOrder(result.failure.reason))
        description = yield* Effect.mapError(
          target.describe(collection, { timeout }),
          failureOf(load)
        )
      if (description === undefined) return yield* result.failure
    }
    rest.push(...batch)
  })
  yield* documents.pipe(
    Stream.map((document, position): Step => {
      const operation =
        onConflict === "replace" && hasId(document)
          ? upsertOf(collection, document)
          : ({ _tag: "AddDocument", collection, document } as const)
      return { operation, position }
    }),
    Stream.grouped(batchMax),
    Stream.flatMap((steps) => Stream.fromArray(toBatches(steps))),
    Stream.runForEach(writeOrHold)
  )
  if (description !== undefined) yield* writeByPlan(load, description, rest)
  return counts
})

interface Load<E> {
  readonly target: Documents<E>
  readonly collection: string
  readonly onConflict: NonNullable<LoadOptions["onConflict"]>
  readonly onProgress: NonNullable<LoadOptions["onProgress"]>
  readonly counts: { added: number; replaced: number; kept: number }
  /** The ids that it has deleted in a swap, and has yet to add again. */
  readonly swapped: Set<string>
}

const writeInOrder = Effect.fnUntraced(function* <E>(load: Load<E>, batch: ReadonlyArray<Step>) {
  const { collection, counts, onConflict, target } = load
  const isMissing = (step: Step) => {
    const document = documentOf(step)
    return hasId(document)
      ? Effect.map(target.get(collection, document._id, { timeout }), Option.isNone)
      : Effect.succeed(true)
  }
  const toWrite =
    onConflict === "keep"
      ? yield* Effect.filter(batch, isMissing, { concurrency: "unbounded" }).pipe(
          Effect.mapError(failureOf(load))
        )
      : batch
  const { matched, written } = yield* commit(load, toWrite, () => processed(load))
  // `matched` counts the upserts that found a document.
  counts.replaced += matched
  counts.added += written - matched
  counts.kept += batch.length - written
  yield* load.onProgress(batch.length)
})

const writeByPlan = Effect.fnUntraced(function* <E>(
  load: Load<E>,
  description: Description,
  rest: ReadonlyArray<Step>
) {
  const { collection, counts, onProgress } = load
  const withoutId = rest.filter((step) => !hasId(documentOf(step)))
  // Of several documents with one id, the last counts.
  const byId = new Map(
    rest.flatMap((step) => ("id" in step.operation ? [[step.operation.id, step] as const] : []))
  )
  const plan = yield* makePlan(load, description, [...byId.values()])
  // Documents without an id go last and in order, so that a resumed load adds none of them twice.
  const runs = toRuns([...plan.groups(), ...withoutId.map((step) => [step])])
  const batches = runs.flat()
  let done = 0
  let unreported = rest.length
  const firstUnwritten = () =>
    batches
      .slice(done)
      .flat()
      .reduce((first, { position }) => Math.min(first, position), Infinity)
  const write = Effect.fnUntraced(function* (batch: ReadonlyArray<Step>, isPart = false) {
    yield* commit(load, batch, firstUnwritten, isPart)
    const written = batch.filter(({ operation }) => operation._tag !== "DeleteDocument").length
    done += 1
    unreported -= written
    yield* onProgress(written)
  })
  const warning = `documents of "${collection}" that gave way to others may be missing; repeat the restore or import to add them again`
  for (const run of runs)
    yield* run.length === 1
      ? write(run[0]!)
      : Effect.forEach(run, (batch) => write(batch, true), { discard: true }).pipe(
          Effect.onError(() => Effect.logWarning(warning)),
          Effect.uninterruptible
        )
  if (unreported > 0) yield* onProgress(unreported)
  const added = byId.size - plan.matched + withoutId.length
  counts.added += added
  counts.replaced += rest.length - added
})

/** Reads the whole collection, and fails if replacing its documents with `upserts` ends in an invalid state. */
const makePlan = Effect.fnUntraced(function* <E>(
  load: Load<E>,
  description: Description,
  upserts: ReadonlyArray<Step>
) {
  const { collection, target } = load
  const plan = new ReplacePlan(collection, description, yield* Clock.currentTimeMillis)
  const refuse = (invalid: Invalid) => new AddAllFailed<E>({ added: processed(load), ...invalid })
  for (const chunk of Arr.chunksOf(upserts, pageMax)) {
    for (const step of chunk) {
      const invalid = plan.want(documentOf(step) as Document, step.position)
      if (invalid !== undefined) return yield* refuse(invalid)
    }
    yield* Effect.yieldNow
  }
  let cursor: string | undefined
  do {
    const { found, next } = yield* target
      .read({ collection }, { cursor, limit: pageMax, timeout })
      .pipe(Effect.mapError(failureOf(load)))
    for (const { document } of found) {
      const invalid = plan.have(document as Document)
      if (invalid !== undefined) return yield* refuse(invalid)
    }
    cursor = next
  } while (cursor !== undefined)
  const invalid = plan.check()
  return invalid === undefined ? plan : yield* refuse(invalid)
})

/**
 * Writes one batch, less the steps that turn out to be needless. `added` is for the error. If it `isPart` of a run, a
 * later batch adds again what it deletes, so the nodes must not cascade. They know both by the key, and the second by
 * its being an add instead of an upsert.
 */
const commit = Effect.fnUntraced(function* <E>(
  { collection, onConflict, swapped, target }: Load<E>,
  batch: ReadonlyArray<Step>,
  added: () => number,
  isPart = false
) {
  const steps = [...batch]
  while (steps.length > 0) {
    const operations = steps.map((step) =>
      swapped.has(idOf(step))
        ? ({ _tag: "AddDocument", collection, document: documentOf(step) } as const)
        : step.operation
    )
    const swaps = isPart && operations.some(({ _tag }) => _tag !== "UpdateDocument")
    const prefix = swapped.size === 0 ? firstSwapKeyPrefix : swapKeyPrefix
    const options = swaps ? { timeout, idempotencyKey: yield* newKey(prefix) } : { timeout }
    const result = yield* Effect.result(target.execute({ _tag: "Batch", operations }, options))
    if (result._tag === "Success") {
      for (const step of swaps ? steps : [])
        swapped[step.operation._tag === "DeleteDocument" ? "add" : "delete"](idOf(step))
      return { written: steps.length, matched: result.success.matched }
    }
    const error = result.failure
    if (!isBatchRefused(error)) return yield* new AddAllFailed<E>({ added: added(), reason: error })
    const { reason } = error
    const isTaken = reason._tag === "DuplicateKey" && reason.index === "_id"
    if (isTaken && swapped.delete(reason.id)) continue
    const [refused] = steps.splice(error.position, 1)
    // The id occurs twice in the batch, or another writer has just added or deleted the document.
    const isNeedless = reason._tag === "DocumentNotFound" || (onConflict === "keep" && isTaken)
    if (!isNeedless)
      return yield* new AddAllFailed<E>({ added: added(), position: refused!.position, reason })
  }
  return { written: 0, matched: 0 }
})

/** @internal */
export const newKey = (prefix: string) =>
  Effect.map(
    Effect.all([Clock.currentTimeMillis, Random.nextInt]),
    (parts) => prefix + parts.join("/")
  )

/** Long enough to outlast an election, or backpressure from the log. */
const timeout = "1 minute" as const

const isBatchRefused = Schema.is(BatchRefused)

const mayDependOnOrder = Schema.is(Schema.Union([DuplicateKey, CollectionFull]))

const hasId = (document: Fields): document is Document => typeof document["_id"] === "string"

const idOf = ({ operation }: Step) => ("id" in operation ? operation.id : "")

/** Empty for a deletion. */
const documentOf = ({ operation }: Step): Fields =>
  ("document" in operation ? operation.document : "replace" in operation && operation.replace) || {}

const processed = <E>({ counts }: Load<E>) => counts.added + counts.replaced + counts.kept

const failureOf =
  <E>(load: Load<E>) =>
  (reason: unknown) =>
    new AddAllFailed<E>({ added: processed(load), reason: reason as E })

const bytesOf = (step: Step) => {
  const measured = Canonical.measure(documentOf(step))
  // An invalid document has no size. The write of its batch will reject it.
  return measured._tag === "Issue" ? 0 : measured.bytes
}

/** Joins neighbouring groups while they fit into one batch, and so into one log entry. */
const pack = (groups: ReadonlyArray<ReadonlyArray<Step>>) => {
  const packed: Array<Array<Step>> = []
  let freeBytes = 0
  for (const group of groups) {
    const bytes = group.reduce((sum, step) => sum + bytesOf(step), 0)
    const last = packed.at(-1)
    if (last !== undefined && last.length + group.length <= batchMax && bytes <= freeBytes) {
      last.push(...group)
      freeBytes -= bytes
    } else {
      packed.push([...group])
      freeBytes = documentMaxBytes - bytes
    }
  }
  return packed
}

/** @internal */
export const toBatches = (steps: ReadonlyArray<Step>) => pack(steps.map((step) => [step]))

/** A run is one batch of whole groups, or the batches of a group that is too large for one. */
const toRuns = (groups: ReadonlyArray<ReadonlyArray<Step>>) => pack(groups).map(toBatches)

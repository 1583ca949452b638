/** Rewrites the documents that were stored under an earlier schema (`Collection.upgrade`). */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"
import * as Stream from "effect/Stream"
import type { UpdateDocument } from "@distri/store/command/Command"
import type { Fields } from "@distri/store/value/Value"
import type { Definition, DocumentSchema } from "./schema/Definition.ts"
import type { MigrationProgress } from "./CollectionClient.ts"
import type { DocumentDecodeError } from "./schema/CollectionError.ts"
import type { ReadError, WriteError } from "../protocol/DatabaseError.ts"
import type { Documents, Found } from "../protocol/Documents.ts"
import type { DocumentCodec } from "./schema/documentCodec.ts"
import { migrated } from "./upgrades/currentForm.ts"

/** The operation that stores the upgraded form of a document, or undefined if it needs none. */
export const replacementOf = ({ collection, upgrade }: DocumentCodec<unknown>, found: Found) =>
  Effect.map(upgrade(found), (upgraded) =>
    upgraded === found.document ? undefined : replacing(collection, found, upgraded)
  )

const replacing = (
  collection: string,
  { document, rev: ifRev }: Found,
  replace: Fields
): typeof UpdateDocument.Type => ({
  _tag: "UpdateDocument",
  collection,
  id: String(document["_id"]),
  replace,
  ifRev
})

/** Executes a replacement. Returns false if another write came first. */
export const tryReplace = <E>(
  execute: Documents<E>["execute"],
  replacement: typeof UpdateDocument.Type
) => Effect.catchIf(Effect.as(execute(replacement), true), isConflict, () => Effect.succeed(false))

const isConflict = (error: unknown): boolean =>
  Predicate.isTagged(error, "RevisionMismatch") || Predicate.isTagged(error, "DocumentNotFound")

/** The errors that concern one document. Any other, such as a full database, would stop the next one too. */
const isOfDocument = (error: unknown): error is Error =>
  ["DocumentDecodeError", "DuplicateKey", "InvalidDocument", "DocumentTooLarge"].some((tag) =>
    Predicate.isTagged(error, tag)
  )

/** Bounds the memory of a migration in which every document fails. */
const listedMax = 1000

interface Outcome {
  readonly counted?: "rewritten" | "undecodable"
  readonly failure?: { readonly id: string; readonly issue: string }
}

interface PageState {
  /** Absent for the first page. */
  readonly cursor?: string
  readonly progress: MigrationProgress
}

/** Migrates the documents in `_id` order, and reports the progress after each page. */
export const migrate = <E>(
  { count, execute, get, read }: Documents<E>,
  definition: Definition<DocumentSchema>
): Stream.Stream<MigrationProgress, ReadError | WriteError | E> => {
  const { collection } = definition

  const migrateOne = Effect.fnUntraced(function* (
    found: Found
  ): Effect.fn.Return<Outcome, DocumentDecodeError | ReadError | WriteError | E> {
    const id = String(found.document["_id"])
    const { document, issue } = yield* migrated(definition, found)
    const outcome = issue === undefined ? {} : { failure: { id, issue } }
    if (document === found.document) return outcome
    if (yield* tryReplace(execute, replacing(collection, found, document)))
      return { ...outcome, counted: "rewritten" }
    // A concurrent write changed or deleted the document.
    const latest = yield* get(collection, id)
    return Option.isSome(latest) ? yield* migrateOne(latest.value) : {}
  })

  const migrateOrList = (found: Found) =>
    Effect.catchIf(migrateOne(found), isOfDocument, (error) =>
      Effect.succeed<Outcome>({
        counted: "undecodable",
        failure: { id: String(found.document["_id"]), issue: (error as Error).message }
      })
    ) as Effect.Effect<Outcome, ReadError | WriteError | E>

  /** One entry of the log for a page. Fails, and writes nothing, if any document needs care. */
  const migrateTogether = Effect.fnUntraced(function* (page: ReadonlyArray<Found>) {
    const operations: Array<typeof UpdateDocument.Type> = []
    for (const found of page) {
      const { document, issue } = yield* migrated(definition, found)
      if (issue !== undefined) return yield* Effect.fail(issue)
      if (document !== found.document) operations.push(replacing(collection, found, document))
    }
    if (operations.length > 0) yield* execute({ _tag: "Batch", operations })
    return operations.map((): Outcome => ({ counted: "rewritten" }))
  })

  const migratePage = Effect.fnUntraced(function* ({ cursor, progress }: PageState) {
    const { found: page, next } = yield* read({ collection }, { cursor })
    const outcomes = yield* migrateTogether(page).pipe(
      Effect.catch(() => Effect.forEach(page, migrateOrList, { concurrency: "unbounded" }))
    )
    const countOf = (kind: Outcome["counted"]) =>
      outcomes.filter(({ counted }) => counted === kind).length
    const failures = outcomes.flatMap(({ failure }) => failure ?? [])
    for (const { id, issue } of failures)
      yield* Effect.logWarning(`not migrated: "${id}" of "${collection}": ${issue}`)
    const failed = [...(progress.failed ?? []), ...failures].slice(0, listedMax)
    const nextProgress: MigrationProgress = {
      total: progress.total,
      scanned: progress.scanned + page.length,
      rewritten: progress.rewritten + countOf("rewritten"),
      undecodable: progress.undecodable + countOf("undecodable"),
      ...(failed.length > 0 && { failed })
    }
    return [
      [nextProgress],
      next === undefined ? Option.none() : Option.some({ cursor: next, progress: nextProgress })
    ] as const
  })

  return Stream.unwrap(
    Effect.map(
      Effect.suspend(() => count(collection)),
      (total) => {
        const start: PageState = { progress: { total, scanned: 0, rewritten: 0, undecodable: 0 } }
        return Stream.paginate(start, migratePage)
      }
    )
  )
}

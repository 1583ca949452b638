/** Rewrites the documents that were stored under an earlier schema (`Collection.upgrade`). */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"
import * as Stream from "effect/Stream"
import type { UpdateDocument } from "@distri/store/command/Command"
import type { MigrationProgress } from "../CollectionClient.ts"
import type { DocumentDecodeError } from "../CollectionError.ts"
import type { ReadError, WriteError } from "../../protocol/DatabaseError.ts"
import type { Documents, Found } from "../../protocol/Documents.ts"
import type { DocumentCodec } from "./documentCodec.ts"

/** The operation that stores the upgraded form of a document, or undefined if it needs none. */
export const replacementOf = ({ collection, upgrade }: DocumentCodec<unknown>, found: Found) =>
  Effect.map(upgrade(found), (upgraded): typeof UpdateDocument.Type | undefined =>
    upgraded === found.document
      ? undefined
      : {
          _tag: "UpdateDocument",
          collection,
          id: String(upgraded["_id"]),
          replace: upgraded,
          ifRev: found.rev
        }
  )

/** Executes a replacement. Returns false if another write came first. */
export const tryReplace = <E>(
  execute: Documents<E>["execute"],
  replacement: typeof UpdateDocument.Type
) => Effect.catchIf(Effect.as(execute(replacement), true), isConflict, () => Effect.succeed(false))

const isConflict = (error: unknown): boolean =>
  Predicate.isTagged(error, "RevisionMismatch") || Predicate.isTagged(error, "DocumentNotFound")

const isDecodeError = (error: unknown): error is DocumentDecodeError =>
  Predicate.isTagged(error, "DocumentDecodeError")

type Outcome = "skipped" | "rewritten" | "undecodable"

interface PageState {
  /** Absent for the first page. */
  readonly cursor?: string
  readonly progress: MigrationProgress
}

/** Migrates the documents in `_id` order, and reports the progress after each page. */
export const migrate = <E>(
  { count, execute, get, read }: Documents<E>,
  codec: DocumentCodec<unknown>
): Stream.Stream<MigrationProgress, ReadError | WriteError | E> => {
  const { collection } = codec

  const migrateOne = Effect.fnUntraced(function* (
    found: Found
  ): Effect.fn.Return<"skipped" | "rewritten", DocumentDecodeError | ReadError | WriteError | E> {
    const replacement = yield* replacementOf(codec, found)
    if (replacement === undefined) return "skipped"
    if (yield* tryReplace(execute, replacement)) return "rewritten"
    // A concurrent write changed or deleted the document.
    const latest = yield* get(collection, replacement.id)
    return Option.isSome(latest) ? yield* migrateOne(latest.value) : "skipped"
  })

  const migrateOrWarn = (found: Found) =>
    Effect.catchIf(migrateOne(found), isDecodeError, ({ message }) =>
      Effect.as(Effect.logWarning(`not migrated: ${message}`), "undecodable" as const)
    ) as Effect.Effect<Outcome, ReadError | WriteError | E>

  const migratePage = Effect.fnUntraced(function* ({ cursor, progress }: PageState) {
    const { found: page, next } = yield* read({ collection }, { cursor })
    const outcomes = yield* Effect.forEach(page, migrateOrWarn, { concurrency: "unbounded" })
    const countOf = (outcome: Outcome) => outcomes.filter((each) => each === outcome).length
    const nextProgress: MigrationProgress = {
      total: progress.total,
      scanned: progress.scanned + page.length,
      rewritten: progress.rewritten + countOf("rewritten"),
      undecodable: progress.undecodable + countOf("undecodable")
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

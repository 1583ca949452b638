/** Backs up and restores a database in PostgreSQL as a stream, without a node. `distri engine copy` uses this. */
import type * as Backup from "@distri/features/backup/Backup"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { take as takeFrom } from "./backup.ts"
import * as Restore from "./restore.ts"
import * as Schema from "./server/schema.ts"
import { connect } from "./server/single.ts"
import { PostgresError, type PostgresOptions } from "./server/PostgresOptions.ts"

/**
 * Streams a backup with every write that was acknowledged before the call.
 *
 * @category constructors
 */
export const take = (options: PostgresOptions): Stream.Stream<Uint8Array, PostgresError> =>
  Effect.gen(function* () {
    const { connection, name, send, toError } = yield* connect(options)
    yield* Effect.mapError(Schema.check(connection, name), toError)
    return takeFrom({ schema: `"${name}"`, reserve: Effect.succeed(send) })
  }).pipe(
    Stream.unwrap,
    Stream.mapError(({ message }) => new PostgresError({ issue: message }))
  )

/** @category models */
export interface RestoreOptions {
  /** Names the backup in errors. */
  readonly source?: string | undefined
  /** Called with the size of each part of the copy that was read back. */
  readonly onVerified?: ((bytes: number) => Effect.Effect<void>) | undefined
}

/**
 * Stores a backup of any size in a schema that is new or empty, and reads it back to compare its digest. Until that
 * has succeeded, nodes refuse the schema. After a failure or an interruption, call it again.
 *
 * The copy has a new log id, no sessions, and at least language 3. The result describes the backup.
 *
 * @category constructors
 */
export const restore = Effect.fnUntraced(function* <E, R>(
  options: PostgresOptions,
  bytes: Stream.Stream<Uint8Array, E, R>,
  { onVerified = () => Effect.void, source = "the input" }: RestoreOptions = {}
): Effect.fn.Return<Backup.Summary, PostgresError | Backup.BackupError | E, R | Scope.Scope> {
  const { connection, name, send, toError } = yield* connect(options)
  yield* Effect.mapError(Schema.beginCopy(connection, name), toError)
  const backup = yield* Restore.fill(send, name, bytes, { onVerified, source })
  yield* Restore.commit(send, name)
  return backup
}, Effect.scoped)

/** The storage as a node uses it. `features/backup` implements it. */
import * as Context from "effect/Context"
import type * as Effect from "effect/Effect"
import type { Storage } from "./Storage.ts"
import type { StorageError } from "./StorageError.ts"

/**
 * Refuses to write to a storage that is another cloud's, or not that of the other nodes. For ten minutes after a
 * restore, it also refuses to delete (SO5 to SO7).
 */
export class NodeStorage extends Context.Service<
  NodeStorage,
  Pick<Storage["Service"], "put" | "get" | "delete" | "list"> & {
    /** No backup points to a file that was deleted before this log time. 0 if one may point to any bytes (BK14). */
    readonly retainedSinceMs: Effect.Effect<number, StorageError>
  }
>()("@distri/core/storage/NodeStorage") {}

/** The bytes of files, for plain handlers, jobs and steps. A page sends them to an `Upload`. */
import type * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import type { Database } from "@distri/database/node/Database"
import type {
  FileNotFound,
  StorageUnavailable,
  StoredFile
} from "@distri/database/protocol/StoredFile"
import type { StreamedFile } from "@distri/rpc/service/files"
import { FileHost } from "./FileHost.ts"

/** Streams a file into the storage. It is deleted unless a document has the result within a day. @category constructors */
export const put = <E = never, R = never>(
  file: StreamedFile<E, R>
): Effect.Effect<StoredFile, E | StorageUnavailable, R | Database> =>
  FileHost.use((host) => host.put(file)) as never

/**
 * The bytes of a file from a payload or a document. A call whose payload has a file that its caller may not have never
 * reaches its handler. In a job under `Me.as(user)`, that user must be allowed to have the file. A route of a program
 * with users needs `Me.as(user)` or `asSystem`.
 *
 * @category getters
 */
export const read = (
  file: StoredFile
): Stream.Stream<Uint8Array, FileNotFound | StorageUnavailable, Database> =>
  Stream.unwrap(FileHost.useSync((host) => host.open(file))) as never

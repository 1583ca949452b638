/** What a node does for `Files.ts`, `Upload.ts` and the downloads of a gateway. */
import * as Context from "effect/Context"
import type * as Effect from "effect/Effect"
import type * as Stream from "effect/Stream"
import type {
  FileNotFound,
  StorageUnavailable,
  StoredFile
} from "@distri/database/protocol/StoredFile"
import type { StreamedFile } from "@distri/rpc/service/files"

/** A node with a storage provides this wherever it provides `Database`, which stands for both in types. */
export class FileHost extends Context.Service<
  FileHost,
  {
    readonly put: <E, R>(
      file: StreamedFile<E, R>,
      owner?: string
    ) => Effect.Effect<StoredFile, E | StorageUnavailable, R>
    /** For the program's code, so it checks who acts. */
    readonly open: (
      file: StoredFile
    ) => Stream.Stream<Uint8Array, FileNotFound | StorageUnavailable>
    /** For a download whose query has returned the file. */
    readonly read: (
      fileId: string,
      range?: { readonly start: number; readonly end: number }
    ) => Stream.Stream<Uint8Array, FileNotFound | StorageUnavailable>
  }
>()(
  "@distri/core/Files, which the plain handlers and jobs of a node have if it has an Upload, or a StoredFile in its option collections"
) {}

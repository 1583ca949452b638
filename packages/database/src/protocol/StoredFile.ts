/**
 * The reference to a file in the storage. The database knows one by its value, and not by a schema, so it keeps its
 * file under any path, through any migration, and on nodes whose code does not declare its field.
 */
import * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import { baseName } from "@distri/rpc/service/files"

/** A stored format: the prefix, and a random UUID. */
export const idPattern = /^distri-[0-9a-f-]{36}$/
export const idLength = 43

/**
 * What an `Upload` returns. The bytes stay for as long as a document has it. A query that returns it, and has a `GET`
 * route, serves them.
 *
 * @category schemas
 */
export const StoredFile = Schema.Struct({
  fileId: Schema.String.check(Schema.isPattern(idPattern)),
  /** The only field that may be changed. */
  name: Schema.String.check(
    Schema.isMaxLength(255),
    Schema.makeFilter(
      (name) => name === baseName(name) || "a name has no folders or control characters"
    )
  ),
  /** As the sender has claimed it. */
  type: Schema.String,
  /** In bytes. */
  size: Schema.Natural
}).annotate({ identifier: "StoredFile", "distri/storedFile": true })

/** @category models */
export type StoredFile = typeof StoredFile.Type

export const isStoredFile = (ast: SchemaAST.AST): boolean =>
  ast.annotations?.["distri/storedFile"] === true

/** The storage or the database cannot serve files at present. @category errors */
export class StorageUnavailable extends Schema.TaggedError<StorageUnavailable>()(
  "StorageUnavailable",
  { message: Schema.String },
  { httpApiStatus: 503 }
) {}

/** @category errors */
export class FileNotFound extends Schema.TaggedError<FileNotFound>()(
  "FileNotFound",
  {},
  { httpApiStatus: 404 }
) {
  override get message() {
    return "the file does not exist; one that no document has is deleted after a day"
  }
}

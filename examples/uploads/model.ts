/** The database has a document for each picture, and the storage has its bytes. */
import { Collection, StoredFile } from "distri"
import { Schema } from "effect"

/** It is open, because the example has no users: whoever knows a picture's id may use it. */
export class Pictures extends Collection.make("pictures", {
  document: Schema.Struct({ _id: Schema.String, file: StoredFile }),
  open: true
}) {}

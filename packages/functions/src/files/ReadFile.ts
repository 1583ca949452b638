/** The service from which a gateway gets the bytes of a file, once a query has returned it (FI17). */
import * as Schema from "effect/Schema"
import { FileNotFound, StorageUnavailable, StoredFile } from "@distri/database/protocol/StoredFile"
import * as Service from "@distri/rpc/service/Service"

export class ReadFile extends Service.make("distri/ReadFile", {
  /** `end` is exclusive. */
  payload: Schema.Struct({
    fileId: StoredFile.fields.fileId,
    start: Schema.Natural,
    end: Schema.Natural
  }),
  success: Schema.Uint8Array.annotate({ zeroCopy: true }),
  error: Schema.Union([FileNotFound, StorageUnavailable]),
  stream: true,
  repeat: "read"
}) {}

/** Files that users upload, and the documents that name them. */
import { Collection, db, DocumentNotFound, Mutation, Query, StoredFile, Upload } from "distri"
import { Effect, Schema } from "effect"
import { Me } from "./accounts.ts"

export class Attachments extends Collection.make("attachments", {
  document: Schema.Struct({ _id: Schema.String, file: StoredFile }),
  open: true
}) {}

export class SendFile extends Upload.make("SendFile", { http: "POST /files", user: Me }) {}

export class Attach extends Mutation.make("Attach", {
  http: "POST /attachments",
  user: Me,
  payload: Schema.Struct({ id: Schema.String, file: StoredFile })
}) {}

export class Download extends Query.make("Download", {
  http: "GET /attachments/:id",
  user: Me,
  payload: Schema.Struct({ id: Schema.String }),
  success: StoredFile,
  error: DocumentNotFound
}) {}

export const sendFile = SendFile.toLayer(() => Effect.succeed(true))

export const attach = Attach.toLayer(function* ({ id, file }) {
  yield* db(Attachments).add({ _id: id, file })
})

export const download = Download.toLayer(function* ({ id }) {
  const { file } = yield* db(Attachments).getOrFail(id)
  return file
})

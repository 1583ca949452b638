/** What a client can call: it sends a file, and then makes a picture of it. */
import { DocumentNotFound, Mutation, Query, StoredFile, Upload } from "distri"
import { Schema } from "effect"

export class NoPicture extends Schema.TaggedError<NoPicture>()("NoPicture", {}) {}

const NotFound = DocumentNotFound.annotate({ httpApiStatus: 404 })
const ById = Schema.Struct({ id: Schema.String.check(Schema.isPattern(/^\w{26}$/)) })

export class SendFile extends Upload.make("SendFile", {
  http: "POST /files",
  error: NoPicture
}) {}

export class AddPicture extends Mutation.make("AddPicture", {
  http: "POST /pictures",
  payload: Schema.Struct({ file: StoredFile }),
  success: ById
}) {}

export class GetPicture extends Query.make("GetPicture", {
  http: "GET /pictures/:id",
  payload: ById,
  success: StoredFile,
  error: NotFound
}) {}

export class DeletePicture extends Mutation.make("DeletePicture", {
  http: "DELETE /pictures/:id",
  payload: ById,
  error: NotFound
}) {}

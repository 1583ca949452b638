import { DocumentNotFound, Mutation, Query, StoredFile, Upload } from "distri"
import { Schema } from "effect"
import { RpcGroup } from "effect/rpc"

export class NoPicture extends Schema.TaggedError<NoPicture>()("NoPicture", {}) {}
const ById = Schema.Struct({ id: Schema.String.check(Schema.isPattern(/^\w{26}$/)) })
const error = DocumentNotFound.annotate({ httpApiStatus: 404 })

export class SendFile extends Upload.make("SendFile", { http: "POST /files", error: NoPicture }) {}
export class AddPicture extends Mutation.make("AddPicture", {
  http: "POST /pictures",
  payload: Schema.Struct({ file: StoredFile }),
  success: ById
}) {}
export class GetPicture extends Query.make("GetPicture", {
  http: "GET /pictures/:id",
  payload: ById,
  success: StoredFile,
  error
}) {}
export class DeletePicture extends Mutation.make("DeletePicture", {
  http: "DELETE /pictures/:id",
  payload: ById,
  error
}) {}

export const Api = RpcGroup.make(SendFile, AddPicture, GetPicture, DeletePicture)

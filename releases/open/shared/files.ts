/** Files in the storage, which documents name. They go up and down through the gateway. */
import { Collection, db, DocumentNotFound, Mutation, Query, StoredFile, Upload } from "distri"
import { Effect, Schema } from "effect"
import * as assert from "node:assert/strict"
import { hash, randomBytes } from "node:crypto"
import { has } from "./assertions.ts"
import { type Headers, post, request } from "./http.ts"
import { Me } from "./user.ts"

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

export interface Attachment {
  readonly id: string
  readonly type: string | RegExp
  readonly sha256: string
}

export const checkFile = Effect.fnUntraced(function* (
  { id, sha256, type }: Attachment,
  login: Headers
) {
  const { status, headers, bytes } = yield* request(`/attachments/${id}`, login)
  const got = { status, type: headers.get("content-type"), sha256: hash("sha256", bytes) }
  has(id, got, { status: 200, type, sha256 })
})

/** The cloud knows the storage as its own, so it may write there. */
export const addFile = Effect.fnUntraced(function* (id: string, login: Headers) {
  const [type, bytes] = ["image/png", randomBytes(100)]
  const disposition = `attachment; filename="${id}"`
  const headers = { ...login, "content-type": type, "content-disposition": disposition }
  const response = yield* request("/files", headers, bytes)
  assert.ok(response.status < 300, `the upload has answered ${response.status}: ${response.bytes}`)
  yield* post("/attachments", login, { id, file: JSON.parse(response.bytes.toString()) })
  yield* checkFile({ id, type, sha256: hash("sha256", bytes) }, login)
})

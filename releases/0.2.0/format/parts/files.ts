/** Files in the storage, which documents name. They go up and down through the gateway. */
import { Effect } from "effect"
import * as assert from "node:assert/strict"
import { hash, randomBytes } from "node:crypto"
import { type Headers, post, request, same } from "./calls.ts"

const attach = Effect.fnUntraced(function* (
  login: Headers,
  id: string,
  type: string,
  bytes: Uint8Array<ArrayBuffer>
) {
  const headers = {
    ...login,
    "content-type": type,
    "content-disposition": `attachment; filename="${id}"`
  }
  const response = yield* request("/files", headers, bytes)
  assert.ok(response.status < 300, `the upload has answered ${response.status}: ${response.bytes}`)
  yield* post("/attachments", login, { id, file: JSON.parse(response.bytes.toString()) })
  return { id, type, sha256: hash("sha256", bytes) }
})

export const write = (round: number, login: Headers) =>
  Effect.all([
    attach(login, `note-${round}.txt`, "text/plain; charset=utf-8", Buffer.from("Grüße 東京\n")),
    attach(login, `noise-${round}.png`, "image/png", randomBytes(5000)),
    attach(login, `empty-${round}.bin`, "application/octet-stream", Buffer.alloc(0))
  ])

export type Stored = ReadonlyArray<Effect.Success<ReturnType<typeof attach>>>

export const check = Effect.fnUntraced(function* (files: Stored, login: Headers) {
  for (const { id, type, sha256 } of files) {
    const { status, headers, bytes } = yield* request(`/attachments/${id}`, login)
    const got = { status, type: headers.get("content-type"), sha256: hash("sha256", bytes) }
    same(id, got, { status: 200, type, sha256 })
  }
})

/** The cloud knows the storage as its own, so it may write there. */
export const goOn = Effect.fnUntraced(function* (round: number, login: Headers) {
  const file = yield* attach(login, `new-${round}.png`, "image/png", randomBytes(100))
  yield* check([file], login)
})

/** A file that a document names. It goes up and down through the gateway. */
import { Effect } from "effect"
import * as assert from "node:assert/strict"
import { randomUUID } from "node:crypto"
import { type Headers, post, request, same } from "./calls.ts"

export const write = Effect.fnUntraced(function* (id: string, login: Headers) {
  const text = randomUUID()
  const headers = {
    ...login,
    "content-type": "text/plain",
    "content-disposition": `attachment; filename="${id}"`
  }
  const { status, bytes } = yield* request("/files", headers, text)
  assert.ok(status < 300, `the upload has answered ${status}: ${bytes}`)
  yield* post("/attachments", login, { id, file: JSON.parse(bytes.toString()) })
  return { id, text }
})

export type Stored = Effect.Success<ReturnType<typeof write>>

export const check = Effect.fnUntraced(function* ({ id, text }: Stored, login: Headers) {
  const { status, bytes } = yield* request(`/attachments/${id}`, login)
  same(id, { status, text: bytes.toString() }, { status: 200, text })
})

/** Talks to the gateway of a node. */
import { Gateway } from "distri/gateway"
import { Effect } from "effect"
import * as assert from "node:assert/strict"
import { settled } from "./assertions.ts"

export type Headers = Readonly<Record<string, string>>

/** Sends a request to the gateway, as a browser on its page would. With a body it is a `POST`. */
export const request = Effect.fnUntraced(function* (
  path: string,
  headers: Headers,
  body?: string | Uint8Array<ArrayBuffer>
) {
  const { url } = yield* Gateway
  const send = Effect.promise(async () => {
    const response = await fetch(url + path, {
      headers: { origin: url, ...headers },
      ...(body !== undefined && { method: "POST", body })
    })
    const bytes = Buffer.from(await response.arrayBuffer())
    return { status: response.status, headers: response.headers, bytes }
  })
  // On a busy machine, a node may refuse a request before it begins.
  return yield* settled(send, ({ status }) => status !== 503)
})

/** Posts JSON, which has to succeed. */
export const post = Effect.fnUntraced(function* (path: string, headers: Headers, body: object) {
  const withType = { ...headers, "content-type": "application/json" }
  const response = yield* request(path, withType, JSON.stringify(body))
  const text = response.bytes.toString()
  assert.ok(response.status < 300, `${path} has answered ${response.status}: ${text}`)
  return { headers: response.headers, json: JSON.parse(text || "null") }
})

/**
 * Passes a call to the node in the caller's own process, and its result back, without encoding any frame (CL34).
 *
 * The node admits and runs such a request like any other. So both sides must get what they would decode from a
 * frame: their own copy of everything that can be changed, and only well-formed strings.
 */
import { toWellFormed } from "@distri/store/value/Text"
import type { Connection } from "../../transport/Transport.ts"
import * as Wire from "../Wire.ts"

/** Returns false if the request needs frames. */
export const passRequest = (
  { pass }: Connection,
  id: number,
  given: Wire.RequestHead,
  body: Uint8Array
): boolean => {
  if (pass === undefined || body.length > Wire.inlineMaxBytes) return false
  const { headers, idempotencyKey, party, target } = given
  const head: Wire.RequestHead = {
    target: target.params ? { ...target, params: target.params.map(toWellFormed) } : target,
    size: given.size,
    remainingMs: given.remainingMs,
    log: given.log,
    seen: given.seen,
    idempotencyKey: idempotencyKey && toWellFormed(idempotencyKey),
    traceparent: given.traceparent,
    user: given.user,
    headers:
      headers && Object.fromEntries(Object.entries(headers).map((pair) => pair.map(toWellFormed))),
    party: party && toWellFormed(party)
  }
  return pass({ _tag: "Request", id, head, body: copyOf(body) } satisfies Wire.Message)
}

/** Returns false if the reply needs frames. `head` has no refusal. */
export const passReply = (
  { pass }: Connection,
  id: number,
  head: Wire.ReplyHead,
  body: Uint8Array
): boolean =>
  pass !== undefined && pass({ _tag: "Reply", id, head, body: copyOf(body) } satisfies Wire.Message)

/** Small bodies are cut from a shared buffer, because allocating one would cost more than copying it. */
const sharedBytes = 64 * 1024
let shared = new Uint8Array(0)
let offset = 0

const copyOf = (body: Uint8Array): Uint8Array => {
  if (body.length > sharedBytes / 8) return new Uint8Array(body)
  if (shared.length - offset < body.length) [shared, offset] = [new Uint8Array(sharedBytes), 0]
  shared.set(body, offset)
  offset += body.length
  return new Uint8Array(shared.buffer, offset - body.length, body.length)
}

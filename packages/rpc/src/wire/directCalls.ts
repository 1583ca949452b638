/// <reference lib="es2024.string" />
/**
 * A call to the node in the caller's own process arrives as an object, and not as a frame (CL34). The node admits and
 * runs it like any other, so its head must be what a frame would have carried.
 */
import type { RequestHead } from "./Wire.ts"

const toWellFormed = (text: string) => text.toWellFormed()

/** Returns a copy with only well-formed strings, as if `given` had been encoded in UTF-8 and decoded again. */
export const asDecoded = (given: RequestHead): RequestHead => {
  const { headers, idempotencyKey, party, target } = given
  return {
    target: target.params ? { ...target, params: target.params.map(toWellFormed) } : target,
    size: given.size,
    remainingMs: given.remainingMs,
    log: given.log,
    seen: given.seen,
    idempotencyKey: idempotencyKey?.toWellFormed(),
    traceparent: given.traceparent,
    user: given.user,
    headers:
      headers && Object.fromEntries(Object.entries(headers).map((pair) => pair.map(toWellFormed))),
    party: party?.toWellFormed(),
    isKeyGenerated: given.isKeyGenerated
  }
}

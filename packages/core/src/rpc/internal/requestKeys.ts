/**
 * Names a request after its caller, where the cloud has a key and callers are told apart.
 *
 * What a handler writes belongs to the program, whoever calls. So the key that it finds says whose it is: no
 * caller uses up the key of another one or of the program, and none names a session.
 */
import { utf8Bytes } from "@distri/store/value/Canonical"
import * as Sha256 from "../../sha256.ts"
import type { Asking } from "../Access.ts"
import type { Request } from "../RequestContext.ts"

/** The keys of a request that was sent with `key`. */
export const keysOf = (
  caller: Asking,
  key: string | undefined
): Pick<Request, "idempotencyKey" | "sent"> => {
  const owner = ownerOf(caller)
  if (owner === undefined) return { idempotencyKey: key }
  const idempotencyKey = key === undefined ? undefined : `${owner}/${shortened(key)}`
  return { idempotencyKey, sent: { key, owner } }
}

/** `undefined`: one of many that share their keys, as all did in the first release. */
const ownerOf = ({ identity, isLocal = false }: Asking): string | undefined => {
  if (isLocal || identity._tag === "Node") return undefined
  if (identity._tag === "Client") return `client/${identity.name}`
  return identity._tag === "Cloud" ? "cloud" : "anonymous"
}

/** As long as its hash at most: with its owner before it, a handler still has room to add to it. */
const shortened = (key: string): string => {
  if (utf8Bytes(key) <= 64) return key
  const hash = Sha256.make()
  hash.update(new TextEncoder().encode(key))
  return Array.from(hash.digest(), (byte) => byte.toString(16).padStart(2, "0")).join("")
}

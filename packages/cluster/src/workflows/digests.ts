/**
 * Effect hashes the id of a job or a child with Web Crypto, which answers in a later turn. A branch that waits for
 * that is about to take a step, so the run must not suspend meanwhile (WF79). It would do so in every replay.
 */
import type { WebCrypto } from "effect/crypto/WebCrypto"
import type { UnderWay } from "./underWay.ts"

type Crypto = (typeof WebCrypto)["Service"]

/** The members of Web Crypto refuse a proxy as `this`. */
const replacing = <A extends object>(original: A, members: Record<string, unknown>): A =>
  new Proxy(original, {
    get: (_, key) => {
      const member = Object.hasOwn(members, key)
        ? members[key as string]
        : Reflect.get(original, key)
      return typeof member === "function" ? member.bind(original) : member
    }
  })

export const watching = (crypto: Crypto, underWay: UnderWay): Crypto => {
  const digest = (algorithm: string, data: Uint8Array<ArrayBuffer>) =>
    crypto.subtle.digest(algorithm, data).finally(underWay.beginCall())
  return replacing(crypto, { subtle: replacing(crypto.subtle, { digest }) })
}

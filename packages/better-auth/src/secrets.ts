/** Encrypts and signs with the newest secret, and reads what an earlier one has encrypted or signed (AC36, AC37). */
import type { BetterAuthOptions } from "better-auth"
import { constantTimeEqual } from "better-auth/crypto"
import { createCipheriv, createDecipheriv, createHmac, randomBytes } from "node:crypto"
import { unescape } from "node:querystring"

/** Newest first. */
export type Secrets = readonly [string, ...Array<string>]

/** In the order of better-auth. `secret` is what it has used before the first rotation. */
export const of = ({ secrets }: BetterAuthOptions, secret: string): Secrets => {
  const entries = process.env["BETTER_AUTH_SECRETS"]?.split(",").filter(Boolean) ?? []
  const listed =
    secrets?.map(({ value }) => value) ??
    entries.map((entry) => entry.slice(entry.indexOf(":") + 1).trim())
  return [...listed, secret] as never
}

const signatureOf = (value: string, secret: string) =>
  createHmac("sha256", secret).update(value).digest("base64")

/** The value of a token or cookie of the form `value.signature`, if one of `secrets` has signed it. */
export const signedValue = (secrets: ReadonlyArray<string>, signed: string) => {
  const at = signed.lastIndexOf(".")
  const [value, signature] = [signed.slice(0, at), signed.slice(at + 1)]
  const isSigner = (secret: string) => constantTimeEqual(signature, signatureOf(value, secret))
  return at > 0 && secrets.some(isSigner) ? value : undefined
}

export const sign = ([newest]: Secrets, value: string): string =>
  encodeURIComponent(`${value}.${signatureOf(value, newest)}`)

/** better-auth checks a signature only with the newest secret. */
export const renewSignatures = (secrets: Secrets, headers: Headers): void => {
  if (secrets.length === 1) return
  const renewed = (_: string, start: string, text: string) => {
    const value = signedValue(secrets.slice(1), unescape(text))
    return start + (value === undefined ? text : sign(secrets, value))
  }
  for (const [name, pattern] of Object.entries(signedParts))
    if (headers.has(name)) headers.set(name, headers.get(name)!.replace(pattern, renewed))
}

const signedParts = { cookie: /(=)([^;]+)/g, authorization: /^(bearer +)(.+)/i }

const [cipherName, nonceBytes, tagBytes] = ["aes-256-gcm", 12, 16] as const

const keyOf = (secret: string) => createHmac("sha256", secret).update("distri sealed").digest()

/** The result is a stored format: nonce, tag and ciphertext, in base64url. */
export const seal = ([newest]: Secrets, text: string): string => {
  const nonce = randomBytes(nonceBytes)
  const cipher = createCipheriv(cipherName, keyOf(newest), nonce)
  const hidden = Buffer.concat([cipher.update(text, "utf8"), cipher.final()])
  return Buffer.concat([nonce, cipher.getAuthTag(), hidden]).toString("base64url")
}

/** Returns `undefined` if none of `secrets` has sealed it. */
export const unseal = (secrets: Secrets, sealed: string): string | undefined => {
  const bytes = Buffer.from(sealed, "base64url")
  const start = nonceBytes + tagBytes
  for (const secret of secrets)
    try {
      const cipher = createDecipheriv(cipherName, keyOf(secret), bytes.subarray(0, nonceBytes), {
        authTagLength: tagBytes
      })
      cipher.setAuthTag(bytes.subarray(nonceBytes, start))
      return Buffer.concat([cipher.update(bytes.subarray(start)), cipher.final()]).toString()
    } catch {
      continue
    }
  return undefined
}

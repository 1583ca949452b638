/**
 * Encrypts one-time codes, which better-auth's plugins store readable by default (AC36).
 *
 * They keep `CODE:ATTEMPTS` in the `value` of a verification. The stored format is `sealed.TEXT:ATTEMPTS`.
 */
import { seal, unseal } from "./secrets.ts"
import type { Settings } from "./settings.ts"

export interface Codes {
  readonly hide: (value: string) => string
  readonly show: (value: string) => string
}

const prefix = "sealed."

export const make = ({ secrets }: Settings): Codes => ({
  hide: onCode((code) => (code.startsWith(prefix) ? code : prefix + seal(secrets(), code))),
  // Without its secret, the stored text must not become the code.
  show: onCode((code) =>
    code.startsWith(prefix)
      ? (unseal(secrets(), code.slice(prefix.length)) ?? seal(secrets(), "lost"))
      : code
  )
})

const onCode = (change: (code: string) => string) => (value: string) =>
  value.replace(/^.+(?=:\d+$)/, change)

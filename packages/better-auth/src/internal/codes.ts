/**
 * Encrypts one-time codes, which better-auth's plugins store readable by default (AC36).
 *
 * They keep `CODE:ATTEMPTS` in the `value` of a verification. The stored format is `sealed.TEXT:ATTEMPTS`.
 */
import { NodeTable, type NodeView } from "@distri/core/nodes/NodeTable"
import * as Effect from "effect/Effect"
import * as SubscriptionRef from "effect/SubscriptionRef"
import { seal, unseal } from "./secrets.ts"
import type { Settings } from "./settings.ts"

export interface Codes {
  readonly hide: (value: string) => string
  readonly show: (value: string) => string
}

const prefix = "sealed."

export const make = Effect.fnUntraced(function* ({ secrets, services }: Settings) {
  const { nodes } = yield* NodeTable
  /** A node of 0.2.0 would call an encrypted code wrong. */
  const isOutdated = ({ info, status }: NodeView) => {
    const offers = ({ _tag }: { _tag: string }) => info.services.some(({ name }) => name === _tag)
    const isRunning = status !== "down" && info.state !== "stopped"
    return isRunning && offers(services.Respond) && !offers(services.ReadsSealedCodes)
  }
  const codes: Codes = {
    hide: onCode((code) =>
      code.startsWith(prefix) || [...SubscriptionRef.getUnsafe(nodes).values()].some(isOutdated)
        ? code
        : prefix + seal(secrets(), code)
    ),
    // Without its secret, the stored text must not become the code.
    show: onCode((code) =>
      code.startsWith(prefix)
        ? (unseal(secrets(), code.slice(prefix.length)) ?? seal(secrets(), "lost"))
        : code
    )
  }
  return codes
})

const onCode = (change: (code: string) => string) => (value: string) =>
  value.replace(/^.+(?=:\d+$)/, change)

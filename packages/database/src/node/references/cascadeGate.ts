/** The place of `functions/references/gate.ts` among the checks. That needs the whole database, and so starts later. */
import * as Effect from "effect/Effect"
import type { Check } from "../writes/propose.ts"
import { CurrentReferences } from "./references.ts"

export interface CascadeGate extends Check {
  /** Runs `expire`, which proposes `ExpireDocuments`. */
  readonly expiring: (expire: Effect.Effect<unknown, unknown>) => Effect.Effect<unknown, unknown>
}

export interface Slot extends CascadeGate {
  readonly install: (gate: CascadeGate) => void
}

export const makeSlot: Effect.Effect<Slot> = Effect.map(CurrentReferences, ({ edges }) => {
  const isExpected = edges.some(({ isChecked }) => isChecked)
  let gate: CascadeGate | undefined
  return {
    install: (own) => void (gate = own),
    appliesTo: (batch) => gate?.appliesTo(batch) === true,
    run: (batch, next) => gate!.run(batch, next),
    // What has expired while the cloud was down must not go before its cascade can be recorded.
    expiring: (expire) => gate?.expiring(expire) ?? (isExpected ? Effect.void : expire)
  }
})

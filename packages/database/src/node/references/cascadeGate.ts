/** The place of `functions/references/gate.ts` among the checks. That needs the whole database, and so starts later. */
import * as Effect from "effect/Effect"
import * as Context from "effect/Context"
import type { Check } from "../writes/propose.ts"

export interface CascadeGate extends Check {
  /** Runs `expire`, which proposes `ExpireDocuments`. */
  readonly expiring: (expire: Effect.Effect<unknown, unknown>) => Effect.Effect<unknown, unknown>
}

/** Makes the gate, with the finished `Database` in its context. A database without a node has none. */
export const CurrentCascadeGate = Context.Reference<
  Effect.Effect<CascadeGate, never, any> | undefined
>("@distri/core/database/CascadeGate", { defaultValue: () => undefined })

export interface LateGate extends CascadeGate {
  /** Runs `CurrentCascadeGate`. */
  readonly start: Effect.Effect<void>
}

export const makeLate = Effect.gen(function* () {
  const make = (yield* CurrentCascadeGate) as Effect.Effect<CascadeGate> | undefined
  let gate: CascadeGate | undefined
  const late: LateGate = {
    start: make ? Effect.map(make, (made) => void (gate = made)) : Effect.void,
    appliesTo: (batch) => gate?.appliesTo(batch) === true,
    run: (batch, next) => gate!.run(batch, next),
    // What has expired while the cloud was down must not go before its cascade can be recorded.
    expiring: (expire) => gate?.expiring(expire) ?? (make ? Effect.void : expire)
  }
  return late
})

/** Fails, or warns of, each query that reads the time or random numbers (FN64). Only `distri dev` uses it. */
import * as ImpureQueries from "@distri/core/functions/queries/ImpureQueries"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import nodeCrypto from "node:crypto"
import { syncBuiltinESMExports } from "node:module"

/** The nodes of one process share the wrapped globals, and may stop in any order. */
let users = 0
let restore: () => void

const acquire = Effect.sync(() => {
  if (users++ > 0) return
  restore = ImpureQueries.watchGlobals(nodeCrypto)
  syncBuiltinESMExports()
})

const release = Effect.sync(() => {
  if (--users > 0) return
  restore()
  syncBuiltinESMExports()
})

export const warnOfImpureQueries: Layer.Layer<never> = Layer.unwrap(
  Effect.gen(function* () {
    yield* Effect.acquireRelease(acquire, () => release)
    const fork = Effect.runForkWith(yield* Effect.context<never>())
    return ImpureQueries.layer((_query, text) => fork(Effect.logWarning(text)))
  })
)
